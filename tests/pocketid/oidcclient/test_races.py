"""One fault at the worst moment, with an operator at work: nothing is widened, doubled or taken away by it."""

from __future__ import annotations

from collections.abc import AsyncIterator

import pytest
from tests.crashpoints import Fence
from tests.fakes.pocketid.model import Provider

from moorage.core.meta import Key
from moorage.pocketid.types.oidcclient import KIND
from moorage.pocketid.types.usergroup import KIND as USER_GROUP

from .hours import Hours, running
from .scene import NAMESPACE, Scene
from .test_features import AUDIENCE, access
from .test_groups import allowed
from .test_rotation_reconcile import minted
from .test_secret_reconcile import ready_client


@pytest.fixture
async def hours(here: Scene) -> AsyncIterator[Hours]:
    """An operator that has made a plain client Ready."""
    async with running(here) as made:
        await here.make()
        await made.run(5)
        yield made


# --- requests for a new secret


@pytest.mark.parametrize("writes", range(1, 6))
async def test_one_request_is_one_secret_wherever_the_process_dies(here: Scene, writes: int) -> None:
    await ready_client(here)
    await here.annotate(regenerate_client_secret="true")
    await here.dies(Fence(writes))
    published = await here.proven()
    await here.settle()
    assert (await here.proven() == published) == (writes >= 3), "the third write is the Secret"


@pytest.mark.parametrize("requests", [1, 2])
async def test_each_request_is_one_secret_though_the_old_one_cannot_be_retired_at_once(
    here: Scene, hours: Hours, requests: int
) -> None:
    here.fake.faults.add("rate_limit", method="DELETE")
    here.fake.faults.add("status", method="DELETE", status=503, times=3)
    for _ in range(requests):
        await here.annotate(regenerate_client_secret="true")
        await hours.run(0)
    await hours.run(60)
    assert minted(here) == 1 + requests


# --- groups


@pytest.mark.case("B72")
async def test_a_group_that_is_not_ready_closes_an_open_client_all_the_same(here: Scene, hours: Hours) -> None:
    staff = await here.group("staff", ready=False)
    await here.edit(allowedUserGroups=[{"name": "staff"}])
    await hours.run(1)
    assert allowed(here) == (True, {staff})
    assert await here.ready() == ("False/ReconcileError", "PocketIDUserGroup apps/staff is not ready")


async def unlisted(here: Scene, hours: Hours) -> None:
    """A group listed the client until three seconds ago."""
    staff = await here.group("staff", clients=("wiki",))
    await hours.run(5)
    await here.client.patch(USER_GROUP.resource, Key(NAMESPACE, "staff"), {"spec": {"allowedOIDCClients": None}})
    await hours.run(3)
    assert (allowed(here), (await here.ready())[0]) == ((True, {staff}), "False/Opening")


@pytest.mark.case("B72")
async def test_a_client_that_goes_from_one_list_to_another_is_never_open(here: Scene, hours: Hours) -> None:
    await unlisted(here, hours)
    people = await here.group("people", clients=("wiki",))
    await hours.run(30)
    assert allowed(here) == (True, {people})
    assert "ClientOpened" not in [event.reason for event in here.told]


@pytest.mark.case("PIDG5")
async def test_a_client_that_stays_in_no_list_opens_after_the_grace(here: Scene, hours: Hours) -> None:
    await unlisted(here, hours)
    await hours.run(8)
    assert (allowed(here), (await here.ready())[0]) == ((False, set()), "True/Reconciled")


@pytest.mark.case("PIDG2")
async def test_the_id_of_a_group_that_was_made_anew_is_not_taken_from_an_old_list(here: Scene, hours: Hours) -> None:
    old = here.server_group("staff")
    await here.edit(allowedUserGroups=[{"groupName": "staff"}])
    await hours.run(5)
    here.fake.store.delete_group(old)
    new = here.server_group("staff")
    await here.edit(description="looked at")
    await hours.run(1)
    assert allowed(here) == (True, {new})


async def test_a_list_of_groups_that_failed_once_is_asked_for_within_seconds(here: Scene, hours: Hours) -> None:
    staff = here.server_group("staff")
    here.fake.faults.add("status", status=503, method="GET", path="/api/user-groups")
    await here.edit(allowedUserGroups=[{"groupName": "staff"}])
    await hours.run(10)
    assert allowed(here) == (True, {staff})


# --- what hangs on a client


@pytest.mark.case("PIDX3")
async def test_a_grant_whose_answer_was_lost_is_revoked_with_its_entry(here: Scene, hours: Hours) -> None:
    await here.api("orders", AUDIENCE, "read")
    here.fake.faults.add("status", status=504, commit=True, method="PUT", path="/api/apis/*/clients/*")
    here.fake.faults.add("status", status=503, method="GET", path="/api/api-access/*", skip=1, times=-1)
    await here.edit(apiAccess=[access("orders", clientPermissions=["read"])])
    await hours.run(1)
    asked = here.server().id, await here.proven()
    assert await here.token(*asked, resource=AUDIENCE, scope="read") == 200
    await here.edit(apiAccess=None)
    here.fake.faults.clear()
    await hours.run(10)
    assert await here.token(*asked, resource=AUDIENCE, scope="read") != 200


async def test_a_scim_provider_made_by_hand_outlasts_an_outage_and_edits(here: Scene, hours: Hours) -> None:
    made = Provider("https://scim.example.org", "token", here.server().id, here.fake.clock.now())
    here.fake.store.providers[made.id] = made
    here.fake.faults.add("status", status=503, times=-1)
    await hours.run(130)
    for text in ("once", "twice"):
        await here.edit(description=text)
        await hours.run(1)
    here.fake.faults.clear()
    await hours.run(10)
    await here.edit(description="edited")
    await hours.run(1)
    assert ((await here.ready())[0], list(here.fake.store.providers)) == ("True/Reconciled", [made.id])


# --- beside other clients


async def test_a_secret_deleted_at_the_server_is_replaced_within_one_resync(here: Scene, hours: Hours) -> None:
    """Also of a client that was made just before the shared list was fetched anew."""
    await hours.run(105)
    await here.make("late", clientID="late")
    await hours.run(15)
    here.server("late").secrets.clear()
    await hours.run(121)
    await here.proven("late-oidc-credentials")


async def test_a_busy_server_leaves_its_instance_and_its_clients_ready(here: Scene, hours: Hours) -> None:
    fault = here.fake.faults.add("rate_limit", path="/api/version*")
    await hours.run(200)
    assert fault.struck
    assert [event for event in here.told if event.type == "Warning"] == []


@pytest.mark.case("B74")
async def test_a_conflict_by_name_is_told_on_both_for_as_long_as_it_lasts(here: Scene, hours: Hours) -> None:
    await here.make("twin", name="wiki")
    await hours.run(1)
    assert (await here.ready("twin"))[0] == "False/Conflict"
    assert "apps/twin claims the same client" in (await here.ready())[1]
    await here.client.delete(KIND.resource, Key(NAMESPACE, "twin"))
    await hours.run(1)
    assert await here.ready() == ("True/Reconciled", "Pocket-ID has the client as declared")
