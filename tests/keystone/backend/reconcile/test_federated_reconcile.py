"""The lifecycle of a federated backend on the embedded API server, with a stub Keystone."""

from collections.abc import AsyncIterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import reconcile_until_stable
from tests.keystone.backend.federated_steps import attached, condition_message, force, roll_out, write_paths
from tests.keystone.backend.harness import (
    BACKENDS,
    ISSUER,
    KEY,
    KEYSTONE_KEY,
    NAMESPACE,
    RULES,
    Harness,
    conditions,
    harness,
    oidc,
)
from tests.keystone.backend.waiting import settle, sync_cache

from moorage.core.meta import JsonObject, Key, Ref, owner_reference
from moorage.core.outcome import Done
from moorage.keystone.backend.controller import CONTROLLER
from moorage.keystone.backend.reconcile.federation.lookup_cache import ObjectCache
from moorage.keystone.backend.reconcile.state import domain_id_of
from moorage.keystone.connection.caches import shared_cache
from moorage.keystone.key_pair import generate_pair
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.kube.resources import DEPLOYMENTS, SECRETS
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event

ADOPT = "moorage.internal/adopt-federation-objects"


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with harness(tmp_path) as opened:
        yield opened


# --- attach


@pytest.mark.case("S1", "K2")
async def test_provider_is_enabled_only_after_the_rollout(env: Harness) -> None:
    created = await env.oidc()
    await settle(env)
    found = env.stub.federated
    domain = domain_id_of(created["metadata"]["uid"])
    assert found.providers["acme"]["enabled"] is False
    assert found.providers["acme"]["domain_id"] == domain
    assert found.providers["acme"]["remote_ids"] == [ISSUER]
    assert found.protocols == {}
    assert found.granted() == {("eng", "member", "")}
    assert conditions(await env.stored()) == {
        "DomainReady": "True/DomainProvisioned",
        "FederationObjectsReady": "False/WaitingForConfigProjection",
        "MappingsReady": "True/MappingsApplied",
        "ConfigProjected": "False/WaitingForProjection",
        "Ready": "False/NotAllReady",
    }
    await env.project(KEY.name)
    await env.rolled_out(done=False)
    await settle(env)
    assert found.providers["acme"]["enabled"] is False
    assert found.protocols == {}
    env.stub.requests.clear()
    await env.rolled_out()
    assert await settle(env) == Done()
    assert write_paths(env, "PUT", "PATCH") == [
        "PUT identity_providers/acme/protocols/openid",
        "PATCH identity_providers/acme",
    ]
    assert found.protocols["acme", "openid"] == {
        "id": "openid", "mapping_id": "acme-mapping", "remote_id_attribute": "HTTP_OIDC_ISS",
    }  # fmt: skip
    assert found.providers["acme"]["enabled"] is True
    assert conditions(await env.stored())["Ready"] == "True/AllReady"


async def test_attach_emits_an_event_for_each_step(env: Harness) -> None:
    events: list[Event] = []
    await env.oidc()
    await settle(env, events)
    await roll_out(env, events)
    assert [event.reason for event in events] == [
        "DomainCreated", "IdentityProviderCreated", "MappingCreated", "FederationGroupCreated", "RolesGranted", "ProtocolCreated",
        "IdentityProviderEnabled",
    ]  # fmt: skip


@pytest.mark.case("S4")
async def test_applied_objects_are_recorded_in_the_status(env: Harness) -> None:
    stored = await attached(env)
    group = next(iter(env.stub.federated.groups))
    role = next(id for id, item in env.stub.federated.roles.items() if item["name"] == "member")
    assert stored["status"]["applied"] == {
        "identityProviders": [{"name": "acme", "mapping": "acme-mapping", "protocols": ["openid"]}],
        "groups": [{"name": "eng", "id": group, "grants": [{"role": "member", "roleID": role}]}],
    }


def five_groups(env: Harness) -> list[JsonObject]:
    """Five groups with one role assignment each: four on the domain, one on a project of another domain."""
    env.stub.federated.project("p", env.stub.add("shared")["id"])
    groups: list[JsonObject] = [
        {"name": f"g{n}", "roleAssignments": [{"role": "member", "domain": True}]} for n in range(4)
    ]
    elsewhere = {"name": "p", "domainName": "shared"}
    return [*groups, {"name": "g4", "roleAssignments": [{"role": "member", "project": elsewhere}]}]


async def test_attach_needs_one_request_per_object_plus_eight(env: Harness) -> None:
    groups = five_groups(env)
    objects = 1 + 3 + 5 + 5
    async with env.context() as ctx:
        await env.oidc(groups=groups)
        await sync_cache(env, ctx)
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
        await env.attach(KEY.name)
        await sync_cache(env, ctx)
        assert await reconcile_until_stable(CONTROLLER, ctx, KEY) == Done()
    assert conditions(await env.stored())["Ready"] == "True/AllReady"
    assert len(env.stub.requests) <= objects + 8


@pytest.mark.case("P1", "K1")
async def test_steady_reconcile_makes_five_reads_besides_its_groups_and_no_write(env: Harness) -> None:
    groups = five_groups(env)
    await attached(env, groups=groups)
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        await reconciler(KEY)
        env.stub.requests.clear()
        env.client.calls.clear()
        for _ in range(3):
            assert await reconciler(KEY) == Done()
        assert env.stub.requests == []
        _forget_cached_objects(ctx)
        assert await reconciler(KEY) == Done()
        assert env.stub.count()["GET"] <= 5 + len(groups)
        assert env.stub.writes() == []
        assert sum(n for (method, _), n in env.client.calls.items() if method != "WATCH") == 0


def groups_in_five_scopes(env: Harness, domains: int) -> list[JsonObject]:
    """Five groups with one role each: on the backend's domain, and on four projects spread over `domains` domains."""
    groups: list[JsonObject] = [{"name": "g0", "roleAssignments": [{"role": "member", "domain": True}]}]
    for n in range(4):
        home = "corp" if n % domains == 0 else f"d{n % domains}"
        if home != "corp" and home not in {item["name"] for item in env.stub.domains.values()}:
            env.stub.add(home)
        groups.append(
            {
                "name": f"g{n + 1}",
                "roleAssignments": [{"role": "member", "project": {"name": f"p{n}", "domainName": home}}],
            }
        )
    return groups


async def attached_in(env: Harness, groups: list[JsonObject], domains: int) -> None:
    """Bring a backend with these groups to Ready, creating their projects on the way."""
    await env.oidc(groups=groups)
    await settle(env)
    homes = {item["name"]: item["id"] for item in env.stub.domains.values()}
    for n in range(4):
        env.stub.federated.project(f"p{n}", homes["corp" if n % domains == 0 else f"d{n % domains}"])
    await settle(env)
    await roll_out(env)
    assert conditions(await env.stored())["Ready"] == "True/AllReady"
    assert len(env.stub.federated.grants) == 5


@pytest.mark.case("P1", "K1")
@pytest.mark.parametrize("domains", [1, 2, 3, 4])
async def test_roles_are_observed_with_one_request_for_each_group(env: Harness, domains: int) -> None:
    await attached_in(env, groups_in_five_scopes(env, domains), domains)
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        await reconciler(KEY)
        _forget_cached_objects(ctx)
        env.stub.requests.clear()
        assert await reconciler(KEY) == Done()
        assert sorted(_assignment_queries(env)) == sorted(f"group.id={id}" for id in env.stub.federated.groups)
        assert env.stub.count()["GET"] <= 10
        assert env.stub.writes() == []
        lost = next(item for item in env.stub.federated.grants if item[0] == "projects")
        env.stub.federated.grants.remove(lost)
        _forget_cached_objects(ctx)
        await reconciler(KEY)
        assert lost in env.stub.federated.grants


@pytest.mark.case("P1")
async def test_many_groups_are_rechecked_in_turn(env: Harness, monkeypatch: pytest.MonkeyPatch) -> None:
    await attached_in(env, groups_in_five_scopes(env, 4), 4)
    monkeypatch.setattr("moorage.keystone.backend.reconcile.roles.grants.RECHECKS_PER_RECONCILE", 2)
    granted = set(env.stub.federated.grants)

    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        await reconciler(KEY)

        env.stub.requests.clear()
        _forget_cached_objects(ctx)
        await reconciler(KEY)
        assert len(_assignment_queries(env)) == 2

        env.stub.federated.grants.clear()
        for _ in range(3):
            _forget_cached_objects(ctx)
            await reconciler(KEY)
        assert env.stub.federated.grants == granted


def _assignment_queries(env: Harness) -> list[str]:
    return [path.partition("?")[2] for _, path, _ in env.stub.requests if "/role_assignments" in path]


def _forget_cached_objects(ctx: Any) -> None:

    shared_cache(ctx, ObjectCache).forget(KEY)


@pytest.mark.slow
@pytest.mark.acceptance
async def test_thousand_role_assignments_are_observed_with_forty_requests(env: Harness) -> None:
    shared = env.stub.add("shared")
    for n in range(32):
        env.stub.federated.project(f"p{n}", shared["id"])
    roles = [{"role": "member", "project": {"name": f"p{n}", "domainName": "shared"}} for n in range(32)]
    await attached(env, groups=[{"name": f"g{n}", "roleAssignments": roles} for n in range(32)])
    assert len(env.stub.federated.grants) == 1024
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        assert await reconciler(KEY) == Done()
        assert env.stub.count()["GET"] <= 40
        env.stub.requests.clear()
        _forget_cached_objects(ctx)
        assert await reconciler(KEY) == Done()
        assert env.stub.count()["GET"] <= 40
        assert env.stub.writes() == []


# --- edits


@pytest.mark.slow
@pytest.mark.case("B37", "K1")
async def test_rule_edits_only_patch_the_mapping(env: Harness) -> None:
    await attached(env)
    for number in range(10):
        rules = [{**RULES[0], "local": [{"user": {"name": "{0}", "email": f"{number}@example.org"}}]}]
        await env.edit(mappings=rules)
        await roll_out(env)
        assert (
            env.stub.federated.mappings["acme-mapping"]["rules"][0]["local"][0]["user"]["email"]
            == f"{number}@example.org"
        )
    assert [method for method, _, _ in env.stub.writes()] == ["PATCH"] * 10
    assert set(write_paths(env, "PATCH")) == {"PATCH mappings/acme-mapping"}
    assert env.stub.federated.providers["acme"]["enabled"] is True


@pytest.mark.case("B34")
async def test_empty_lists_are_neither_sent_nor_repaired(env: Harness) -> None:
    rules = [
        {
            "remote": [
                {"type": "HTTP_OIDC_SUB", "anyOneOf": [], "whitelist": ["2024", "España"]},
                {"type": "HTTP_OIDC_ISS"},
            ],
            "local": [
                {"user": {"name": "{1}"}, "projects": []},
                {"group": {"name": "2024", "domain": {"name": "corp"}}},
            ],
        }
    ]
    await attached(env, mappings=rules)
    sent = env.stub.federated.mappings["acme-mapping"]["rules"][0]
    assert sent["remote"] == [{"type": "HTTP_OIDC_SUB", "whitelist": ["2024", "España"]}, {"type": "HTTP_OIDC_ISS"}]
    await settle(env)
    assert env.stub.writes() == []


@pytest.mark.case("S4", "K4")
async def test_undeclared_roles_are_revoked_and_groups_are_kept(env: Harness) -> None:
    await attached(env, groups=[
        {"name": "eng", "roleAssignments": [{"role": "member", "domain": True}, {"role": "reader", "domain": True}]},
        {"name": "ops", "roleAssignments": [{"role": "reader", "domain": True}]},
    ])  # fmt: skip
    found = env.stub.federated
    ops = next(id for id, item in found.groups.items() if item["name"] == "ops")
    theirs = ("projects", found.project("theirs", "default"), ops, found.role("auditor"))
    found.grants.add(theirs)
    events: list[Event] = []
    await env.edit(groups=[{"name": "eng", "roleAssignments": [{"role": "reader", "domain": True}]}])
    await roll_out(env, events)
    assert found.granted() == {("eng", "reader", ""), ("ops", "auditor", "theirs")}
    assert {item["name"] for item in found.groups.values()} == {"eng", "ops"}
    assert sorted(event.reason for event in events) == ["FederationGroupReleased", "RoleRevoked", "RoleRevoked"]
    assert any("'ops'" in event.message for event in events if event.reason == "FederationGroupReleased")
    stored = await env.stored()
    assert stored is not None
    assert [group["name"] for group in stored["status"]["applied"]["groups"]] == ["eng"]


async def test_missing_role_or_project_is_reported_until_it_exists(env: Harness) -> None:
    groups = [
        {"name": "eng", "roleAssignments": [
            {"role": "member", "domain": True}, {"role": "pilot", "domain": True}, {"role": "member", "project": {"name": "p", "domainName": "nowhere"}},
        ]},
    ]  # fmt: skip
    await env.oidc(groups=groups)
    outcome = await settle(env)
    assert getattr(outcome, "after", None) is not None
    stored = await env.stored()
    assert conditions(stored)["MappingsReady"] == "False/RoleOrProjectNotFound"
    assert "role 'pilot', project 'p' of domain 'nowhere' not found" in condition_message(stored, "MappingsReady")
    assert "`openstack project create --domain=nowhere p`" in condition_message(stored, "MappingsReady")
    assert env.stub.federated.granted() == {("eng", "member", "")}
    await roll_out(env)
    assert conditions(await env.stored())["FederationObjectsReady"] == "False/WaitingForMappings"
    env.stub.federated.role("pilot")
    env.stub.federated.project("p", env.stub.add("nowhere")["id"])
    await settle(env)
    assert conditions(await env.stored())["Ready"] == "True/AllReady"
    assert len(env.stub.federated.grants) == 3


async def test_drift_is_repaired_in_place(env: Harness) -> None:
    await attached(env)
    found = env.stub.federated
    found.providers["acme"].update(enabled=False, remote_ids=["https://elsewhere"], description="mine")
    found.mappings["other"] = {"id": "other", "rules": RULES}
    found.mappings["acme-mapping"]["rules"] = [{"remote": [{"type": "X"}], "local": []}]
    found.protocols["acme", "openid"]["mapping_id"] = "other"
    found.grants.clear()
    await settle(env)
    assert sorted(write_paths(env, "PATCH", "PUT", "DELETE", "POST"))[:4] == [
        "PATCH identity_providers/acme", "PATCH identity_providers/acme", "PATCH identity_providers/acme/protocols/openid",
        "PATCH mappings/acme-mapping",
    ]  # fmt: skip
    assert write_paths(env, "DELETE") == []
    assert found.granted() == {("eng", "member", "")}
    assert found.providers["acme"]["enabled"] is True
    assert found.providers["acme"]["remote_ids"] == [ISSUER]
    assert "kept by Moorage" in found.providers["acme"]["description"]
    assert conditions(await env.stored())["Ready"] == "True/AllReady"


async def test_deleted_objects_are_recreated(env: Harness) -> None:
    await attached(env)
    found = env.stub.federated
    found.providers.clear(), found.mappings.clear(), found.protocols.clear(), found.groups.clear(), found.grants.clear()
    await settle(env)
    assert found.providers["acme"]["enabled"] is True
    assert found.granted() == {("eng", "member", "")}
    assert conditions(await env.stored())["Ready"] == "True/AllReady"


async def test_old_issuer_is_kept_until_the_rollout_completes(env: Harness) -> None:
    """Logins must keep working on old replicas during the rollout."""
    await attached(env)
    found = env.stub.federated.providers["acme"]
    endpoints = {
        item: f"https://new.example.org/{item}" for item in ("authorizationEndpoint", "tokenEndpoint", "jwksURI")
    }
    await env.edit(oidc={"issuer": "https://new.example.org", "endpoints": endpoints})
    await force(env)
    assert found["remote_ids"] == [ISSUER, "https://new.example.org"]
    assert found["enabled"] is True
    assert conditions(await env.stored())["Ready"] == "False/NotAllReady"
    await roll_out(env)
    assert found["remote_ids"] == ["https://new.example.org"]
    assert conditions(await env.stored())["Ready"] == "True/AllReady"


async def test_changed_client_secret_keeps_the_provider_enabled(env: Harness) -> None:
    await attached(env)
    await env.secret("client", clientSecret="rotated")
    await settle(env)
    assert conditions(await env.stored())["ConfigProjected"] == "False/WaitingForProjection"
    assert conditions(await env.stored())["FederationObjectsReady"] == "True/FederationObjectsProvisioned"
    assert env.stub.writes() == []


# --- renames


@pytest.mark.case("S4", "K1")
async def test_renamed_provider_replaces_the_old_one_after_the_rollout(env: Harness) -> None:
    await attached(env)
    found = env.stub.federated
    await env.edit_forced(oidc={"identityProviderName": "umbrella"})
    await settle(env)
    assert found.providers["acme"]["enabled"] is True
    assert found.providers["umbrella"]["enabled"] is False
    assert found.providers["umbrella"]["remote_ids"] != [ISSUER]
    assert conditions(await env.stored())["FederationObjectsReady"] == "False/WaitingForConfigProjection"
    env.stub.requests.clear()
    await roll_out(env)
    assert write_paths(env, "PUT", "PATCH", "DELETE", "POST") == [
        "PATCH identity_providers/acme",
        "PATCH identity_providers/umbrella",
        "PUT identity_providers/umbrella/protocols/openid",
        "PATCH identity_providers/umbrella",
        "DELETE identity_providers/acme/protocols/openid",
        "DELETE mappings/acme-mapping",
        "DELETE identity_providers/acme",
    ]
    assert list(found.providers) == ["umbrella"]
    assert found.providers["umbrella"]["remote_ids"] == [ISSUER]
    assert list(found.mappings) == ["umbrella-mapping"]
    stored = await env.stored()
    assert conditions(stored)["Ready"] == "True/AllReady"
    assert stored is not None
    assert [item["name"] for item in stored["status"]["applied"]["identityProviders"]] == ["umbrella"]


@pytest.mark.case("S4", "K13")
async def test_renamed_protocol_replaces_the_old_one_after_the_rollout(env: Harness) -> None:
    await attached(env)
    await env.edit_forced(oidc={"protocolID": "mapped"})
    await settle(env)
    assert list(env.stub.federated.protocols) == [("acme", "openid")]
    env.stub.requests.clear()
    await roll_out(env)
    assert write_paths(env, "PUT", "PATCH", "DELETE") == [
        "PUT identity_providers/acme/protocols/mapped",
        "DELETE identity_providers/acme/protocols/openid",
    ]
    assert conditions(await env.stored())["Ready"] == "True/AllReady"


async def test_two_quick_renames_leave_one_set_of_objects(env: Harness) -> None:
    await attached(env)
    await env.edit_forced(oidc={"identityProviderName": "b"})
    await settle(env)
    await env.edit_forced(oidc={"identityProviderName": "c", "protocolID": "mapped"})
    await settle(env)
    await roll_out(env)
    found = env.stub.federated
    assert (list(found.providers), list(found.mappings), list(found.protocols)) == (
        ["c"],
        ["c-mapping"],
        [("c", "mapped")],
    )


# --- disabling logins


@pytest.mark.case("S1", "K2")
async def test_provider_is_disabled_while_its_projection_is_lost(env: Harness) -> None:
    await attached(env)
    await env.project()
    events: list[Event] = []
    await settle(env, events)
    assert [body for _, _, body in env.stub.writes()] == [{"identity_provider": {"enabled": False}}]
    assert conditions(await env.stored())["FederationObjectsReady"] == "False/WaitingForConfigProjection"
    assert "IdentityProviderDisabled" in [event.reason for event in events]
    await roll_out(env)
    assert env.stub.federated.providers["acme"]["enabled"] is True
    assert conditions(await env.stored())["Ready"] == "True/AllReady"


@pytest.mark.case("C6", "K2")
async def test_removing_all_rules_disables_the_provider_and_keeps_its_objects(env: Harness) -> None:
    await attached(env)
    await env.edit(mappings=None, groups=None)
    await settle(env)
    assert write_paths(env, "PATCH", "DELETE")[0] == "PATCH identity_providers/acme"
    assert env.stub.federated.providers["acme"]["enabled"] is False
    assert env.stub.federated.granted() == set()
    assert ("acme", "openid") in env.stub.federated.protocols
    found = conditions(await env.stored())
    assert found["FederationObjectsReady"] == found["MappingsReady"] == "False/NoMappingRules"
    await env.edit(mappings=RULES)
    await roll_out(env)
    assert env.stub.federated.providers["acme"]["enabled"] is True


@pytest.mark.case("C6")
async def test_backend_without_rules_creates_no_provider(env: Harness) -> None:
    await env.oidc(mappings=None)
    await settle(env)
    await roll_out(env)
    assert env.stub.federated.providers == {}
    assert conditions(await env.stored())["FederationObjectsReady"] == "False/NoMappingRules"


@pytest.mark.case("P3", "C16", "K2")
@pytest.mark.parametrize("trouble", ["api", "secret", "server"])
async def test_failed_lookup_changes_no_condition_and_writes_nothing(env: Harness, trouble: str) -> None:
    await attached(env)
    if trouble == "api":
        await env.api(up=False)
    elif trouble == "secret":
        await env.client.delete(SECRETS, Key(NAMESPACE, "keystone-admin"))
    else:
        env.stub.fail("GET /v3/OS-FEDERATION/mappings", 500, times=1)
    events: list[Event] = []
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx, lambda _ref, event: events.append(event))
        await reconciler(KEY)
    found = conditions(await env.stored())
    assert {item.partition("/")[0] for item in found.values()} == {"True"}
    assert env.stub.writes() == []


@pytest.mark.case("P3")
async def test_failed_write_is_reported_and_retried(env: Harness) -> None:
    env.stub.fail("PUT /v3/OS-FEDERATION/mappings", 500, "client-secret echoed", times=1)
    await env.oidc()
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        await reconciler(KEY)
        await reconciler(KEY)
        found = conditions(await env.stored())
        assert found["MappingsReady"] == "False/IdentityAPIError"
        assert found["DomainReady"] == "True/DomainProvisioned"
        await reconciler(KEY)
    assert conditions(await env.stored())["MappingsReady"] == "True/MappingsApplied"


async def test_lost_domain_disables_the_provider(env: Harness) -> None:
    theirs = env.stub.add("corp")
    await attached(env, domain={"name": "corp", "mode": "Adopt"})
    theirs["name"] = "renamed"
    await settle(env)
    assert env.stub.federated.providers["acme"]["enabled"] is False
    found = conditions(await env.stored())
    assert found["DomainReady"] == "False/DomainNotFound"
    assert found["FederationObjectsReady"] == "False/DomainNotReady"


# --- foreign objects


@pytest.mark.case("S5", "K3")
@pytest.mark.parametrize("what", ["identity provider", "mapping"])
async def test_foreign_object_is_reported_and_left_alone(env: Harness, what: str) -> None:
    found = env.stub.federated
    domain = env.stub.add("corp")["id"]
    if what == "mapping":
        found.mappings["acme-mapping"] = {"id": "acme-mapping", "rules": RULES}
    else:
        found.providers["acme"] = {
            "id": "acme",
            "domain_id": domain,
            "enabled": True,
            "remote_ids": ["https://theirs"],
            "description": "",
        }
    await env.oidc(domain={"name": "corp", "mode": "Adopt"})
    await settle(env)
    await roll_out(env)
    stored = await env.stored()
    assert conditions(stored)["FederationObjectsReady"] == "False/ForeignFederationObject"
    assert f"{what} acme" in condition_message(stored, "FederationObjectsReady")
    assert ADOPT in condition_message(stored, "FederationObjectsReady")
    assert env.stub.writes() == []
    await env.client.delete(BACKENDS, KEY)
    await env.detach_all()
    await settle(env)
    assert await env.stored() is None
    assert env.stub.writes() == []


@pytest.mark.case("S5", "K3")
async def test_adopted_provider_is_disabled_until_the_rollout(env: Harness) -> None:
    """Its description then proves ownership, so the annotation can be removed."""
    found = env.stub.federated
    domain = env.stub.add("corp")["id"]
    found.providers["acme"] = {
        "id": "acme",
        "domain_id": domain,
        "enabled": True,
        "remote_ids": [ISSUER],
        "description": "",
    }
    found.mappings["acme-mapping"] = {"id": "acme-mapping", "rules": [{"remote": [{"type": "X"}], "local": []}]}
    rules = [{"remote": [{"type": "OIDC-preferred_username"}], "local": [{"user": {"name": "{0}"}}]}]
    found.mappings["other"] = {"id": "other", "rules": rules}
    found.protocols["acme", "openid"] = {"id": "openid", "mapping_id": "other", "remote_id_attribute": None}
    await env.oidc(domain={"name": "corp", "mode": "Adopt"})
    await settle(env)
    await env.client.patch(BACKENDS, KEY, {"metadata": {"annotations": {ADOPT: "true"}}})
    await settle(env)
    assert write_paths(env, "PATCH")[0] == "PATCH identity_providers/acme"
    assert found.providers["acme"]["enabled"] is False
    await roll_out(env)
    assert conditions(await env.stored())["Ready"] == "True/AllReady"
    assert found.protocols["acme", "openid"]["mapping_id"] == "acme-mapping"
    await env.client.patch(BACKENDS, KEY, {"metadata": {"annotations": {ADOPT: None}}, "status": None})
    await env.lose_status()
    env.stub.requests.clear()
    await settle(env)
    assert conditions(await env.stored())["Ready"] == "True/AllReady"
    assert env.stub.writes() == []


@pytest.mark.case("S5")
async def test_an_identity_provider_of_another_domain_cannot_be_adopted(env: Harness) -> None:
    """Keystone cannot move an identity provider to another domain."""
    env.stub.federated.providers["acme"] = {
        "id": "acme",
        "domain_id": "default",
        "enabled": True,
        "remote_ids": [],
        "description": "",
    }
    await env.oidc()
    await env.client.patch(BACKENDS, KEY, {"metadata": {"annotations": {ADOPT: "true"}}})
    await settle(env)
    assert "Keystone cannot move it" in condition_message(await env.stored(), "FederationObjectsReady")


@pytest.mark.case("C3", "K3")
async def test_backend_restored_without_status_recognizes_its_objects(env: Harness) -> None:
    """The provider's description proves ownership, so only the record is rewritten."""
    before = await attached(env)
    await env.lose_status()
    await settle(env)
    stored = await env.stored()
    assert stored is not None
    before["status"]["applied"]["groups"][0]["grants"][0]["adopted"] = True
    assert stored["status"]["applied"] == before["status"]["applied"]
    assert conditions(stored)["Ready"] == "True/AllReady"
    assert env.stub.writes() == []


@pytest.mark.case("B28")
async def test_remote_id_conflict_names_the_other_provider(env: Harness) -> None:
    found = env.stub.federated
    found.providers["theirs"] = {
        "id": "theirs",
        "domain_id": "default",
        "enabled": True,
        "remote_ids": [ISSUER],
        "description": "",
    }
    await env.oidc()
    await settle(env)
    stored = await env.stored()
    assert conditions(stored)["FederationObjectsReady"] == "False/RemoteIDTaken"
    assert "identity provider theirs" in condition_message(stored, "FederationObjectsReady")
    env.stub.requests.clear()
    await settle(env)
    assert env.stub.writes() == []
    found.providers.clear()
    await settle(env)
    await roll_out(env)
    assert conditions(await env.stored())["Ready"] == "True/AllReady"


LONG_ISSUER = "https://idp.example.org/" + "x" * 60


async def test_a_long_issuer_is_required_by_the_mapping_instead_of_a_remote_id(env: Harness) -> None:
    await attached(env, oidc={"issuer": LONG_ISSUER})
    provider, mapping = env.stub.federated.providers["acme"], env.stub.federated.mappings["acme-mapping"]
    assert (provider["enabled"], provider["remote_ids"]) == (True, [])
    assert mapping["rules"][0]["remote"][-1] == {"type": "HTTP_OIDC_ISS", "any_one_of": [LONG_ISSUER]}
    await settle(env)
    assert env.stub.writes() == []


async def test_a_remote_id_stays_until_a_long_issuer_is_rolled_out(env: Harness) -> None:
    await attached(env)
    await env.edit(oidc={"issuer": LONG_ISSUER})
    await force(env)
    assert env.stub.federated.providers["acme"]["remote_ids"] == [ISSUER]
    await roll_out(env)
    assert env.stub.federated.providers["acme"]["remote_ids"] == []
    assert conditions(await env.stored())["Ready"] == "True/AllReady"
    await env.edit(oidc={"issuer": ISSUER})
    await force(env)
    assert env.stub.federated.providers["acme"]["remote_ids"] == [ISSUER]


async def test_stored_rule_for_any_local_user_keeps_running_and_is_reported(env: Harness) -> None:
    user = {"name": "{0}", "type": "local", "domain": {"name": "Default"}}
    stored = await attached(env, mappings=[{**RULES[0], "local": [{"user": user}]}])

    assert "spec.mappings[0].local[0].user.name" in condition_message(stored, "MappingsReady")


async def test_projects_select_the_mapping_schema(env: Harness) -> None:
    await attached(env)
    assert env.stub.federated.mappings["acme-mapping"]["schema_version"] == "1.0"
    env.stub.add("tenants")
    project = {"name": "sandbox", "domain": {"name": "tenants"}}

    for roles, version in ((None, "2.0"), ([{"name": "member"}], "3.0")):
        local = {"user": {"name": "{0}"}, "projects": [project | {"roles": roles} if roles else project]}
        await env.edit(mappings=[{**RULES[0], "local": [local]}])
        await settle(env)
        assert env.stub.federated.mappings["acme-mapping"]["schema_version"] == version


@pytest.mark.parametrize("mapping", ["acme-mapping", "other"])
async def test_adopted_mapping_keeps_schema_3(env: Harness, mapping: str) -> None:
    found = env.stub.federated
    domain = env.stub.add("corp")["id"]
    rules = [{"remote": [{"type": "OIDC-preferred_username"}], "local": [{"user": {"name": "{0}"}}]}]
    found.providers["acme"] = {"id": "acme", "domain_id": domain, "enabled": True, "remote_ids": [ISSUER]}
    found.mappings[mapping] = {"id": mapping, "rules": rules, "schema_version": "3.0"}
    found.protocols["acme", "openid"] = {"id": "openid", "mapping_id": mapping, "remote_id_attribute": None}

    await env.oidc(domain={"name": "corp", "mode": "Adopt"})
    await env.client.patch(BACKENDS, KEY, {"metadata": {"annotations": {ADOPT: "true"}}})
    await settle(env)
    await roll_out(env)

    assert conditions(await env.stored())["Ready"] == "True/AllReady"
    assert found.mappings["acme-mapping"]["schema_version"] == "3.0"


async def test_rules_refused_by_keystone_are_reported_and_logins_stay_enabled(env: Harness) -> None:
    await attached(env)
    env.stub.fail("PATCH /v3/OS-FEDERATION/mappings", 400, "Additional properties are not allowed", times=1)
    await env.edit(mappings=[{**RULES[0], "local": [{"user": {"name": "{0}", "email": "a"}}]}])
    async with env.context() as ctx:
        await Reconciler(CONTROLLER, ctx)(KEY)
    stored = await env.stored()
    assert conditions(stored)["MappingsReady"] == "False/RefusedByKeystone"
    assert "Additional properties" in condition_message(stored, "MappingsReady")
    assert env.stub.federated.providers["acme"]["enabled"] is True
    await env.edit(mappings=[{**RULES[0], "local": [{"user": {"name": "{0}", "email": "b"}}]}])
    await roll_out(env)
    assert conditions(await env.stored())["Ready"] == "True/AllReady"


# --- deletion


@pytest.mark.case("S1", "C18", "K2")
async def test_deletion_disables_the_provider_first_and_deletes_after_the_rollout(env: Harness) -> None:
    await attached(env, domain={"name": "corp", "deletionPolicy": "Delete"})
    events: list[Event] = []
    await env.client.delete(BACKENDS, KEY)
    await settle(env, events)
    assert [body for _, _, body in env.stub.writes()] == [{"identity_provider": {"enabled": False}}]
    stored = await env.stored()
    assert conditions(stored)["FederationObjectsReady"] == "False/IdentityProviderDisabled"
    assert conditions(stored)["Ready"] == "False/Deleting"
    assert "no longer mounts" in condition_message(stored, "Ready")
    await env.project()
    await env.rolled_out(done=False)
    await settle(env, events)
    assert "every replica runs without" in condition_message(await env.stored(), "Ready")
    assert env.stub.federated.protocols
    await env.rolled_out()
    await settle(env, events)
    assert await env.stored() is None
    assert write_paths(env, "PATCH", "DELETE") == [
        "PATCH identity_providers/acme",
        "DELETE identity_providers/acme/protocols/openid",
        "DELETE mappings/acme-mapping",
        "DELETE identity_providers/acme",
        *(f"{method} domains/{stored['status']['domainID']}" for method in ("PATCH", "DELETE")),  # type: ignore[index]
    ]
    assert env.stub.federated.groups == {}
    assert [event.reason for event in events].count("FederationObjectsDeleted") == 3


async def test_a_retained_domain_keeps_its_groups(env: Harness) -> None:
    await attached(env, onDelete="Delete")
    await env.client.delete(BACKENDS, KEY)
    await settle(env)
    await env.detach_all()
    await settle(env)
    assert await env.stored() is None
    assert (env.stub.federated.providers, env.stub.federated.mappings, env.stub.federated.protocols) == ({}, {}, {})
    assert [item["name"] for item in env.stub.federated.groups.values()] == ["eng"]


async def test_deletion_tolerates_missing_objects(env: Harness) -> None:
    await attached(env)
    env.stub.federated.providers.clear()
    env.stub.federated.protocols.clear()
    await env.client.delete(BACKENDS, KEY)
    await env.detach_all()
    await settle(env)
    assert await env.stored() is None
    assert env.stub.federated.mappings == {}


@pytest.mark.case("B80", "P6")
@pytest.mark.parametrize("gone", ["keystone", "terminating", "admin secret"])
async def test_backend_is_released_with_warnings_when_its_keystone_is_torn_down(env: Harness, gone: str) -> None:
    await attached(env)
    await env.client.delete(BACKENDS, KEY)
    if gone == "terminating":
        await env.client.patch(KEYSTONE.resource, KEYSTONE_KEY, {"metadata": {"finalizers": ["example.org/hold"]}})
    if gone == "admin secret":
        await env.client.delete(SECRETS, Key(NAMESPACE, "keystone-admin"))
        await settle(env)
        assert conditions(await env.stored())["FederationObjectsReady"] == "False/AdminSecretUnavailable"
        await env.detach_all()
    else:
        await env.client.delete(KEYSTONE.resource, KEYSTONE_KEY)
    events: list[Event] = []
    await settle(env, events)
    assert await env.stored() is None
    assert [(event.type, event.reason) for event in events] == [
        ("Warning", "FederationTeardownFailed"),
        ("Warning", "DomainRetained"),
    ]
    assert env.stub.writes() == []


@pytest.mark.case("B11", "P6")
async def test_failing_teardown_suggests_removing_the_finalizer_only_later(env: Harness) -> None:
    """A Keystone that is only restarting should not prompt a user to force the deletion."""
    await attached(env, onDelete="Delete")
    await env.client.delete(BACKENDS, KEY)
    await settle(env)
    await env.detach_all()
    env.stub.fail("DELETE /v3/OS-FEDERATION/mappings", 500, times=2)
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        await reconciler(KEY)
        stored = await env.stored()
        assert conditions(stored)["Ready"] == "False/FederationTeardownFailed"
        assert condition_message(stored, "Ready").endswith("It will be retried")
        ctx.clock = lambda: datetime.now(UTC) + timedelta(minutes=5)
        await reconciler(KEY)
        assert "Remove finalizer" in condition_message(await env.stored(), "Ready")
        await reconciler(KEY)
    assert await env.stored() is None
    assert env.stub.federated.providers == {}


async def test_unprovisioned_backend_is_deleted_without_contacting_keystone(env: Harness) -> None:
    await env.api(up=False)
    await env.oidc()
    await settle(env)
    await env.client.delete(BACKENDS, KEY)
    await settle(env)
    assert await env.stored() is None
    assert env.stub.requests == []


# --- with other backends


@pytest.mark.case("B36")
async def test_mapping_to_an_ldap_group_gets_a_warning(env: Harness) -> None:
    await env.backend("dir", domain="people")
    rules = [{**RULES[0], "local": [{"user": {"name": "{0}"}, "group": {"name": "eng", "domain": {"name": "people"}}}]}]
    events: list[Event] = []
    await env.oidc(mappings=rules)
    await settle(env, events)
    assert "LDAP backend dir" in condition_message(await env.stored(), "MappingsReady")
    assert any(event.reason == "MappingCaution" and event.type == "Warning" for event in events)


@pytest.mark.parametrize("owner", ["keystone", "keystone-saml"])
async def test_projection_waits_for_the_keystones_own_saml_deployment(env: Harness, owner: str) -> None:
    """A Deployment of the same name may belong to another Keystone, named `keystone-saml`."""
    await attached(env)
    main = await env.client.get(DEPLOYMENTS, KEYSTONE_KEY)
    keystone = await env.client.get(KEYSTONE.resource, KEYSTONE_KEY)
    if owner != KEYSTONE_KEY.name:
        meta = {"name": owner, "namespace": NAMESPACE}
        keystone = await env.client.create(KEYSTONE.resource, {"metadata": meta, "spec": keystone["spec"]})
    ref = Ref(keystone["apiVersion"], keystone["kind"], Key(NAMESPACE, owner), keystone["metadata"]["uid"])
    owned = owner_reference(ref)
    meta = {"name": "keystone-saml", "namespace": NAMESPACE, "ownerReferences": [owned]}
    await env.client.create(DEPLOYMENTS, {**main, "metadata": meta, "status": None})
    await settle(env)
    waits = conditions(await env.stored())["ConfigProjected"] == "False/WaitingForRollout"
    assert waits is (owner == "keystone")
    assert env.stub.writes() == []


# --- SAML


@pytest.mark.case("C5", "B43")
async def test_sp_metadata_is_published_before_idp_metadata_is_known(env: Harness) -> None:
    """The service provider may have to be registered at the identity provider first."""
    saml = {"idpEntityID": "https://idp.example.org", "idpMetadata": {"secretRef": {"name": "not-there"}}}
    body = oidc(KEY.name, type="SAML", saml=saml)
    body["spec"].pop("oidc")
    await env.client.create(BACKENDS, body)
    await settle(env)
    stored = await env.stored()
    assert stored is not None
    assert "samlSPMetadataSecretName" not in stored["status"]
    assert "metadata Secret not-there does not exist" in condition_message(stored, "ConfigProjected")
    pair = generate_pair("keystone", datetime(2026, 1, 1, tzinfo=UTC))
    await env.secret("keystone-saml-sp", **{"tls.crt": pair.certificate.decode(), "tls.key": pair.key.decode()})
    await env.secret("keystone-saml-sp-metadata", entityID="https://keystone")
    await settle(env)
    stored = await env.stored()
    assert stored is not None
    assert stored["status"]["samlSPMetadataSecretName"] == "keystone-saml-sp-metadata"
    assert stored["status"]["serviceProvider"]["certificateNotAfter"].startswith("203")
    assert "PRIVATE" not in str(stored)
    for name in ("keystone-saml-sp", "keystone-saml-sp-metadata"):
        await env.client.delete(SECRETS, Key(NAMESPACE, name))
    await settle(env)
    stored = await env.stored()
    assert stored is not None
    assert not {"samlSPMetadataSecretName", "serviceProvider"} & set(stored["status"])


@pytest.mark.case("P2")
async def test_no_secret_reaches_status_events_or_keystone(env: Harness) -> None:
    events: list[Event] = []
    env.stub.fail("POST /v3/groups", 500, "admin-password client-secret", times=1)
    await env.oidc()
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx, lambda _ref, event: events.append(event))
        for _ in range(3):
            await reconciler(KEY)
    await roll_out(env, events)
    sent = [item for item in env.stub.requests if not item[1].endswith("/auth/tokens")]
    assert "admin-password" not in f"{await env.stored()}{events}"
    assert "client-secret" not in f"{sent}"


@pytest.mark.case("P4")
async def test_secret_index_skips_an_unparseable_backend(env: Harness) -> None:
    from moorage.keystone.backend.controller import _secrets_of

    assert list(_secrets_of({**oidc("x"), "spec": {"type": 7}})) == []
    assert "openstack/client" in list(_secrets_of(oidc("x")))


@pytest.mark.parametrize(
    ("type_", "block"),
    [
        ("LDAP", {"bindCredentialsSecretRef": {"name": "bind"}, "tls": {"caBundleSecretRef": {"name": "ca"}}}),
        ("OIDC", {"clientSecretRef": {"name": "client"}, "caBundleSecretRef": {"name": "ca"}}),
        ("SAML", {"idpMetadata": {"secretRef": {"name": "md"}, "caBundleSecretRef": {"name": "ca"}}}),
        ("SAML", {"idpMetadata": {"url": "https://a.example/md"}, "sp": {"certificateSecretRef": {"name": "pair"}}}),
    ],
)
def test_secret_index_has_every_secret_that_rendering_reads(type_: str, block: JsonObject) -> None:
    """The index reads the raw object, so it could fall behind the types."""
    from moorage.keystone.backend.controller import _secrets_of
    from moorage.keystone.backend_settings.render import secret_names
    from moorage.keystone.types.backend import KIND

    more = {
        "LDAP": {"url": "ldaps://a", "suffix": "dc=a", "users": {"treeDN": "ou=a"}},
        "OIDC": {"issuer": "https://a.example", "clientID": "a"},
        "SAML": {"idpEntityID": "https://a.example"},
    }[type_]
    spec = {
        "keystoneRef": {"name": "keystone"},
        "domain": {"name": "a"},
        "type": type_,
        type_.lower(): {**more, **block},
    }
    obj = {**oidc("x"), "spec": spec}
    names = secret_names(KIND.parse(obj))
    assert {f"{obj['metadata']['namespace']}/{name}" for name in names} <= set(_secrets_of(obj))
