"""Describe backends for a Cinder that another tool deploys, for `moorage export`."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from moorage.core.meta import JsonObject, Key, key_of
from moorage.core.secret_data import SecretFault
from moorage.openstack.offline import References, Skipped, identified

from . import ceph
from .backend.render import Unrenderable, backend_options, render_files
from .types.backend import KIND, CinderBackend, Nfs, Rbd, VolumeType

_POD_OPTIONS: Final = frozenset(
    {
        "backend_host",
        "rbd_ceph_conf",
        "nfs_shares_config",
        "nfs_mount_point_base",
        "nas_secure_file_operations",
        "nas_secure_file_permissions",
    }
)
"""Options that describe Moorage's own pods. The cloud's host or cluster name must own the volumes."""


@dataclass(frozen=True, slots=True)
class CephFiles:
    """The files of an RBD backend. Both belong in /etc/ceph, where librados and os-brick look for the keyring."""

    rbd: Rbd
    config: str
    keyring_name: str
    keyring: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class VolumeBackend:
    """A backend's unescaped options, without those that name a file or an NFS export."""

    key: Key
    options: Mapping[str, str] = field(repr=False)
    storage: Nfs | CephFiles
    types: Sequence[VolumeType] = ()

    @property
    def name(self) -> str:
        return self.key.name

    @property
    def is_private(self) -> bool:
        """Whether the backend declares only private types."""
        return bool(self.types) and all(item.private for item in self.types)

    def refusal(self, why: str) -> Skipped:
        return Skipped(KIND.kind, self.key, why)


def volume_backends(objects: Sequence[JsonObject], references: References) -> Iterator[VolumeBackend | Skipped]:
    """Describe each admitted CinderBackend, or say why it cannot be exported."""
    stored = sorted((identified(obj) for obj in objects if obj["kind"] == KIND.kind), key=key_of)
    backends = [KIND.parse(obj) for obj in stored]
    keyrings: dict[str, tuple[str, str]] = {}
    for backend in backends:
        found = _other_cinder(backend, backends[0]) or _describe(backend, references)
        if isinstance(found, VolumeBackend) and isinstance(files := found.storage, CephFiles):
            owner, keyring = keyrings.setdefault(files.keyring_name, (found.name, files.keyring))
            if keyring != files.keyring:
                clash = f"backend {owner} has another key in the same file, {files.keyring_name}"
                found = f"spec.rbd.clusterName: {clash}; give each Ceph cluster its own name"
        yield Skipped(KIND.kind, backend.key, found) if isinstance(found, str) else found


def _other_cinder(backend: CinderBackend, first: CinderBackend) -> str:
    ours, theirs = (item.key._replace(name=item.spec.cinder_ref.name) for item in (backend, first))
    if ours == theirs:
        return ""
    return f"spec.cinderRef: names {ours}, but backend {first.key.name} names {theirs}; export one cloud at a time"


def _describe(backend: CinderBackend, references: References) -> VolumeBackend | str:
    rbd = backend.spec.rbd
    key = None
    storage: Nfs | CephFiles | None = backend.spec.nfs

    if rbd is not None:
        name = rbd.key_secret_ref.name
        found = ceph.read_key(references.secret(backend.key.namespace, name), name)
        if isinstance(found, SecretFault):
            return f"spec.rbd.keySecretRef: {found}; include the Secret with the cephx key in the files"
        key = found
        config = f"[global]\nmon_host = {','.join(rbd.monitors)}\n"
        storage = CephFiles(
            rbd, config, ceph.keyring_name(rbd.cluster_name, rbd.user), ceph.keyring_file(rbd.user, key)
        )

    if isinstance(checked := render_files(backend, key), Unrenderable):
        return checked.cause

    assert storage is not None
    options = {name: value for name, value in backend_options(backend).items() if name not in _POD_OPTIONS}
    return VolumeBackend(backend.key, options, storage, backend.spec.volume_types or ())
