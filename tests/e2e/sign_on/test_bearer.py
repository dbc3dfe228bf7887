"""Bearer tokens, sessions and logs with oidc-provider and SimpleSAMLphp, on both kinds of Keystone."""

import asyncio
import json
import re
import time
from functools import partial
from pathlib import Path

import jwt
import pytest
import requests
from tests.e2e.federation import existing, manifests
from tests.e2e.federation.federated_keystone import ACME, CORP
from tests.e2e.sign_on.device import PRINT_TOKEN, WITH_CLOUDS_YAML, WITH_OPENRC, run_as_user
from tests.e2e.sign_on.site import Deployed, Existing, sign_on_site
from tests.keystone.backend.claim_values import DROPPED, KEPT
from tests.real.providers.oidc_provider import AUDIENCE, CLIENT, JWT_CLIENT, OTHER_CLIENT, PUBLIC_CLIENT, oidc_provider
from tests.real.providers.simplesamlphp import simplesamlphp

from moorage.app.keystone.device_login import DeviceOptions, device_entry
from moorage.keystone.backend_settings.federation.sidecar import LUA_CHECK_PATH, NO_LUA

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]
GUIDE = Path(__file__).parents[3] / "docs/guides/oidc-maintenance.md"
ANN = {"preferred_username": "ann", "groups": ["eng"]}
UID = "urn:oid:0.9.2342.19200300.100.1.1"
ALIASES = {"username": UID, "subject": "urn:oid:2.5.4.3", "groups": "urn:oid:1.3.6.1.4.1.5923.1.5.1.1"}
SHORTEST_SESSION = 15
AS_JSON = 'JSON:{"name": "eng", "domain": {"name": "acme"}}'


@pytest.fixture(scope="module", params=[Deployed, pytest.param(Existing, marks=pytest.mark.acceptance)])
def site(request, tmp_path_factory):
    with sign_on_site(request.param, tmp_path_factory.mktemp("site")) as created:
        yield created


@pytest.fixture(scope="module")
def provider(site):
    with oidc_provider(site.folder / "oidc", site.authority, site.redirect_uri) as started:
        started.people.put("ann", ANN)
        started.people.put("bare", {})
        yield started


@pytest.fixture(scope="module")
def saml(site):
    with simplesamlphp(site.folder / "saml", site.authority) as started:
        started.people.put("ann", {"uid": ["ann"], "cn": ["1"], "isMemberOf": ["eng"]})
        yield started


@pytest.fixture(scope="module")
def serve(site, provider, saml):
    metadata = requests.get(saml.metadata_url, verify=site.ca_file, timeout=60).content

    def serve_with(session=None, **bearer):
        corp = manifests.saml(CORP, saml.entity_id, metadata)
        corp[-1]["spec"]["saml"] |= {"forwardAttributes": None, "attributeAliases": ALIASES, "sessionSeconds": session}
        scopes = ["openid", "profile", "groups"]
        acme = site.oidc(ACME, provider.issuer, scopes=scopes, sessionSeconds=session, **bearer)
        saml.register(site.serve(acme, corp))
        return site.env

    return serve_with


@pytest.fixture
def device_user(site, env, provider, tmp_path):
    """Return a function that runs a script, and returns the owner of the token that it prints."""

    def run(script, **options):
        entry = device_entry(site.backends[ACME], site.base, DeviceOptions(ca_file=site.ca_file, **options))
        token = run_as_user(tmp_path, entry, script, partial(provider.sign_in, env.new_browser(), login="ann"))
        return asyncio.run(env.token_details(token))["user"]["name"]

    return run


async def access_token(env, provider, client, login="ann"):
    return (await provider.device_tokens(env.new_browser(), client, login))["access_token"]


async def status_in_url(env, token):
    return (await env.new_browser().once(f"{env.base}{env.protected(ACME)}?access_token={token}")).status


class TestIntrospection:
    @pytest.fixture(scope="class")
    @classmethod
    def env(cls, serve):
        return serve(oauth2Introspection={"enabled": True, "clientIDs": [PUBLIC_CLIENT]})

    async def test_declared_client_needs_no_audience(self, env, provider):
        found = await env.bearer(await access_token(env, provider, PUBLIC_CLIENT))

        assert (found.status, found.user) == (201, "ann")
        assert "member" in await env.scoped(found.token, ACME)

    async def test_other_client_is_refused(self, env, provider):
        token = await access_token(env, provider, OTHER_CLIENT)

        for headers in ({}, {"OIDC-client_id": CLIENT}, {"OIDC-client-id": CLIENT}, {"OIDC-aud": CLIENT}):
            assert (await env.bearer(token, headers=headers)).status == 401

    async def test_token_without_the_mapped_claims_is_refused(self, env, provider):
        assert (await env.bearer(await access_token(env, provider, PUBLIC_CLIENT, "bare"))).status == 401

    async def test_debug_log_has_no_cookie_or_token(self, site, env, provider, saml):
        browser = env.new_browser()
        token = await access_token(env, provider, PUBLIC_CLIENT)
        secrets = [
            token,
            (await env.bearer(token)).token,
            (await provider.sign_in(browser, env.websso(ACME), "ann")).token,
            (await saml.sign_in(browser, env.websso(CORP), "ann")).token,
            *browser.cookies(("mod_auth_openidc_session", "mellon")).values(),
        ]

        logs = site.logs()
        assert logs.count("Environment variables") >= 3
        assert [secret for secret in secrets if secret in logs] == []

    @pytest.mark.acceptance
    def test_one_device_login_serves_later_commands(self, device_user):
        (reuse,) = re.findall(r"```shell\n(OS_TOKEN=.*?)```", GUIDE.read_text(), re.DOTALL)

        assert device_user(f"{WITH_OPENRC}\n{reuse}\n{PRINT_TOKEN}") == "ann"


class TestJwt:
    @pytest.fixture(scope="class")
    @classmethod
    def env(cls, serve):
        recipients = {"audiences": [AUDIENCE], "clientIDs": [JWT_CLIENT]}
        return serve(oauth2JWT={"enabled": True, **recipients})

    @pytest.fixture
    def claims(self, provider):
        now = int(time.time())
        return ANN | {"sub": "ann", "iss": provider.issuer, "aud": AUDIENCE, "iat": now, "exp": now + 600}

    @pytest.mark.parametrize(("age", "status"), [(200, 201), (301, 401), (86400, 401)])
    async def test_old_token_is_refused_before_it_expires(self, env, provider, claims, age, status):
        token = provider.sign(claims | {"iat": claims["iat"] - age})
        forged = {"OIDC-iat": str(claims["iat"]), "OIDC-nonce": "1"}

        assert (await env.bearer(token, headers=forged)).status == status

    @pytest.mark.parametrize("nonce", ["", [], [1], None], ids=repr)
    async def test_empty_nonce_does_not_lift_the_age_limit(self, env, provider, claims, nonce):
        fresh = claims | {"nonce": nonce}
        undated = {name: value for name, value in fresh.items() if name != "iat"}
        tokens = [fresh, fresh | {"iat": claims["iat"] - 86400}, undated]

        assert [(await env.bearer(provider.sign(token))).status for token in tokens] == [201, 401, 401]

    @pytest.mark.parametrize(("ahead", "status"), [(60, 201), (600, 401), (365 * 86400, 401)])
    async def test_token_from_the_future_is_refused(self, env, provider, claims, ahead, status):
        token = provider.sign(claims | {"iat": claims["iat"] + ahead})

        assert (await env.bearer(token)).status == status

    async def test_iat_must_be_in_seconds(self, env, provider, claims):
        now = claims["iat"]
        values = [(now - 86400) * 1000, now * 1000, "", "nan", "inf", "1e999", True, [], {"at": now}, None]

        found = [(await env.bearer(provider.sign(claims | {"iat": value}))).status for value in values]

        assert found == [401] * len(values)

    async def test_values_that_keystone_would_misread_are_dropped(self, env, provider, claims):
        token = provider.sign(claims | {"groups": [*DROPPED, *KEPT], "one": "lunch;eng", "left": ["lunch;eng"]})

        page = await env.raw("GET", f"{env.protected(ACME)}/claims", {"Authorization": f"Bearer {token}"})

        arrived = json.loads(page.text)["claims"]
        assert arrived["groups"] == KEPT
        assert not arrived.keys() & {"one", "left"}

    async def test_access_token_logs_in(self, env, provider):
        assert (await env.bearer(await access_token(env, provider, JWT_CLIENT))).user == "ann"

    async def test_subjects_outside_latin_1_stay_apart(self, env, provider, claims):
        first, second = [await env.bearer(provider.sign(claims | {"sub": sub})) for sub in "李王"]

        assert first.body["user"]["id"] != second.body["user"]["id"]

    async def test_browser_session_works_on_the_token_path(self, env, provider):
        page = await provider.sign_in(env.new_browser(), env.base + env.protected(ACME), "ann")

        assert page.status == 201

    @pytest.mark.parametrize(
        ("changes", "status"),
        [
            ({}, 201),
            ({"aud": ["other", CLIENT]}, 201),
            ({"aud": None, "client_id": JWT_CLIENT}, 201),
            ({"aud": None, "client_id": OTHER_CLIENT}, 401),
            ({"aud": None, "client_id": AUDIENCE}, 401),
            ({"aud": None}, 401),
            ({"aud": "other", "client_id": JWT_CLIENT}, 401),
            ({"iss": None}, 401),
            ({"iss": "urn:other"}, 401),
            ({"exp": None}, 401),
            ({"iat": None}, 401),
            ({"exp": None, "sub": ""}, 401),
            ({"sub": ""}, 401),
            ({"exp": 1}, 401),
            ({"events": {"urn:logout": {}}}, 401),
            ({"aud": CLIENT, "nonce": "1"}, 401),
            ({"cnf": {"jkt": "1"}}, 401),
        ],
        ids=str,
    )
    async def test_signed_claims_decide(self, env, provider, claims, changes, status):
        token = provider.sign({name: value for name, value in (claims | changes).items() if value is not None})
        headers = {f"OIDC-{name}": str(claims[name]) for name in ("iss", "aud", "exp")}

        assert (await env.bearer(token, headers=headers)).status == status

    async def test_unverifiable_token_is_refused_and_not_logged(self, site, env, provider, claims):
        signed = provider.sign(claims)
        key_id = {"kid": jwt.get_unverified_header(signed)["kid"]}
        other_signature = provider.sign({}).rpartition(".")[2]
        tokens = [
            jwt.encode(claims, None, "none"),
            jwt.encode(claims, None, "none", key_id),
            jwt.encode(claims, jwt.Key.load("k" * 32, "HS256"), "HS256", key_id),
            f"{signed.rpartition('.')[0]}.{other_signature}",
            await access_token(env, provider, PUBLIC_CLIENT),
        ]

        assert [(await env.bearer(token)).status for token in tokens] == [401] * len(tokens)
        assert [token for token in tokens if token in site.logs()] == []

    def test_openstack_logs_in_with_the_id_token(self, device_user):
        """The ID token has `groups` only if the client requests the backend's scopes."""
        assert device_user(f"{WITH_CLOUDS_YAML}; {PRINT_TOKEN}", sends_id_token=True) == "ann"


@pytest.mark.acceptance
class TestTokenAge:
    @pytest.fixture
    def token(self, provider):
        def token(age, **claims):
            now = int(time.time())
            times = {"iat": now - age, "exp": now + 600}
            return provider.sign(ANN | {"sub": "ann", "iss": provider.issuer, "aud": CLIENT, **times, **claims})

        return token

    @pytest.fixture
    def without_limit(self, serve):
        return serve(oauth2JWT={"enabled": True, "maxTokenAgeSeconds": 0})

    @pytest.fixture
    def without_lua(self, site, serve):
        if not isinstance(site, Existing):
            pytest.skip("the sidecar's image has mod_lua")

        env = serve(oauth2JWT={"enabled": True})
        conf = site.cloud.etc / existing.DIRECTORY.name / "apache.conf"
        conf.write_text(conf.read_text().replace("mod_lua.so", "mod_absent.so"))
        site.cloud.restart()
        return env

    @pytest.fixture
    def tokens_in_urls(self, site):
        if not isinstance(site, Existing):
            pytest.skip("the sidecar takes tokens only from the header")

        setting = site.cloud.includes / "accept.conf"
        setting.write_text("OIDCOAuthAcceptTokenAs header\nOIDCOAuthAcceptTokenAs query\n")
        yield
        setting.unlink()

    @pytest.fixture
    def with_limit(self, serve):
        return serve(oauth2JWT={"enabled": True})

    async def test_token_in_a_url_gets_the_same_checks(self, tokens_in_urls, with_limit, token):
        tokens = [token(0), token(86400), token(0, nonce="1"), token(0, events={"urn:logout": {}})]

        assert [await status_in_url(with_limit, item) for item in tokens] == [201, 401, 401, 401]

    async def test_apache_without_lua_admits_no_token_in_a_url(self, tokens_in_urls, without_lua, token):
        assert await status_in_url(without_lua, token(86400)) in (401, 403)

    async def test_empty_nonce_does_not_reach_the_rules(self, site, with_limit, token):
        """Otherwise the token would match a rule that is meant for browsers."""
        before = site.logs().lower().count("nonce")

        assert (await with_limit.bearer(token(0, nonce=""))).status == 201
        assert site.logs().lower().count("nonce") == before

    @pytest.fixture
    def with_joined_values(self, serve):
        return serve(oauth2JWT={"enabled": True}, valueDelimiter=";")

    @pytest.mark.parametrize("groups", ["lunch;eng", ["lunch", "eng"], ["['eng']"], [AS_JSON]], ids=str)
    async def test_stated_delimiter_lets_every_value_through(self, with_joined_values, token, groups):
        found = await with_joined_values.bearer(token(0, groups=groups))

        assert "member" in await with_joined_values.scoped(found.token, ACME)

    async def test_backend_without_a_limit_accepts_an_old_token(self, without_limit, token):
        assert (await without_limit.bearer(token(86400))).status == 201

    async def test_apache_without_lua_admits_browsers_but_no_token(self, without_lua, provider, token):
        env = without_lua
        page = await provider.sign_in(env.new_browser(), env.base + env.protected(ACME), "ann")

        assert page.status == 201
        assert (await env.bearer(token(0))).status in (401, 403)
        assert NO_LUA in (await env.raw("GET", LUA_CHECK_PATH)).text


@pytest.mark.acceptance
class TestSessions:
    @pytest.fixture
    def env(self, serve):
        return serve(SHORTEST_SESSION)

    async def test_session_in_use_expires(self, env, provider, saml):
        async def lifetime(name, sign_in):
            browser = env.new_browser()
            start = time.monotonic()
            page = await sign_in(browser, env.websso(name), "ann")
            while page.token:
                page = await browser.once(env.websso(name))
            assert page.status in (302, 303)
            return time.monotonic() - start

        async with asyncio.timeout(4 * SHORTEST_SESSION):
            lifetimes = await asyncio.gather(lifetime(ACME, provider.sign_in), lifetime(CORP, saml.sign_in))

        assert min(lifetimes) >= SHORTEST_SESSION - 1
