"""Prepare a deployment for the model."""

import asyncio
import contextlib

from tests.e2e.cinder.backup_model.client import add_tenant
from tests.e2e.cinder.deployment import CINDER, FIXED_KEY, LUKS, NFS_SERVER, deployed, session
from tests.e2e.cinder.volume_data import Volumes, backup_target
from tests.e2e.cloud import holds

from moorage.cinder.types.backup_backend import KIND

BACKENDS = ("fast", "slow", "nfs-a")
CEPH_TARGET = "backups"
NFS_TARGET = "nfs-backups"
OTHER_TARGETS = {CEPH_TARGET: "other-backups", NFS_TARGET: "nfs-b"}
"""To which an administrator changes each target for a while."""
ENCRYPTED_TYPES = ("secret", "other-secret")
"""They name no backend."""
QUICK_STOP = {"deployment": {"terminationGracePeriodSeconds": 10}}
"""A service ignores the request to stop while it starts, as it does after a kill."""


@contextlib.contextmanager
def site(folder, pair, target, backends=BACKENDS):
    volume = {"migrateTo": ["NFS", "RBD"], **QUICK_STOP}
    with deployed(folder, pair=pair, volume=volume, extraConfig=FIXED_KEY) as deployment:
        asyncio.run(_attach(deployment, backends, target))
        add_tenant(deployment)
        deployment.openstack("quota", "set", "--volumes", "-1", "--snapshots", "-1", "--backups", "-1", "admin")
        for name in ENCRYPTED_TYPES:
            deployment.openstack("volume", "type", "create", *LUKS, name)

        deployment.ceph.create_pool(OTHER_TARGETS[CEPH_TARGET])
        profiles = f"profile rbd pool={CEPH_TARGET}, profile rbd pool={OTHER_TARGETS[CEPH_TARGET]}"
        deployment.ceph.run("ceph", "auth", "caps", "client.backup", "mon", "profile rbd", "osd", profiles)

        # Many copies write their zeros, and the cluster has only 20 GiB.
        deployment.ceph.run("ceph", "config", "set", "osd", "bluestore_compression_mode", "force")
        yield deployment

    (deployment.ceph.folder / "osd" / "block").unlink()  # it can have 20 GiB by now


def slow_down(deployment, *pools):
    """Have Ceph copy and remove one object at a time, so that a small volume leaves time for a kill."""
    for pool in pools:
        deployment.ceph.run("rbd", "config", "pool", "set", pool, "rbd_concurrent_management_ops", "1")


async def _attach(deployment, backends, target):
    async with session(deployment) as api:
        backup = {"enabled": target == CEPH_TARGET, **QUICK_STOP}
        await api.client.patch(CINDER, api.key("cinder"), {"spec": {"backup": backup}})
        if target == NFS_TARGET:
            await api.apply([backup_target("vault", "NFS", {"server": NFS_SERVER, "path": "/backups"})])

        await Volumes(deployment).attach(api, *backends)
        await api.migrate_to(["NFS", "RBD"], backends)

        if target == NFS_TARGET:
            await api.until(KIND.resource, "vault", holds("Ready"))
        await api.until(CINDER, "cinder", holds("Ready"))
