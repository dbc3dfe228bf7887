"""Validate cephx keys and render Ceph's client files. Messages never contain a key."""

import base64
import re
import struct
from collections.abc import Iterable
from typing import Final

from moorage.core.meta import JsonObject
from moorage.core.secret import SecretText
from moorage.core.secret_data import SecretFault, secret_bytes
from moorage.render.ini import read_ini

from .types.ceph import CephPool

USER_KEY: Final = "userKey"
CONFIG_DIR: Final = "/etc/ceph"
CONNECT_TIMEOUT: Final = {"name": "CEPH_ARGS", "value": "--client_mount_timeout=15"}
"""Bounds the connections that os-brick opens to move or back up a volume. Each blocks the whole service, by default for
five minutes, and some refused logins look like an unreachable monitor."""
_DEFAULT_PORT: Final = re.compile(r":(3300|6789)\Z")
_HEADER: Final = struct.Struct("<HIIH")
"""A key's type, creation time in seconds and nanoseconds, and length."""
_LENGTHS: Final = {1: 16, 2: 32}
"""Key lengths by type: aes and aes256k. Later types only have to be consistent."""


def read_key(secret: JsonObject | None, name: str) -> SecretText | SecretFault:
    """Return the trimmed key of a Secret, or why it is unusable. `missing` means that it has no `userKey` at all."""
    if secret is None:
        return SecretFault(f'Secret "{name}" does not exist', missing=True)
    if USER_KEY not in (secret.get("data") or {}):
        return SecretFault(f'Secret "{name}" has no {USER_KEY}', missing=True)
    text = secret_bytes(secret, USER_KEY).strip()
    if not text:
        return SecretFault(f'Secret "{name}" carries an empty {USER_KEY}')
    if _is_key(text):
        return SecretText(text.decode())
    return SecretFault(f'Secret "{name}" carries a {USER_KEY} that is not a cephx key (base64 expected){_hint(text)}')


def _decoded(text: bytes) -> bytes:
    try:
        return base64.b64decode(text, validate=True)
    except ValueError:
        return b""


def _is_key(text: bytes) -> bool:
    raw = _decoded(text)
    if len(raw) <= _HEADER.size:
        return False
    key_type, _, _, length = _HEADER.unpack_from(raw)
    return bool(key_type != 0 and length == len(raw) - _HEADER.size == _LENGTHS.get(key_type, length))


def _hint(text: bytes) -> str:
    if b"[client." in text or b"key =" in text:
        return ": it is a keyring; store only the output of `ceph auth get-key`"
    if _is_key(text.strip(b"\"'")):
        return ": remove the quotes around it"
    if _is_key(_decoded(text).strip()):
        return ": it is encoded twice; put the key in stringData, or encode it once for data"
    return ""


def monitor_names(monitors: Iterable[object]) -> set[str]:
    """Normalize addresses, so that two lists of one cluster's monitors can be compared."""
    return {_DEFAULT_PORT.sub("", str(item).lower()) for item in monitors}


def libvirt_secret(uuid: str | None, monitors: Iterable[object]) -> set[str]:
    """Identify a libvirt secret by its UUID. The default is the cluster's FSID, for which each monitor stands."""
    return {uuid} if uuid else {f"fsid/{monitor}" for monitor in monitor_names(monitors)}


def config_name(pool: CephPool) -> str:
    return f"{pool.cluster_name}.conf"


def backend_config_name(backend: str) -> str:
    """A name for a backend's ceph.conf that is the same in every pod. Cluster names have no dot, so it is unique."""
    return f"{backend}.backend.conf"


def keyring_name(cluster: str, user: str) -> str:
    """The file name under which librados, the Ceph tools and os-brick look for a user's key."""
    return f"{cluster}.client.{user}.keyring"


def config_file(pool: CephPool) -> str:
    """Render ceph.conf. The service user cannot write to Ceph's default log and socket directories."""
    return (
        "[global]\n"
        f"mon_host = {','.join(pool.monitors)}\n"
        f"keyring = {CONFIG_DIR}/{keyring_name(pool.cluster_name, pool.user)}\n"
        "log_file = /dev/null\n"
        "admin_socket = /tmp/$cluster-$name.$pid.$cctid.asok\n"
    )


def monitors_in(config: str) -> tuple[str, ...]:
    return tuple(filter(None, read_ini(config).get("global", {}).get("mon_host", "").split(",")))


def is_same_key(keyring: bytes, other: bytes) -> bool:
    """Compare two rendered keyrings, whatever their users."""
    return keyring.partition(b"\n")[2] == other.partition(b"\n")[2]


def has_aes256k_key(keyring: bytes) -> bool:
    """Whether a rendered keyring has a key of type aes256k.

    The first byte of a key is its type, so it shows in the base64 text of a rendered keyring.
    """
    return b"key = Ag" in keyring


def keyring_file(user: str, key: SecretText) -> str:
    return f"[client.{user}]\n\tkey = {key.reveal()}\n"
