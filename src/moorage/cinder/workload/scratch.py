"""The directories that Cinder's pods can write, and the claim for image conversion."""

import posixpath
from pathlib import PurePosixPath
from typing import Final

from moorage.cinder.types.service import PROFILE, Cinder
from moorage.openstack.workloads.pods import TMP, Volume

CONVERSION_DIR: Final = f"{PROFILE.state_dir}/conversion"
"""Cinder's default for `image_conversion_dir`."""
_CONVERSION: Final = ("default", "image_conversion_dir")
_WRITTEN: Final = (
    _CONVERSION,
    ("default", "state_path"),
    ("default", "log_dir"),
    ("oslo_concurrency", "lock_path"),
    ("os_brick", "lock_path"),
)
"""The options that name a directory to which the services write."""
_WRITABLE: Final = (PROFILE.state_dir, TMP.path, "/dev/shm")  # noqa: S108 - private to the pod


def conversion_volumes(cinder: Cinder) -> list[Volume]:
    """Return a generic ephemeral volume, if one is declared. Its claim is deleted with the pod."""
    declared = cinder.spec.volume.image_conversion
    if declared is None:
        return []

    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": f"{declared.size_gib}Gi"}}}
    storage_class = {"storageClassName": declared.storage_class_name} if declared.storage_class_name else {}
    source = {"ephemeral": {"volumeClaimTemplate": {"spec": claim | storage_class}}}
    return [Volume("conversion", CONVERSION_DIR, source, read_only=False)]


def directory_fault(section: str, key: str, value: str) -> str:
    """Explain why the pods cannot use the directory in an option, or return ""."""
    option = (section.lower(), key)
    if option not in _WRITTEN or not value:
        return ""

    expanded = value.replace("${state_path}", PROFILE.state_dir).replace("$state_path", PROFILE.state_dir)
    path = PurePosixPath(posixpath.normpath(expanded))
    if any(map(path.is_relative_to, _WRITABLE)):
        return ""

    fix = "give it a disk with spec.volume.imageConversion" if option == _CONVERSION else "remove the option"
    return f"the pods can write only below {PROFILE.state_dir} and {TMP.path}; {fix}"


def bypasses_claim(cinder: Cinder) -> bool:
    """Whether `extraConfig` moves the conversions away from the declared claim."""
    config = cinder.spec.extra_config or {}
    options = {(section.lower(), key) for section, values in config.items() for key in values}
    is_moved = not options.isdisjoint({_CONVERSION, ("default", "state_path")})
    return is_moved and cinder.spec.volume.image_conversion is not None
