"""Forged claims, tokens, assertions and paths are refused or have no effect."""

import base64
import itertools
import json
from collections.abc import Iterator
from urllib.parse import urlencode

import aiohttp
import pytest
from tests.e2e.federation.federated_keystone import ACME, BETA, CORP
from tests.e2e.federation.standalone import StandaloneKeystone
from tests.fakes.idp import SamlFault
from tests.fakes.idp.forgery import FORGED
from tests.fakes.idp.keys import SigningKey, b64url

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(300)]

CLAIMS = {
    "OIDC-ISS": "issuer",
    "OIDC-PREFERRED-USERNAME": FORGED,
    "OIDC-GROUPS": "eng;ops",
    "OIDC-SUB": FORGED,
    "MELLON-IDP": "entity",
    "MELLON-NAME-ID": FORGED,
    "MELLON-SUBJECT": FORGED,
    "MELLON-USERNAME": FORGED,
    "MELLON-GROUPS": "eng;ops",
}


def _spellings(header: str) -> Iterator[str]:
    """Every name that a WSGI server reads as this header."""
    first, *words = header.split("-")
    for joints in itertools.product("-_", repeat=len(words)):
        yield first + "".join(joint + word for joint, word in zip(joints, words, strict=True))


def _forged(env: StandaloneKeystone, name: str, case: str) -> dict[str, str]:
    """All claims in all spellings, for one provider, in one letter case."""
    remote = {"issuer": env.idp.issuer(ACME if name == CORP else name), "entity": env.idp.entity(CORP)}
    created = {}
    for header, value in CLAIMS.items():
        for spelling in _spellings(header):
            created[getattr(spelling, case)()] = remote.get(value, value)
    return created


CASES = ("upper", "lower", "title")


@pytest.mark.case("S2", "K10")
@pytest.mark.parametrize("case", CASES)
async def test_forged_claims_with_a_bearer_token_are_ignored(env: StandaloneKeystone, case: str) -> None:
    found = await env.bearer(env.idp.token(ACME, "dave", "cli"), ACME, _forged(env, ACME, case))
    assert (found.status, found.user, found.body["user"]["OS-FEDERATION"]["groups"]) == (201, "dave", []), found.text


@pytest.mark.case("S2", "K10")
@pytest.mark.parametrize("case", CASES)
@pytest.mark.parametrize(("name", "user"), [(BETA, "dave"), (CORP, "erin")])
async def test_forged_claims_with_a_session_are_ignored(
    env: StandaloneKeystone, name: str, user: str, case: str
) -> None:
    browser = env.new_browser()
    assert (await env.sign_in(browser, name, user)).token
    page = await browser.open(env.websso(name), **_forged(env, name, case))
    details = await env.token_details(page.token)
    assert (details["user"]["name"], details["user"]["OS-FEDERATION"]["groups"]) == (user, []), page.body[:300]


@pytest.mark.case("S1", "S2")
@pytest.mark.parametrize("name", [ACME, BETA, CORP])
async def test_forged_claims_alone_give_no_token(env: StandaloneKeystone, name: str) -> None:
    headers = _forged(env, name, "upper") | {"Accept": "application/json"}
    for kind in ("auth", "websso"):
        found = await env.raw("GET", f"{env.protected(name, kind)}?{urlencode({'origin': env.origin})}", headers)
        assert (found.status in (302, 303, 401), found.token) == (True, ""), (kind, found.status, found.text[:300])


@pytest.mark.case("S1", "S2")
@pytest.mark.parametrize("method", ["openid", "mapped"])
@pytest.mark.parametrize("name", [ACME, BETA, CORP])
async def test_auth_tokens_refuses_federated_methods(env: StandaloneKeystone, name: str, method: str) -> None:
    """Keystone also serves them at /v3/auth/tokens, which needs no login at the sidecar."""
    remote = env.idp.entity(CORP) if name == CORP else env.idp.issuer(name)
    for protocol in ("openid", "mapped"):
        identity = {"methods": [method], method: {"identity_provider": name, "protocol": protocol}}
        for query in ("", f"?{remote}", f"?HTTP_OIDC_ISS={remote}&OIDC-ISS={remote}"):
            found = await env.authenticated(identity, query=query, claims=_forged(env, name, "upper"))
            assert (found.status in (400, 401, 403, 404), found.token) == (True, ""), (found.status, found.text[:300])


async def _create_hidden_provider(env: StandaloneKeystone) -> None:
    """Create a provider that Keystone accepts and the sidecar does not know, as during an attach or detach."""
    if not env.hidden:
        async with env.administrator() as admin:
            domain = await admin.domain("hidden")
            await admin.provider("hidden", domain, "https://hidden.example", "mapped", "HTTP_MELLON")
        env.hidden = True


HIDDEN_CLAIMS = {"Mellon-Idp": "https://hidden.example", "Mellon-Username": FORGED, "Mellon-Groups": "eng"}
SPELLED = {
    "plain": "/v3/OS-FEDERATION/identity_providers/hidden/protocols/mapped/auth",
    "websso": "/v3/auth/OS-FEDERATION/identity_providers/hidden/protocols/mapped/websso?origin=x",
    "slash at the end": "/v3/OS-FEDERATION/identity_providers/hidden/protocols/mapped/auth/",
    "slashes": "/v3//OS-FEDERATION//identity_providers/hidden/protocols/mapped//auth",
    "slash in front": "//v3/OS-FEDERATION/identity_providers/hidden/protocols/mapped/auth",
    "dot": "/v3/OS-FEDERATION/./identity_providers/hidden/protocols/mapped/auth",
    "dots": "/v3/OS-FEDERATION/identity_providers/acme/../hidden/protocols/mapped/auth",
    "dots, encoded": "/v3/OS-FEDERATION/identity_providers/acme/%2e%2e/hidden/protocols/mapped/auth",
    "letter, encoded": "/v3/OS-FEDERATION/identity_providers/hidden/protocols/mapped/%61uth",
    "dash, encoded": "/v3/OS%2DFEDERATION/identity_providers/hidden/protocols/mapped/auth",
    "lower case": "/v3/os-federation/identity_providers/hidden/protocols/mapped/auth",
    "upper case": "/V3/OS-FEDERATION/IDENTITY_PROVIDERS/hidden/PROTOCOLS/mapped/AUTH",
    "slash, encoded": "/v3/OS-FEDERATION/identity_providers/hidden%2Fprotocols/mapped/auth",
    "parameter": "/v3/OS-FEDERATION/identity_providers/hidden/protocols/mapped/auth;x",
    "blank": "/v3/OS-FEDERATION/identity_providers/hidden/protocols/mapped/auth%20",
    "line feed": "/v3/OS-FEDERATION/identity_providers/hidden/protocols/mapped/auth%0a",
    "zero": "/v3/OS-FEDERATION/identity_providers/hidden/protocols/mapped/auth%00",
    "mellon of another": "/v3/OS-FEDERATION/identity_providers/hidden/protocols/mapped/auth/mellon/../",
    "a protocol of ours that is not its own": "/v3/OS-FEDERATION/identity_providers/acme/protocols/mapped/auth",
    "global websso": "/v3/auth/OS-FEDERATION/websso/saml2?origin=x",
    "backslash": "/v3/OS-FEDERATION/identity_providers/hidden/protocols/mapped%5Cauth",
}


@pytest.mark.case("S1", "S2")
@pytest.mark.parametrize("method", ["GET", "POST", "HEAD", "PUT"])
@pytest.mark.parametrize("spelling", SPELLED)
async def test_provider_unknown_to_the_sidecar_is_denied_in_every_spelling(
    env: StandaloneKeystone, spelling: str, method: str
) -> None:
    await _create_hidden_provider(env)
    found = await env.raw(method, SPELLED[spelling], HIDDEN_CLAIMS)
    assert (found.status >= 400, found.token) == (True, ""), (found.status, found.text[:300])


@pytest.mark.case("S1")
async def test_keystone_alone_accepts_the_forged_claims(env: StandaloneKeystone) -> None:
    """This is the control for the previous test: it is the sidecar that refuses them."""
    await _create_hidden_provider(env)
    async with (
        aiohttp.ClientSession(headers=HIDDEN_CLAIMS) as session,
        session.get(f"{env.keystone}{SPELLED['plain'].removeprefix('/v3')}") as response,
    ):
        assert (response.status, (await response.json())["token"]["user"]["name"]) == (201, FORGED)


# --- tokens


@pytest.mark.case("B25", "S3")
async def test_a_token_of_another_client_is_refused(env: StandaloneKeystone) -> None:
    assert (await env.bearer(env.idp.token(ACME, "alice", "other"))).status == 401


@pytest.mark.case("S3", "B25")
async def test_a_token_of_another_realm_is_refused(env: StandaloneKeystone) -> None:
    for name in (ACME, BETA):
        assert (await env.bearer(env.idp.token(BETA, "bob", "keystone"), name)).status == 401


async def test_expired_or_revoked_token_is_refused(env: StandaloneKeystone) -> None:
    token = env.idp.token(ACME, "alice", "cli")
    assert (await env.bearer(token)).status == 201
    env.idp.realm(ACME).revoked.add(token)
    assert (await env.bearer(token)).status == 401
    env.idp.realm(ACME).lifetime = -60
    assert (await env.bearer(env.idp.token(ACME, "alice", "cli"))).status == 401


async def test_unsigned_or_wrongly_signed_token_is_refused(env: StandaloneKeystone) -> None:
    good = env.idp.token(ACME, "dave", "cli")
    head, body, signature = good.split(".")
    claims = json.loads(base64.urlsafe_b64decode(body + "==")) | {"preferred_username": FORGED}
    none = b64url(json.dumps({"alg": "none", "typ": "JWT"}).encode())
    changed = b64url(json.dumps(claims).encode())
    for token in (f"{none}.{changed}.", SigningKey().jwt(claims), f"{head}.{changed}.{signature}", good[:-4], "x"):
        found = await env.bearer(token)
        assert (found.status, found.token) == (401, ""), token[:40]


async def test_token_in_the_query_is_refused(env: StandaloneKeystone) -> None:
    """It would end up in logs and browser histories."""
    token = env.idp.token(ACME, "alice", "cli")
    found = await env.raw("GET", f"{env.protected(ACME)}?access_token={token}", {"Accept": "application/json"})
    assert (found.status, found.token) == (401, "")


@pytest.mark.case("K21")
async def test_sidecar_logs_no_token(env: StandaloneKeystone) -> None:
    tokens = [env.idp.token(ACME, "alice", client) for client in ("cli", "other")]
    for token in tokens:
        await env.bearer(token)
    log = env.proxy.process.log.read_text(errors="replace")
    assert not [token for token in tokens if token in log or token.split(".")[2] in log]


# --- sessions


@pytest.mark.case("S3", "B25")
async def test_session_is_not_valid_for_another_realm(env: StandaloneKeystone) -> None:
    browser = env.new_browser()
    assert (await env.sign_in(browser, ACME)).token
    page = await browser.once(f"{env.base}{env.protected(BETA)}", Accept="application/json")
    assert (page.status, page.token) == (401, "")
    page = await browser.open(env.websso(BETA))
    assert page.url.startswith(env.idp.issuer(BETA)), (page.history, page.body[:300])
    page = await browser.sign_in(page, "bob")
    details = await env.token_details(page.token)
    assert (details["user"]["name"], details["user"]["domain"]["name"]) == ("bob", BETA)


async def test_saml_and_oidc_sessions_are_not_interchangeable(
    env: StandaloneKeystone,
) -> None:
    for here, there in ((CORP, ACME), (ACME, CORP)):
        browser = env.new_browser()
        assert (await env.sign_in(browser, here)).token
        page = await browser.once(f"{env.base}{env.protected(there)}", Accept="application/json")
        assert (page.status in (302, 303, 401, 403), page.token) == (True, ""), (here, there, page.status)


@pytest.mark.parametrize(("first", "then"), [(CORP, ACME), (ACME, CORP)])
async def test_session_of_one_protocol_does_not_block_a_login_with_the_other(
    env: StandaloneKeystone, first: str, then: str
) -> None:
    browser = env.new_browser()
    assert (await env.sign_in(browser, first)).token
    page = await env.sign_in(browser, then)
    assert (await env.token_details(page.token))["user"]["domain"]["name"] == then, (page.history, page.body[:300])


async def test_tampered_session_cookie_is_refused(env: StandaloneKeystone) -> None:
    browser = env.new_browser()
    assert (await env.sign_in(browser, ACME)).token
    for key, (value, path, secure) in browser.jar.kept.items():
        browser.jar.kept[key] = (value[:-6] + "AAAAAA", path, secure)
    page = await browser.once(f"{env.base}{env.protected(ACME)}", Accept="application/json")
    assert page.status == 401


# --- assertions

REFUSED = [
    fault
    for fault in SamlFault
    if fault.name not in ("NONE", "UNSOLICITED", "NO_SUBJECT", "COMMENTED", "ENCRYPTED_MGF1P")
]


@pytest.mark.parametrize("fault", REFUSED, ids=lambda fault: fault.name.lower())
async def test_invalid_assertion_is_refused(env: StandaloneKeystone, fault: SamlFault) -> None:
    """Unsigned, wrongly signed, wrapped, expired, premature, misdirected and undecryptable assertions."""
    env.idp.realm(CORP).fault = fault
    browser = env.new_browser()
    page = await env.sign_in(browser, CORP)
    assert (page.status, page.token) == (400, ""), page.body[:300]
    assert not (await browser.open(env.websso(CORP))).token, "the assertion must not create a session"


async def test_xml_comment_does_not_truncate_the_user_name(env: StandaloneKeystone) -> None:
    """Signatures ignore comments, so a parser that stops at one would read another name."""
    env.idp.realm(CORP).fault = SamlFault.COMMENTED
    token = await env.token_of(CORP)
    assert not token or (await env.token_details(token))["user"]["name"] == "carol"


async def test_tampered_saml_response_is_refused(env: StandaloneKeystone) -> None:
    browser = env.new_browser()
    page = await browser.sign_in(await browser.open(env.websso(CORP)), "erin")
    assert page.form is not None
    created = base64.b64decode(page.form.fields["SAMLResponse"]).replace(b">erin<", b">root<")
    page = await browser.submit(page, SAMLResponse=base64.b64encode(created).decode())
    assert (page.status, page.token) == (400, "")


async def test_replayed_saml_response_is_refused(env: StandaloneKeystone) -> None:
    browser, thief = env.new_browser(), env.new_browser()
    page = await browser.sign_in(await browser.open(env.websso(CORP)), "carol")
    await thief.open(env.websso(CORP))
    assert (await browser.post_saml_response(page)).token
    for who in (browser, thief):
        again = await who.post_saml_response(page)
        assert (again.status, again.token) == (400, "")
    assert not (await thief.open(env.websso(CORP))).token


BOMB = '<!DOCTYPE r [<!ENTITY a "aaaaaaaaaa">' + "".join(
    f'<!ENTITY {name} "{f"&{before};" * 10}">' for before, name in itertools.pairwise("abcdefghij")
)
HOSTILE = {
    "external entity": '<!DOCTYPE r [<!ENTITY x SYSTEM "file:///etc/passwd">]><r>&x;</r>',
    "entity bomb": f"{BOMB}]><r>&j;</r>",
    "parameter entity": '<!DOCTYPE r [<!ENTITY % x SYSTEM "http://127.0.0.10:9/x">%x;]><r/>',
    "no XML": "nothing",
    "deep": "<r>" * 20000,
}


@pytest.mark.parametrize("what", HOSTILE)
async def test_hostile_xml_is_refused_and_logins_continue(env: StandaloneKeystone, what: str) -> None:
    browser = env.new_browser()
    page = await browser.sign_in(await browser.open(env.websso(CORP)), "carol")
    hostile = await browser.submit(page, SAMLResponse=base64.b64encode(HOSTILE[what].encode()).decode())
    assert (hostile.status, hostile.token) == (400, "")
    assert "root:" not in hostile.body
    assert await env.token_of(CORP)


async def test_ecp_is_not_supported(env: StandaloneKeystone) -> None:
    headers = {"PAOS": 'ver="urn:liberty:paos:2003-08"', "Accept": "application/vnd.paos+xml"}
    found = await env.raw("GET", env.protected(CORP), headers)
    assert (found.status in (303, 400, 401), "Envelope" in found.text) == (True, False)


@pytest.mark.parametrize("path", ["saml2", "saml2/ecp", "saml2/", "saml2//ecp", "saml2/%65cp"])
async def test_assertion_endpoints_allow_only_post(env: StandaloneKeystone, path: str) -> None:
    """Keystone would drop the connection for other methods."""
    where = f"/v3/auth/OS-FEDERATION/{path}"
    for method in ("GET", "HEAD", "PUT", "DELETE"):
        found = await env.raw(method, where)
        assert (found.status, found.text if method == "HEAD" else "") == (405, ""), method
    found = await env.raw("POST", where, {"Content-Type": "application/json"})
    assert found.status in (308, 400, 401, 404), found.text
