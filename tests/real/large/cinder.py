"""The large cloud's volumes and backups, as rows in a real Cinder's database and as images in a real Ceph.

A smaller scale is a part of a larger one, so one deployment can grow from the first to the second.
"""

import json
import subprocess
import uuid
from dataclasses import dataclass
from functools import cached_property

VOLUMES = 5000
BACKEND = "rbd"
HOST = f"cinder@{BACKEND}"
DEAD_HOST = "retired@rbd"
VOLUME_POOL = "volumes"
BACKUP_POOL = "backups"

_IDS = uuid.UUID("5c1d0000-0000-4000-8000-000000000000")
_CREATED = "UTC_TIMESTAMP() - INTERVAL 30 DAY"
_CREATE_IMAGES = """
import json, sys
from concurrent.futures import ThreadPoolExecutor
import rados, rbd

images, objects = json.load(sys.stdin)
with rados.Rados(conffile=sys.argv[1]) as cluster, cluster.open_ioctx(sys.argv[2]) as pool:
    missing = set(images) - set(rbd.RBD().list(pool))
    with ThreadPoolExecutor(32) as threads:
        list(threads.map(lambda name: rbd.RBD().create(pool, name, 2**30, features=rbd.RBD_FEATURE_LAYERING), missing))
        list(threads.map(lambda name: pool.write_full(name, b"{}"), objects))
"""
"""For Debian's Python, which has Ceph's bindings. One `rbd` process per image would take much longer."""


@dataclass(frozen=True)
class Truth:
    """Every volume has 1 GiB. All but the faulty ones are available, and have their data."""

    scale: float

    @cached_property
    def volumes(self):
        return [str(uuid.uuid5(_IDS, f"volume {number}")) for number in range(round(VOLUMES * self.scale))]

    @cached_property
    def stranded(self):
        """The volumes on `DEAD_HOST`. Their images are in the backend's pool."""
        return set(self.volumes[1::4])

    @cached_property
    def failed(self):
        return set(self.volumes[2::100])

    @cached_property
    def without_image(self):
        return set(self.volumes[3::100])

    @cached_property
    def backups(self):
        """The volume of each backup, by the backup's ID."""
        return {str(uuid.uuid5(_IDS, f"backup {volume}")): volume for volume in self.volumes[::4]}

    @cached_property
    def lost_backups(self):
        return set(list(self.backups)[::25])


def seed(deployment, sql, truth):
    """Replace all volumes and backups with those of `truth`."""
    images = [f"volume-{id}" for id in truth.volumes if id not in truth.without_image]
    _create_images(deployment.ceph, VOLUME_POOL, images)

    kept = {id: volume for id, volume in truth.backups.items() if id not in truth.lost_backups}
    images = [f"volume-{volume}.backup.{id}" for id, volume in kept.items()]
    _create_images(deployment.ceph, BACKUP_POOL, images, [f"backup.{id}.meta" for id in kept])

    type_id = sql("SELECT id FROM volume_types WHERE name = '__DEFAULT__'")
    volumes = (_volume_row(truth, number, id, type_id) for number, id in enumerate(truth.volumes))
    backups = (_backup_row(id, volume) for id, volume in truth.backups.items())
    sql(f"""
        DELETE FROM backups;
        DELETE FROM volumes;
        INSERT INTO volumes (id, display_name, project_id, user_id, host, status, volume_type_id, size,
            availability_zone, attach_status, bootable, multiattach, use_quota, deleted, created_at)
        VALUES {", ".join(volumes)};
        INSERT INTO backups (id, volume_id, project_id, user_id, status, size, container, service, availability_zone,
            deleted, created_at)
        VALUES {", ".join(backups)};
    """)


def _volume_row(truth, number, id, type_id):
    host = DEAD_HOST if id in truth.stranded else HOST
    status = "error" if id in truth.failed else "available"
    names = f"'{id}', 'disk-{number}', 'project-{number % 1000}', 'owner', '{host}#{BACKEND}'"
    return f"({names}, '{status}', '{type_id}', 1, 'nova', 'detached', 0, 0, 1, 0, {_CREATED})"


def _backup_row(id, volume):
    target = f"'{BACKUP_POOL}', 'cinder.backup.drivers.ceph.CephBackupDriver'"
    return f"('{id}', '{volume}', 'project-0', 'owner', 'available', 1, {target}, 'nova', 0, {_CREATED})"


def _create_images(ceph, pool, images, objects=()):
    argv = ["/usr/bin/python3", "-c", _CREATE_IMAGES, ceph.conf, pool]
    subprocess.run(argv, input=json.dumps([images, objects]), text=True, check=True)
