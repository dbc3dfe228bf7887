"""What happens to a cloud while its users send requests. Each context manager leaves the site as it found it."""

import asyncio
import contextlib
from concurrent.futures import ThreadPoolExecutor

from tests.e2e.cinder.backup_model.site import CEPH_TARGET, OTHER_TARGETS
from tests.e2e.cinder.containers import BACKUP, Container
from tests.e2e.cinder.deployment import CINDER, session
from tests.e2e.cloud import holds
from tests.real.process import poll

from moorage.cinder.types.backup_backend import KIND

STOPPED_SECONDS = 10


@contextlib.contextmanager
def full_target(model):
    """The target must be a Ceph pool."""
    with model.storage.filled(model.target):
        model.is_target_full = True
        yield
        model.is_target_full = False


@contextlib.contextmanager
def other_target(model):
    """Point the backup service to another pool or export, and back again."""
    first = model.target
    _switch_target(model, OTHER_TARGETS[first])
    try:
        yield
        model.restore_and_delete_backups()
        model.expect(not model.storage.names(model.target), f"deleting its backups leaves data in {model.target}")
    finally:
        _switch_target(model, first)


def _switch_target(model, target):
    async def edit(api):
        if target.startswith("nfs-"):
            spec = {"nfs": {"path": f"/{target.removeprefix('nfs-')}"}}
            await api.client.patch(KIND.resource, api.key("vault"), {"spec": spec})
            if (await api.until(KIND.resource, "vault", _has_decided))["status"].get("heldChange"):
                await api.force(KIND.resource, "vault", "StrandsData")
        else:
            await api.client.patch(CINDER, api.key("cinder"), {"spec": {"backup": {"ceph": {"pool": target}}}})

    _edit_and_wait(model, edit, [BACKUP])
    model.target = target


def _has_decided(target):
    return holds("Ready")(target) or (holds("Ready", "False")(target) and "heldChange" in target["status"])


def change_key(model):
    """Rotate a Ceph key that the backup service holds: that of its target, or else that of a backend."""
    user = "backup" if model.target == CEPH_TARGET else model.backends[0]
    key = model.deployment.ceph.rotate_key(user)

    _edit_and_wait(model, lambda api: api.store_key(user, key), {user, BACKUP})


def _edit_and_wait(model, edit, services):
    """Wait until each of the services runs in a new pod."""
    containers = [Container(model.deployment, name) for name in services]

    async def run(action):
        async with session(model.deployment) as api:
            await action(api)

    asyncio.run(run(edit))
    for container in containers:
        poll(container.is_replaced, what=f"a new pod of {container.name}", limit=300, interval=0.5)
    asyncio.run(run(lambda api: api.until(CINDER, "cinder", holds("Ready"))))


def while_ceph_is_stopped(model, request):
    """Send a request that waits for Ceph. The backup service must keep answering, and then finish it."""
    ceph = model.deployment.ceph
    probe = f"/backups/{model.good_backups[0]}/export_record"  # the service answers this without its storage

    with ThreadPoolExecutor(1) as pool:
        ceph.stop_osd()
        try:
            sent = pool.submit(request)
            with contextlib.suppress(TimeoutError):
                sent.result(STOPPED_SECONDS)

            model.api.call("GET", probe)
        finally:
            ceph.start_osd()

        return sent.result()
