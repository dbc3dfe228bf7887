"""Make NFS exports visible in a pod. The service and the monitor stay unprivileged."""

import hashlib
from collections.abc import Mapping
from typing import Final

from moorage.cinder.types.backend import Nfs
from moorage.cinder.types.service import PROFILE
from moorage.core.meta import JsonObject
from moorage.openstack.workloads.pods import Volume

from . import pods
from .monitor import MOUNT_ERROR, MOUNT_STATUS, sidecar

MOUNT_BASE: Final = f"{PROFILE.state_dir}/mnt"
LIST_KEY: Final = "exports.json"
"""The data key of the list of exports that the mount sidecar follows."""
_LIST_DIR: Final = "/etc/cinder/exports"
_MOUNTS: Final = Volume("mounts", MOUNT_BASE, {"emptyDir": {"medium": "Memory"}}, read_only=False)
"""Holds the mount points. It must be a tmpfs: if a killed sidecar leaves an export mounted, the kubelet would empty an
ordinary emptyDir recursively, volumes included. A tmpfs it first unmounts, which fails while an export is mounted."""
_ROOT: Final = {"privileged": True, "runAsNonRoot": False, "runAsUser": 0}
_STABLE_USER: Final = "moorage.internal/stable-user"
"""Makes the one-machine node run a namespace's pods, in every generation, as the same host user."""


def mount_point(share: str) -> str:
    """The directory in which Cinder expects the export. It skips its own mount if one is there."""
    return f"{MOUNT_BASE}/{hashlib.md5(share.encode(), usedforsecurity=False).hexdigest()}"


def add_mount_sidecar(template: JsonObject, monitor: JsonObject, own: Nfs | None, list_secret: str | None) -> None:
    """Mount the pod's `own` export, and those that `list_secret` lists under LIST_KEY."""
    arguments = []
    volumes = [_MOUNTS, MOUNT_STATUS]
    mounts = [{**_MOUNTS.mount, "mountPropagation": "Bidirectional"}, MOUNT_STATUS.mount]

    if list_secret is not None:
        source = {"secretName": list_secret, "optional": True, "items": [{"key": LIST_KEY, "path": LIST_KEY}]}
        volumes.append(Volume("exports", _LIST_DIR, {"secret": source}))
        mounts.append(volumes[-1].mount)
        arguments += ["--list", f"{_LIST_DIR}/{LIST_KEY}", MOUNT_BASE, MOUNT_STATUS.path]
    if own is not None:
        arguments += [own.share, mount_point(own.share), own.mount_options, MOUNT_ERROR]

    mounter = sidecar("mount", monitor["image"], pods.script("mount_nfs.py", *arguments), mounts)

    pod = template["spec"]
    shared = {**_MOUNTS.mount, "mountPropagation": "HostToContainer"}
    pod["initContainers"].append({**mounter, "resources": monitor["resources"], "securityContext": _ROOT})
    pod["volumes"] += [{"name": volume.name, **volume.source} for volume in volumes]
    monitor["volumeMounts"] += [{**MOUNT_STATUS.mount, "readOnly": True}, shared]
    pod["containers"][0]["volumeMounts"].append(shared)


def allow_mounting(template: JsonObject) -> None:
    """Let a Job's container mount exports under MOUNT_BASE. They are not propagated, so they end with the container."""
    pod = template["spec"]
    pod["volumes"].append({"name": _MOUNTS.name, **_MOUNTS.source})
    pod["containers"][0]["volumeMounts"].append(_MOUNTS.mount)
    pod["containers"][0]["securityContext"] = _ROOT


def add_host_mounts(template: JsonObject, monitor: JsonObject | None, directories: Mapping[str, str]) -> None:
    """Pass on the directories in which the host has mounted these exports. One-machine pods cannot mount."""
    for number, (share, directory) in enumerate(sorted(directories.items())):
        source = {"hostPath": {"path": directory, "type": "Directory"}}
        volume = Volume(f"export-{number}", mount_point(share), source, read_only=False)
        template["metadata"].setdefault("annotations", {})[_STABLE_USER] = "true"
        template["spec"]["volumes"].append({"name": volume.name, **source})
        for container in filter(None, (monitor, template["spec"]["containers"][0])):
            container["volumeMounts"].append(volume.mount)


def one_machine_advice(share: str) -> str:
    return (
        f"pods cannot mount in one-machine mode; mount it on the host and start `moorage up --nfs-mount {share}=FOLDER`"
    )


def one_machine_write_advice(directory: str) -> str:
    fix = "export it with rw,all_squash,anonuid=42424,anongid=42424, and give that user its root directory"
    return f"{directory} is not writable for the pod's host user; {fix}"
