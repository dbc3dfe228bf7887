"""A recreated backend of a deployed Keystone takes over what its predecessor left, and nothing else."""

import pytest
from tests.keystone.backend.harness import BACKENDS, KEY, backend, conditions, harness, oidc
from tests.keystone.backend.waiting import settle

from moorage.apiserver.patch import merge_patch
from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.reclaim import RECLAIM

pytestmark = pytest.mark.slow
LDAP = backend(KEY.name, "corp")
OIDC = oidc(KEY.name)
OTHER_URL = {"ldap": {"url": "ldap://127.0.0.1:2"}}
OTHER_ATTRIBUTE = {"ldap": {"users": {"idAttribute": "mail"}}}
OTHER_ISSUER = {"oidc": {"issuer": "https://127.0.0.1:1/other"}}
both_kinds = pytest.mark.parametrize("manifest", [LDAP, OIDC], ids=["LDAP", "OIDC"])


@pytest.fixture
async def env(tmp_path):
    async with harness(tmp_path) as opened:
        await opened.secret("client", clientSecret="client-secret")
        opened.stub.federated.role("member")
        yield opened


async def create(env, manifest, **spec):
    await env.client.create(BACKENDS, merge_patch(manifest, {"spec": spec}))
    await settle(env)
    return conditions(await env.stored())


async def roll_out(env):
    """Return the ID of the Ready backend's domain."""
    await settle(env)
    await env.attach(KEY.name)
    await settle(env)

    stored = await env.stored()
    assert conditions(stored)["Ready"] == "True/AllReady"
    return stored["status"]["domainID"]


async def attach(env, manifest, **spec):
    await create(env, manifest, **spec)
    return await roll_out(env)


async def prune(env, *, finalize=True):
    if not finalize:
        await env.client.patch(BACKENDS, KEY, {"metadata": {"finalizers": None}})
    await env.client.delete(BACKENDS, KEY)
    await env.detach_all()
    await settle(env)

    assert await env.stored() is None
    env.stub.requests.clear()


async def annotate(env, name, value):
    await env.client.patch(BACKENDS, KEY, {"metadata": {"annotations": {name: value}}})


@both_kinds
async def test_domain_of_an_earlier_release_is_tagged_and_inherited(env, manifest):
    domain = await attach(env, manifest)
    env.stub.domains[domain]["tags"] = ["production"]
    await settle(env)
    await prune(env)

    assert await attach(env, manifest) == domain
    assert "production" in env.stub.domains[domain]["tags"]


async def test_deletion_waits_for_no_tag(env):
    domain = await attach(env, OIDC)
    env.stub.domains[domain]["tags"] = []
    env.stub.fail("PATCH /v3/domains/", 503, times=100)

    await prune(env)


@pytest.mark.parametrize(("mode", "finalize"), [("Manage", True), ("Manage", False), ("Adopt", False)])
async def test_inherited_roles_can_be_revoked(env, mode, finalize):
    if mode == "Adopt":
        env.stub.add("corp")
    domain = await attach(env, OIDC, domain={"mode": mode})
    await prune(env, finalize=finalize)
    assert await attach(env, OIDC, domain={"mode": mode}) == domain

    await env.edit(groups=[{"name": "eng"}])
    await settle(env)

    assert not env.stub.federated.grants


@pytest.mark.parametrize(
    ("manifest", "edit", "field"),
    [
        (LDAP, OTHER_URL, "spec.ldap.url"),
        (LDAP, OTHER_ATTRIBUTE, "spec.ldap.users.idAttribute"),
        (OIDC, OTHER_ISSUER, "spec.oidc.issuer"),
    ],
)
async def test_another_source_is_held_until_forced(env, manifest, edit, field):
    domain = await attach(env, manifest)
    await prune(env)

    await create(env, manifest, **edit)
    await annotate(env, FORCE_ROLLOUT, "true")
    await settle(env)
    stored = await env.stored()
    assert conditions(stored)["DomainReady"] == "False/ChangeHeldBack"
    assert stored["status"]["heldChange"]["fields"] == [field]

    await annotate(env, FORCE_ROLLOUT, stored["status"]["heldChange"]["revision"])
    assert await roll_out(env) == domain


async def health_reasons(env):
    await settle(env)
    return {check["reason"] for check in (await env.stored())["status"]["health"].get("checks", ())}


@pytest.mark.parametrize("recreated", [True, False])
async def test_forced_ids_are_reported_until_the_annotation_is_removed(env, recreated):
    await attach(env, LDAP)
    if recreated:
        await prune(env)
        await create(env, LDAP, **OTHER_ATTRIBUTE)
    else:
        await env.edit(**OTHER_ATTRIBUTE)
    assert "IDChangeForced" not in await health_reasons(env)

    await annotate(env, FORCE_ROLLOUT, (await env.stored())["status"]["heldChange"]["revision"])
    await roll_out(env)
    assert "IDChangeForced" in await health_reasons(env)

    await annotate(env, FORCE_ROLLOUT, None)
    assert "IDChangeForced" not in await health_reasons(env)


async def test_held_successor_deletes_nothing(env):
    domain = await attach(env, LDAP)
    await prune(env)

    await create(env, OIDC, domain={"deletionPolicy": "Delete"})
    await prune(env)

    assert await attach(env, LDAP) == domain


async def test_provider_of_another_issuer_is_not_inherited(env):
    await attach(env, OIDC)
    await prune(env, finalize=False)

    found = await create(env, OIDC, domain={"mode": "Adopt"}, **OTHER_ISSUER)

    assert found["FederationObjectsReady"] == "False/ForeignFederationObject"
    assert env.stub.writes() == []


async def test_tag_follows_only_edits_in_effect(env):
    domain = await attach(env, LDAP)
    await env.edit(**OTHER_URL)
    await roll_out(env)
    await env.edit(**OTHER_ATTRIBUTE)
    await settle(env)
    await prune(env)

    assert await attach(env, LDAP, **OTHER_URL) == domain


@pytest.mark.parametrize("tags", [[], ["moorage:lineage:another:backend"]])
async def test_any_other_domain_needs_an_annotation(env, tags):
    domain = env.stub.add("corp", tags=tags)["id"]
    assert (await create(env, LDAP))["DomainReady"] == "False/DomainAlreadyExists"

    await annotate(env, RECLAIM, domain)
    assert await roll_out(env) == domain


async def test_refused_tag_delays_no_revocation(env):
    domain = await attach(env, OIDC)
    env.stub.domains[domain]["tags"] = []
    env.stub.fail("PATCH /v3/domains", 403, times=99)

    await env.edit(groups=[{"name": "eng"}])
    await settle(env)

    assert not env.stub.federated.grants


@pytest.mark.parametrize(
    ("manifest", "source", "restrictions"),
    [
        (LDAP, "ed54d7e5a2d9279b.74b480e3a788cbff.66927183c9824a60.164048287e4a43d8", []),
        (
            OIDC,
            "88d41472f4ae931b.0deab5e4120fa5ea.d16ac33f91110ad5.97994ac8c89c2b08",
            ["moorage:restrictions:5848c4ce"],
        ),
    ],
)
async def test_stored_tag_never_changes(env, manifest, source, restrictions):
    domain = await attach(env, manifest)

    assert env.stub.domains[domain]["tags"] == [f"moorage:lineage:9bcc10e6c6e40c23:{source}", *restrictions]


def with_condition(**condition):
    [rule] = OIDC["spec"]["mappings"]
    return {"mappings": [rule | {"remote": [*rule["remote"], {"type": "HTTP_OIDC_GROUPS", **condition}]}]}


def with_filter(query):
    return {"ldap": {"users": {"filter": query}}}


@pytest.mark.parametrize(
    ("manifest", "before", "after", "is_held"),
    [
        (LDAP, with_filter("(!(uid=leaver))"), {}, True),
        (LDAP, with_filter("(!(uid=leaver))"), with_filter("(uid=*)"), False),
        (LDAP, {"extraOptions": {"user_enabled_attribute": "active"}}, {}, True),
        (LDAP, {}, with_filter("(uid=*)"), False),
        (OIDC, with_condition(anyOneOf=["ops"]), {}, True),
        (OIDC, with_condition(anyOneOf=["ops"]), with_condition(anyOneOf=["dev"]), False),
        (OIDC, with_condition(notAnyOf=["left", "guests"]), with_condition(notAnyOf=["left"]), True),
    ],
)
async def test_a_successor_that_omits_a_restriction_is_held(env, manifest, before, after, is_held):
    domain = await attach(env, manifest, **before)
    await prune(env)

    found = await create(env, manifest, **after)
    assert found["DomainReady"] == ("False/ChangeHeldBack" if is_held else "True/DomainProvisioned")

    if is_held:
        await annotate(env, FORCE_ROLLOUT, (await env.stored())["status"]["heldChange"]["revision"])
    assert await roll_out(env) == domain
