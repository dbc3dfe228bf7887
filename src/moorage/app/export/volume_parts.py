"""The Cinder files and steps that several layouts share."""

import shlex
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from moorage.cinder.ceph import CONFIG_DIR as CEPH_DIR
from moorage.cinder.ceph import libvirt_secret
from moorage.cinder.export import CephFiles, VolumeBackend

from .current.deployment import Deployment
from .current.values import Value
from .model import Conflict, Output, Step
from .reasons import Reason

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


def libvirt_step(backend: VolumeBackend, files: CephFiles) -> Step:
    return Step(
        f"Unless the compute nodes have a libvirt secret for {backend.name}, run `virsh secret-define` and"
        f" `virsh secret-set-value` on each, with the key of client.{files.rbd.user} and the UUID"
        f" {files.rbd.secret_uuid or 'that `ceph fsid` prints'}."
    )


def shared_secrets(
    backends: Sequence[VolumeBackend], current: Deployment, tools_keyring: str = ""
) -> dict[str, Conflict]:
    """Find the backends whose libvirt secret belongs to an earlier backend with another user, by name.

    Args:
        tools_keyring: the keyring whose key the deployment tool puts into a libvirt secret of its own.
    """
    owners: dict[str, tuple[str, str]] = {}
    places = {}
    exported = {backend.name for backend in backends}
    for name, section in current.backends.items():
        uuid, user = (section.options.get(option, Value()).data for option in ("rbd_secret_uuid", "rbd_user"))
        if isinstance(uuid, str) and isinstance(user, str) and name not in exported:
            owners[uuid] = (name, user)
            places[name] = section.place

    conflicts = {}
    for backend in backends:
        files = backend.storage
        if not isinstance(files, CephFiles) or uses_tools_secret(files, tools_keyring):
            continue

        user = files.rbd.user
        secrets = sorted(libvirt_secret(files.rbd.secret_uuid, files.rbd.monitors))
        claims = [owners.setdefault(secret, (backend.name, user)) for secret in secrets]
        if rival := next((name for name, other_user in claims if other_user != user), ""):
            why = (
                f"backend {backend.name} has the same libvirt secret for another Ceph user, but a secret holds one key;"
                " set spec.rbd.secretUUID of the newer backend to a new UUID"
            )
            source = places.get(rival, f"CinderBackend {rival}")
            conflicts[backend.name] = Conflict(Reason.LIBVIRT_SECRET_SHARED, source, why)
    return conflicts


def uses_tools_secret(files: CephFiles, tools_keyring: str) -> bool:
    return not files.rbd.secret_uuid and files.keyring_name == tools_keyring


def hypervisor_steps(backends: Sequence[VolumeBackend], current: Deployment, tools_keyring: str = "") -> Output:
    conflicts = shared_secrets(backends, current, tools_keyring)
    for backend in backends:
        if isinstance(files := backend.storage, CephFiles) and not uses_tools_secret(files, tools_keyring):
            yield conflicts.get(backend.name) or libvirt_step(backend, files)


def volume_steps(backends: tuple[VolumeBackend, ...], current: Deployment) -> Output:
    """The steps outside cinder-volume."""
    yield from hypervisor_steps(backends, current)
    yield from type_steps(backends)


def type_steps(backends: Sequence[VolumeBackend]) -> Iterator[Step]:
    if names := ", ".join(backend.name for backend in backends if not backend.types):
        yield Step(f"Create a volume type for each volume_backend_name: {names}.")


def declared_type_steps(backend: VolumeBackend) -> Iterator[Step]:
    """Explain how to create the types of `spec.volumeTypes` by hand."""
    for item in backend.types:
        specs = {"volume_backend_name": backend.name, **(item.extra_specs or {})}
        properties = [word for key, value in specs.items() for word in ("--property", f"{key}={value}")]
        create = ["openstack", "volume", "type", "create", "--private" if item.private else "--public"]
        command = shlex.join([*create, *properties, item.name])

        default = f" Then set [DEFAULT] default_volume_type = {item.name} for cinder-api." if item.default else ""
        yield Step(f"Volume types are not exported. Unless it exists, run `{command}`.{default}", after_deployment=True)

    if backend.is_private:
        yield Step(
            f"Before you deploy {backend.name}, give __DEFAULT__ and every other public type a volume_backend_name."
            " Otherwise their volumes can land on this backend, although its types are private. Afterwards, check"
            " that with `moorage cinder audit`."
        )
