"""Admission rules that a Cinder and its backends share: ports, Ceph pools, exports and extra options."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from ipaddress import IPv4Network
from typing import Final

from moorage.cinder.types import service
from moorage.cinder.types.backend import DEFAULT_MOUNT_OPTIONS, MATCHING_BLOCK, BackendType, Nfs
from moorage.cinder.types.ceph import CephPool
from moorage.core.invisible import has_invisible
from moorage.core.meta import JsonObject, ResourceType, text_at
from moorage.schema.fielderror import forbidden, invalid
from moorage.schema.review import Finding

OPTION_NAME: Final = re.compile(r"[A-Za-z0-9_]+")
_SINGLE_LINE: Final = "must not contain newline, carriage-return or other control characters"
_PORT: Final = re.compile(r":([0-9]+)\Z")
_ROOK_MONITOR: Final = re.compile(r"rook-ceph-mon-[a-z]+(?=[.:]|\Z)", re.IGNORECASE)


def cinder_of(obj: JsonObject) -> tuple[ResourceType, str] | None:
    name = text_at(obj, "spec", "cinderRef", "name")
    return (service.KIND.resource, name) if name else None


def check_storage(type_: BackendType, nfs: Nfs | None, rbd: CephPool | None) -> Iterator[Finding]:
    if (type_ == "NFS") != (nfs is not None) or (type_ == "RBD") != (rbd is not None):
        yield invalid("spec", type_, MATCHING_BLOCK.message)
    if nfs is not None:
        yield from _check_export(nfs)
        yield from _check_mount_options(nfs.mount_options)
    if rbd is not None:
        yield from check_ceph_pool("spec.rbd", rbd)


def check_options(
    options: Mapping[str, str],
    denial: Callable[[str], str | None],
    check_value: Callable[[str, str, str], Iterator[Finding]],
) -> Iterator[Finding]:
    """Check `spec.extraOptions`. Messages leave out the values, which may be passwords."""
    for key, value in sorted(options.items()):
        path = f"spec.extraOptions[{key}]"
        if not OPTION_NAME.fullmatch(key):
            yield invalid("spec.extraOptions", key, "an option name may contain only letters, digits and _")
        elif why := denial(key):
            yield forbidden(path, f"{why}; remove it")
        elif has_invisible(value):
            yield forbidden(path, f"the value {_SINGLE_LINE}")
        else:
            yield from check_value(path, key, value)


def _check_export(nfs: Nfs) -> Iterator[Finding]:
    if not (nfs.server[:1].isalnum() and nfs.server[-1:].isalnum()):
        yield invalid("spec.nfs.server", nfs.server, "must start and end with a letter or a digit")
    if "\\" in nfs.path:
        detail = "must not contain a backslash: the driver reads \\040 as a space and would use another export"
        yield invalid("spec.nfs.path", nfs.path, detail)
    if nfs.path != "/" and {"", ".", ".."} & set(nfs.path.split("/")[1:]):
        yield (
            "spec.nfs.path: has //, . or .., or ends with /;"
            " write it as the server exports it, because volumes record it"
        )


def _check_mount_options(text: str) -> Iterator[Finding]:
    path = "spec.nfs.mountOptions"
    if has_invisible(text):
        yield invalid(path, text, _SINGLE_LINE)
        return
    if text.lstrip().startswith("-"):
        yield invalid(path, text, f"must not start with -; list only the options, such as {DEFAULT_MOUNT_OPTIONS}")
        return
    if not text:
        yield (
            f"{path}: is empty, so the kernel's defaults apply, including a hard mount;"
            " leave the field out for a soft one"
        )
        return

    if any(char.isspace() for char in text):
        yield f"{path}: contains whitespace, which mount may refuse; separate the options with commas only"

    pairs = [option.strip().partition("=") for option in text.split(",")]
    names = [name for name, _, _ in pairs]
    # The last of these options wins.
    mode = next((name for name in reversed(names) if name in ("hard", "soft", "softerr")), "hard")
    if mode == "hard":
        yield f"{path}: a hard mount blocks the service while the server is unreachable; use soft"

    versions = [value for name, _, value in pairs if name in ("vers", "nfsvers")]
    if not versions:
        yield f"{path}: names no NFS version, so each mount negotiates one; add nfsvers=4.1"
    elif versions[-1] == "3" and "nolock" not in names:
        yield f"{path}: NFSv3 locking needs rpc.statd, which the pod does not run; add nolock, or use nfsvers=4.1"


def check_addresses(path: str, addresses: Sequence[str]) -> Iterator[Finding]:
    """Check the optional port of each `host:port`."""
    for i, address in enumerate(addresses):
        if (port := _PORT.search(address)) and (port[1].startswith("0") or len(port[1]) > 5 or int(port[1]) > 65535):
            yield invalid(f"{path}[{i}]", address, "the port must be between 1 and 65535, without leading zeros")
    yield from _duplicates(path, addresses)


def check_ceph_pool(path: str, pool: CephPool) -> Iterator[Finding]:
    if pool.user.startswith("client."):
        yield invalid(f"{path}.user", pool.user, "leave out the client. prefix: write cinder for client.cinder")
    if not pool.user.strip("."):
        yield invalid(f"{path}.user", pool.user, "must name a cephx user, such as cinder")
    yield from check_addresses(f"{path}.monitors", pool.monitors)
    yield from _check_rook_monitors(f"{path}.monitors", pool.monitors)
    for i, network in enumerate(pool.networks):
        yield from _check_network(f"{path}.networks[{i}]", network)
    yield from _duplicates(f"{path}.networks", pool.networks)


def _check_rook_monitors(path: str, monitors: Sequence[str]) -> Iterator[str]:
    for i, monitor in enumerate(monitors):
        if name := _ROOK_MONITOR.match(monitor):
            yield (
                f"{path}[{i}]: Rook deletes Service {name[0]} when it replaces that monitor, and one name that does not"
                f" resolve stops the Ceph client; list only rook-ceph-active-mons{monitor[name.end() :]}, after"
                " creating that Service from Rook's headless-mon-service.yaml"
            )


def _check_network(path: str, text: str) -> Iterator[Finding]:
    try:
        network = IPv4Network(text, strict=False)
    except ValueError:
        yield invalid(path, text, "must be an IPv4 CIDR without leading zeros, such as 10.128.0.0/22")
        return
    if str(network) != text:
        yield invalid(path, text, f"must be in canonical form, with no host bits or leading zeros: write {network}")
    elif network.prefixlen == 0:
        yield f"{path}: {text} opens the Ceph ports to every address; list only the networks of the Ceph cluster"


def _duplicates(path: str, items: Sequence[str]) -> Iterator[str]:
    for i, item in enumerate(items):
        if item in items[:i]:
            yield f"{path}[{i}]: {item} is listed twice; remove one"
