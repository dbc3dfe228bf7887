"""Deleting the resource of an adopted group or API keeps the object, and takes back only what the resource added."""

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from tests.fakes.pocketid.model import Api, Group, Permission

from moorage.app.resources.deletion_effects import declared_effects
from moorage.core.outcome import Done
from moorage.pocketid.changed_defaults import of_resource

from .groups import add_user
from .harness import Harness, harness, tenant_harness
from .kinds import CASES, NAME, Case, delete_resource

GROUP, API = CASES
each_kind = pytest.mark.parametrize("case", CASES, ids=[item.kind for item in CASES])
READ, WRITE = ({"key": key, "name": key, "cimdAccess": True} for key in ("read", "write"))


def add_existing(env: Harness, case: Case) -> Any:
    """Create the object in Pocket-ID, as an administrator does."""
    existing = Group(NAME, NAME, 0) if case is GROUP else Api(NAME, case.spec["resource"], 0)
    getattr(env.fake.store, case.store)[existing.id] = existing
    return existing


async def apply(env: Harness, case: Case, **spec: Any) -> None:
    await env.create(case.kind, NAME, **case.spec, **spec)
    assert isinstance(await env.settle(NAME), Done)


async def as_stored_by_release_0_9(env: Harness, case: Case, **spec: Any) -> None:
    await apply(env, case, deletionPolicy="Delete", **spec)
    await env.set_status(case.kind, NAME, createdID=None, adoptedWith=None, explicitDeletionPolicy=None)


def claims(**values: str) -> list[dict[str, str]]:
    return [{"key": key, "value": value} for key, value in values.items()]


async def test_released_group_loses_only_the_added_members_and_claims(tmp_path: Path) -> None:
    async with harness(tmp_path, GROUP.controller) as env:
        group = add_existing(env, GROUP)
        ada, bob, _ = (add_user(env, name) for name in ("ada", "bob", "cy"))
        group.users = {ada, bob}
        group.claims = [("site", "berlin"), ("role", "reader")]
        declared = claims(site="berlin", role="admin", team="red")
        await apply(env, GROUP, users={"usernames": ["bob", "cy"]}, customClaims=declared)

        await delete_resource(env, GROUP)

        assert GROUP.on_server(env) == [group]
        assert (group.users, group.claims) == ({ada, bob}, [("site", "berlin")])


@pytest.mark.parametrize("was_open", [True, False])
async def test_released_api_loses_only_the_added_access(tmp_path: Path, was_open: bool) -> None:
    async with harness(tmp_path, API.controller) as env:
        api = add_existing(env, API)
        read = Permission("read", "read", "", cimd=was_open)
        api.permissions, api.cimd = [read, Permission("list", "list", "")], was_open
        await apply(env, API, permissions=[READ, WRITE, READ | {"key": "list"}], cimdAccess=True)

        await delete_resource(env, API)

        assert API.on_server(env) == [api]
        assert api.cimd == was_open
        assert {item.key: item.cimd for item in api.permissions} == {"read": was_open, "list": False}
        assert read.id in [item.id for item in api.permissions]


@each_kind
async def test_written_policy_deletes_an_adopted_object(tmp_path: Path, case: Case) -> None:
    async with harness(tmp_path, case.controller) as env:
        add_existing(env, case)
        await apply(env, case, deletionPolicy="Delete")

        await delete_resource(env, case)

        assert case.on_server(env) == []


@pytest.mark.parametrize("is_reconciled", [True, False], ids=["reconciled", "deleted during the upgrade"])
async def test_stored_default_deletes_nothing(tmp_path: Path, is_reconciled: bool) -> None:
    async with harness(tmp_path, API.controller) as env:
        await as_stored_by_release_0_9(env, API, permissions=[READ], cimdAccess=True)
        if is_reconciled:
            await env.settle(NAME)

        await delete_resource(env, API)

        (api,) = API.on_server(env)
        assert (api.cimd, [item.key for item in api.permissions]) == (False, ["read"])


@pytest.mark.parametrize("how", ["annotation", "written again"])
async def test_stored_default_can_be_confirmed(tmp_path: Path, how: str) -> None:
    async with harness(tmp_path, GROUP.controller) as env:
        await as_stored_by_release_0_9(env, GROUP)
        if how == "annotation":
            await env.annotate(GROUP.kind, NAME, delete_from_pocket_id="true")
        else:
            await env.edit(GROUP.kind, NAME, deletionPolicy=None)
            await env.settle(NAME)
            await env.edit(GROUP.kind, NAME, deletionPolicy="Delete")

        await delete_resource(env, GROUP)

        assert GROUP.on_server(env) == []


async def test_lost_status_proves_no_creation(tmp_path: Path) -> None:
    async with harness(tmp_path, GROUP.controller) as env:
        await apply(env, GROUP)
        await env.set_status(GROUP.kind, NAME, groupID=None, createdID=None, instance=None)
        await env.settle(NAME)

        await delete_resource(env, GROUP)

        assert len(GROUP.on_server(env)) == 1


async def test_marker_proves_a_creation_whose_response_was_lost(tmp_path: Path) -> None:
    async with tenant_harness(tmp_path, GROUP.controller) as env:
        env.fake.faults.add("drop_after", method="POST", times=1)
        await env.create(GROUP.kind, NAME)
        await env.reconcile_once(NAME)
        await env.settle(NAME)

        await delete_resource(env, GROUP)

        assert GROUP.on_server(env) == []


async def test_release_waits_for_an_unavailable_server(tmp_path: Path) -> None:
    async with harness(tmp_path, GROUP.controller) as env:
        group = add_existing(env, GROUP)
        await apply(env, GROUP, users={"userIDs": [add_user(env, "ada")]})
        env.fake.faults.add("status", status=503, times=-1)
        await env.delete(GROUP.kind, NAME)
        await env.reconcile_once(NAME)
        assert await env.stored(GROUP.kind, NAME) is not None

        env.fake.faults.clear()
        await env.settle(NAME)

        assert (await env.stored(GROUP.kind, NAME), group.users) == (None, set())


async def test_release_leaves_a_successors_members(tmp_path: Path) -> None:
    async with harness(tmp_path, GROUP.controller) as env:
        group = add_existing(env, GROUP)
        ada = add_user(env, "ada")
        case = replace(GROUP, spec={"name": NAME, "users": {"userIDs": [ada]}})
        await apply(env, case)
        await env.delete(case.kind, NAME)
        await env.create(case.kind, "renamed", **case.spec)
        await env.settle("renamed")

        await env.settle(NAME)

        assert (await env.stored(case.kind, NAME), group.users) == (None, {ada})


@pytest.mark.parametrize(
    ("spec", "annotations", "is_changed", "effect"),
    [
        ({}, {}, True, "deletes the group in Pocket-ID if Moorage is known to have created it, and otherwise only what it added"),
        ({"deletionPolicy": "Retain"}, {}, False, "keeps the group in Pocket-ID"),
        ({}, {"pocketid.internal/delete-from-pocket-id": "true"}, False, "deletes the group in Pocket-ID"),
    ],
)  # fmt: skip
def test_commands_describe_the_deletion(spec: Any, annotations: Any, is_changed: bool, effect: str) -> None:
    group = {"kind": "PocketIDUserGroup", "metadata": {"annotations": annotations}, "spec": spec}

    assert bool(list(of_resource(group))) == is_changed
    assert declared_effects(group) == [effect]
