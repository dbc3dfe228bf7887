"""Failures and edge cases of a client's optional features: logos, API access and SCIM."""

import pytest
from tests.crashpoints import Fence, Killed, reconcile_until_stable
from tests.fakes.pocketid import LAST_2X, LATEST
from tests.fakes.pocketid.model import Api, Permission, Provider

from moorage.core.meta import Key
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.types.api import KIND as API
from moorage.runtime.reconciler import Reconciler

from .features import AUDIENCE, access, grants, icon
from .harness import KEY, Harness, condition, resource, sync_cache
from .simulated_clock import running

SCIM = {"endpoint": "https://scim.example.org"}


# --- the first reconcile


async def test_first_reconcile_applies_every_feature(env: Harness) -> None:
    id = await env.create_api("orders", AUDIENCE, "read")
    env.add_server_group("staff")
    await env.create(
        scim=SCIM,
        apiAccess=[access("orders", clientPermissions=["read"])],
        logo={"logoUrl": icon("a"), "darkLogoUrl": icon("b")},
        allowedUserGroups=[{"groupName": "staff"}],
    )
    await env.reconcile_once()
    assert (await env.ready_status())[0] == "True/Reconciled"
    assert set(grants(env)) == {id}
    assert len(env.fake.store.providers) == 1
    assert set(env.server_client().logos) == {"light", "dark"}
    assert len(env.server_client().groups) == 1
    status = await env.status()
    assert status["managedAPIs"] == [id]
    assert status["scimProviderID"] in env.fake.store.providers


async def test_first_reconcile_applies_features_without_a_credentials_secret(env: Harness) -> None:
    """No Secret write would trigger a second reconcile."""
    await env.create_api("orders", AUDIENCE, "read")
    await env.create(
        scim=SCIM, apiAccess=[access("orders", delegatedPermissions=["read"])], isPublic=True, secret={"enabled": False}
    )
    await env.reconcile_once()
    assert len(grants(env)) == len(env.fake.store.providers) == 1


# --- logos


@pytest.mark.case("PIDL9")
async def test_rejected_logo_url_is_retried_daily_or_after_a_restart(env: Harness) -> None:
    x, y = icon("x"), icon("y")
    env.fake.logos |= {x: "missing", y: "missing"}
    await env.create(logo={"logoUrl": x})
    async with env.context() as ctx:
        tried = []
        for hours in (0, 12, 11.9, 0.2, 11.7, 0.2, 11):
            env.advance(hours=hours)
            if hours == 12:
                await env.edit(logo={"darkLogoUrl": y})
                await sync_cache(env, ctx)
            await reconcile_until_stable(CONTROLLER, ctx, KEY)
            tried.append([item.rpartition("/")[2][0] for item in env.fake.downloads])
            env.fake.downloads.clear()
        assert tried == [["x"], ["y"], [], ["x"], [], ["y"], []]
    env.fake.logos.clear()
    await env.settle()
    assert set(env.server_client().logos) == {"light", "dark"}
    assert (await env.status())["darkLogoReachable"] is True


@pytest.mark.case("PIDL5", "PIDL10")
async def test_removing_the_light_logo_keeps_an_uploaded_dark_one(env: Harness) -> None:
    await env.create(logo={"logoUrl": icon("a")})
    await env.settle()
    env.server_client().logos["dark"] = ("image/png", b"mine")
    await env.edit(logo=None)
    await env.settle()
    assert env.server_client().logos == {"dark": ("image/png", b"mine")}
    status = await env.status()
    assert not {"logoUrl", "darkLogoUrl", "logoReachable", "darkLogoReachable"} & status.keys()


@pytest.mark.case("PIDL1")
async def test_deprecated_logo_url_overrides_only_the_light_logo(env: Harness) -> None:
    odd = "https://icons.example.org/{{name}}.svg"
    await env.create(logoUrl=odd, logo={"logoUrl": icon("own"), "darkLogoUrl": icon("{{name}}-dark")})
    await env.settle()
    status = await env.status()
    assert (status["logoUrl"], status["darkLogoUrl"]) == (odd, icon("wiki-dark"))


@pytest.mark.case("PIDL3")
async def test_empty_template_generates_no_logo(env: Harness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DEFAULT_LOGO_URL", icon("{{name}}"))
    monkeypatch.setenv("DEFAULT_DARK_LOGO_URL", "")
    await env.create()
    await env.settle()
    assert set(env.server_client().logos) == {"light"}
    assert "darkLogoReachable" not in await env.status()


@pytest.mark.case("PIDL4")
async def test_client_can_override_disabled_logo_generation(env: Harness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DEFAULT_LOGO_URL", icon("{{name}}"))
    monkeypatch.setenv("AUTOGENERATE_LOGOS", "false")
    await env.create()
    await env.settle()
    assert env.fake.downloads == []
    await env.edit(logo={"autoGenerate": True})
    await env.settle()
    assert env.fake.downloads == [icon("wiki")]


@pytest.mark.case("PIDL6", "PIDL11")
@pytest.mark.parametrize("outcome", ["missing", "slow", "private", "type", "large"])
async def test_rejected_logo_fails_nothing_else(env: Harness, outcome: str) -> None:
    env.fake.logos[icon("a")] = outcome
    await env.create(description="kept", logo={"logoUrl": icon("a"), "darkLogoUrl": icon("b")})
    await env.settle()
    status = await env.status()
    assert (await env.ready_status())[0] == "True/Reconciled"
    assert (status["logoReachable"], status["darkLogoReachable"]) == (False, True)
    assert env.server_client().settings["description"] == "kept"
    assert "LogoRefused" in [event.reason for event in env.events]


@pytest.mark.case("PIDL6")
async def test_server_error_on_a_logo_is_retried_immediately(env: Harness) -> None:
    await env.create()
    await env.settle()
    env.fake.faults.add("status", method="UPDATE", path="clients/*")
    await env.edit(logo={"logoUrl": icon("a")})
    async with env.context() as ctx:
        await Reconciler(CONTROLLER, ctx)(KEY)
        assert (await env.ready_status())[0] == "False/ReconcileError"
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
    assert (await env.status())["logoReachable"] is True


# --- API access


@pytest.mark.case("PIDA1")
@pytest.mark.pocketid(LAST_2X, "3.0.0")
async def test_partially_applied_grant_is_reported(env: Harness) -> None:
    """The permission is gone from Pocket-ID, but the PocketIDAPI's status still lists it."""
    id = await env.create_api("orders", AUDIENCE, "read", "write")
    kept, lost = env.fake.store.apis[id].permissions
    env.fake.store.apis[id].permissions.remove(lost)
    await env.create(apiAccess=[access("orders", clientPermissions=["read", "write"])])
    for _ in range(3):
        env.fake.journal.clear()
        await env.reconcile_once()
        ready, message = await env.ready_status()
        assert ready == "False/APIAccessReconcileError"
        assert "orders" in message
        assert len([line for line in env.server_writes() if line.startswith("UPDATE apis/")]) == 1
    assert grants(env)[id] == (False, True, set(), {kept.id})
    await env.verified_secret()
    env.fake.store.apis[id].permissions.append(lost)
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"
    assert grants(env)[id] == (False, True, set(), {kept.id, lost.id})


@pytest.mark.pocketid(LATEST)
async def test_grant_with_a_lost_permission_is_refused_until_it_is_back(env: Harness) -> None:
    """Since 3.2 the server applies a whole grant or none of it."""
    id = await env.create_api("orders", AUDIENCE, "read", "write")
    kept, lost = env.fake.store.apis[id].permissions
    env.fake.store.apis[id].permissions.remove(lost)
    await env.create(apiAccess=[access("orders", clientPermissions=["read", "write"])])
    await env.reconcile_once()
    assert (await env.ready_status())[0] == "False/APIAccessReconcileError"
    assert grants(env) == {}
    await env.verified_secret()

    env.fake.store.apis[id].permissions.append(lost)
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"
    assert grants(env)[id] == (False, True, set(), {kept.id, lost.id})


@pytest.mark.slow
@pytest.mark.pocketid("3.0.0")
async def test_partially_applied_grant_is_resent_hourly(env: Harness) -> None:
    id = await env.create_api("orders", AUDIENCE, "read", "write")
    env.fake.store.apis[id].permissions.pop()
    async with running(env) as clock:
        await env.create(apiAccess=[access("orders", clientPermissions=["read", "write"])])
        await clock.run(600)
        assert (await env.ready_status())[0] == "False/APIAccessReconcileError"
        sent = [line for line in env.server_writes() if line.startswith("UPDATE apis/")]
        assert len(sent) == 1
        await clock.run(3600)
        assert len([line for line in env.server_writes() if line.startswith("UPDATE apis/")]) == 2


@pytest.mark.case("PIDA5")
async def test_manually_changed_grant_is_restored(env: Harness) -> None:
    id = await env.create_api("orders", AUDIENCE, "read", "write")
    await env.create(apiAccess=[access("orders", clientPermissions=["read", "write"])])
    await env.settle()
    held = env.fake.store.grants[id, env.server_client().id]
    whole = set(held.client_permissions)
    held.client_permissions.pop()
    held.user = True
    await env.settle()
    assert grants(env)[id] == (False, True, set(), whole)


@pytest.mark.case("PIDA4")
@pytest.mark.parametrize(("entry", "held"), [
    ({"delegatedAccess": True}, (True, False)), ({"clientAccess": True}, (False, True)),
    ({"delegatedAccess": True, "clientAccess": True}, (True, True)), ({}, None), ({"clientAccess": False}, None),
], ids=["delegated", "client", "both", "neither", "off"])  # fmt: skip
async def test_access_without_permissions_is_granted_per_flow(
    env: Harness, entry: dict[str, bool], held: tuple[bool, bool] | None
) -> None:
    id = await env.create_api("orders", AUDIENCE, "read")
    await env.create(apiAccess=[access("orders", **entry)])
    await env.settle()
    assert {api: flows[:2] for api, flows in grants(env).items()} == ({id: held} if held else {})
    found = await env.credentials()
    assert ("resource" in found, "scopes" in found) == (held is not None, False)


@pytest.mark.case("PIDA8")
async def test_each_audience_has_its_own_working_secret_keys(
    env: Harness,
) -> None:
    await env.create_api("orders", AUDIENCE, "read")
    await env.create_api("stock", f"{AUDIENCE}/stock", "count", "move")
    entries = [access("orders", clientPermissions=["read"]), access("stock", clientPermissions=["count", "move"])]
    await env.create(apiAccess=entries[:1])
    await env.settle()
    assert (await env.credentials())["resource"] == AUDIENCE
    await env.edit(apiAccess=entries)
    await env.settle()
    found = await env.credentials()
    assert not {"resource", "scopes"} & found.keys()
    for name in ("orders", "stock"):
        form = {"resource": found[f"resource_{name}"], "scope": found[f"scopes_{name}"]}
        assert await env.token(found["client_id"], found["client_secret"], **form) == 200
    assert await env.token(found["client_id"], found["client_secret"], resource=AUDIENCE, scope="move") == 400
    await env.edit(apiAccess=entries[1:])
    await env.settle()
    found = await env.credentials()
    assert found["resource"] == f"{AUDIENCE}/stock"
    assert await env.token(found["client_id"], found["client_secret"], resource=AUDIENCE) == 403


@pytest.mark.case("PIDA9")
async def test_same_api_name_in_two_namespaces_leaves_the_secret_unchanged(env: Harness) -> None:
    await env.create()
    await env.settle()
    before = await env.credentials()
    await env.create_api("orders", AUDIENCE, "read")
    await create_foreign_api(env, "orders", f"{AUDIENCE}/other")
    await env.edit(
        apiAccess=[
            access("orders", clientPermissions=["read"]),
            {"apiRef": {"name": "orders", "namespace": "default"}, "clientPermissions": ["read"]},
        ]
    )
    await env.settle()
    ready, message = await env.ready_status()
    assert ready == "False/SecretReconcileError"
    assert "resource_orders" in message
    assert await env.credentials() == before


@pytest.mark.case("PIDA5")
async def test_api_allowed_namespaces_grant_and_revoke_access(env: Harness) -> None:
    await create_foreign_api(env, "orders", AUDIENCE)
    named = Key("default", "orders")
    desired = {"apiRef": {"name": "orders", "namespace": "default"}, "clientPermissions": ["read"]}
    await env.client.patch(API.resource, named, {"spec": {"allowedNamespaces": []}})
    await env.create(apiAccess=[desired])
    await env.settle()
    ready, message = await env.ready_status()
    assert ready == "False/NotPermitted"
    assert "spec.allowedNamespaces: [apps]" in message
    assert env.fake.store.grants == {}
    await env.client.patch(API.resource, named, {"spec": {"allowedNamespaces": ["apps"]}})
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"
    found = await env.credentials()
    form = {"resource": found["resource"], "scope": "read"}
    assert await env.token(found["client_id"], found["client_secret"], **form) == 200
    await env.edit(apiAccess=[desired, access("missing", clientPermissions=["read"])])
    await env.settle()
    assert await env.token(found["client_id"], found["client_secret"], **form) == 200
    await env.client.patch(API.resource, named, {"spec": {"allowedNamespaces": ["others"]}})
    await env.settle()
    assert env.fake.store.grants == {}
    assert await env.token(found["client_id"], found["client_secret"], **form) == 403


async def create_foreign_api(env: Harness, name: str, audience: str) -> None:
    """Create a Ready PocketIDAPI in the `default` namespace."""
    created = Api(name, audience, env.fake.clock.now(), [Permission("read", "read", "")])
    env.fake.store.apis[created.id] = created
    body = resource(API, name, {"resource": audience, "allowedNamespaces": ["*"]})
    body["metadata"]["namespace"] = "default"
    await env.client.create(API.resource, body)
    listed = [{"id": item.id, "key": item.key, "name": item.name} for item in created.permissions]
    status = {"apiID": created.id, "resource": audience, "permissions": listed, "conditions": [condition()]}
    await env.client.patch(API.resource, Key("default", name), {"status": status}, subresource="status")


# --- SCIM


@pytest.mark.case("PIDP1")
async def test_existing_scim_provider_is_adopted_and_a_deleted_one_recreated(env: Harness) -> None:
    await env.create()
    await env.settle()
    add_server_client = Provider("https://old.example.org", "old", env.server_client().id, env.fake.clock.now())
    env.fake.store.providers[add_server_client.id] = add_server_client
    await env.edit(scim=SCIM)
    await env.settle()
    assert [(item.id, item.endpoint, item.token) for item in env.fake.store.providers.values()] == [
        (add_server_client.id, SCIM["endpoint"], "")
    ]
    env.fake.store.providers.clear()
    await env.settle()
    (created,) = env.fake.store.providers
    assert (await env.status())["scimProviderID"] == created != add_server_client.id


@pytest.mark.case("PIDP1")
async def test_scim_provider_unrecorded_after_a_crash_is_deleted(env: Harness) -> None:
    await env.create()
    await env.settle()
    await env.edit(scim=SCIM)
    with pytest.raises(Killed):
        async with env.context(Fence(1)) as ctx:
            await reconcile_until_stable(CONTROLLER, ctx, KEY)
    assert len(env.fake.store.providers) == 1
    assert "scimProviderID" not in await env.status()
    await env.edit(scim=None)
    await env.settle()
    assert env.fake.store.providers == {}


@pytest.mark.case("PIDP1")
async def test_manual_scim_provider_is_left_alone(env: Harness) -> None:
    await env.create()
    await env.settle()
    add_server_client = Provider("https://ui.example.org", "t", env.server_client().id, env.fake.clock.now())
    env.fake.store.providers[add_server_client.id] = add_server_client
    env.fake.journal.clear()
    await env.settle()
    assert list(env.fake.store.providers) == [add_server_client.id]
    assert env.fake.journal.calls() == ["GET clients"]


@pytest.mark.case("PIDP1")
async def test_changed_scim_token_is_sent_and_a_missing_one_is_reported(env: Harness) -> None:
    await env.set_secret("scim", token="one")
    await env.create(scim={**SCIM, "tokenSecretRef": {"name": "scim", "key": "token"}})
    await env.settle()
    await env.set_secret("scim", token="two")
    await env.settle()
    (provider,) = env.fake.store.providers.values()
    assert provider.token == "two"
    await env.edit(scim={"tokenSecretRef": {"name": "gone", "key": "token"}})
    await env.settle()
    ready, message = await env.ready_status()
    assert ready == "False/SCIMReconcileError"
    assert "gone/token" in message
    assert provider.token == "two"
