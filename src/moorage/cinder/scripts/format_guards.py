"""Give a hypervisor the real format of an encrypted volume on NFS."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING or __package__:
    from .patching import Function
else:
    from patching import Function


def connect_in_real_format(connect: Function, driver: Any, volume: Any, *args: Any, **kwargs: Any) -> Any:
    """Have the driver inspect an encrypted volume's file, which it creates as qcow2 but records as raw.

    The record exists because a guest can write any header to a plain volume. It cannot do that to an encrypted one.
    """
    if volume.encryption_key_id:
        volume = volume.obj_clone()
        with volume.obj_as_admin():
            volume.admin_metadata.pop("format", None)

    return connect(driver, volume, *args, **kwargs)
