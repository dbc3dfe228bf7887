"""Mocks of OpenID providers, which differ where their documentation or source does.

Access tokens are opaque and not introspected, because OpenID Connect promises no more.
"""

import secrets
from contextlib import contextmanager
from dataclasses import dataclass, field

from tests.fakes.exchange import Response, login_page, redirect
from tests.fakes.idp.keys import SigningKey
from tests.fakes.idp.model import now
from tests.fakes.served import served

DISCOVERY = "/.well-known/openid-configuration"
STANDARD = {"preferred_username": "profile", "email": "email", "groups": "groups"}


@dataclass(frozen=True)
class Vendor:
    scope_of: dict[str, str]
    """The scope that releases each listed claim."""
    issuer_path: str = ""
    discovery_path: str = ""
    keys_path: str = "/jwks"
    never_sent: str = ""
    sends_empty_groups: bool = False
    link_member: str = "verification_uri_complete"
    pending_status: int = 400
    has_public_clients: bool = True


DEX = Vendor(STANDARD, keys_path="/keys", never_sent="preferred_username")
OKTA = Vendor(STANDARD, "/oauth2/default", "/oauth2/default")
"""A custom authorization server, whose groups claim is always included in ID tokens for the scope groups."""
AUTHENTIK = Vendor(STANDARD | {"groups": "profile"}, "/", "/application/o/keystone", sends_empty_groups=True)
"""With the same issuer for all providers."""
GOOGLE = Vendor(
    {"email": "email", "hd": "openid"}, link_member="verification_url", pending_status=428, has_public_clients=False
)


@dataclass
class VendorMock:
    """`people` has the claims of each `sub`. A client's secret is `<id>-secret`."""

    vendor: Vendor
    url: str = ""
    people: dict = field(default_factory=dict)
    grants: dict = field(default_factory=dict)
    key: SigningKey = field(default_factory=SigningKey)

    @property
    def issuer(self):
        return self.url + self.vendor.issuer_path

    @property
    def discovery_url(self):
        return self.url + self.vendor.discovery_path + DISCOVERY

    def id_token(self, sub, client, scope, **changes):
        released = {name for name, needed in self.vendor.scope_of.items() if needed in scope.split()}
        claims = {
            name: value
            for name, value in self.people[sub].items()
            if name in released - {self.vendor.never_sent} and (value or self.vendor.sends_empty_groups)
        }
        standard = {"iss": self.issuer, "sub": sub, "aud": client, "iat": now(), "exp": now() + 600}
        return self.key.jwt(standard | claims | changes)

    async def sign_in(self, browser, url, login):
        return await browser.sign_in(await browser.open(url), login)

    def respond(self, request):
        routes = {
            self.vendor.discovery_path + DISCOVERY: self._discovery,
            self.vendor.keys_path: lambda _: Response(200, {"keys": [self.key.jwk]}),
            "/auth": self._authorize,
            "/device/code": self._start_device,
            "/token": self._token,
            "/token/introspect": lambda _: Response(200, {"active": False}),
        }
        return routes[request.path](request) if request.path in routes else Response(404)

    def _discovery(self, _):
        document = {
            "issuer": self.issuer,
            "authorization_endpoint": f"{self.url}/auth",
            "token_endpoint": f"{self.url}/token",
            "introspection_endpoint": f"{self.url}/token/introspect",
            "device_authorization_endpoint": f"{self.url}/device/code",
            "jwks_uri": self.url + self.vendor.keys_path,
            "scopes_supported": ["openid", "profile", *self.vendor.scope_of.values()],
            "claims_supported": ["sub", *self.vendor.scope_of],
        }
        return Response(200, document)

    def _start_device(self, request):
        code = secrets.token_hex()
        self.grants[code] = dict(request.form) | {"is_polled": False}

        body = {"device_code": code, "user_code": "ABCD", "expires_in": 60, "interval": 1}
        for member in (self.vendor.link_member, self.vendor.link_member.removesuffix("_complete")):
            body[member] = f"{self.url}/auth?device={code}"
        return Response(200, body)

    def _authorize(self, request):
        if "username" not in request.form:
            return login_page("mock", {})

        code = request.query.get("device") or secrets.token_hex()
        self.grants.setdefault(code, dict(request.query))["sub"] = request.form["username"]
        if "device" in request.query:
            return Response(200, "Approved")
        return redirect(request.query["redirect_uri"], code=code, state=request.query["state"])

    def _token(self, request):
        grant = self.grants[request.form.get("code") or request.form["device_code"]]
        client = grant["client_id"]
        is_public = "device_code" in request.form and self.vendor.has_public_clients
        if request.credentials != (client, "" if is_public else f"{client}-secret"):
            return Response(401, {"error": "invalid_client"})

        if "sub" not in grant or not grant.get("is_polled", True):
            grant["is_polled"] = True
            return Response(self.vendor.pending_status, {"error": "authorization_pending"})

        nonce = {"nonce": grant["nonce"]} if "nonce" in grant else {}
        token = self.id_token(grant["sub"], client, grant["scope"], **nonce)
        return Response(200, {"access_token": secrets.token_hex(), "token_type": "Bearer", "id_token": token})


@contextmanager
def vendor_mock(folder, authority, vendor):
    mock = VendorMock(vendor)
    with served(folder, "vendor", authority, mock.respond, host="127.0.0.10") as mock.url:
        yield mock
