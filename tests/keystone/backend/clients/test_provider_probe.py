"""How a provider's responses are read, and what the probe sends."""

import base64
import json
from types import SimpleNamespace

import pytest
from tests.fakes.exchange import Response
from tests.fakes.served import served
from tests.keystone.stub_provider import ISSUER, StubProvider
from tests.real.certificates import Authority

from moorage.core.addresses import parse_networks
from moorage.core.health import Result
from moorage.http.sessions import Sessions
from moorage.http.ssrf import FetchFailed
from moorage.keystone.backend.clients.federation.endpoints import BASIC, POST, Endpoint, Role, oidc_endpoints
from moorage.keystone.backend.clients.federation.probe import probe
from moorage.keystone.backend.rollout.provider_probing import obstacle_of
from moorage.keystone.backend_settings.render_inputs import FilesInEffect
from moorage.keystone.types.federation import Oidc

BAD_CODE = (400, {"error": "invalid_grant"})
BAD_CLIENT = (401, {"error": "invalid_client"})
DECIDED = (Result.PASSED, Result.FAILED)
UNKNOWN = (Result.UNTESTABLE, Result.UNTESTABLE)
PROVIDERS = {
    "standard": (BAD_CODE, BAD_CLIENT, DECIDED),
    "keycloak": (BAD_CODE, (401, {"error": "unauthorized_client"}), DECIDED),
    "free-text": ((400, {"error": "Invalid authorization code"}), (400, {"error": "Invalid client secret"}), DECIDED),
    "code-first": (BAD_CODE, BAD_CODE, UNKNOWN),
    "unknown-error": (BAD_CODE, (400, {"error": "invalid_request"}), UNKNOWN),
    "firewall": ((403, "denied"), (403, "denied"), UNKNOWN),
    "rate-limit": ((429, {"error": "invalid_client"}), (429, {}), UNKNOWN),
    "crash-on-code": ((500, ""), BAD_CLIENT, (Result.UNTESTABLE, Result.FAILED)),
    "not-text": ((400, {"error": [1]}), (400, []), UNKNOWN),
    "gateway-error": ((503, ""), (503, ""), (Result.UNREACHABLE, Result.UNREACHABLE)),
}


def token_endpoint(secret, url=ISSUER, roots=b"", methods=None, **spec):
    oidc = Oidc.model_validate({"issuer": url, "clientID": "keystone", "clientSecretRef": {"name": "client"}} | spec)
    document = {"token_endpoint": f"{url}/token", "token_endpoint_auth_methods_supported": methods}
    credential = {"client_id": "keystone", "client_secret": secret}
    files = FilesInEffect(json.dumps(document).encode(), json.dumps(credential).encode(), roots)
    return next(oidc_endpoints(oidc, files, "https://keystone.test"))


@pytest.mark.parametrize(("accepted", "rejected", "expected"), PROVIDERS.values(), ids=PROVIDERS)
async def test_right_and_wrong_secret(accepted, rejected, expected):
    http = SimpleNamespace(send=StubProvider("right", accepted=accepted, rejected=rejected))
    checks = [await probe(http, token_endpoint(secret), {}) for secret in ("right", "wrong")]
    assert tuple(check.result for check in checks) == expected


async def test_wrong_secret_is_sent_only_once():
    provider = StubProvider("right")
    controls = {}
    for _ in range(3):
        assert (await probe(SimpleNamespace(send=provider), token_endpoint("right"), controls)).passed
    assert len(provider.attempts) == 4


@pytest.mark.parametrize(
    "options", [{"methods": ["client_secret_jwt", POST]}, {"responseType": "id_token"}, {"url": "https://idp.sso.svc"}]
)
def test_secret_is_not_sent_where_logins_would_not_send_it(options):
    assert obstacle_of(SimpleNamespace(cluster="edge"), token_endpoint("right", **options))


@pytest.fixture
def server(tmp_path):
    authority = Authority()
    requests = []

    def respond(request):
        requests.append(request)
        if request.path.startswith("/busy"):
            return Response(429, "", headers={"Retry-After": "600"})
        if request.path == "/typo":
            return Response(404, "")
        return Response(307, "", headers={"Location": "/moved"}) if "old" in request.path else Response(*BAD_CLIENT)

    with served(tmp_path, "idp", authority, respond, host="127.0.0.1") as url:
        yield SimpleNamespace(url=url, roots=authority.pem, requests=requests)


async def run(endpoint, allowed="127.0.0.1/32"):
    async with Sessions(allowed=parse_networks(allowed)) as http:
        return await probe(http, endpoint, {})


async def test_credentials_are_sent_as_the_module_sends_them(server):
    for methods in ([POST, BASIC], ["private_key_jwt", POST]):
        await run(token_endpoint("a b+:/~é", server.url, server.roots, methods))

    basic, post = server.requests
    assert base64.b64decode(basic.headers["authorization"].split()[1]) == b"keystone:a%20b%2B%3A%2F~%C3%A9"
    assert basic.form["redirect_uri"] == "https://keystone.test/v3/OS-FEDERATION/redirect_uri"
    assert post.form["client_secret"] == "a b+:/~é"
    assert "authorization" not in post.headers


async def test_secret_reaches_no_refused_untrusted_or_redirected_address(server):
    assert (await run(token_endpoint("s", server.url, server.roots), allowed="")).result is Result.UNREACHABLE
    assert (await run(token_endpoint("s", server.url, Authority().pem))).result is Result.UNREACHABLE
    assert (await run(token_endpoint("s", f"{server.url}/old", server.roots))).result is Result.UNTESTABLE
    assert [request.path for request in server.requests] == ["/old/token"]


async def test_sign_on_page_may_have_a_private_ca(server):
    assert (await run(Endpoint(Role.SIGN_ON, server.url, ""))).passed
    assert (await run(Endpoint(Role.SIGN_ON, f"{server.url}/typo", ""))).fails


async def test_rate_limit_is_unclear_and_delays_the_next_probe(server):
    url = f"{server.url}/busy"
    for endpoint in (token_endpoint("s", url, server.roots), Endpoint(Role.SIGN_ON, url, "")):
        check = await run(endpoint)
        assert (check.reason, check.retry_after) == ("ResponseUnclear", 600)


async def test_form_is_never_sent_unverified(server):
    async with Sessions(allowed=parse_networks("127.0.0.1/32")) as http:
        with pytest.raises(FetchFailed):
            await http.send(server.url, limit=0, form={"client_secret": "s"}, verify=False)
