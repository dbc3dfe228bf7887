"""The table of repairs. Each row causes a fault on a real Cinder, and yields it for `check` to repair as printed.

A row uses the RBD backends `fast` and `slow` and the NFS backend `nfs-a`. After the yield, it checks the outcome.
"""

import contextlib
import hashlib
import json
import subprocess
import uuid
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from tests.e2e.cinder.administrator import findings_about, printed_repair, shell, start_slow_move, throttle
from tests.e2e.cinder.deployment import BACKEND, CINDER, Session
from tests.e2e.cinder.volume_data import Volumes
from tests.real.process import poll

from moorage.cinder.audit.findings import Action

ROWS = {}
YESTERDAY = "UTC_TIMESTAMP() - INTERVAL 1 DAY"
CINDER_MANAGE = 'cinder-manage() { moorage cinder manage -n openstack -- "$@"; }\n'
HOLD_OPEN = """
import sys, rados, rbd
with rados.Rados(conffile=sys.argv[1]) as cluster, rbd.Image(cluster.open_ioctx("fast"), sys.argv[2]):
    print(flush=True)
    sys.stdin.read()
"""


@dataclass
class Fault:
    finding: str
    subject: str
    values: dict = field(default_factory=dict)
    """For the placeholders."""
    changes: str = ""
    """The only volume whose checksum may change."""
    confirmation: str = ""


@dataclass
class Site:
    volumes: Volumes
    api: Session
    sql: Callable

    @property
    def openstack(self):
        return self.volumes.deployment.openstack

    def rbd(self, *words):
        return self.volumes.deployment.ceph.run("rbd", *words)

    def create(self, backend="fast"):
        id = self.openstack.json("volume", "create", "--size", "1", "--type", backend, "data")["id"]
        self.wait(id, "status = 'available'")
        self.volumes.write_end(id, id)
        return id

    def wait(self, id, condition):
        poll(lambda: self.sql(f"SELECT id FROM volumes WHERE id = '{id}' AND {condition}"), what=condition, limit=180)

    def update(self, id, assignments):
        self.sql(f"UPDATE volumes SET {assignments} WHERE id = '{id}'")

    def target_of(self, id):
        query = f"SELECT id FROM volumes WHERE migration_status = 'target:{id}' AND status = 'available' AND !deleted"
        poll(lambda: self.sql(query), what="the target exists", limit=60)
        return self.sql(query)

    def add_service(self, host, heartbeat, cluster="NULL"):
        self.sql(f"""
            INSERT INTO services (host, cluster_name, `binary`, topic, uuid, report_count, deleted, disabled, frozen,
                updated_at, availability_zone, rpc_current_version, object_current_version)
            SELECT '{host}', {cluster}, `binary`, topic, UUID(), 1, 0, 1, 0,
                {heartbeat}, availability_zone, rpc_current_version, object_current_version
            FROM services WHERE host = 'cinder@fast'
        """)

    def checksums(self):
        """Of each volume that a user sees, where its record says that it is."""
        rows = self.sql("""
            SELECT id, SUBSTRING_INDEX(host, '#', -1), CONCAT('volume-', COALESCE(_name_id, id)) FROM volumes
            WHERE deleted = 0 AND host <> '' AND use_quota
        """)
        return {id: self.checksum(backend, name) for id, backend, name in map(str.split, rows.splitlines())}

    def checksum(self, backend, name):
        deployment = self.volumes.deployment
        if backend.startswith("nfs-"):
            with (deployment.export(backend.removeprefix("nfs-")) / name).open("rb") as file:
                return hashlib.file_digest(file, "sha256").hexdigest()

        # Unlike an export, this skips the holes. It includes the size.
        argv = ["rbd", "-c", deployment.ceph.conf, "export-diff", f"{backend}/{name}", "-"]
        done = subprocess.run(argv, capture_output=True, check=False)
        return None if done.returncode else hashlib.sha256(done.stdout).hexdigest()

    def assert_no_commands(self, subject):
        found = findings_about(self.volumes, subject, "--compare-storage", "--stuck-after=1ms")
        assert found
        assert [item for item in found if "repair" in item] == []

    @contextlib.contextmanager
    def holding_open(self, name):
        argv = ["/usr/bin/python3", "-c", HOLD_OPEN, self.volumes.deployment.ceph.conf, name]
        with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as client:
            assert client.stdout.readline()
            yield

    @contextlib.contextmanager
    def unrecognized(self):
        """Without pools, the audit cannot tell that Moorage runs this Cinder, and advises cinder-manage."""
        self.sql("UPDATE services SET disabled = 1 WHERE `binary` = 'cinder-volume'")
        try:
            yield
        finally:
            self.sql("UPDATE services SET disabled = 0 WHERE host LIKE 'cinder@%'")

    async def restart(self):
        spec = {"extraOptions": {"rados_connect_timeout": str(30 + await self.api.rollouts("cinder-volume-fast"))}}
        backend = await self.api.client.patch(BACKEND, self.api.key("fast"), {"spec": spec})
        await self.api.restarted("fast", backend["status"]["volumeService"]["projectionSecret"])


def row(action):
    def register(arrange):
        ROWS[arrange.__name__] = (action, contextlib.asynccontextmanager(arrange))
        return arrange

    return register


async def check(site, name):
    action, arrange = ROWS[name]
    async with arrange(site) as fault:
        before = {id: checksum for id, checksum in site.checksums().items() if checksum and id != fault.changes}
        repair = printed_repair(site.volumes, fault.finding, fault.subject)
        assert (repair["id"], set(repair["placeholders"])) == (action, set(fault.values))

        command = repair["command"]
        for placeholder, value in fault.values.items():
            command = command.replace(placeholder, value)
        shell(site.volumes, CINDER_MANAGE + command + fault.confirmation, OS_CLOUD="another")

        def is_clear():
            """An NFS pool's free space is that of the host's disk, which no repair changes."""
            found = findings_about(site.volumes, fault.subject, "--compare-storage", "--stuck-after=1ms")
            return {item["id"] for item in found} <= {"pool-nearly-full"}

        poll(is_clear, what="the finding clears", limit=90)
        assert before
        assert before.items() <= site.checksums().items()


@row(Action.FINISH_DELETION)
async def failed_deletion(site):
    id = site.create()
    site.update(id, "status = 'error_deleting'")

    yield Fault("volume-error", id, changes=id)

    assert id in site.rbd("trash", "ls", "fast")


@row(Action.DELETE_LEFTOVER)
async def source_that_was_open_during_its_move(site):
    id = site.create()
    query = f"SELECT id FROM volumes WHERE _name_id = '{id}' AND migration_status = 'deleting' AND status = 'available'"
    with site.holding_open(f"volume-{id}"):
        site.openstack("volume", "set", "--type", "copied", "--migration-policy", "on-demand", id)
        poll(lambda: site.sql(query), what="Cinder gives up on the source", limit=300)
        site.assert_no_commands(site.sql(query))
    site.volumes.write_end(id, "after the move")

    yield Fault("volume-move-leftover", site.sql(query))

    assert id in site.rbd("trash", "ls", "fast")
    assert id in site.rbd("ls", "slow")


async def interrupted_move(site, type_):
    id = site.create()
    site.volumes.write(id, id)

    if type_ == "slow":
        start_slow_move(site.volumes, id, type_, 2000)
        poll(lambda: id in site.rbd("ls", "slow"), what="Ceph copies", limit=60)
    else:
        start_slow_move(site.volumes, id, type_, 2_000_000)
        site.target_of(id)
    site.assert_no_commands(id)

    await site.restart()
    throttle(site.volumes, id, 0)
    return id


@row(Action.CANCEL_MOVE)
async def interrupted_copy_by_ceph(site):
    id = await interrupted_move(site, "slow")

    yield Fault("volume-move-stuck", id)

    assert site.volumes.move(id, "slow") == "slow"


@row(Action.CANCEL_MOVE)
async def interrupted_copy_by_cinder(site):
    id = await interrupted_move(site, "copied")
    target = site.target_of(id)

    yield Fault("volume-move-stuck", id)

    site.wait(target, "deleted")
    assert target in site.rbd("trash", "ls", "slow")


@row(Action.CANCEL_MOVE)
async def interrupted_copy_between_files(site):
    id = site.create("nfs-a")
    target = site.create("nfs-a")
    site.update(target, f"migration_status = 'target:{id}', use_quota = 0")
    site.update(id, f"previous_status = 'available', migration_status = 'migrating', updated_at = {YESTERDAY}")

    yield Fault("volume-move-stuck", id)

    site.wait(target, "deleted")
    site.openstack("volume", "delete", id)
    site.wait(id, "deleted")


@row(Action.DELETE_LEFTOVER)
async def target_of_a_move_that_was_reset_by_hand(site):
    id = site.create()
    target = site.create("slow")
    site.update(target, f"migration_status = 'target:{id}', use_quota = 0, updated_at = {YESTERDAY}")

    yield Fault("volume-move-stuck", target)


def unplaced(site, status):
    id = site.openstack.json("volume", "create", "--size", "900000", "--type", "fast", "empty")["id"]
    site.wait(id, "status = 'error'")
    site.update(id, f"status = '{status}', updated_at = {YESTERDAY}")
    return id


@row(Action.DELETE_EMPTY_VOLUME)
async def lost_scheduler_message(site):
    id = unplaced(site, "creating")

    yield Fault("volume-stuck", id)

    site.wait(id, "deleted")


@row(Action.DELETE_EMPTY_VOLUME)
async def empty_volume_that_was_made_available(site):
    id = unplaced(site, "available")
    await site.api.until(CINDER, "cinder", lambda obj: id in str(obj["status"].get("findings")), limit=90)

    yield Fault("volume-without-backend", id)


@row(Action.DELETE_EMPTY_VOLUME)
async def failed_creation(site):
    id = site.create()
    site.update(id, "status = 'error'")
    site.assert_no_commands(id)
    site.rbd("rm", f"fast/volume-{id}")

    yield Fault("volume-error", id)


@row(Action.RESET_STATUS)
async def failed_extension(site):
    id = site.create()
    site.update(id, "status = 'error_extending'")

    yield Fault("volume-error", id)


@row(Action.RECORD_SIZE)
async def outdated_size(site):
    id = site.create()
    site.rbd("resize", "--size", "3G", f"fast/volume-{id}")
    site.volumes.write_end(id, "after the backup")

    yield Fault("image-larger", id)


@row(Action.GROW_IMAGE)
async def small_image(site):
    id = site.create()
    site.update(id, "size = 2")

    yield Fault("image-smaller", id, changes=id)


@row(Action.UNDELETE_IMAGE)
async def source_of_a_clone_in_a_restored_database(site):
    id = site.create()
    data = site.checksum("fast", f"volume-{id}")
    site.wait(site.openstack.json("volume", "create", "--source", id, "clone")["id"], "status = 'available'")
    site.openstack("volume", "delete", id)
    site.wait(id, "deleted")
    assert not findings_about(site.volumes, id, "--compare-storage")
    site.update(id, "deleted = 0, status = 'available'")

    yield Fault("image-missing", id)

    assert site.checksum("fast", f"volume-{id}") == data


@row(Action.TRASH_IMAGE)
async def deleted_image_without_clones(site):
    name = f"volume-{uuid.uuid4()}.deleted"
    site.rbd("create", "--size", "4M", f"fast/{name}")
    site.rbd("snap", "create", f"fast/{name}@volume-gone.clone_snap")
    site.rbd("snap", "protect", f"fast/{name}@volume-gone.clone_snap")

    command = printed_repair(site.volumes, "image-of-deleted-volume", name)["command"]
    assert shell(site.volumes, f"ceph() {{ echo another; }}; {command}", check=False).returncode
    with site.holding_open(name):
        assert shell(site.volumes, command, check=False).returncode

    site.rbd("clone", f"fast/{name}@volume-gone.clone_snap", "slow/late")
    assert shell(site.volumes, command, check=False).returncode
    site.rbd("rm", "slow/late")

    yield Fault("image-of-deleted-volume", name)

    site.rbd("trash", "purge", "fast")
    [listed] = [line for line in site.rbd("trash", "ls", "--long", "fast").splitlines() if name in line]
    assert "protected until" in listed


@row(Action.FINISH_REMOVAL)
async def removal_that_an_earlier_release_did_not_finish(site):
    ceph = site.volumes.deployment.ceph
    name = f"volume-{uuid.uuid4()}"
    site.rbd("create", "--size", "1G", f"fast/{name}")
    header = f"rbd_header.{json.loads(site.rbd('info', '--format=json', f'fast/{name}'))['id']}"

    ceph.run("/usr/bin/python3", Path(__file__).with_name("interrupt_removal.py"), ceph.conf, "admin", "fast", name)
    poll(lambda: not ceph.run("rados", "-p", "fast", "listwatchers", header), what="Ceph forgets the client", limit=90)

    yield Fault("image-of-deleted-volume", name)

    assert name not in ceph.images("fast")


@row(Action.ADOPT_IMAGE)
async def image_that_is_newer_than_the_database(site):
    for foreign in (f"{uuid.uuid4()}_disk", "it's $(a) new; image"):
        site.rbd("create", "--size", "1G", f"fast/{foreign}")
        site.assert_no_commands(foreign)

    name = f"volume-{uuid.uuid4()}"
    site.rbd("create", "--size", "1G", f"fast/{name}")
    with site.holding_open(name):
        site.assert_no_commands(name)

    project = site.openstack.json("project", "create", "owner")["id"]
    site.openstack("role", "add", "--user", "admin", "--project", project, "admin")

    yield Fault("image-unknown", name, {"PROJECT_ID": project, "TYPE": "fast"})

    id = site.sql(f"SELECT id FROM volumes WHERE project_id = '{project}'")
    assert site.openstack.wait("volume", "show", id)["type"] == "fast"


@row(Action.SET_BACKEND_NAME)
async def mistyped_backend(site):
    site.openstack("volume", "type", "create", "typo", "--property", "volume_backend_name=fats")

    yield Fault("type-backend-unknown", "typo", {"BACKEND": "fast"})

    site.create("typo")


@row(Action.MOVE_VOLUMES)
async def adopted_host(site):
    id = site.create()
    site.update(id, "host = 'rbd:volumes@old#fast'")

    yield Fault("volumes-stranded", "rbd:volumes@old", {"NAMESPACE": "openstack"}, confirmation=" --yes")

    site.wait(id, "host = 'cinder@fast#fast'")


@row(Action.REMOVE_SERVICE)
async def retired_service(site):
    site.add_service("retired@old", YESTERDAY)

    yield Fault("service-dead", "retired@old", {"NAMESPACE": "openstack"})


@row(Action.ENABLE_SERVICE)
async def disabled_service(site):
    site.openstack("volume", "service", "set", "--disable", "cinder@nfs-a", "cinder-volume")

    yield Fault("service-disabled", "cinder@nfs-a")


@row(Action.THAW_SERVICE)
async def frozen_service(site):
    site.openstack("volume", "host", "set", "--disable", "cinder@nfs-a")

    yield Fault("service-frozen", "cinder@nfs-a")


@row(Action.REMOVE_SERVICE)
async def retired_service_of_another_cinder(site):
    site.add_service("foreign@old", YESTERDAY)

    with site.unrecognized():
        yield Fault("service-dead", "foreign@old")


@row(Action.UPDATE_HOST)
async def renamed_host(site):
    site.update(site.create(), "host = 'renamed@fast#fast'")

    with site.unrecognized():
        yield Fault("volumes-stranded", "host renamed@fast", {"NEW_HOST@BACKEND#POOL": "cinder@fast#fast"})


@row(Action.RENAME_CLUSTER)
async def renamed_cluster(site):
    id = site.create()
    site.update(id, "cluster_name = 'ceph@fast#fast'")
    site.add_service("node@fast", YESTERDAY, cluster="'store@fast'")

    with site.unrecognized():
        yield Fault("volumes-stranded", "cluster ceph@fast", {"NEW_CLUSTER@BACKEND": "store@fast"})

    site.wait(id, "cluster_name = 'store@fast#fast'")
    site.update(id, "cluster_name = NULL")
