"""Credentials, configuration changes and upgrades of a Cinder."""

import json

import pytest
from tests.cinder.harness import BACKEND, CINDER, KEY, Harness, copies, deployed
from tests.crashpoints import every_crash_point
from tests.keystone.service import optional_apis
from tests.keystone.service.harness import finished_job_status

from moorage.cinder.types.service import PROFILE
from moorage.cinder.workload.baseline import baseline_of
from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.meta import owner_reference, ref_of
from moorage.core.secret_data import secret_data
from moorage.openstack import releases
from moorage.openstack.adoption.job import NEEDS_CONSENT
from moorage.openstack.external.kinds import MEMCACHED, RABBITMQ
from moorage.openstack.kinds import CONFIG_MAP, CRON_JOB, DEPLOYMENT, JOB, POD, SECRET

pytestmark = pytest.mark.slow

NEXT = {"openStackRelease": "2027.1", "image": {"tag": "30.0.0"}}


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path) as opened:
        await opened.attach("nfs-a")
        await opened.drive()
        opened.writes.clear()
        yield opened


async def release_status(harness):
    status = (await harness.get(CINDER, "cinder"))["status"]
    return status.get("installedRelease"), status.get("targetRelease"), status.get("upgradePhase")


@pytest.mark.parametrize(
    ("secret", "reason"),
    [
        ("cinder-db", "WaitingForDBCredentials"),
        ("cinder-broker", "WaitingForMessagingCredentials"),
        ("cinder-service-user", "WaitingForServiceUserCredentials"),
    ],
)
async def test_a_missing_secret_is_named_and_stops_nothing(harness, secret, reason):
    await harness.client.delete(SECRET, harness.key(secret))
    await harness.drive()
    assert (await harness.condition(CINDER, "cinder", "SecretsReady"))[:2] == ("False", reason)
    assert secret in (await harness.condition(CINDER, "cinder", "Ready"))[2]
    assert harness.writes == []
    assert (await harness.condition(BACKEND, "nfs-a", "Ready"))[0] == "True"


async def test_another_database_is_checked_before_any_pod_can_reach_it(harness):
    async def connection():
        return secret_data(await harness.get(SECRET, "cinder-db-connection"))["connection"]

    harness.held.add("cinder-db-check")
    await harness.edit(CINDER, "cinder", database={"host": "other.test"})
    await harness.drive()
    assert b"other.test" not in await connection()
    assert {name for _, _, name in harness.writes} == {"cinder-trial-database", "cinder-db-check"}
    harness.held.clear()
    await harness.drive()
    assert b"other.test" in await connection()
    assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "True"


async def test_forced_database_move_keeps_its_revision_until_the_check_passes(harness):
    harness.held.add("cinder-db-check")
    await harness.edit(CINDER, "cinder", database={"host": "other.test"})
    await harness.drive()

    report = json.dumps({"consent": "accept-1", "changes": ["outdated records"], "forceable": True})
    ended = {"terminated": {"exitCode": NEEDS_CONSENT, "message": report}}
    container = {"name": "check", "image": "x", "imageID": "", "ready": False, "restartCount": 0, "state": ended}
    job = await harness.get(JOB, "cinder-db-check")
    await harness.add_pod("check", job, {"phase": "Failed", "containerStatuses": [container]})
    await harness.drive()

    await harness.client.delete(POD, harness.key("check"))  # as when the Job is retried
    force = {"metadata": {"annotations": {FORCE_ROLLOUT: "accept-1"}}}
    await harness.client.patch(CINDER, harness.key("cinder"), force)
    await harness.drive()

    held = held_change_of(await harness.get(CINDER, "cinder"))
    assert (held.cause, held.revision) == ("ExistingDatabase", "accept-1")


async def test_a_new_password_reaches_other_services_only_after_the_scheduler_runs_it(harness):
    harness.held.add("cinder-scheduler")
    await harness.set_secret("cinder-broker", password="p@ss?$word")
    await harness.drive()
    url = secret_data(await harness.get(SECRET, "cinder-transport"))["transport_url"]
    assert url == b"rabbit://cinder:p%40ss%3F%24word@rabbitmq.openstack.svc.cluster.local:5672/%2F"
    assert [write for write in harness.writes if write[2] != "cinder-trial-broker"] == [
        ("update", "Deployment", "cinder-scheduler")
    ]
    assert (await harness.condition(CINDER, "cinder", "SchedulerReady"))[1] == "WaitingForScheduler"
    harness.held.clear()
    await harness.drive()
    assert harness.writes.count(("update", "Deployment", "cinder-volume-nfs-a")) == 1


async def test_a_configuration_is_kept_while_a_volume_service_still_mounts_it(harness):
    mounted = baseline_of(await harness.get(DEPLOYMENT, "cinder-volume-nfs-a")).config
    harness.held.add("cinder-scheduler")
    for number in range(5):
        await harness.edit(CINDER, "cinder", extraConfig={"DEFAULT": {"quota_volumes": str(number)}})
        await harness.drive()
    assert mounted in await harness.names(CONFIG_MAP)
    harness.held.clear()
    await harness.drive()
    assert len(await harness.names(CONFIG_MAP, "cinder-config-")) == 4


async def about_to_upgrade(harness):
    await harness.store_key(KEY)
    target = {"pool": "backups", "user": "backup", "monitors": ["mon"], "networks": ["10.0.0.0/8"]}
    await harness.edit(
        CINDER, "cinder", backup={"enabled": True, "ceph": {**target, "keySecretRef": {"name": "ceph-client-cinder"}}}
    )
    await harness.attach("rbd-a", "rbd")
    await harness.drive()
    harness.writes.clear()
    await harness.edit(CINDER, "cinder", **NEXT)


async def test_an_upgrade_follows_cinders_rolling_procedure(tmp_path):
    async with deployed(tmp_path) as harness:
        await about_to_upgrade(harness)
        steps = [
            "cinder-trial-image",
            "cinder-db-sync",
            "cinder-scheduler",
            "cinder-volume-rbd-a",
            "cinder-backup",
            "cinder",
            "cinder-db-migrate",
        ]
        phases = [None, "Expanding", *["RollingUpdate"] * 4, "Migrating"]
        await harness.client.delete(JOB, harness.key("cinder-db-sync"), propagation="Background")
        for done, (step, phase) in enumerate(zip(steps, phases, strict=True), start=1):
            harness.held = {step}
            await harness.drive()
            assert [name for _, kind, name in harness.writes if kind in ("Job", "Deployment")] == steps[:done]
            assert await release_status(harness) == ("2026.2", phase and "2027.1", phase)
        harness.held.clear()
        await harness.drive()
        assert await release_status(harness) == ("2027.1", None, None)
        restarted = {name for _, kind, name in harness.writes[len(steps) :] if kind == "Deployment"}
        assert restarted == set(steps[2:6]), "every service must drop its pinned RPC versions"
        assert {"UpgradeStarted", "UpgradeComplete"} <= set(harness.reasons())


@pytest.mark.acceptance
async def test_a_crash_during_an_upgrade_converges(tmp_path):
    async def state(harness):
        return await release_status(harness), await Harness.state(harness)

    async def prepare(harness):
        await harness.edit(CINDER, "cinder", **NEXT)

    assert await every_crash_point(copies(tmp_path, prepare), Harness.drive, state) >= 10


@pytest.mark.parametrize(
    ("spec", "reason"),
    [
        ({"openStackRelease": "2026.1", "image": {"tag": "28.0.0"}}, "DowngradeNotSupported"),
        ({"openStackRelease": "2027.2", "image": {"tag": "2027.2"}}, "UpgradePathInvalid"),
        ({"image": {"tag": "30.0.0"}}, "ImageReleaseMismatch"),
    ],
)
async def test_a_refused_release_touches_neither_database_nor_pods(harness, spec, reason):
    await harness.edit(CINDER, "cinder", **spec)
    await harness.drive()
    assert (await harness.condition(CINDER, "cinder", "DatabaseReady"))[:2] == ("False", reason)
    assert harness.writes == []
    assert await release_status(harness) == ("2026.2", None, None)


async def test_an_upgrade_can_be_abandoned_but_not_redirected(harness):
    previous = {"openStackRelease": "2026.2", "image": {"tag": "29.0.0"}}
    harness.failing.add("cinder-db-sync")
    await harness.edit(CINDER, "cinder", **NEXT)
    await harness.drive()
    assert (await harness.condition(CINDER, "cinder", "DatabaseReady"))[1] == "ExpandFailed"
    harness.failing.clear()
    await harness.edit(CINDER, "cinder", **previous)
    await harness.drive()
    assert await release_status(harness) == ("2026.2", None, None)

    harness.held.add("cinder-scheduler")
    await harness.edit(CINDER, "cinder", **NEXT)
    await harness.drive()
    await harness.edit(CINDER, "cinder", openStackRelease="2027.2", image={"tag": "31.0.0"})
    await harness.drive()
    assert (await harness.condition(CINDER, "cinder", "DatabaseReady"))[1] == "UpgradeTargetChanged"


def test_only_the_first_release_of_a_year_may_skip_one():
    assert releases.upgrade_fault("2025.1", "2026.1") is None
    assert releases.upgrade_fault("2025.2", "2026.2")[0] == "UpgradePathInvalid"
    assert [releases.release_of_tag(PROFILE, tag) for tag in ("27.0.0", "28.1.0-r2", "2026.2", "latest")] == [
        "2025.2",
        "2026.1",
        "2026.2",
        None,
    ]


async def test_a_failed_purge_is_reported(harness):
    cron_job = await harness.get(CRON_JOB, "cinder-db-purge")
    template = cron_job["spec"]["jobTemplate"]
    assert template["spec"]["template"]["spec"]["containers"][0]["command"][-3:] == ["db", "purge", "30"]
    metadata = {"name": "run", "namespace": "openstack", "ownerReferences": [owner_reference(ref_of(cron_job))]}
    await harness.client.create(JOB, {"metadata": metadata, "spec": template["spec"]})
    await harness.client.patch(
        JOB, harness.key("run"), {"status": finished_job_status(failed=True)}, subresource="status"
    )
    await harness.drive()
    assert (await harness.condition(CINDER, "cinder", "DBPurgeReady"))[:2] == ("False", "DBPurgeJobFailed")


@pytest.mark.parametrize(
    ("message", "quoted"),
    [
        ("login with change-me-broker was refused", "login with *** was refused"),
        ("set spec.messaging.queueType to Quorum", "set spec.messaging.queueType to Quorum"),
        ("rabbitmq at broker.example:5672 is down", "rabbitmq at broker.example:5672 is down"),
    ],
)
async def test_a_pods_failure_is_quoted_without_passwords(harness, message, quoted):
    binding = {"host": "broker.example", "port": "5672", "provider": "rabbitmq", "type": "rabbitmq"}
    await harness.client.patch(SECRET, harness.key("cinder-broker"), {"stringData": binding})
    harness.held.add("cinder-scheduler")
    await harness.edit(CINDER, "cinder", logging={"debug": True})
    await harness.drive()
    crashed = {"terminated": {"exitCode": 1, "message": message}}
    status = {"phase": "Running", "containerStatuses": [{"name": "cinder-scheduler", "lastState": crashed}]}
    await harness.add_pod("crashing", await harness.get(DEPLOYMENT, "cinder-scheduler"), status)
    await harness.drive()
    assert (await harness.condition(CINDER, "cinder", "SchedulerReady"))[2].endswith(quoted)


async def test_a_rabbitmq_cluster_provides_the_address_and_its_default_user(harness):
    await harness.edit(CINDER, "cinder", messaging={"clusterRef": {"name": "broker"}, "hosts": None, "secretRef": None})
    await harness.drive()
    assert "rabbitmqclusters.rabbitmq.com" in (await harness.condition(CINDER, "cinder", "MessagingReady"))[2]
    await optional_apis.install(harness.client, [RABBITMQ])
    await optional_apis.provide(harness.client, RABBITMQ, harness.key("broker"), "ClusterAvailable")
    login = {"username": "default", "password": "generated"}
    await harness.client.create(SECRET, {"metadata": harness.key("broker-default-user")._asdict(), "stringData": login})
    await harness.drive()
    url = secret_data(await harness.get(SECRET, "cinder-transport"))["transport_url"]
    assert url == b"rabbit://default:generated@broker.openstack.svc:5672/%2F"
    assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "True"


@pytest.mark.parametrize(("secret_ref", "user"), [(None, "bound"), ({"name": "declared"}, "declared")])
async def test_a_rabbitmq_cluster_names_its_secret_unless_one_is_declared(harness, secret_ref, user):
    await optional_apis.install(harness.client, [RABBITMQ])
    await optional_apis.provide(harness.client, RABBITMQ, harness.key("broker"), "ClusterAvailable")
    binding = {"status": {"binding": {"name": "bound"}}}
    await harness.client.patch(RABBITMQ, harness.key("broker"), binding, subresource="status")
    for name in ("bound", "declared"):
        login = {"username": name, "password": "generated"}
        await harness.client.create(SECRET, {"metadata": harness.key(name)._asdict(), "stringData": login})

    messaging = {"clusterRef": {"name": "broker"}, "hosts": None, "secretRef": secret_ref}
    await harness.edit(CINDER, "cinder", messaging=messaging)
    await harness.drive()

    url = secret_data(await harness.get(SECRET, "cinder-transport"))["transport_url"]
    assert url.decode() == f"rabbit://{user}:generated@broker.openstack.svc:5672/%2F"
    assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "True"


async def test_several_memcached_replicas_do_no_harm_to_cinder(harness):
    await optional_apis.install(harness.client, [MEMCACHED])
    await optional_apis.provide(harness.client, MEMCACHED, harness.key("cache"), "Available", replicas=3)

    await harness.edit(CINDER, "cinder", cache={"clusterRef": {"name": "cache"}})
    await harness.drive()

    assert (await harness.condition(CINDER, "cinder", "CacheReady"))[:2] == ("True", "CacheAvailable")


async def test_database_certificates_reach_every_container_that_connects(harness):
    await harness.client.create(SECRET, {"metadata": harness.key("ca")._asdict(), "stringData": {"ca.crt": "PEM"}})
    await harness.edit(CINDER, "cinder", database={"tls": {"mode": "verify-ca", "caBundleSecretRef": {"name": "ca"}}})
    await harness.drive()
    pod = (await harness.get(DEPLOYMENT, "cinder-volume-nfs-a"))["spec"]["template"]["spec"]
    containers = [
        item for item in (*pod["initContainers"], *pod["containers"]) if "OS_DATABASE" in str(item.get("env"))
    ]
    assert ["/etc/cinder/db-tls" in str(item["volumeMounts"]) for item in containers] == [True] * 3
