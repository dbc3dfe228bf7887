"""The PocketIDUserGroup controller: creation, adoption, members, claims, deletion and server errors."""

import contextlib
import itertools
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import Fence, every_crash_point, reconcile_until_stable
from tests.fakes.pocketid import Fake, serving
from tests.fakes.pocketid.model import Group

from moorage.core.meta import Key
from moorage.core.outcome import Done, Failed, Waiting
from moorage.kube.resources import NAMESPACES
from moorage.pocketid.types.instance import KIND as INSTANCE_KIND
from moorage.pocketid.types.oidcclient import KIND as CLIENT_KIND
from moorage.pocketid.types.usergroup import CLIENT_FINALIZER, FINALIZER
from moorage.pocketid.usergroup.controller import CONTROLLER
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event

from .groups import KIND, NAME, add_user, create_ready, only_group
from .harness import NAMESPACE, Harness, condition, harness, ready_message, ready_status


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with harness(tmp_path, CONTROLLER) as created:
        yield created


@pytest.mark.case("PIDF1")
async def test_group_is_created_with_claims_and_members(env: Harness) -> None:
    ada, bob = add_user(env, "ada"), add_user(env, "bob")
    await env.create("User", "bob")
    instance = {"namespace": NAMESPACE, "name": "main", "url": env.url}
    await env.set_status("User", "bob", userID=bob, instance=instance)
    events: list[Event] = []
    members = {"usernames": ["ADA"], "userRefs": [{"name": "bob"}]}
    await env.create(
        KIND, NAME, friendlyName="The admins", customClaims=[{"key": "role", "value": "root"}], users=members
    )
    assert await env.settle(NAME, events) == Done(after=120.0)
    group, stored = only_group(env), await env.stored(KIND, NAME)
    assert (group.name, group.friendly, group.claims, group.users) == (
        NAME,
        "The admins",
        [("role", "root")],
        {ada, bob},
    )
    assert stored is not None
    assert stored["metadata"]["finalizers"] == [FINALIZER]
    status = {name: value for name, value in stored["status"].items() if name not in ("conditions", "createdAt")}
    assert status.pop("health")["verdict"] == "Working"
    assert status == {
        "observedGeneration": 1, "instance": instance, "groupID": group.id, "name": NAME, "friendlyName": "The admins",
        "totalUserCount": 2, "managedUserIDs": sorted([ada, bob]), "customClaims": [{"key": "role", "value": "root"}],
        "managedClaimKeys": ["role"], "createdID": group.id, "explicitDeletionPolicy": True,
    }  # fmt: skip
    assert [event.reason for event in events] == ["GroupCreated", "GroupUpdated", "GroupUpdated"]


async def test_second_reconcile_reads_only_members(env: Harness) -> None:
    """The shared group list is cached, but does not include members."""
    group = await create_ready(env, users={"usernames": []}, customClaims=[{"key": "a", "value": "b"}])
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        await reconciler(Key(NAMESPACE, NAME))
        assert await env.steady_state_requests(reconciler, NAME) == []
        await env.edit(KIND, NAME, users={"userIDs": [add_user(env, "eve")]})
        await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, NAME))
        env.fake.journal.clear()
        await reconciler(Key(NAMESPACE, NAME))
        assert env.fake.journal.calls() == [f"GET user-groups/{group.id}"]


@pytest.mark.case("PIDX6")
async def test_group_is_adopted_by_normalized_name_and_keeps_its_members(env: Harness) -> None:
    eve = add_user(env, "eve")
    existing = Group("Caf\u00e9", "old", 0, claims=[("theirs", "1")], users={eve})
    env.fake.store.groups[existing.id] = existing
    events: list[Event] = []
    await env.create(KIND, NAME, name="Cafe\u0301", friendlyName="new", users={"usernames": ["eve"]})
    assert isinstance(await env.settle(NAME, events), Done)
    group, stored = only_group(env), await env.stored(KIND, NAME)
    assert (group.id, group.friendly, group.claims, group.users) == (existing.id, "new", [("theirs", "1")], {eve})
    assert stored is not None
    assert "managedUserIDs" not in stored["status"]
    assert "GroupAdopted" in [event.reason for event in events]
    await env.edit(KIND, NAME, users=None)
    await env.settle(NAME)
    assert only_group(env).users == {eve}


@pytest.mark.case("PIDX3")
async def test_lost_create_response_causes_no_duplicate(env: Harness) -> None:
    env.fake.faults.add("drop_after", method="POST", path="user-groups")
    await env.create(KIND, NAME)
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        assert isinstance(await reconciler(Key(NAMESPACE, NAME)), Failed)
        assert isinstance(await reconciler(Key(NAMESPACE, NAME)), Done)
    stored = await env.stored(KIND, NAME)
    assert stored is not None
    assert stored["status"]["groupID"] == only_group(env).id


async def test_only_managed_members_are_removed(env: Harness) -> None:
    """None are removed while a userRef is unresolved, because it could refer to any of them."""
    ada, bob, eve = add_user(env, "ada"), add_user(env, "bob"), add_user(env, "eve")
    group = await create_ready(env, users={"usernames": ["ada", "bob"]})
    group.users.add(eve)
    await env.edit(KIND, NAME, users={"usernames": ["bob"], "userRefs": [{"name": "nobody"}]})
    outcome = await env.settle(NAME)
    message = "spec.users: PocketIDUser pocket-id/nobody does not exist; no members are removed until all userRefs resolve (1 would be)"
    assert outcome == Waiting("UserNotFound", message, after=120.0)
    assert group.users == {ada, bob, eve}
    await env.edit(KIND, NAME, users={"userRefs": None})
    await env.settle(NAME)
    assert group.users == {bob, eve}
    await env.edit(KIND, NAME, users=None)
    await env.settle(NAME)
    assert group.users == {eve}
    stored = await env.stored(KIND, NAME)
    assert stored is not None
    assert "managedUserIDs" not in stored["status"]


async def test_manual_edits_are_reverted(env: Harness) -> None:
    group = await create_ready(env, customClaims=[{"key": "a", "value": "b"}])
    group.friendly, group.claims = "theirs", [("a", "b"), ("c", "d")]
    env.fake.journal.clear()
    await env.settle(NAME)
    assert (group.friendly, group.claims) == (NAME, [("a", "b")])
    assert len(env.fake.journal.writes()) == 2


async def test_group_deleted_in_pocketid_is_recreated(env: Harness) -> None:
    ada = add_user(env, "ada")
    before = await create_ready(env, users={"usernames": ["ada"]})
    env.fake.store.delete_group(before.id)
    events: list[Event] = []
    assert isinstance(await env.settle(NAME, events), Done)
    assert only_group(env).id != before.id
    assert only_group(env).users == {ada}
    assert "DeletedElsewhere" in [event.reason for event in events]


async def test_former_ldap_group_is_managed_like_any_other(env: Harness) -> None:
    existing = Group(NAME, "From LDAP", 0, ldap_id="cn=admins")
    env.fake.store.groups[existing.id] = existing

    await env.create(KIND, NAME, friendlyName="Ours", deletionPolicy="Delete")
    assert isinstance(await env.settle(NAME), Done)
    assert existing.friendly == "Ours"

    await env.delete(KIND, NAME)
    await env.settle(NAME)
    assert existing.id not in env.fake.store.groups


async def test_only_claims_are_written_to_an_ldap_group(env: Harness) -> None:
    env.fake.config["ldapEnabled"] = "true"
    existing = Group(NAME, "From LDAP", 0, ldap_id="cn=admins")
    env.fake.store.groups[existing.id] = existing
    await env.create(KIND, NAME, customClaims=[{"key": "a", "value": "b"}])
    assert isinstance(await env.settle(NAME), Done)
    assert (existing.friendly, existing.claims) == ("From LDAP", [("a", "b")])
    await env.edit(KIND, NAME, friendlyName="Ours")
    text = "the directory (LDAP) manages group 'admins': change spec.friendlyName there, and here to match"
    assert await env.settle(NAME) == Waiting("ManagedByDirectory", text, after=300.0)
    await env.delete(KIND, NAME)
    await env.settle(NAME)
    assert await env.stored(KIND, NAME) is None
    assert existing.id in env.fake.store.groups


async def test_rejected_claim_is_reported_and_members_are_still_set(env: Harness) -> None:
    ada = add_user(env, "ada")
    await env.create(KIND, NAME, customClaims=[{"key": "sub", "value": "x"}], users={"usernames": ["ada"]})
    first = await env.settle(NAME)
    assert isinstance(first, Waiting)
    assert (first.reason, first.after) == ("ReconcileError", 300.0)
    assert only_group(env).users == {ada}
    assert await env.settle(NAME) == first
    assert ready_status(await env.stored(KIND, NAME)) == "False/ReconcileError"


async def test_second_resource_for_the_same_name_is_a_conflict(env: Harness) -> None:
    group = await create_ready(env)
    await env.create(KIND, "other", name=NAME, friendlyName="mine")
    assert isinstance(await env.settle("other"), Waiting)
    assert ready_status(await env.stored(KIND, "other")) == "False/Conflict"
    assert group.friendly == NAME
    await env.delete(KIND, "other")
    await env.settle("other")
    assert await env.stored(KIND, "other") is None
    assert only_group(env).id == group.id


@pytest.mark.case("PIDF2", "PIDF1")
async def test_deletion_waits_for_referencing_clients(env: Harness) -> None:
    group = await create_ready(env)
    await env.create("OIDCClient", "app", allowedUserGroups=[{"name": NAME}])
    await env.settle(NAME)
    stored = await env.stored(KIND, NAME)
    assert stored is not None
    assert stored["metadata"]["finalizers"] == [FINALIZER, CLIENT_FINALIZER]
    await env.delete(KIND, NAME)
    text = "deletion waits until these PocketIDOIDCClients no longer reference it: pocket-id/app"
    assert await env.settle(NAME) == Waiting("DeletionBlocked", text, after=5.0, keep=True)
    assert ready_status(await env.stored(KIND, NAME)) == "True/DeletionBlocked"
    assert group.id in env.fake.store.groups
    await env.edit("OIDCClient", "app", allowedUserGroups=None)
    events: list[Event] = []
    await env.settle(NAME, events)
    assert await env.stored(KIND, NAME) is None
    assert env.fake.store.groups == {}
    assert [event.reason for event in events] == ["GroupDeleted"]


@pytest.mark.case("PIDF3")
async def test_deletion_finishes_if_the_instance_is_gone(env: Harness) -> None:
    await create_ready(env)
    await env.delete("Instance", "main")
    await env.delete(KIND, NAME)
    await env.settle(NAME)
    assert await env.stored(KIND, NAME) is None


@pytest.mark.case("PIDF4")
async def test_deletion_finishes_if_the_group_is_gone(env: Harness) -> None:
    group = await create_ready(env)
    env.fake.store.delete_group(group.id)
    await env.delete(KIND, NAME)
    await env.settle(NAME)
    assert await env.stored(KIND, NAME) is None


async def test_retain_policy_keeps_the_group(env: Harness) -> None:
    group = await create_ready(env, deletionPolicy="Retain")
    await env.delete(KIND, NAME)
    await env.settle(NAME)
    assert await env.stored(KIND, NAME) is None
    assert only_group(env).id == group.id


async def test_allowed_clients_are_reported_but_not_written(env: Harness) -> None:
    """Only the client controller writes a client's groups."""
    await env.create("OIDCClient", "app", callbackUrls=["https://app.example.org"])
    await env.set_status("OIDCClient", "app", clientID="app-id", conditions=condition())
    events: list[Event] = []
    await env.create(KIND, NAME, allowedOIDCClients=[{"name": "app"}, {"name": "none"}])
    await env.settle(NAME, events)
    stored = await env.stored(KIND, NAME)
    assert stored is not None
    assert stored["status"]["allowedOIDCClientIDs"] == ["app-id"]
    assert stored["status"]["unresolvedOIDCClients"] == ["pocket-id/none"]
    assert ready_status(stored) == "False/ClientNotFound"
    [warning] = [event.message for event in events if event.type == "Warning"]
    assert warning.startswith("spec.allowedOIDCClients: PocketIDOIDCClient pocket-id/none does not exist")
    assert not [line for line in env.fake.journal.calls() if "clients" in line]


async def test_client_of_another_instance_is_named_beside_a_missing_user(env: Harness) -> None:
    await env.create("OIDCClient", "app", instanceSelector={"matchLabels": {"server": "other"}})
    await env.create(KIND, NAME, allowedOIDCClients=[{"name": "app"}], users={"usernames": ["nobody"]})
    await env.settle(NAME)

    stored = await env.stored(KIND, NAME)
    assert stored is not None
    assert ready_status(stored) == "False/UserNotFound"
    assert stored["status"]["unresolvedOIDCClients"] == ["pocket-id/app"]


@pytest.mark.case("PIDX14")
async def test_changed_selector_creates_the_group_at_the_new_instance(env: Harness) -> None:
    group = await create_ready(env)
    async with serving(Fake()) as url:
        await env.create_instance("second", url, tier="new")
        await env.edit(KIND, NAME, instanceSelector={"matchLabels": {"tier": "new"}})
        events: list[Event] = []
        assert isinstance(await env.settle(NAME, events), Done)
    stored = await env.stored(KIND, NAME)
    assert stored is not None
    assert stored["status"]["instance"]["name"] == "second"
    assert stored["status"]["groupID"] != group.id
    assert f"group {group.id} stays at PocketIDInstance pocket-id/main" in [event.message for event in events]
    assert only_group(env).id == group.id


@pytest.mark.case("PIDX13")
async def test_rejected_api_key_keeps_ready_and_a_new_key_is_used(env: Harness) -> None:
    await create_ready(env)
    env.fake.api_key = "another-key-0123456789"
    outcome = await env.settle(NAME)
    assert isinstance(outcome, Waiting)
    assert (outcome.reason, outcome.after) == ("GetError", 300.0)
    assert ready_status(await env.stored(KIND, NAME)) == "True/Reconciled"
    await env.set_secret("api-key", token="another-key-0123456789")
    assert isinstance(await env.settle(NAME), Done)


@pytest.mark.case("PIDX15")
async def test_rate_limit_waits_for_retry_after(env: Harness) -> None:
    env.fake.faults.add("rate_limit", method="POST", retry_after="42")
    await env.create(KIND, NAME, customClaims=[{"key": "a", "value": "b"}])
    async with env.context() as ctx:
        outcome = await Reconciler(CONTROLLER, ctx)(Key(NAMESPACE, NAME))
    assert outcome == Waiting("APIClientError", "Pocket-ID is rate limiting requests (429)", after=42.0)
    assert len(env.fake.journal.writes()) == 1
    assert isinstance(await env.settle(NAME), Done)


async def test_each_missing_prerequisite_has_its_own_reason(env: Harness) -> None:
    await env.set_instance_ready(up=False)
    await env.create(KIND, NAME)
    await env.settle(NAME)
    stored = await env.stored(KIND, NAME)
    assert ready_status(stored) == "False/InstanceNotReady"
    assert ready_message(stored) == "PocketIDInstance pocket-id/main is not ready: set by the test"
    await env.set_instance_ready()
    await env.set_secret("api-key", token="")
    await env.settle(NAME)
    assert ready_status(await env.stored(KIND, NAME)) == "False/APIClientNotReady"
    await env.delete("Instance", "main")
    await env.settle(NAME)
    assert ready_status(await env.stored(KIND, NAME)) == "False/InstanceSelectionError"
    assert env.fake.journal.calls() == []


@pytest.mark.slow
async def test_recovers_from_every_crash_point(tmp_path: Path) -> None:
    counter = itertools.count()

    @contextlib.asynccontextmanager
    async def fresh() -> AsyncIterator[Harness]:
        async with harness(tmp_path / str(next(counter)), CONTROLLER) as created:
            add_user(created, "ada")
            await created.create(KIND, NAME, customClaims=[{"key": "a", "value": "b"}], users={"usernames": ["ada"]})
            yield created

    async def drive(env: Harness, fence: Fence) -> None:
        async with env.context(fence) as ctx:
            await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, NAME))
        if not (await env.stored(KIND, NAME) or {})["spec"].get("friendlyName"):
            await env.edit(KIND, NAME, friendlyName="later", users=None)
        async with env.context(fence) as ctx:
            await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, NAME))

    async def state(env: Harness) -> Any:
        group, stored = only_group(env), await env.stored(KIND, NAME)
        assert stored is not None
        kept = {
            name: value
            for name, value in stored["status"].items()
            if name in ("name", "managedUserIDs", "totalUserCount")
        }
        return group.friendly, group.claims, group.users, kept, ready_status(stored)

    assert await every_crash_point(fresh, drive, state) == 12


async def test_client_in_a_disallowed_namespace_does_not_block_deletion(env: Harness) -> None:
    """The group's owner could not remove that reference."""
    group = await create_ready(env)
    rt = CLIENT_KIND.resource
    await env.client.patch(INSTANCE_KIND.resource, Key(NAMESPACE, "main"), {"spec": {"allowedNamespaces": []}})
    await env.client.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "elsewhere"}})
    spec = {"callbackUrls": ["https://a.example/cb"], "allowedUserGroups": [{"name": NAME, "namespace": NAMESPACE}]}
    meta = {"name": "leech", "namespace": "elsewhere"}
    await env.client.create(rt, {"apiVersion": rt.api_version, "kind": rt.kind, "metadata": meta, "spec": spec})
    await env.delete(KIND, NAME)
    await env.settle(NAME)
    assert await env.stored(KIND, NAME) is None
    assert group.id not in env.fake.store.groups
