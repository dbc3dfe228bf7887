"""The verdicts of a Cinder and its backends. tests/e2e/drill compares them with real requests."""

from ipaddress import ip_network

import pytest
from tests.cinder.harness import BACKEND, BACKUP_BACKEND, CINDER, deployed, with_storage

from moorage.app.resources.status import state_of
from moorage.cinder.service.health import api_probe
from moorage.cinder.workload import health
from moorage.cinder.workload.diagnosis import Diagnosis
from moorage.cli import status
from moorage.core.health import PROBE_AT, health_of
from moorage.openstack.kinds import DEPLOYMENT, SECRET

pytestmark = pytest.mark.slow
WORKING = ("Working", "ChecksPass")
VOLUME = "cinder-volume-rbd-a"
COMPLETE = {"type": "Progressing", "status": "True", "reason": "NewReplicaSetAvailable"}


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path, with_storage) as opened:
        yield opened


async def verdict(harness, kind=CINDER, name="cinder"):
    await harness.drive()
    found = health_of(await harness.get(kind, name))
    return found.verdict, found.reason


async def lose_pods(harness, deployment, *conditions):
    harness.held.add(deployment)
    status = {"readyReplicas": 0, "availableReplicas": 0, "conditions": list(conditions)}
    await harness.client.patch(DEPLOYMENT, harness.key(deployment), {"status": status}, subresource="status")


async def diagnose(harness, monkeypatch, deployment, reason):
    async def diagnosis(_ctx, _pod, host):
        return Diagnosis(host=host, reason=reason, message="details")

    monkeypatch.setattr(health, "_diagnosis", diagnosis)
    await harness.add_pod("pod", await harness.get(DEPLOYMENT, deployment), {"phase": "Running", "podIP": "127.0.0.1"})


@pytest.mark.parametrize(
    ("setting", "value", "reason"),
    [
        ("login", 401, "ServiceUserRefused"),
        ("login", 502, "KeystoneUnreachable"),
        ("role", "reader", "ServiceRoleMissing"),
        ("request", 503, "TokenValidationFailed"),
        ("request", 500, "APIRequestFailed"),
    ],
)
async def test_api_that_refuses_users_fails_until_it_is_repaired(harness, monkeypatch, setting, value, reason):
    with monkeypatch.context() as broken:
        broken.setattr(harness.api, setting, value)
        assert await verdict(harness) == ("Failing", reason)
        assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "False"

    if reason == "ServiceUserRefused":  # its backoff outlasts a restart of the operator
        await harness.client.patch(CINDER, harness.key("cinder"), {"metadata": {"annotations": {PROBE_AT: "now"}}})

    assert await verdict(harness) == WORKING
    assert harness.writes == []


@pytest.mark.parametrize("host", ["keystone", "keystone.other.svc"])
async def test_cinder_is_asked_where_the_operator_must_not_log_in(harness, host):
    await harness.edit(CINDER, "cinder", keystoneEndpoint=f"http://{host}:5000/v3")
    assert await verdict(harness) == ("Unknown", "KeystoneUnreachable")
    assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "True"

    harness.api.unknown_token = 503
    assert await verdict(harness) == ("Failing", "TokenValidationUnavailable")


async def test_no_request_makes_old_pods_try_a_replaced_password(harness):
    harness.held.add("cinder-scheduler")
    await harness.set_secret("cinder-service-user", password="new")
    assert await verdict(harness) == ("Unknown", "ServiceStarting")
    assert harness.api.passwords == []


@pytest.mark.parametrize(
    ("path", "expected"), [("/v3/%(project_id)s", WORKING), ("/typo/v3", ("Failing", "PublicEndpointWrong"))]
)
async def test_public_url_must_lead_to_the_api(harness, monkeypatch, path, expected):
    monkeypatch.setattr(api_probe, "_is_settled", lambda _: True)
    harness.allowed = (ip_network("127.0.0.1/32"),)
    await harness.edit(CINDER, "cinder", bootstrap={"publicEndpoint": f"http://127.0.0.1:{harness.stub_port}{path}"})
    assert await verdict(harness) == expected


@pytest.mark.parametrize(("deployment", "reason"), [("cinder", "APIDown"), ("cinder-scheduler", "SchedulerDown")])
async def test_service_without_pods_fails_except_during_a_rollout(harness, deployment, reason):
    await lose_pods(harness, deployment, {**COMPLETE, "reason": "ReplicaSetUpdated"})
    assert await verdict(harness) == ("Unknown", "ServiceStarting")

    await lose_pods(harness, deployment, COMPLETE)
    assert await verdict(harness) == ("Failing", reason)


@pytest.mark.parametrize(
    ("reason", "of_cinder"), [("BrokerLoginRefused", "BrokerLoginRefused"), ("CephPoolFull", "VolumeServiceDown")]
)
async def test_cinder_fails_with_its_last_backend(harness, monkeypatch, reason, of_cinder):
    await diagnose(harness, monkeypatch, VOLUME, reason)
    assert await verdict(harness, BACKEND, "rbd-a") == ("Failing", reason)
    assert (await harness.condition(BACKEND, "rbd-a", "Reconciling"))[1] == "ServiceNotUp"
    assert await verdict(harness) == WORKING

    await harness.client.delete(BACKEND, harness.key("nfs-a"))
    assert await verdict(harness) == ("Failing", of_cinder)


async def test_backup_service_is_up_while_a_change_waits_for_the_scheduler(harness):
    harness.held.add("cinder-scheduler")
    await harness.edit(CINDER, "cinder", extraConfig={"DEFAULT": {"quota_volumes": "20"}})
    await harness.drive()

    assert (await harness.condition(CINDER, "cinder", "BackupReady"))[1] == "WaitingForBackup"
    assert (await harness.condition(BACKUP_BACKEND, "vault", "ServiceUp"))[0] == "True"


async def test_failed_database_check_is_reported_during_its_retry(harness):
    await lose_pods(harness, VOLUME, COMPLETE)
    failure = {"terminated": {"exitCode": 1, "message": "Access denied"}}
    retry = {"name": "database", "ready": True, "restartCount": 2, "state": {"running": {}}, "lastState": failure}
    await harness.add_pod("pod", await harness.get(DEPLOYMENT, VOLUME), {"initContainerStatuses": [retry]})

    assert await verdict(harness, BACKEND, "rbd-a") == ("Failing", "PodFailing")
    row = status._row(state_of(await harness.get(BACKEND, "rbd-a")))
    assert row[3] == "no"
    assert "Access denied" in row[-1]


async def test_backup_backend_has_its_own_verdict(harness, monkeypatch):
    assert await verdict(harness, BACKUP_BACKEND, "vault") == WORKING

    await diagnose(harness, monkeypatch, "cinder-backup", "CephAccessDenied")
    assert await verdict(harness, BACKUP_BACKEND, "vault") == ("Failing", "CephAccessDenied")
    assert await verdict(harness) == WORKING


@pytest.mark.parametrize(
    ("kind", "name", "deployment"), [(BACKEND, "rbd-a", VOLUME), (BACKUP_BACKEND, "vault", "cinder-backup")]
)
async def test_start_is_pending_until_it_takes_too_long(harness, kind, name, deployment):
    await lose_pods(harness, deployment, COMPLETE)
    assert await verdict(harness, kind, name) == ("Unknown", "ProbePending")

    await lose_pods(
        harness, deployment, {"type": "Available", "status": "False", "lastTransitionTime": "2020-01-01T00:00:00Z"}
    )
    assert await verdict(harness, kind, name) == ("Failing", "PodFailing")


async def test_backend_that_lost_its_key_fails(harness):
    await harness.client.delete(SECRET, harness.key("ceph-client-cinder"))
    assert await verdict(harness, BACKEND, "rbd-a") == ("Failing", "NotProjected")
