"""Choose the host user that runs a pod. It is never root: `runAsUser` applies only inside the sandbox.

- Without root, the node runs pods as its own user.
- Pods with a PersistentVolumeClaim share a user per namespace, so that they all own the claim's files. So do pods with
  the `STABLE_USER` annotation, whose files in a hostPath must outlive them.
- Any other pod gets its own user, derived from its unique address.

The IDs avoid the ranges of login users, subordinate IDs and systemd. See SECURITY.md.
"""

import os
import zlib
from ipaddress import IPv4Address
from pathlib import Path

from moorage.core.meta import JsonObject
from moorage.node.network.addresses import PODS
from moorage.process.files import create_directory, write_if_changed

FIRST_OF_PODS = 1_900_000_000
FIRST_OF_NAMESPACES = 1_902_000_000
STABLE_USER = "moorage.internal/stable-user"
USER_SEED = "node/user-seed"
"""The file that keeps the namespaces' users the same when the data directory moves, as files in a hostPath need."""
_SPAN = PODS.num_addresses


def user_seed(data: Path) -> bytes:
    """Return the value from which the namespaces' users derive: the first path of the data directory."""
    try:
        return (data / USER_SEED).read_bytes() or bytes(data)
    except FileNotFoundError:
        return bytes(data)


def record_user_seed(data: Path) -> None:
    create_directory((data / USER_SEED).parent)
    write_if_changed(data / USER_SEED, user_seed(data))


def user_of(pod: JsonObject, pod_ip: str, data: Path) -> int | None:
    """Return the host UID, which is also the GID, or None for the node's own user."""
    if os.geteuid() != 0:
        return None
    stable = (pod["metadata"].get("annotations") or {}).get(STABLE_USER) == "true"
    if stable or any("persistentVolumeClaim" in volume for volume in pod["spec"].get("volumes") or ()):
        return FIRST_OF_NAMESPACES + zlib.crc32(user_seed(data) + f"\0{pod['metadata']['namespace']}".encode()) % _SPAN
    return FIRST_OF_PODS + int(IPv4Address(pod_ip)) - int(PODS[0])
