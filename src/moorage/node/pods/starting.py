"""Start one container, or record in its `waiting` state why it cannot start."""

import asyncio
import shutil
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Protocol

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.node.images.rootfs import RootFs
from moorage.node.images.store import Pending
from moorage.node.pods import launch, status
from moorage.node.pods.environment import Missing
from moorage.node.pods.host import Host
from moorage.node.pods.plan import PodSetup, RunAsRoot, launch_spec, working_directory
from moorage.node.pods.record import ContainerRecord
from moorage.node.pods.volumes import VolumePath
from moorage.process.files import sync_directory

_RETRY_DELAY = 5.0
"""Seconds before retrying a container with a missing dependency."""


class StartingWorker(Protocol):
    """The part of a pod's worker that is needed to start its containers."""

    host: Host
    pod: JsonObject
    uid: str
    pod_ip: str
    folder: Path
    user: int | None
    places: Mapping[str, VolumePath]

    def watch(self, record: ContainerRecord) -> None: ...

    def sync_at(self, when: float) -> None: ...

    def record_event(self, reason: str, message: str) -> None: ...

    def warn(self, reason: str, message: str) -> None: ...


async def start_container(worker: StartingWorker, record: ContainerRecord) -> None:
    """Start the container's next run if its image and configuration are available."""
    rootfs = _image(worker, record)
    if rootfs is None:
        return
    run = record.begin()
    try:
        what = _launch_spec(worker, record, rootfs, run)
    except (Missing, InputError) as error:
        _not_startable(worker, record, error)
        return
    _drop_old_logs(worker, record)
    starting = asyncio.ensure_future(launch.start(run, what, working_directory(record.container, rootfs)))
    try:
        record.run = await asyncio.shield(starting)
    except launch.StartError as error:
        _not_startable(worker, record, error)
        return
    except asyncio.CancelledError:
        with suppress(launch.StartError, OSError):  # must not mask the cancellation
            record.run = await starting  # the stopping node needs the run in order to stop it
        raise
    record.noted, record.waiting = False, status.CREATING
    worker.record_event("Started", f"Started container {record.name}")
    worker.watch(record)


def _launch_spec(worker: StartingWorker, record: ContainerRecord, rootfs: RootFs, run: Path) -> launch.LaunchSpec:
    run.mkdir(parents=True, mode=0o700)
    sync_directory(run.parent)
    setting = PodSetup(worker.host.facts(worker.pod, worker.pod_ip), worker.places, worker.folder / "etc", worker.user)
    log = worker.host.log(worker.pod, record.name, record.attempt)
    limits = (record.container.get("resources") or {}).get("limits") or {}
    what = launch_spec(record.container, setting, rootfs, run, log)
    cgroup = worker.host.cgroups.make(worker.uid, record.name, limits)
    return replace(what, cgroup=cgroup, supervisor=worker.host.supervisor)


def _image(worker: StartingWorker, record: ContainerRecord) -> RootFs | None:
    reference = str(record.container.get("image", ""))
    found = worker.host.images.lookup(reference, record.container.get("imagePullPolicy", "IfNotPresent"))
    if isinstance(found, Pending):
        record.waiting = {"waiting": {"reason": found.reason, "message": found.message}}
        if found.reason != "ImageBuilding":
            worker.warn(found.reason, found.message)
        return None
    record.image = f"{found.rootfs.reference}@{found.rootfs.root.parent.name.rpartition('-')[2]}"
    return found.rootfs


def _not_startable(worker: StartingWorker, record: ContainerRecord, error: InputError | launch.StartError) -> None:
    """Record a failure to create the container and schedule a retry. This does not count as a restart."""
    shutil.rmtree(record.run_folder, ignore_errors=True)
    record.attempt -= 1
    refused = "CreateContainerConfigError" if isinstance(error, Missing | RunAsRoot) else "CreateContainerError"
    record.waiting = {"waiting": {"reason": refused, "message": str(error)}}
    worker.warn("Failed", f"Error: {error}")
    worker.sync_at(asyncio.get_running_loop().time() + _RETRY_DELAY)


def _drop_old_logs(worker: StartingWorker, record: ContainerRecord) -> None:
    """Delete old logs, but keep the last run's for `kubectl logs --previous`."""
    folder = worker.host.log(worker.pod, record.name, record.attempt).parent
    for old in folder.glob(f"{record.attempt - 2}.log*"):
        old.unlink(missing_ok=True)
