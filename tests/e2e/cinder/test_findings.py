"""The findings in the status, and the repair of stranded volumes, on a real Cinder."""

import asyncio
import subprocess
import sys

import pytest
from tests.docs.newcomer import Newcomer
from tests.e2e.cinder.deployment import BACKEND, CINDER, deployed, session
from tests.e2e.cinder.volume_data import Volumes
from tests.e2e.cloud import condition, holds
from tests.real.process import poll

from moorage.core.health import health_of
from moorage.kube import resources
from moorage.openstack.workloads.jobs import job_state

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1800)]
OLD = "rbd:volumes@rbd-1"
LIMIT = 75


@pytest.fixture(scope="module")
def volumes(tmp_path_factory):
    async def attach(found):
        async with session(found.deployment) as api:
            await found.attach(api, "fast", "nfs-a")

    with deployed(tmp_path_factory.mktemp("cinder")) as running:
        asyncio.run(attach(Volumes(running)))
        yield Volumes(running)


@pytest.fixture
async def api(volumes):
    async with session(volumes.deployment) as opened:
        yield opened


@pytest.fixture
async def sql(api):
    return await api.sql()


@pytest.fixture
def moorage(volumes):
    def run(command, *arguments, code=0):
        target = ["-n", "openstack", "--kubeconfig", volumes.deployment.kubeconfig]
        argv = [sys.executable, "-m", "moorage.cli", *command.split(), *target, *arguments]
        done = subprocess.run(argv, input="", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        print(done.stdout)
        assert done.returncode == code
        return done.stdout

    return run


async def reports(api, kind, name, *ids):
    """Wait for exactly these findings, and return their messages."""

    def matches(obj):
        found = obj["status"].get("findings")
        return found is not None and {item["id"] for item in found} == set(ids)

    return " ".join(item["message"] for item in (await api.until(kind, name, matches, LIMIT))["status"]["findings"])


async def verdict(api, reason):
    return health_of(await api.until(CINDER, "cinder", lambda obj: health_of(obj).reason == reason, LIMIT)).verdict


def assert_refused(openstack, name):
    openstack("volume", "create", "--size", "1", name)
    openstack.wait("volume", "show", name, status="error", limit=30)


async def test_adopted_volumes_are_named_and_moved_with_their_data(volumes, api, sql, moorage):
    openstack = volumes.deployment.openstack
    data = {"on-rbd": volumes.create("on-rbd", "fast"), "on-nfs": volumes.create("on-nfs", "nfs-a")}
    await reports(api, CINDER, "cinder")
    sql(f"""
        INSERT INTO services (host, `binary`, topic, uuid, report_count, deleted, disabled, frozen, updated_at,
            rpc_current_version, object_current_version)
        SELECT '{OLD}', `binary`, topic, 'old', 1, 0, 0, 0, UTC_TIMESTAMP(), rpc_current_version, object_current_version
        FROM services WHERE host = 'cinder@fast';
        UPDATE volumes SET host = '{OLD}#rbd-1', service_uuid = 'old' WHERE display_name LIKE 'on-%';
        UPDATE volumes SET provider_location = '127.0.0.1:/a' WHERE display_name = 'on-nfs';
        INSERT INTO `groups` (id, user_id, project_id, group_type_id, host, cluster_name, deleted)
        VALUES ('group', 'u', 'p', 't', '{OLD}#rbd-1', 'ha@rbd-1#rbd-1', 0);
    """)
    move = f"cinder move-volumes --from-host {OLD} --to-backend"
    assert "still sends heartbeats" in moorage(f"{move} fast --yes --partial", code=1)

    sql("UPDATE services SET updated_at = '2020-01-01' WHERE uuid = 'old'")
    assert "1 of 2 volumes cannot move" in moorage(f"{move} fast --yes", code=1)
    assert "volumes to move: 1" in moorage(f"{move} fast --partial --dry-run")
    assert "--yes" in moorage(f"{move} fast --partial", code=2)
    assert sql(f"SELECT COUNT(*) FROM volumes WHERE host = '{OLD}#rbd-1'") == "2"

    first = await api.client.get(CINDER, api.key("cinder"))
    spec = {name: value for name, value in first["spec"].items() if name not in ("bootstrap", "backup")}
    await api.client.create(CINDER, {"metadata": api.key("second")._asdict(), "spec": spec})
    held = await api.until(CINDER, "second", holds("DatabaseReady", "False", "ExistingDatabase"), LIMIT)
    await api.client.delete(CINDER, api.key("second"))
    assert OLD in condition(held, "DatabaseReady")[2]

    assert OLD in await reports(api, CINDER, "cinder", "volumes-stranded")
    assert "VolumesStranded" in moorage("status Cinder cinder")

    sql("UPDATE volumes SET group_id = 'group', cluster_name = 'ha@rbd-1#rbd-1' WHERE display_name = 'on-rbd'")
    assert "services to remove: none" in moorage(f"{move} fast --yes --partial")
    assert f"services to remove: {OLD}" in moorage(f"{move} nfs-a --yes")
    assert OLD not in openstack("volume", "service", "list")
    assert sql("SELECT host FROM `groups` WHERE cluster_name IS NULL") == "cinder@fast#fast"
    sql("UPDATE volumes SET group_id = NULL; DELETE FROM `groups`")

    for name, digest in data.items():
        openstack("volume", "create", "--source", name, f"copy-{name}")
        openstack.wait("volume", "show", f"copy-{name}", limit=LIMIT)
        assert volumes.digest(f"copy-{name}") == digest

    await reports(api, CINDER, "cinder")


async def test_commands_of_the_adoption_guide(volumes, api, sql, tmp_path):
    page = "docs/guides/cinder-existing-database.md"
    digest = volumes.create("adopted", "fast")
    sql(f"""
        INSERT INTO services (host, `binary`, topic, uuid, report_count, deleted, disabled, frozen, updated_at,
            rpc_current_version, object_current_version)
        SELECT IF(host = 'cinder@fast', '{OLD}', 'controller-1'), `binary`, topic, CONCAT('guide-', `binary`), 1, 0, 0,
            0, '2020-01-01', rpc_current_version, object_current_version
        FROM services WHERE deleted = 0 AND (host = 'cinder@fast' OR `binary` = 'cinder-scheduler');
        UPDATE volumes SET host = '{OLD}#rbd-1', service_uuid = 'guide-cinder-volume' WHERE display_name = 'adopted';
    """)
    assert OLD in await reports(api, CINDER, "cinder", "volumes-stranded", "service-dead")

    reader = Newcomer(tmp_path, {"backend rbd-1": "backend fast", "Backend rbd-1": "Backend fast"})
    reader.answers["move-volumes"] = "--yes"
    reader.run(f"export KUBECONFIG={volumes.deployment.kubeconfig}")
    reader.run("moorage keystone credentials --out clouds.yaml\nexport OS_CLOUD=moorage")
    reader.do(page, "3. Move the volumes", "4. Remove the other old services")

    assert sql("SELECT COUNT(*) FROM services WHERE uuid LIKE 'guide-%' AND deleted = 0") == "0"
    volumes.deployment.openstack("volume", "create", "--source", "adopted", "copy-adopted")
    volumes.deployment.openstack.wait("volume", "show", "copy-adopted", limit=LIMIT)
    assert volumes.digest("copy-adopted") == digest


async def test_purge_keeps_a_removed_service_that_volumes_refer_to(volumes, api, sql, moorage):
    volumes.deployment.openstack("volume", "create", "--size", "1", "--type", "fast", "left")
    poll(lambda: sql("SELECT service_uuid > '' FROM volumes WHERE display_name = 'left'") == "1", what="its service")
    sql("""
        INSERT INTO services (uuid, report_count, deleted, deleted_at)
        VALUES ('used', 1, 1, '2020-01-01'), ('unused', 1, 1, '2020-01-01');
        UPDATE volumes SET service_uuid = 'used' WHERE display_name = 'left';
    """)

    # keep_services.py can go once Cinder's own purge passes here.
    assert "Purge command failed" in moorage("cinder manage", "--", "db", "purge", "30", code=1)

    cron_job = await api.client.get(resources.CRON_JOBS, api.key("cinder-db-purge"))
    job = {"metadata": api.key("purge")._asdict(), "spec": cron_job["spec"]["jobTemplate"]["spec"]}
    await api.client.create(resources.JOBS, job)
    await api.until(resources.JOBS, "purge", lambda obj: job_state(obj) == "complete", LIMIT)
    assert sql("SELECT uuid FROM services WHERE uuid LIKE '%used'") == "used"


async def test_status_follows_what_users_get(volumes, api, sql, moorage):
    openstack = volumes.deployment.openstack
    await reports(api, BACKEND, "fast")
    sql("UPDATE quota_classes SET hard_limit = -1")
    for name in ("moving", "failed"):
        openstack("volume", "create", "--size", "1", "--type", "fast", name)
    poll(lambda: sql("SELECT COUNT(*) FROM volumes WHERE status = 'creating'") == "0", what="both volumes")

    openstack("volume", "type", "create", "typo", "--property", "volume_backend_name=fats")
    openstack("volume", "service", "set", "--disable", "--disable-reason", "new disks", "cinder@nfs-a", "cinder-volume")
    sql("""
        UPDATE volumes SET status = 'error_extending' WHERE display_name = 'failed';
        UPDATE volumes SET status = 'retyping', migration_status = 'migrating',
            updated_at = UTC_TIMESTAMP() - INTERVAL 50 MINUTE WHERE display_name = 'moving';
        UPDATE services SET frozen = 1, disabled = 1 WHERE host = 'cinder@fast';
    """)
    assert_refused(openstack, "drained")
    assert "new disks" in await reports(api, BACKEND, "nfs-a", "service-disabled")
    assert "restarted" in await reports(api, BACKEND, "fast", "service-frozen", "volume-move-stuck", "volume-error")
    assert await verdict(api, "AllBackendsDisabled") == "Unknown"
    assert "AllReady" not in moorage("status Cinder cinder")

    sql("UPDATE services SET frozen = 0, disabled = 0 WHERE host = 'cinder@fast'")
    assert await verdict(api, "ChecksPass") == "Working"
    assert "fats" in await reports(api, CINDER, "cinder", "type-backend-unknown", "type-backend-unavailable")

    [pool] = openstack.json("volume", "backend", "pool", "list", "--long")
    used = int(sql("SELECT SUM(size) FROM volumes WHERE deleted = 0 AND host = 'cinder@fast#fast'"))
    room = int(pool["Capabilities"]["total_capacity_gb"] * 20) - used
    openstack("volume", "create", "--size", str(room), "rest")
    openstack.wait("volume", "show", "rest", limit=30)
    assert_refused(openstack, "one-more")
    assert await verdict(api, "NoCapacity") == "Failing"
    moorage("status", code=1)

    openstack("volume", "delete", "rest")
    assert await verdict(api, "ChecksPass") == "Working"
    sql("UPDATE services SET disabled = 0")
    openstack("volume", "type", "delete", "typo")
