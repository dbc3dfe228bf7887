"""Access that a new leader removed does not stay, although a request of the old leader restores it later."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace

import pytest
from tests.fakes.pocketid import LAST_2X
from tests.takeovers import leader
from tests.waiting import until

from moorage.pocketid import SYSTEM
from moorage.runtime.late_requests import AWAITING_LATE_REQUESTS

from .lifecycle.harness import harness, ready_status

pytestmark = pytest.mark.slow
DELETE = "the resource is deleted"
CALLBACKS = {"callbackUrls": ["https://wiki.example.org/cb"]}


def administrators(store):
    return [user for user in store.users.values() if user.settings["username"] == "it" and user.settings["isAdmin"]]


def enabled_users(store):
    return [
        user for user in store.users.values() if user.settings["username"] == "it" and not user.settings["disabled"]
    ]


def members(store):
    return [user for group in store.groups.values() for user in group.users]


def grants(store):
    return [grant for grant in store.grants.values() if grant.user or grant.client]


@dataclass
class Case:
    """The old leader applies `before`, and its `request` for the edit `grant` is late. The new one applies `removals`."""

    kind: str
    before: dict | None
    grant: dict
    request: str
    removals: list
    access: Callable = field(repr=False)


DISABLED = {"disabled": True}
CASES = {
    "disabled user": Case("User", DISABLED, {"disabled": False}, "UPDATE users/*", [DISABLED], enabled_users),
    "disabled and retained user": Case(
        "User", DISABLED, {"disabled": False}, "UPDATE users/*", [DISABLED, DELETE], enabled_users
    ),
    "demoted and retained user": Case(
        "User", {}, {"admin": True}, "UPDATE users/*", [{"admin": False}, DELETE], administrators
    ),
    "deleted administrator": Case(
        "User", None, {"admin": True, "deletionPolicy": "Delete"}, "POST users", [DELETE], administrators
    ),
    "removed member": Case(
        "UserGroup",
        {},
        {"users": {"usernames": ["member"]}},
        "UPDATE user-groups/*/users",
        [{"users": {"usernames": []}}],
        members,
    ),
    "deleted client": Case("OIDCClient", None, CALLBACKS, "POST clients", [DELETE], lambda store: store.clients),
    "removed API access": Case(
        "OIDCClient",
        CALLBACKS,
        {"apiAccess": [{"apiRef": {"name": "orders"}, "clientPermissions": ["read"]}]},
        "UPDATE apis/*/clients/*",
        [{"apiAccess": None}],
        grants,
    ),
    "removed SCIM provider": Case(
        "OIDCClient",
        CALLBACKS,
        {"scim": {"endpoint": "https://wiki.example.org/scim"}},
        "POST scim/service-provider",
        [{"scim": None}],
        lambda store: store.providers,
    ),
}


@pytest.fixture
async def env(tmp_path):
    async with harness(tmp_path, None) as created:
        created.fake.at_least("2.15.0")
        yield created


async def is_applied(env, kind, name="it"):
    stored = await env.stored(kind, name)
    if stored["metadata"].get("deletionTimestamp"):
        return ready_status(stored) == f"False/{AWAITING_LATE_REQUESTS}"

    is_current = stored.get("status", {}).get("observedGeneration") == stored["metadata"]["generation"]
    return is_current and ready_status(stored).startswith("True/")


async def stop_with_a_held_request(env, kind, before, grant, request):
    """Run a leader until the fake holds one of its requests, and return that fault."""
    async with leader(env.client, SYSTEM.controllers):
        await env.create("User", "member")
        await env.create(
            "API", "orders", resource="https://orders.example.org", permissions=[{"key": "read", "name": "read"}]
        )
        await until(lambda: is_applied(env, "User", "member"))
        await until(lambda: is_applied(env, "API", "orders"))
        if before is not None:
            await env.create(kind, "it", **before)
            await until(lambda: is_applied(env, kind))

        method, path = request.split()
        held = env.fake.faults.add("hold", method=method, path=path)
        await (env.create if before is None else env.edit)(kind, "it", **grant)
        await until(held.reached.is_set)
    return held


async def check_late_request(env, case):
    held = await stop_with_a_held_request(env, case.kind, case.before, case.grant, case.request)

    async with leader(env.client, SYSTEM.controllers) as successor:
        await until(lambda: is_applied(env, case.kind))
        for removal in case.removals:
            await (env.delete(case.kind, "it") if removal == DELETE else env.edit(case.kind, "it", **removal))
            await until(lambda: is_applied(env, case.kind))
        await successor.pass_time(89)
        assert not case.access(env.fake.store)

        held.release()
        await until(lambda: case.access(env.fake.store))

        await successor.pass_time(1)
        assert not case.access(env.fake.store)
        assert (await env.stored(case.kind, "it") is None) == (DELETE in case.removals)


@pytest.mark.parametrize("case", CASES.values(), ids=list(CASES))
async def test_late_request_leaves_no_access(env, case):
    await check_late_request(env, case)


@pytest.mark.pocketid(LAST_2X)
async def test_late_replacement_does_not_enable_a_user(env):
    """Version 2 replaces the whole user, so even an unrelated edit carries the old `disabled`."""
    await check_late_request(env, replace(CASES["disabled user"], before={}, grant={"locale": "de"}))


async def test_first_grant_is_revoked_although_no_leader_saw_it_succeed(env):
    case = CASES["removed API access"]
    held = await stop_with_a_held_request(env, case.kind, case.before, case.grant, case.request)
    await env.edit(case.kind, "it", apiAccess=None)

    async with leader(env.client, SYSTEM.controllers) as successor:
        await successor.pass_time(89)
        held.release()
        await until(lambda: grants(env.fake.store))

        await successor.pass_time(1)
        assert not grants(env.fake.store)
        assert "managedAPIs" not in (await env.stored(case.kind, "it"))["status"]


async def test_late_create_makes_no_second_client(env):
    held = await stop_with_a_held_request(env, "OIDCClient", None, CALLBACKS, "POST clients")

    async with leader(env.client, SYSTEM.controllers):
        await until(lambda: is_applied(env, "OIDCClient"))
        env.fake.journal.clear()
        held.release()
        await until(lambda: "POST clients" in env.fake.journal.calls())

    assert len(env.fake.store.clients) == 1
