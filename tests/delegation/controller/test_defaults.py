"""What an omitted field and a deletion do to a DelegatableService's client, judged by redeeming a grant."""

from contextlib import AsyncExitStack

import orjson
import pytest
from tests.delegation.controller.harness import KEY, Cluster
from tests.delegation.harness import spiffe_id
from tests.delegation.static_keystone import ROLES, static_user
from tests.guarantees.delegation import USERS, delegation_site

from moorage.app.resources.deletion_effects import declared_effects
from moorage.core.meta import Key
from moorage.delegation.controller.deletion import Effect
from moorage.delegation.controller.types import ADOPT, KIND
from moorage.delegation.store.base import Transaction
from moorage.kube.resources import SECRETS

pytestmark = pytest.mark.slow
OWNER = static_user(USERS[0])
SECRET = Key("default", "admin")
SPEC = {"serviceGrants": True}
UNPRIVILEGED = "member operator reader"
REFUSED = "invalid_client"


class GrantedCluster(Cluster):
    async def register(self, **spec):
        await self.create(**SPEC, **spec)
        assert await self.reconcile() == "Registered"
        self.service.client_ids["nova"] = self.status["clientID"]
        self.grant = await self.service.grant(OWNER, "nova")

    async def redeem(self):
        """The token's roles, or the error."""
        body = (await self.service.redeem(self.grant, svid=spiffe_id("nova"))).body
        return body.get("scope") or body["error"]

    async def delete_secret(self):
        await self.ctx.delete(SECRETS, await self.kube.get(SECRETS, SECRET))


@pytest.fixture
async def start_operator(tmp_path):
    async with delegation_site(tmp_path) as site, AsyncExitStack() as stack:
        site.service.ctx.keystone.live = set(ROLES)

        async def start_operator():
            cluster = GrantedCluster(site.client, site.service)
            await stack.enter_async_context(cluster.ctx.http)
            for resource in (SECRETS, KIND.resource):
                for obj in (await site.client.list(resource, "default")).items:
                    cluster.ctx.cache.note(resource, obj)
            return cluster

        yield start_operator


@pytest.fixture
async def cluster(start_operator):
    return await start_operator()


@pytest.mark.parametrize(("policy", "afterwards"), [("Retain", REFUSED), ("Orphan", UNPRIVILEGED)])
async def test_grant_works_again_when_the_resource_returns(cluster, policy, afterwards):
    await cluster.register(deletionPolicy=policy)

    assert await cluster.delete() is None
    assert await cluster.redeem() == afterwards

    await cluster.create(**SPEC)
    assert (await cluster.reconcile(), await cluster.redeem()) == ("Registered", UNPRIVILEGED)


async def test_delete_policy_waits_until_the_client_is_deleted(cluster, start_operator):
    await cluster.register(deletionPolicy="Delete")
    await cluster.delete_secret()
    assert await (await start_operator()).delete() == "SecretNotFound"

    cluster.ctx.cache.note(KIND.resource, await cluster.kube.get(KIND.resource, KEY))
    assert (await cluster.reconcile(), await cluster.client()) == (None, None)


@pytest.mark.parametrize("policy", ["Retain", "Delete"])
async def test_deletion_leaves_a_foreign_client_alone(cluster, policy):
    await cluster.service.register("nova")
    before = await cluster.client()
    await cluster.create(deletionPolicy=policy, maxRoles=["missing"])
    assert await cluster.reconcile() == "ClientNotOwned"

    assert (await cluster.delete(), await cluster.client()) == (None, before)


async def test_deletion_disables_a_client_whose_description_was_edited(cluster):
    await cluster.register()
    await cluster.service.update("nova", description="edited")

    assert (await cluster.delete(), await cluster.redeem()) == (None, REFUSED)


async def test_client_is_disabled_if_its_secret_is_pruned_first(cluster):
    await cluster.register()
    await cluster.delete_secret()
    assert await cluster.reconcile() == "SecretNotFound"

    assert (await cluster.delete(), await cluster.redeem()) == (None, REFUSED)


async def test_deletion_waits_until_the_client_can_be_disabled(cluster, start_operator):
    await cluster.register()
    secret = await cluster.kube.get(SECRETS, SECRET)
    await cluster.delete_secret()

    restarted = await start_operator()
    assert await restarted.delete() == "SecretNotFound"

    await restarted.ctx.create(SECRETS, secret | {"metadata": SECRET._asdict()})
    assert (await restarted.reconcile(), await cluster.redeem()) == (None, REFUSED)


async def test_resource_that_never_registered_is_deleted_at_once(cluster):
    await cluster.create(credentialsSecretRef={"name": "missing"})
    assert await cluster.reconcile() == "SecretNotFound"

    assert await cluster.delete() is None


@pytest.mark.parametrize("has_secret", [True, False])
async def test_adopted_client_is_only_released(cluster, start_operator, has_secret):
    await cluster.service.register("nova")
    cluster.grant = await cluster.service.grant(OWNER, "nova")
    await cluster.create(**SPEC)
    assert await cluster.adopt(cluster.service.client_ids["nova"]) == "Registered"
    if not has_secret:
        await cluster.delete_secret()

    assert (await (await start_operator()).delete(), await cluster.redeem()) == (None, UNPRIVILEGED)


async def test_emergency_stop_lasts_until_the_resource_enables_the_client(cluster):
    await cluster.register()
    await cluster.service.update("nova", enabled=False)

    assert (await cluster.reconcile(), await cluster.redeem()) == ("ChangeHeldBack", REFUSED)
    assert cluster.status["heldChange"]["fields"] == ["spec.enabled"]
    assert "revision" not in cluster.status["heldChange"]

    await cluster.delete()
    await cluster.create(**SPEC)
    assert (await cluster.reconcile(), await cluster.redeem()) == ("ChangeHeldBack", REFUSED)
    assert (await cluster.edit(enabled=True), await cluster.redeem()) == ("Registered", UNPRIVILEGED)


async def test_returning_resource_needs_consent_to_undo_an_emergency_stop(cluster):
    await cluster.register()
    await cluster.service.update("nova", enabled=False)
    await cluster.delete()

    await cluster.create(enabled=True, **SPEC)

    assert (await cluster.reconcile(), await cluster.redeem()) == ("ClientNotOwned", REFUSED)
    assert "heldChange" not in cluster.status


async def test_lost_ceiling_is_held_until_it_is_forced(cluster):
    await cluster.register(maxRoles=list(ROLES))
    await cluster.edit(maxRoles=["reader"])

    assert (await cluster.edit(maxRoles=None), await cluster.redeem()) == ("ChangeHeldBack", "reader")
    assert cluster.status["heldChange"]["fields"] == ["spec.maxRoles"]
    assert (await cluster.force(), await cluster.redeem()) == ("Registered", UNPRIVILEGED)

    await cluster.edit(maxRoles=["reader"])
    assert await cluster.edit(maxRoles=None) == "ChangeHeldBack"


@pytest.mark.parametrize(
    ("field", "value", "is_held"),
    [
        ("maxGrantLifetimeSeconds", 600, True),
        ("maxGrantsPerProject", 3, True),
        ("tokenRateLimit", {"burst": 7}, True),
        ("tokenRateLimit", {"perMinute": 7}, True),
        ("tokenRateLimit", {"burst": 9000}, False),
    ],
)
async def test_lost_limit_stays_in_effect(cluster, field, value, is_held):
    await cluster.register(**{field: value})
    before = await cluster.client()

    await cluster.edit(**{field: None})

    assert cluster.status.get("heldChange", {}).get("fields") == ([f"spec.{field}"] if is_held else None)
    assert (await cluster.client() == before) == is_held


async def test_hold_delays_no_removal_and_outlasts_an_outage(cluster):
    await cluster.register(maxRoles=["reader"])

    assert await cluster.edit(maxRoles=None, serviceGrants=False) == "ChangeHeldBack"
    assert await cluster.redeem() == "unauthorized_client"

    held = cluster.status["heldChange"]
    await cluster.delete_secret()
    assert (await cluster.reconcile(), cluster.status["heldChange"]) == ("SecretNotFound", held)


async def test_stored_client_without_a_ceiling_keeps_admin_and_is_reported(cluster):
    await cluster.register(enabled=True)
    record = (await cluster.client()).model_dump(mode="json", exclude={"unlimited_roles"})
    await cluster.service.ctx.store.commit(Transaction(writes={f"client/{record['client_id']}": orjson.dumps(record)}))
    cluster.grant = await cluster.service.grant(OWNER, "nova")

    assert (await cluster.edit(displayName="Nova"), await cluster.redeem()) == ("Registered", f"admin {UNPRIVILEGED}")
    assert "spec.maxRoles" in cluster.status["conditions"][0]["message"]

    assert (await cluster.edit(maxRoles=["member"]), await cluster.redeem()) == ("Registered", "member")
    assert "spec.maxRoles" not in cluster.status["conditions"][0]["message"]


@pytest.mark.parametrize(
    ("policy", "adopted_id", "status", "expected"),
    [
        (None, None, {}, Effect.DISABLE),
        ("Orphan", None, {}, Effect.RELEASE),
        ("Delete", "1", {}, Effect.DELETE),
        (None, "1", {}, Effect.RELEASE),
        (None, "1", {"clientID": "1"}, Effect.RELEASE),
        (None, "1", {"clientID": "2"}, Effect.DISABLE),
    ],
)
def test_effect_of_a_deletion_is_announced(policy, adopted_id, status, expected):
    metadata = {"name": KEY.name, "annotations": {ADOPT: adopted_id} if adopted_id else {}}
    obj = {"kind": KIND.kind, "metadata": metadata, "spec": {"deletionPolicy": policy}, "status": status}

    assert declared_effects(obj) == [expected.value]
