"""Render the files of one backend."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from moorage.cinder import ceph
from moorage.cinder.catalog import BACKEND_TYPES, driver_section
from moorage.cinder.types.backend import CinderBackend, Nfs, Rbd
from moorage.cinder.validation import OPTION_NAME
from moorage.cinder.workload import names
from moorage.cinder.workload.exports import MOUNT_BASE
from moorage.core.secret import SecretText
from moorage.openstack.config.lost_lines import Kept, Lines
from moorage.openstack.config.options import allowed, unreadable
from moorage.render.bundle import Bundle
from moorage.render.ini import UnsafeValue, encode, read_ini, render_ini

from .limits import BACKEND_SECTION, lost_limits
from .options import denial

BACKEND_DIR: Final = "/etc/cinder/backends.conf.d"
OVERLAY_DIR: Final = "/etc/cinder/volume.conf.d"


@dataclass(frozen=True, slots=True)
class Unrenderable:
    """Why a backend that bypassed admission is skipped."""

    cause: str


def render_files(
    backend: CinderBackend,
    key: SecretText | None,
    mounted: Mapping[str, bytes] | None = None,
) -> Bundle | Unrenderable:
    """Render the data of the projection Secret. An RBD backend needs its `key`.

    An unreadable option and an omitted limit keep their values from the `mounted` files, so that the service keeps
    running and still gets every other change, such as a new key.
    """
    spec = backend.spec
    name = backend.metadata.name
    extra = _extra_options(backend)
    running = options_in_effect(name, mounted or {})

    if mounted is None and (faults := option_faults(backend, {})):
        return Unrenderable(describe_faults(faults))
    for option in unreadable(BACKEND_TYPES, driver_section(spec.type), extra, running):
        del extra[option]
        extra |= {option: running[option]} if option in running else {}
    kept = omitted_limits(backend, mounted or {}).unless_forced(backend.metadata.annotations)
    extra |= kept.options.get(BACKEND_SECTION, {})

    try:
        if spec.type == "NFS" and spec.nfs is not None:
            options = _nfs_options(name, spec.nfs)
            files = {"shares": f"{spec.nfs.share}\n"}
        elif spec.type == "RBD" and spec.rbd is not None and key is not None:
            options = _rbd_options(spec.rbd)
            files = {"ceph.conf": ceph.config_file(spec.rbd), "keyring": ceph.keyring_file(spec.rbd.user, key)}
        else:
            return Unrenderable(f"spec.{spec.type.lower()} is not set")
        files["backend.conf"] = render_ini({name: {**extra, **_common_options(backend), **options}})
        files["volume.conf"] = render_ini({"DEFAULT": {"enabled_backends": name}})
    except UnsafeValue as error:
        return Unrenderable(str(error))

    if spec.nfs is not None and spec.type == "NFS" and {" ", "\\"} & set(spec.nfs.share):
        return Unrenderable("spec.nfs.path contains a space or a backslash, so the driver would use another export")

    base = names.projection_base(spec.cinder_ref.name, name)
    return Bundle(base, {file: text.encode() for file, text in files.items()})


def backend_options(backend: CinderBackend) -> dict[str, str]:
    """Return the unescaped options of a backend that `render_files` accepts."""
    spec = backend.spec
    driver = _nfs_options(backend.metadata.name, spec.nfs) if spec.nfs else _rbd_options(spec.rbd) if spec.rbd else {}
    return {**_extra_options(backend), **_common_options(backend), **driver}


def option_faults(backend: CinderBackend, mounted: Mapping[str, bytes]) -> dict[str, str]:
    """Return what to write instead, by the path of each option that Cinder cannot read and that is not mounted yet."""
    running = options_in_effect(backend.metadata.name, mounted)
    found = unreadable(BACKEND_TYPES, driver_section(backend.spec.type), _extra_options(backend), running)
    return {f"spec.extraOptions[{key}]": expected for key, expected in found.items()}


def omitted_limits(backend: CinderBackend, mounted: Mapping[str, bytes]) -> Kept:
    """Return the mounted limits that the manifest omits."""
    running = options_in_effect(backend.metadata.name, mounted)
    return lost_limits(running or Lines.recorded(backend.status.held_change).options.get("", {}), backend.spec)


def describe_faults(faults: Mapping[str, str]) -> str:
    return "; ".join(f"{path}: Cinder cannot read this value; write {expected}" for path, expected in faults.items())


def options_in_effect(name: str, mounted: Mapping[str, bytes]) -> dict[str, str]:
    return read_ini(mounted.get("backend.conf", b"").decode(errors="replace")).get(name, {})


def _extra_options(backend: CinderBackend) -> dict[str, str]:
    spec = backend.spec
    options = allowed(spec.extra_options or {}).items()
    return {key: value for key, value in options if OPTION_NAME.fullmatch(key) and not denial(spec.type, key)}


def _common_options(backend: CinderBackend) -> dict[str, str]:
    # Cinder appends "@<section>" to backend_host.
    options = {"backend_host": backend.spec.cinder_ref.name, "volume_backend_name": backend.metadata.name}
    cache = backend.spec.image_volume_cache
    if cache is not None and cache.enabled:
        options["image_volume_cache_enabled"] = "true"
        bounds = {"image_volume_cache_max_size_gb": cache.max_size_gb, "image_volume_cache_max_count": cache.max_count}
        options |= {option: str(value) for option, value in bounds.items() if value is not None}
    return options


def _nfs_options(name: str, nfs: Nfs) -> dict[str, str]:
    encode(nfs.share, name, "nfs_shares_config")  # refuses control characters
    return {
        "volume_driver": "cinder.volume.drivers.nfs.NfsDriver",
        "nfs_shares_config": f"{BACKEND_DIR}/{name}.shares",
        "nfs_mount_options": nfs.mount_options,
        "nfs_mount_point_base": MOUNT_BASE,
        "nas_secure_file_operations": "true",
        "nas_secure_file_permissions": "true",
        "nfs_snapshot_support": "false",
        "nfs_sparsed_volumes": "true",
        "nfs_qcow2_volumes": "false",
    }


def _rbd_options(rbd: Rbd) -> dict[str, str]:
    encode(",".join(rbd.monitors), "global", "mon_host")  # refuses control characters
    options = {
        "volume_driver": "cinder.volume.drivers.rbd.RBDDriver",
        "rbd_ceph_conf": f"{ceph.CONFIG_DIR}/{ceph.config_name(rbd)}",
        "rbd_cluster_name": rbd.cluster_name,
        "rbd_pool": rbd.pool,
        "rbd_user": rbd.user,
    }
    if rbd.secret_uuid:
        options["rbd_secret_uuid"] = rbd.secret_uuid
    return options
