"""Connect, extend and clone a volume on NFS in the format that its file really has.

The driver creates an encrypted volume as qcow2, but records it as raw. That record exists because a guest can write any
header to a plain volume. It cannot do that to an encrypted one.
"""

from __future__ import annotations

import os
import tempfile
from contextvars import ContextVar
from importlib import import_module
from typing import Any

from .cinder_types import (
    NfsVolumeDriver,
    Snapshot,
    Volume,
)
from .patching import Function
from .size_guards import is_qcow2

_extended_volume: ContextVar[Volume | None] = ContextVar("extended_volume", default=None)


def connect_in_real_format(
    connect: Function, driver: NfsVolumeDriver, volume: Volume, *args: Any, **kwargs: Any
) -> Any:
    """Connect a volume, hiding the recorded format of an encrypted qcow2 file so that the driver inspects the file.

    The LUKS file of an unpatched clone is rightly served as raw.
    """
    path = os.path.join(driver._local_volume_dir(volume), driver.get_active_image_from_info(volume))
    if _is_encrypted_qcow2(volume, path):
        volume = volume.obj_clone()
        with volume.obj_as_admin():
            volume.admin_metadata.pop("format", None)

    return connect(driver, volume, *args, **kwargs)


def extend_in_real_format(extend: Function, driver: NfsVolumeDriver, volume: Volume, new_size: int) -> None:
    """Let `resize_in_real_format` know the volume, because the driver passes only its path."""
    token = _extended_volume.set(volume)
    try:
        extend(driver, volume, new_size)
    finally:
        _extended_volume.reset(token)


def resize_in_real_format(resize: Function, source: str, size: int, *args: Any, **kwargs: Any) -> None:
    """Grow the disk inside an encrypted file. Cinder would only lengthen the file, which a guest does not notice."""
    volume = _extended_volume.get()
    if volume is not None and _is_encrypted_qcow2(volume, source):
        _resize_with_key(volume, source, size)
    else:
        resize(source, size, *args, **kwargs)


def clone_unconverted(
    convert: Function,
    driver: NfsVolumeDriver,
    snapshot: Snapshot,
    volume: Volume,
    volume_size: int,
    *args: Any,
    **kwargs: Any,
) -> None:
    """Copy the source's file, and grow the copy to its own size.

    The driver would ignore that size, and convert an encrypted file to LUKS, whose backups do not restore to NFS.
    """
    source = snapshot.volume
    files = driver._read_info_file(driver._local_path_volume_info(source))
    if files.keys() != {"active", snapshot.id}:  # with further snapshots, the data is in several files
        convert(driver, snapshot, volume, volume_size, *args, **kwargs)
        return

    path = driver.local_path(volume)
    driver._execute("cp", "--sparse=always", driver.local_path(source), path, run_as_root=driver._execute_as_root)
    driver._set_rw_permissions(path)

    if volume_size == source.size:
        return

    if _is_encrypted_qcow2(source, path):
        _resize_with_key(source, path, volume_size)
    else:
        with source.obj_as_admin():  # while the clone's snapshot exists, `format` can describe that
            recorded = source.admin_metadata.get("base_format") or source.admin_metadata.get("format")
        import_module("cinder.image.image_utils").resize_image(path, volume_size, driver._execute_as_root, recorded)


def _is_encrypted_qcow2(volume: Volume, path: str) -> bool:
    return bool(volume.encryption_key_id) and is_qcow2(path)


def _resize_with_key(volume: Volume, path: str, gib: int) -> None:
    keys = import_module("castellan.key_manager").API(import_module("oslo_config.cfg").CONF)
    passphrase = keys.get(volume.obj_context, volume.encryption_key_id).get_encoded().hex()

    with tempfile.NamedTemporaryFile("w") as file:
        file.write(passphrase)
        file.flush()

        secret = f"secret,id=key,format=raw,file={file.name}"
        image = f"driver=qcow2,encrypt.key-secret=key,file.filename={path}"
        execute = import_module("cinder.utils").execute
        execute("qemu-img", "resize", "--object", secret, "--image-opts", image, f"{gib}G")
