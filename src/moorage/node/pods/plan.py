"""Turn a container spec into a launch specification: user, mounts, command and environment."""

import os
import posixpath
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.node.images.rootfs import RootFs
from moorage.node.pods.directories import create_below
from moorage.node.pods.environment import Missing, PodContext, command, environment, expand
from moorage.node.pods.launch import LaunchSpec
from moorage.node.pods.sandbox import Mount, Sandbox, arguments, nested
from moorage.node.pods.volumes import VolumePath

_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
TERMINATION_LOG = "/dev/termination-log"


class RunAsRoot(InputError):
    """The pod says runAsNonRoot and the container would run as root."""


@dataclass(frozen=True, slots=True)
class PodSetup:
    """Pod-level inputs for each container.

    Attributes:
        etc: the directory with `hosts` and `hostname`.
        user: the host user that runs the pod (see `users.py`).
    """

    facts: PodContext
    places: Mapping[str, VolumePath]
    etc: Path
    user: int | None = None


def launch_spec(container: JsonObject, setting: PodSetup, rootfs: RootFs, run: Path, log: Path) -> LaunchSpec:
    """Build the launch specification for the run in directory `run`.

    Raises Missing if a referenced object does not exist yet, and InputError if the spec can never run.
    """
    uid, gid = identity(setting.facts.pod, container, rootfs)
    pod_values = environment(container, setting.facts)
    values = {
        "PATH": _PATH,
        "HOSTNAME": hostname(setting.facts.pod),
        **rootfs.environment,
        **pod_values,
    }
    values.setdefault("HOME", "/")
    termination = run / "termination-log"
    message_path = container.get("terminationMessagePath") or TERMINATION_LOG
    mounts = [*container_mounts(container, setting, values), Mount(termination, message_path, is_file=True)]
    box = Sandbox(
        rootfs=rootfs,
        mounts=mounts,
        pod_folder=setting.etc,
        hostname=hostname(setting.facts.pod),
        uid=uid,
        gid=gid,
        working_directory=working_directory(container, rootfs),
    )
    bwrap_arguments = arguments(box)
    for volume, point, is_file in nested(box):
        _create_mount_point(volume, point, setting.user, is_file)
    termination.touch()
    termination.chmod(0o666)
    argv = command(container, rootfs.entrypoint, pod_values)
    return LaunchSpec(bwrap_arguments, argv, values, (uid, gid), log, user=setting.user)


def working_directory(container: JsonObject, rootfs: RootFs) -> str:
    return str(container.get("workingDir") or rootfs.working_directory)


def hostname(pod: JsonObject) -> str:
    return str(pod["spec"].get("hostname") or pod["metadata"]["name"])[:63].rstrip("-.")


def identity(pod: JsonObject, container: JsonObject, rootfs: RootFs) -> tuple[int, int]:
    """Return the UID and GID from the container, the pod or the image, in that order. Raises RunAsRoot."""
    desired = {**(pod["spec"].get("securityContext") or {}), **(container.get("securityContext") or {})}
    uid = desired.get("runAsUser", rootfs.uid)
    gid = desired.get("runAsGroup", rootfs.gid if uid == rootfs.uid else 0)
    if desired.get("runAsNonRoot") and uid == 0:
        raise RunAsRoot("container has runAsNonRoot and image will run as root")
    return int(uid), int(gid)


def container_mounts(container: JsonObject, setting: PodSetup, values: Mapping[str, str]) -> list[Mount]:
    """Resolve a container's volume mounts.

    Raises InputError for an unknown volume or an escaping subPath, and Missing for an absent subPath.
    """
    found = []
    for item in container.get("volumeMounts") or ():
        place = setting.places.get(item["name"])
        if place is None:
            raise InputError(f"volumeMount {item['name']!r}", "names no volume of the pod")
        sub = item.get("subPath") or expand(item.get("subPathExpr") or "", values)
        source = _sub_path(place, sub, setting.user) if sub else place.path.resolve()
        read_only = place.read_only or bool(item.get("readOnly"))
        if ".." in item["mountPath"].split("/"):
            raise InputError(f"mountPath {item['mountPath']!r}", "must not contain '..'")
        target = posixpath.normpath("/" + item["mountPath"].lstrip("/"))
        found.append(Mount(source, target, read_only, is_file=not source.is_dir()))
    return found


def _sub_path(place: VolumePath, sub: str, user: int | None) -> Path:
    """Resolve a subPath. Symlinks out of the volume are rejected before anything is created."""
    if sub.startswith("/") or ".." in sub.split("/"):
        raise InputError(f"subPath {sub!r}", "must be relative and must not contain '..'")
    root = place.path.resolve()
    real = (root / sub).resolve()
    if not real.is_relative_to(root):
        raise InputError(f"subPath {sub!r}", "leaves the volume")
    if place.ours and not place.read_only and not real.exists():
        _create_path(root, real.relative_to(root), user, f"subPath {sub!r}", mode=0o777)
    if not real.exists():
        raise Missing(f"subPath {sub!r}", "is not in the volume")
    return real


def _create_mount_point(volume: Path, point: Path, user: int | None, is_file: bool) -> None:
    """Create a mount point inside a volume. In a read-only host directory, it must already exist."""
    if not os.path.lexists(volume / point):
        _create_path(volume, point, user, f"mount point {point.name}", is_file=is_file)


def _create_path(
    root: Path, part: Path, user: int | None, what: str, *, is_file: bool = False, mode: int = 0o755
) -> None:
    try:
        create_below(root, part, user, is_file=is_file, mode=mode)
    except OSError as error:
        raise InputError(what, f"cannot be created inside a volume: {error.strerror}") from error
