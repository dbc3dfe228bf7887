"""DelegatableService on the embedded API server, with the real delegation service and Keystone."""

import asyncio

import pytest
from tests.crashpoints import observed
from tests.delegation.controller.harness import KEY, Cluster
from tests.delegation.harness import HEAT, spiffe_id
from tests.waiting import until

from moorage.apiserver.server import Server
from moorage.app.resources.status import states
from moorage.app.systems import ADMISSIONS, CONTROLLERS, KINDS
from moorage.core.meta import Key
from moorage.delegation.controller.controller import CONTROLLER
from moorage.delegation.controller.errors import ReconcileError
from moorage.delegation.controller.registry import Registry
from moorage.delegation.controller.types import KIND
from moorage.delegation.errors import Unavailable
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.errors import Invalid
from moorage.kube.resources import CRDS, NAMESPACES
from moorage.runtime.operator import Operator, Options

pytestmark = pytest.mark.e2e


@pytest.fixture
async def kube(tmp_path):
    server = Server(tmp_path / "data")
    await server.start()
    server.kubeconfig(tmp_path / "kubeconfig")
    async with Client(load_kubeconfig(str(tmp_path / "kubeconfig"))) as client:
        yield client
    await server.stop()


@pytest.fixture
async def cluster(kube, service):
    await kube.create(CRDS, KIND.crd())
    cluster = Cluster(kube, service)
    await cluster.secret()
    async with cluster.ctx.http:
        yield cluster


async def test_grants_survive_edits_and_end_with_deletion(cluster, service, alice):
    limits = {"maxRoles": ["reader", "member"], "maxGrantsPerProject": 5, "tokenRateLimit": {"burst": 7}}
    await cluster.create(serviceGrants=True, deletionPolicy="Delete", **limits)
    assert await cluster.reconcile() == "Registered"
    assert len((await cluster.client()).policy.max_role_ids) == 2
    service.client_ids["nova"] = cluster.status["clientID"]
    grant = await service.grant(alice, "nova")
    for name, value in {"name": "other", "domainID": "other", "authMethod": "JWTSVID"}.items():
        with pytest.raises(Invalid, match=f"spec.{name}"):
            await cluster.edit(**{name: value})
    assert await cluster.edit(enabled=False, maxRoles=["missing"]) == "RoleNotFound"
    assert not (await cluster.client()).enabled
    assert await cluster.edit(enabled=True, **dict.fromkeys(limits)) == "ChangeHeldBack"
    assert cluster.status["heldChange"]["fields"] == [f"spec.{name}" for name in limits]
    assert (await cluster.client()).enabled
    assert await cluster.force() == "Registered"
    assert "heldChange" not in cluster.status
    policy = (await cluster.client()).policy
    assert (policy.max_role_ids, policy.max_grants_per_project, policy.token_rate_limit.burst) == ((), None, 2000)
    assert (await service.redeem(grant, svid=spiffe_id("nova"))).status == 200
    assert await cluster.delete() is None
    assert await cluster.client() is None
    assert await service.state(grant) != "enabled"


async def test_drift_is_repaired_and_then_nothing_is_written(cluster, service):
    limits = {"maxRoles": ["reader", "member"], "maxOperationLifetimeSeconds": 3600, "maxGrantLifetimeSeconds": 600}
    await cluster.create(enabled=True, onBehalfOf=True, **limits)
    await cluster.reconcile()
    before = (await cluster.client()).model_dump(exclude={"updated_at"})
    drift = {"max_role_ids": [], "service_grants": True, "max_grant_lifetime": 60}
    assert (await service.update("nova", description="edited", enabled=False, delegation=drift)).status == 200
    assert await cluster.reconcile() == "Registered"
    assert (await cluster.client()).model_dump(exclude={"updated_at"}) == before
    await service.admin("DELETE", "clients/nova")
    assert await cluster.reconcile() == "Registered"
    assert cluster.events == ["ClientCreated", "ClientUpdated", "ClientRecreated"]

    cluster.ctx.http.calls.check = lambda: pytest.fail("wrote to the service")
    cluster.ctx.client = cluster.kube.fenced(lambda: pytest.fail("wrote to the API server"))
    assert await cluster.reconcile() == "Registered"


async def test_a_crash_before_the_status_write_keeps_ownership(cluster):
    await cluster.create()
    state = await observed(CONTROLLER, cluster.ctx, KEY)
    state = await CONTROLLER.apply(cluster.ctx, state, CONTROLLER.decide(state))
    assert await cluster.reconcile() == "Registered"
    assert cluster.status["clientID"] == state.client.client_id


async def test_a_foreign_client_needs_adoption_and_has_one_owner(cluster):
    before, rival = await cluster.client("heat"), Key("default", "rival")
    for method, reason in {"X509SVID": "ClientNotOwned", "JWTSVID": "AuthMethodMismatch"}.items():
        await cluster.create(name="heat", authMethod=method, enabled=False, deletionPolicy="Delete")
        assert await cluster.reconcile() == reason
        assert await cluster.delete() is None
    await cluster.create(name="heat", enabled=True)
    assert await cluster.adopt("another-id") == "ClientNotOwned"
    assert await cluster.client("heat") == before
    assert await cluster.adopt(before.client_id) == "Registered"
    await cluster.create(rival, name="heat", deletionPolicy="Delete")
    assert await cluster.adopt(before.client_id, rival) == "ClientNotOwned"
    assert await cluster.delete(rival) is None
    assert await cluster.delete() is None
    released = await cluster.client("heat")
    assert (released.client_id, released.enabled) == (before.client_id, True)


async def test_only_the_same_manifest_inherits_a_retained_client(cluster, service, alice):
    await cluster.create(serviceGrants=True)
    await cluster.reconcile()
    service.client_ids["nova"] = cluster.status["clientID"]
    grant = await service.grant(alice, "nova")
    issued = await service.redeem(grant, svid=spiffe_id("nova"))
    await cluster.delete()
    assert (await service.redeem(grant, svid=spiffe_id("nova"))).error == (401, "invalid_client")
    assert not (await service.introspect(issued.token))["active"]

    for key, workload in [(Key("default", "rival"), "nova"), (KEY, "other")]:
        await cluster.create(key, serviceGrants=True, spiffeIDs=[spiffe_id(workload)])
        assert await cluster.reconcile(key) == "ClientNotOwned"
        await cluster.delete(key)

    await cluster.create(serviceGrants=True)
    assert await cluster.reconcile() == "Registered"
    assert (await service.redeem(grant, svid=spiffe_id("nova"))).status == 200


async def test_failures_name_their_cause_and_keep_the_client(cluster, service, proxy):
    await cluster.create(deletionPolicy="Delete")
    await cluster.reconcile()
    before = await cluster.client()
    assert await cluster.edit(spiffeIDs=[HEAT]) == "ClientConflict"
    assert await cluster.edit(spiffeIDs=["spiffe://other.test/nova"]) == "SpecRejected"
    await cluster.create(Key("default", "lost"), domainID="missing")
    assert await cluster.reconcile(Key("default", "lost")) == "DomainNotFound"
    proxy.respond("/auth/tokens", 503, {})
    for data, reason in [
        ({"password": "wrong"}, "CredentialsRejected"),
        ({"username": ""}, "SecretInvalid"),
        ({"authURL": proxy.url}, "KeystoneUnavailable"),
        ({"endpoint": service.public + "/wrong"}, "ServiceUnavailable"),
    ]:
        await cluster.secret(**data)
        assert await cluster.reconcile() == reason
        assert cluster.status["clientID"] == before.client_id
    assert await cluster.delete() == "ServiceUnavailable"
    assert "spec.deletionPolicy" in cluster.status["conditions"][0]["message"]
    assert await cluster.edit(deletionPolicy="Retain") == "ServiceUnavailable"
    assert await cluster.edit(deletionPolicy="Orphan") is None
    assert await cluster.client() == before


async def test_tls_is_verified_against_the_bundle(cluster, service):
    await cluster.create()
    ca = (service.directory / "dev" / "ca.pem").read_text()
    for data, reason in [
        ({}, "ServiceUnavailable"),
        ({"ca.crt": "x"}, "SecretInvalid"),
        ({"ca.crt": ca}, "Registered"),
    ]:
        await cluster.secret(endpoint=service.internal, **data)
        assert await cluster.reconcile() == reason


async def test_the_operator_starts_without_the_crd_and_uses_only_local_secrets(kube, service):
    async def reports(reason):
        return [state.reason for state in await states(kube, "")] == [reason]

    for kind in KINDS:
        if kind is not KIND:
            await kube.create(CRDS, kind.crd())
    await kube.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "tenant"}})
    cluster, stop = Cluster(kube, service), asyncio.Event()
    await cluster.secret()
    operator = Operator(CONTROLLERS, kube, Options(admissions=ADMISSIONS))
    running = asyncio.create_task(operator.run(stop))
    try:
        await until(operator.working.is_set)
        assert await states(kube, "") == []
        await kube.create(CRDS, KIND.crd())
        await cluster.create(Key("tenant", "nova"))
        await until(lambda: reports("SecretNotFound"))
        await cluster.secret("tenant")
        await until(lambda: reports("Registered"))
    finally:
        stop.set()
        await running


async def test_verdict_follows_whether_tokens_are_issued(cluster, service, alice, monkeypatch):
    async def verdict_and_redemption():
        cluster.ctx.probes.stop()
        await cluster.reconcile()
        return cluster.status["health"]["verdict"], (await service.redeem(grant, svid=spiffe_id("nova"))).status

    monkeypatch.setattr("moorage.runtime.probes.WAIT_SECONDS", 30)
    await cluster.create(serviceGrants=True)
    await cluster.reconcile()
    service.client_ids["nova"] = cluster.status["clientID"]
    grant = await service.grant(alice, "nova")
    assert await verdict_and_redemption() == ("Working", 200)

    with monkeypatch.context() as patch:
        patch.setattr(service.ctx.rollback, "check", rolled_back)
        patch.setattr(service.ctx.rollback, "detected", True)
        assert await verdict_and_redemption() == ("Failing", 503)

    assert await verdict_and_redemption() == ("Working", 200)


async def rolled_back(*_, **__):
    raise Unavailable("the store", "it lost changes")


@pytest.mark.acceptance
@pytest.mark.parametrize("write", ["create", "update", "delete"])
async def test_lost_reply_leaves_no_client_behind(cluster, monkeypatch, write):
    send = getattr(Registry, write)

    async def send_and_lose(registry, *fields):
        await send(registry, *fields)
        monkeypatch.setattr(Registry, write, send)
        raise ReconcileError("ServiceUnavailable", "no response")

    monkeypatch.setattr(Registry, write, send_and_lose)
    await cluster.create(deletionPolicy="Delete")
    reasons = [await cluster.reconcile()]
    if write != "create":
        reasons.append(await cluster.edit(displayName="Compute"))
    reasons.append(await cluster.delete())
    if write == "delete":
        reasons.append(await cluster.reconcile())

    assert reasons[-2:] == ["ServiceUnavailable", None]
    assert await cluster.client() is None
