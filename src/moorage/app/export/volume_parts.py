"""The Cinder files and steps that several layouts share."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from moorage.cinder.ceph import CONFIG_DIR as CEPH_DIR
from moorage.cinder.export import CephFiles, VolumeBackend

from .model import Step

NAS_INSECURE: Final = {"nas_secure_file_operations": "false", "nas_secure_file_permissions": "false"}
"""kolla-ansible and RHOSO run the NFS driver with these options."""


def ceph_config_name(backend: VolumeBackend) -> str:
    """Return the name of a backend's Ceph configuration file.

    The name differs from the cluster's, so that the file never replaces the cloud's own ceph.conf.
    """
    return f"moorage-{backend.name}.conf"


def ceph_files(backend: VolumeBackend) -> Mapping[str, bytes]:
    """The backend's files in /etc/ceph, by name."""
    files = backend.storage
    if not isinstance(files, CephFiles):
        return {}
    return {ceph_config_name(backend): files.config.encode(), files.keyring_name: files.keyring.encode()}


def container_options(backend: VolumeBackend) -> dict[str, str]:
    """The backend's whole section. It names an NFS export itself, which saves mounting a shares file."""
    if isinstance(backend.storage, CephFiles):
        return {**backend.options, "rbd_ceph_conf": f"{CEPH_DIR}/{ceph_config_name(backend)}"}
    return {**backend.options, "nas_host": backend.storage.server, "nas_share_path": backend.storage.path}


def field_of(option: str) -> str:
    """The field that sets an option with free text."""
    typed = {"nfs_mount_options": "spec.nfs.mountOptions", "nas_share_path": "spec.nfs.path"}
    return typed.get(option, f"spec.extraOptions[{option}]")


def pools(backends: Sequence[VolumeBackend]) -> list[CephFiles]:
    return [backend.storage for backend in backends if isinstance(backend.storage, CephFiles)]


def secret_uuid(files: CephFiles, secret: str, cluster: str, user: str) -> str:
    """Return a Jinja expression for `rbd_secret_uuid`, given the names of the tool's variables.

    The tool's libvirt secret holds one user's key. For any other user the value is empty, so Cinder uses the FSID.
    """
    theirs = f"[{cluster} | default('ceph'), {user} | default('cinder')]"
    ours = [files.rbd.cluster_name, files.rbd.user]
    return f"{{{{ {secret} | default('') if {theirs} == {ours!r} else '' }}}}"


def hypervisor_steps(backends: Sequence[VolumeBackend]) -> Iterator[Step]:
    for backend in backends:
        if isinstance(files := backend.storage, CephFiles):
            yield Step(
                f"Unless the compute nodes have a libvirt secret for {backend.name}, run `virsh secret-define` and"
                f" `virsh secret-set-value` on each, with the key of client.{files.rbd.user} and the UUID"
                f" {files.rbd.secret_uuid or 'that `ceph fsid` prints'}."
            )


def volume_steps(backends: tuple[VolumeBackend, ...]) -> Iterator[Step]:
    """The steps outside cinder-volume."""
    yield from hypervisor_steps(backends)
    yield from type_steps(backends)


def type_steps(backends: Sequence[VolumeBackend]) -> Iterator[Step]:
    if names := ", ".join(backend.name for backend in backends):
        yield Step(f"Create a volume type for each volume_backend_name: {names}.")
