"""Badly timed faults in a running operator never widen access, duplicate objects or remove working ones."""

from collections.abc import AsyncIterator

import pytest
from tests.crashpoints import Fence
from tests.fakes.pocketid.model import Provider

from moorage.core.meta import Key
from moorage.pocketid.types.oidcclient import KIND
from moorage.pocketid.types.usergroup import KIND as USER_GROUP

from .features import AUDIENCE, access
from .harness import NAMESPACE, Harness, create_ready_client, group_restriction
from .rotations import secrets_issued
from .simulated_clock import SimulatedClock, running


@pytest.fixture
async def clock(env: Harness) -> AsyncIterator[SimulatedClock]:
    """A running operator with one Ready client."""
    async with running(env) as created:
        await env.create()
        await created.run(5)
        yield created


# --- requests for a new secret


@pytest.mark.parametrize("writes", range(1, 6))
async def test_crash_during_regeneration_rotates_only_once(env: Harness, writes: int) -> None:
    await create_ready_client(env)
    await env.annotate(regenerate_client_secret="true")
    await env.run_until_crash(Fence(writes))
    published = await env.verified_secret()
    await env.settle()
    assert (await env.verified_secret() == published) == (writes >= 3), "the third write is the Secret"


@pytest.mark.parametrize("requests", [1, 2])
async def test_failed_retirement_causes_no_extra_rotation(env: Harness, clock: SimulatedClock, requests: int) -> None:
    env.fake.faults.add("rate_limit", method="DELETE")
    env.fake.faults.add("status", method="DELETE", status=503, times=3)
    for _ in range(requests):
        await env.annotate(regenerate_client_secret="true")
        await clock.run(0)
    await clock.run(60)
    assert secrets_issued(env) == 1 + requests


# --- groups


@pytest.mark.case("B72")
async def test_unready_group_still_restricts_the_client(env: Harness, clock: SimulatedClock) -> None:
    staff = await env.create_group("staff", ready=False)
    await env.edit(allowedUserGroups=[{"name": "staff"}])
    await clock.run(1)
    assert group_restriction(env) == (True, {staff})
    status, message = await env.ready_status()
    assert status == "False/ReconcileError"
    assert message.startswith("PocketIDUserGroup apps/staff is not ready")


async def unlisted(env: Harness, clock: SimulatedClock) -> None:
    """Remove the client from its only group while its own spec would open it, and advance three seconds."""
    staff = await env.create_group("staff", clients=("wiki",))
    await env.edit(allowAllUsers=True)
    await clock.run(5)
    await env.client.patch(USER_GROUP.resource, Key(NAMESPACE, "staff"), {"spec": {"allowedOIDCClients": None}})
    await clock.run(3)
    assert (group_restriction(env), (await env.ready_status())[0]) == ((True, {staff}), "False/Opening")


@pytest.mark.case("B72")
async def test_client_moving_between_groups_stays_restricted(env: Harness, clock: SimulatedClock) -> None:
    await unlisted(env, clock)
    people = await env.create_group("people", clients=("wiki",))
    await clock.run(30)
    assert group_restriction(env) == (True, {people})
    assert "ClientOpened" not in [event.reason for event in env.events]


@pytest.mark.case("PIDG5")
async def test_unlisted_client_is_unrestricted_after_a_grace_period(env: Harness, clock: SimulatedClock) -> None:
    await unlisted(env, clock)
    await clock.run(8)
    assert (group_restriction(env), (await env.ready_status())[0]) == ((False, set()), "True/Reconciled")


async def test_restart_does_not_end_the_grace_period(env: Harness, clock: SimulatedClock) -> None:
    await unlisted(env, clock)
    await env.settle()
    assert (group_restriction(env)[0], (await env.ready_status())[0]) == (True, "False/Opening")


async def test_grace_period_starts_when_a_misspelt_entry_is_removed(env: Harness, clock: SimulatedClock) -> None:
    await unlisted(env, clock)
    for entries, seconds, reason in (([{"name": "wik"}], 30, "OpeningHeldBack"), (None, 3, "Opening")):
        await env.client.patch(USER_GROUP.resource, Key(NAMESPACE, "staff"), {"spec": {"allowedOIDCClients": entries}})
        await clock.run(seconds)
        assert (group_restriction(env)[0], (await env.ready_status())[0]) == (True, f"False/{reason}")

    await clock.run(8)
    assert group_restriction(env) == (False, set())


@pytest.mark.case("PIDG2")
async def test_recreated_group_is_not_resolved_from_a_stale_list(env: Harness, clock: SimulatedClock) -> None:
    old = env.add_server_group("staff")
    await env.edit(allowedUserGroups=[{"groupName": "staff"}])
    await clock.run(5)
    env.fake.store.delete_group(old)
    new = env.add_server_group("staff")
    await env.edit(description="looked at")
    await clock.run(1)
    assert group_restriction(env) == (True, {new})


async def test_failed_group_list_is_retried_within_seconds(env: Harness, clock: SimulatedClock) -> None:
    staff = env.add_server_group("staff")
    env.fake.faults.add("status", status=503, method="GET", path="user-groups")
    await env.edit(allowedUserGroups=[{"groupName": "staff"}])
    await clock.run(10)
    assert group_restriction(env) == (True, {staff})


# --- optional features


@pytest.mark.case("PIDX3")
async def test_grant_with_a_lost_response_is_revoked_with_its_entry(env: Harness, clock: SimulatedClock) -> None:
    await env.create_api("orders", AUDIENCE, "read")
    env.fake.faults.add("status", status=504, commit=True, method="UPDATE", path="apis/*/clients/*")
    env.fake.faults.add("status", status=503, method="GET", path="api-access/*", skip=1, times=-1)
    await env.edit(apiAccess=[access("orders", clientPermissions=["read"])])
    await clock.run(1)
    credentials = env.server_client().id, await env.verified_secret()
    assert await env.token(*credentials, resource=AUDIENCE, scope="read") == 200
    await env.edit(apiAccess=None)
    env.fake.faults.clear()
    await clock.run(10)
    assert await env.token(*credentials, resource=AUDIENCE, scope="read") != 200


async def test_manual_scim_provider_survives_an_outage_and_edits(env: Harness, clock: SimulatedClock) -> None:
    created = Provider("https://scim.example.org", "token", env.server_client().id, env.fake.clock.now())
    env.fake.store.providers[created.id] = created
    env.fake.faults.add("status", status=503, times=-1)
    await clock.run(130)
    for text in ("once", "twice"):
        await env.edit(description=text)
        await clock.run(1)
    env.fake.faults.clear()
    await clock.run(10)
    await env.edit(description="edited")
    await clock.run(1)
    assert ((await env.ready_status())[0], list(env.fake.store.providers)) == ("True/Reconciled", [created.id])


# --- shared state


async def test_a_secret_deleted_at_the_server_is_replaced_within_one_resync(
    env: Harness, clock: SimulatedClock
) -> None:
    """This client is created just before the shared list is refreshed."""
    await clock.run(105)
    await env.create("late", clientID="late")
    await clock.run(15)
    env.server_client("late").secrets.clear()
    await clock.run(121)
    await env.verified_secret("late-oidc-credentials")


async def test_rate_limited_version_check_emits_no_warning(env: Harness, clock: SimulatedClock) -> None:
    fault = env.fake.faults.add("rate_limit", path="version*")
    await clock.run(200)
    assert fault.fired
    assert [event for event in env.events if event.type == "Warning"] == []


@pytest.mark.case("B74")
async def test_name_conflict_is_reported_on_both_until_it_ends(env: Harness, clock: SimulatedClock) -> None:
    await env.create("twin", name="wiki")
    await clock.run(1)
    assert (await env.ready_status("twin"))[0] == "False/Conflict"
    assert "apps/twin claims the same client" in (await env.ready_status())[1]
    await env.client.delete(KIND.resource, Key(NAMESPACE, "twin"))
    await clock.run(1)
    assert await env.ready_status() == ("True/Reconciled", "Pocket-ID has the client as declared")
