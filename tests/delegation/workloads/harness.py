"""Issue workloads' tokens, create grants for them and log in."""

import ssl
import time
import uuid
from contextlib import asynccontextmanager

from aiohttp import web
from aiohttp.test_utils import RawTestServer
from joserfc import jws
from joserfc.jwk import ECKey, RSAKey
from orjson import dumps
from tests.real.certificates import Authority

CEILING = {"max_roles": "member, reader"}
CLUSTER = "https://kubernetes.default.svc"
ACCOUNT = "system:serviceaccount:kube-system:csi"


class Issuer:
    """A cluster or a CI system with one signing key."""

    def __init__(self, url=CLUSTER, subject=ACCOUNT, *, kid=None, algorithm="ES256", **claims):
        self.url = url
        self.subject = subject
        self.claims = claims
        self.algorithm = algorithm
        self.rotate(kid)

    def rotate(self, kid=None):
        self.key = ECKey.generate_key("P-256") if self.algorithm == "ES256" else RSAKey.generate_key(2048)
        self.kid = kid or uuid.uuid4().hex

    @property
    def jwk(self):
        return self.key.as_dict(private=False) | {"kid": self.kid, "use": "sig", "alg": self.algorithm}

    def grantee(self, name="csi", **fields):
        return {"name": name, "issuer": self.url, "subject": self.subject, "keys": [self.jwk], **fields}

    def token(self, audience, *, header=None, lifetime=600, **claims):
        """A claim that is None is left out."""
        now = int(time.time())
        payload = {"iss": self.url, "sub": self.subject, "aud": [audience], "iat": now, "exp": now + lifetime}
        payload |= {"jti": uuid.uuid4().hex, **self.claims, **claims}
        content = dumps({name: value for name, value in payload.items() if value is not None})

        registry = jws.JWSRegistry(algorithms=[self.algorithm], strict_check_header=False)
        protected = {"alg": self.algorithm, "kid": self.kid, **(header or {})}
        return jws.serialize_compact(protected, content, self.key, registry=registry)


class KeyServer:
    """Serves an issuer's keys over HTTPS. `response` replaces the next ones."""

    def __init__(self, issuer):
        self.issuer = issuer
        self.paths = []
        self.response = None

    async def handle(self, request):
        self.paths.append(request.path)
        return self.response() if self.response else web.json_response({"keys": [self.issuer.jwk]})


@asynccontextmanager
async def serving_keys(issuer, directory):
    """Move the issuer to a loopback URL. The server's `options` are those of its `[workload_issuer.NAME]`."""
    authority = Authority()
    (directory / "issuer-ca.pem").write_bytes(authority.pem)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(*authority.issue(directory, "127.0.0.1"))

    keys = KeyServer(issuer)
    server = RawTestServer(keys.handle, host="127.0.0.1")
    await server.start_server(ssl=tls)
    try:
        issuer.url = f"https://127.0.0.1:{server.port}"
        keys.options = {"url": issuer.url, "ca_file": directory / "issuer-ca.pem"}
        yield keys
    finally:
        await server.close()


def audience(service, project_id, name="csi"):
    return f"{service.ctx.config.oauth2.public_endpoint}/v4/workloads/{project_id}/{name}"


def login_body(project_id, secret, name="csi"):
    credential = {"id": f"workload.{project_id}.{name}", "secret": secret}
    return {"auth": {"identity": {"methods": ["application_credential"], "application_credential": credential}}}


async def create_grant(service, user, grantee, *, headers=None, **fields):
    body = {"service_grant": {"project_id": user.project_id, "grantee_workload": grantee, **fields}}
    return await service.request("POST", "/v4/service-grants", json=body, token=user.token, headers=headers)


async def grant(service, user, grantee, **fields):
    return (await create_grant(service, user, grantee, **fields))["service_grant"]


async def present(service, project_id, secret, name="csi"):
    return await service.request("POST", "/v3/auth/tokens", json=login_body(project_id, secret, name))


async def log_in(service, project_id, issuer, /, name="csi", **claims):
    return await present(service, project_id, issuer.token(audience(service, project_id, name), **claims), name)


async def validate(service, login):
    token = login.headers["X-Subject-Token"]
    return await service.request("GET", "/v3/auth/tokens", token=token, headers={"X-Subject-Token": token})


def grant_id(login):
    return login["token"]["OS-DELEGATION"]["grant_id"]
