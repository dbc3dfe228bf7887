"""Holds and verdicts of OIDC and SAML backends. Each `settle` starts a new operator."""

import asyncio

import pytest
from tests.keystone.clouds import open_cloud
from tests.keystone.service import federated
from tests.keystone.stub_provider import ISSUER, StubProvider
from tests.real.certificates import Authority

from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.health import health_of
from moorage.keystone.backend.rollout.provider_probing import public_authorities
from moorage.keystone.connection.reference import KEYSTONES
from moorage.runtime import probes

pytestmark = pytest.mark.slow
on_both = pytest.mark.parametrize("env", ["Keystone", "ExternalKeystone"], indirect=True)
WORKING = ("Working", "ChecksPass")
CA = "spec.oidc.caBundleSecretRef"
SECRET = "spec.oidc.clientSecretRef"
BEARER = {
    "endpoints": {"introspectionEndpoint": f"{ISSUER}/introspect"},
    "oauth2Introspection": {"enabled": True, "audiences": ["retired-cli"], "clientIDs": ["retired-client"]},
}


@pytest.fixture
async def env(request, tmp_path):
    async with open_cloud(tmp_path, is_external=getattr(request, "param", "") != "Keystone") as opened:
        opened.provider = StubProvider()
        yield opened


async def serve(env, type_="OIDC", **block):
    await env.attach("staff", type_, **block)
    await assert_rolled_out(env)
    return await env.served_files()


async def verdict(env):
    await env.settle()
    health = health_of(await env.get("staff"))
    return health.verdict, health.reason


async def served_text(env):
    return b"".join((await env.served_files()).values()).decode()


async def assert_held(env, field, files):
    await env.settle()
    assert held_change_of(await env.get("staff")).fields == (field,)
    assert await env.reason("ConfigProjected", "staff") == "ChangeHeldBack"
    assert await env.served_files() == files


async def assert_rolled_out(env, text=""):
    await env.settle()
    assert held_change_of(await env.get("staff")) is None
    assert await env.reason("Ready", "staff") == "AllReady"
    assert text in await served_text(env)


async def force(env):
    await env.settle()
    await env.edit("staff", annotations={FORCE_ROLLOUT: held_change_of(await env.get("staff")).revision})


@on_both
async def test_new_secret_is_held_until_the_provider_has_it(env):
    before = await serve(env)
    await env.secret("client", clientSecret="next-secret")
    await assert_held(env, SECRET, before)
    assert env.provider.attempts.count("next-secret") == 1
    assert await verdict(env) == WORKING
    assert "next-secret" not in repr((await env.get("staff"), env.events))

    env.provider.secret = "next-secret"
    await assert_rolled_out(env, "next-secret")


async def test_rejected_running_secret_fails_and_holds_nothing(env):
    await serve(env)
    env.provider.secret = "next-secret"
    assert await verdict(env) == ("Failing", "ClientRejected")

    for secret in ("still-wrong", "next-secret"):
        await env.secret("client", clientSecret=secret)
        await assert_rolled_out(env, secret)
    assert await verdict(env) == WORKING


async def test_outage_fails_but_releases_no_hold(env):
    before = await serve(env)
    await env.secret("client", clientSecret="mistyped")
    await env.settle()

    env.provider.is_down = True
    assert await verdict(env) == ("Failing", "ProviderUnreachable")
    await assert_held(env, SECRET, before)

    env.provider.is_down = False
    assert await verdict(env) == WORKING


@on_both
async def test_change_waits_for_a_slow_probe(env, monkeypatch):
    before = await serve(env)
    provider = env.provider
    reported = asyncio.Event()

    async def slow(url, **options):
        await reported.wait()
        return await provider(url, **options)

    monkeypatch.setattr(probes, "WAIT_SECONDS", 0.01)
    env.provider = slow
    await env.secret("client", clientSecret="mistyped")
    settling = asyncio.create_task(env.settle())
    while not settling.done() and await env.reason("ConfigProjected", "staff") == "ConfigProjected":
        await asyncio.wait({settling}, timeout=0.01)
    during = await env.served_files()

    reported.set()
    await settling
    assert during == before
    await assert_held(env, SECRET, before)


@pytest.mark.parametrize(
    "options", [{"is_down": True}, {"rejected": StubProvider.accepted}], ids=["silent", "code-first"]
)
async def test_untestable_provider_is_unknown_and_holds_nothing(env, options):
    env.provider = StubProvider(**options)
    await serve(env)
    await env.secret("client", clientSecret="untested")
    await assert_rolled_out(env, "untested")
    assert (await verdict(env))[0] == "Unknown"


@on_both
@pytest.mark.parametrize("ending", ["accepted", "rejected", "forced"])
async def test_change_waits_during_a_rate_limit(env, ending):
    before = await serve(env)
    env.provider = StubProvider(accepted=(429, {}), rejected=(429, {}))
    await env.settle()

    await env.secret("client", clientSecret="next-secret")
    await assert_held(env, SECRET, before)
    assert "rejections" not in (await env.get("staff"))["status"]

    if ending == "rejected":
        env.provider = StubProvider()
        await assert_held(env, SECRET, before)
        return

    if ending == "forced":
        await force(env)
    else:
        env.provider = StubProvider("next-secret")
    await assert_rolled_out(env, "next-secret")


@pytest.mark.parametrize("env", ["Keystone"], indirect=True)
async def test_held_secret_leaves_the_keystone_ready(env):
    before = await serve(env)
    await env.secret("client", clientSecret="mistyped")
    await assert_held(env, SECRET, before)

    assert await env.reason("Ready", "keystone", KEYSTONES) == "AllReady"
    assert "held back for staff" in str(await env.condition("IdentityBackendsReady", "keystone", KEYSTONES))


async def test_only_the_revision_forces(env):
    before = await serve(env)
    await env.secret("client", clientSecret="mistyped")
    await env.edit("staff", annotations={FORCE_ROLLOUT: "true"})
    await assert_held(env, SECRET, before)

    await force(env)
    await assert_rolled_out(env, "mistyped")

    env.provider.secret = "mistyped"
    before = await env.served_files()
    await env.secret("client", clientSecret="another")
    await assert_held(env, SECRET, before)


@on_both
async def test_rename_and_rejected_secret_are_forced_in_turn(env):
    await serve(env)
    await env.edit("staff", oidc={"identityProviderName": "renamed"})
    await env.secret("client", clientSecret="mistyped")
    await force(env)
    await force(env)
    await assert_rolled_out(env, "mistyped")


async def test_mistyped_fields_are_named(env):
    before = await serve(env, **BEARER)
    oidc = (await env.get("staff"))["spec"]["oidc"]
    edits = {name: {name: f"{oidc[name]}x"} for name in ("issuer", "clientID")}
    edits |= {f"endpoints.{name}": {"endpoints": {name: f"{url}x"}} for name, url in oidc["endpoints"].items()}

    for path, edit in edits.items():
        await env.edit("staff", oidc=edit)
        await assert_held(env, f"spec.oidc.{path}", before)
        await env.edit("staff", oidc=oidc)


@on_both
async def test_wrong_ca_is_held_beside_another_backend(env):
    needed, spare = (Authority().pem.decode() for _ in range(2))
    env.provider.authority = needed.encode()
    await env.secret("staff-ca", **{"ca.crt": needed + spare})
    await env.attach("partners", "OIDC", caBundleSecretRef={"name": "ca"})
    before = await serve(env, caBundleSecretRef={"name": "staff-ca"})

    await env.secret("staff-ca", **{"ca.crt": spare})
    await assert_held(env, CA, before)
    assert await verdict(env) == WORKING


async def lose_ca(env):
    """Return the files from before the edit."""
    before = await serve(env, caBundleSecretRef={"name": "ca"})
    await env.edit("staff", oidc={"caBundleSecretRef": None})
    return before


@on_both
async def test_removed_ca_is_held_until_the_provider_has_a_public_one(env):
    before = await lose_ca(env)
    env.provider.authority = Authority().pem
    await assert_held(env, CA, before)

    env.provider.authority = public_authorities()[:200]
    await assert_rolled_out(env)
    assert "BEGIN CERTIFICATE" not in await served_text(env)


async def test_removed_ca_is_held_if_only_the_operator_trusts_it(env):
    env.provider.authority = env.provider.system_authorities = Authority().pem
    await env.secret("ca", **{"ca.crt": env.provider.authority.decode()})
    await assert_held(env, CA, await lose_ca(env))

    await force(env)
    await assert_rolled_out(env)


async def test_wrong_secret_does_not_pass_during_another_hold(env):
    before = await serve(env)
    await env.edit("staff", oidc={"caBundleSecretRef": {"name": "missing"}})
    await env.secret("client", clientSecret="mistyped")
    await assert_held(env, CA, before)


async def test_removals_apply_while_a_client_id_is_held(env):
    await serve(env, **BEARER)
    rules = env.rules("OIDC")
    rules[0]["remote"][1]["notAnyOf"].append("mallory")
    oidc = {"clientID": "mistyped", "oauth2Introspection": {"audiences": None, "clientIDs": None}, "sessionSeconds": 60}
    await env.edit("staff", oidc=oidc, mappings=rules, groups=None)

    assert await verdict(env) == WORKING
    assert "mallory" in str(env.cloud.federated.mappings)
    assert not env.cloud.federated.granted()
    assert "retired-cli" not in await served_text(env)
    assert '"session_max_duration": 60' in await served_text(env)
    assert "mistyped" not in await served_text(env)


@on_both
@pytest.mark.parametrize("seconds", [3600, None], ids=["longer", "default"])
async def test_held_edit_does_not_lengthen_sessions(env, seconds):
    before = await serve(env, sessionSeconds=60)

    await env.edit("staff", oidc={"clientID": "mistyped", "sessionSeconds": seconds})
    await env.settle()

    assert await env.served_files() == before
    assert await env.reason("ConfigProjected", "staff") == "ChangeHeldBack"


async def test_saml_is_unknown_until_something_fails(env):
    before = await serve(env, "SAML")
    assert await verdict(env) == ("Unknown", "LoginNotTestable")

    await env.secret("metadata", **{"idp-metadata.xml": federated.idp_metadata().replace("/sso", "/sos")})
    await assert_held(env, "spec.saml.idpMetadata.secretRef", before)

    env.provider.is_down = True
    assert await verdict(env) == ("Failing", "ProviderUnreachable")

    expired = federated.idp_metadata().replace("entityID=", 'validUntil="2020-01-01T00:00:00Z" entityID=')
    await env.secret("metadata", **{"idp-metadata.xml": expired})
    assert await verdict(env) == ("Failing", "MetadataExpired")


async def test_disabled_provider_fails(env):
    await serve(env)
    await env.edit("staff", mappings=None)
    assert await verdict(env) == ("Failing", "IdentityProviderDisabled")
