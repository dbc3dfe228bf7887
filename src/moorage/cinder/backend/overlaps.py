"""Find backends of one Cinder that share storage, credentials or types. Terminating backends are ignored."""

import posixpath
from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import Final

from moorage.cinder import ceph
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject, is_terminating, text_at, value_at

_SHOWN: Final = 3
_FALSE: Final = frozenset({"false", "no", "off", "0"})
"""The spellings of false in oslo.config."""


def overlap_keys(obj: JsonObject) -> Iterator[str]:
    """Yield index keys that any two backends share if one can cause a warning on the other."""
    cinder = text_at(obj, "spec", "cinderRef", "name")
    shared = [f"storage/{place}" for place in _storage(obj)]
    shared += [f"secret/{secret}" for secret in _libvirt_secret(obj)]
    if user := _rbd(obj, "user"):
        shared.append(f"user/{user}")
    for item in declared_types(obj):
        shared.append(f"type/{text_at(item, 'name').lower()}")
        if item.get("default"):
            shared.append("default-type")
    return (f"{cinder}/{key}" for key in shared)


def declared_types(obj: JsonObject) -> list[JsonObject]:
    """Return the items of `spec.volumeTypes` of a backend that may be malformed."""
    listed = value_at(obj, "spec", "volumeTypes")
    return [item for item in listed if isinstance(item, dict)] if isinstance(listed, list) else []


def agreements(obj: JsonObject) -> dict[str, Hashable]:
    """Return the values on which backends with the same Ceph user or libvirt secret must agree.

    Backends may share a user or a libvirt secret without a warning, if these values are equal.
    """
    cinder = text_at(obj, "spec", "cinderRef", "name")
    user = _rbd(obj, "user")
    uuid = _rbd(obj, "secretUUID")
    key_secret = text_at(obj, "spec", "rbd", "keySecretRef", "name")
    users = {f"{cinder}/secret/{secret}": user for secret in _libvirt_secret(obj)}
    return {f"{cinder}/user/{user}": (uuid, key_secret), **users}


def secret_clash(obj: JsonObject, siblings: Sequence[JsonObject]) -> str:
    """Explain that a backend with another Ceph user has the same libvirt secret, or return ""."""
    mine = _libvirt_secret(obj)
    other_users = (other for other in neighbors(obj, siblings) if _rbd(other, "user") != _rbd(obj, "user"))
    names = _names(other for other in other_users if mine & _libvirt_secret(other))
    if not names:
        return ""

    subject = "is" if _rbd(obj, "secretUUID") else "its default, the cluster's FSID, is"
    return (
        f"{subject} also used by {names} for another user, but a libvirt secret holds one key, so servers could attach"
        " the volumes of only one user; give each user its own UUID from `uuidgen`. For a backend that works already,"
        " write the UUID that it has"
    )


def _libvirt_secret(obj: JsonObject) -> set[str]:
    return ceph.libvirt_secret(_rbd(obj, "secretUUID"), _monitors(obj))


def neighbors(obj: JsonObject, siblings: Sequence[JsonObject]) -> list[JsonObject]:
    cinder = text_at(obj, "spec", "cinderRef", "name")
    return [
        other
        for other in siblings
        if text_at(other, "spec", "cinderRef", "name") == cinder and not is_terminating(other)
    ]


def warnings(obj: JsonObject, siblings: Sequence[JsonObject], parent: JsonObject | None) -> Iterator[str]:
    others = neighbors(obj, siblings)
    yield from _shared_storage(obj, others)
    if _rbd(obj, "user"):
        rbd_backends = [other for other in others if _rbd(other, "user")]
        yield from _several_secrets_for_one_key(obj, rbd_backends)
        if parent is not None and value_at(parent, "spec", "backup", "enabled"):
            yield from _backup_keyrings(obj, rbd_backends, parent)


def _shared_storage(obj: JsonObject, others: list[JsonObject]) -> Iterator[str]:
    mine = _storage(obj)
    names = _names(other for other in others if mine & _storage(other))
    if not names:
        return
    if obj["spec"]["type"] == "NFS":
        yield (
            f"spec.nfs.path: the export is also used by {names}, so the scheduler counts its capacity more than once;"
            " give each backend its own export"
        )
    elif text_at(obj, "spec", "extraOptions", "rbd_exclusive_cinder_pool").lower() not in _FALSE:
        yield (
            f"spec.rbd.pool: the pool is also used by {names}, and each backend counts only its own volumes;"
            ' use another pool, or set rbd_exclusive_cinder_pool: "false" in the extraOptions of each'
        )


def _several_secrets_for_one_key(obj: JsonObject, others: list[JsonObject]) -> Iterator[str]:
    user = _rbd(obj, "user")
    uuid = _rbd(obj, "secretUUID")
    monitors = _monitors(obj)
    same_user = (other for other in others if _rbd(other, "user") == user)
    if names := _names(
        other for other in same_user if _rbd(other, "secretUUID") != uuid and monitors & _monitors(other)
    ):
        yield (
            f"spec.rbd.secretUUID: differs from that of {names} with the same Ceph cluster and user;"
            " use one UUID, or define a libvirt secret for each on the hypervisors"
        )


def _backup_keyrings(obj: JsonObject, others: list[JsonObject], parent: JsonObject) -> Iterator[str]:
    """Yield a warning if another backend or the backup target has the same keyring name but another key Secret.

    The backup pod has one keyring file for each cluster name and user.
    """
    file, secret = _keyring(obj["spec"]["rbd"])

    def clashes(pool: object) -> bool:
        other_file, other_secret = _keyring(pool)
        return other_file == file and other_secret != secret

    rivals = [_names(other for other in others if clashes(other["spec"]["rbd"]))]
    if clashes(value_at(parent, "spec", "backup", "ceph")):
        rivals.append("the Cinder's spec.backup.ceph")
    if names := " and ".join(filter(None, rivals)):
        yield (
            f"spec.rbd.keySecretRef: differs from that of {names} with the same clusterName and user, and the backup"
            " pod can mount only one of the keys; use the same Secret, or another clusterName"
        )


def _keyring(pool: object) -> tuple[tuple[str, str], str]:
    return (text_at(pool, "clusterName"), text_at(pool, "user")), text_at(pool, "keySecretRef", "name")


def _storage(obj: JsonObject) -> set[str]:
    """Identify the export, or the pool by each of its monitors."""
    if server := text_at(obj, "spec", "nfs", "server"):
        return {f"{server.lower()}:{posixpath.normpath(text_at(obj, 'spec', 'nfs', 'path').lstrip('/'))}"}
    return {f"{monitor}/{_rbd(obj, 'pool')}" for monitor in _monitors(obj)}


def _monitors(obj: JsonObject) -> set[str]:
    listed = value_at(obj, "spec", "rbd", "monitors")
    return ceph.monitor_names(listed) if isinstance(listed, list) else set()


def _rbd(obj: JsonObject, field: str) -> str:
    return text_at(obj, "spec", "rbd", field)


def _names(backends: Iterable[JsonObject]) -> str:
    """Format as `backend a` or `backends a, b, c and 2 more`, or "" for none."""
    names = sorted(backend["metadata"]["name"] for backend in backends)
    if not names:
        return ""
    return f"backend{'s' if len(names) > 1 else ''} {join_limited(names, _SHOWN)}"
