"""Check that an NFS export is mounted and accepts writes."""

from __future__ import annotations

import argparse
import contextlib
import errno
import os
import uuid
from pathlib import Path

from .faults import Facts, Fault, Full


def check_nfs(options: argparse.Namespace) -> Facts:
    """Check that the export is mounted and writable, and return its capacity."""
    filesystem = _filesystem(options.directory)
    if filesystem is None:
        raise _mount_fault(options.share, Path(options.mount_error))
    try:
        usage = os.statvfs(options.directory)
    except OSError as error:
        raise Fault("NFSServerUnreachable", f"{options.share} does not respond: {error.strerror}") from None
    total, free = usage.f_blocks * usage.f_frsize, usage.f_bavail * usage.f_frsize
    facts = {"totalBytes": total, "freeBytes": free, "filesystem": filesystem}
    try:
        _write_probe(Path(options.directory))
    except OSError as error:
        raise _write_fault(error, options.share, facts) from None
    return facts


def _filesystem(directory: str) -> str | None:
    mounts = [line.split() for line in Path("/proc/mounts").read_text().splitlines()]
    return {fields[1]: fields[2] for fields in mounts}.get(directory)


def _write_probe(directory: Path) -> None:
    """Create, write and remove a file. The NFS client would answer access() from its cache, long after a fix."""
    # The driver's `du` fails if a file vanishes under it, as when a volume is deleted. When it places a new volume it
    # excludes '*snapshot*', so the name limits the harm to a rare capacity report that is a minute late.
    path = directory / f".moorage-probe-not-a-snapshot-{uuid.uuid4().hex}"
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    try:
        with open(descriptor, "wb") as file:
            file.write(os.urandom(4096))  # too large and too random to be stored in the inode
            file.flush()
            os.fsync(descriptor)
    finally:
        path.unlink(missing_ok=True)


def _write_fault(error: OSError, share: str, facts: Facts) -> Fault:
    if error.errno in (errno.ENOSPC, errno.EDQUOT):
        message = f"{share} is full ({error.strerror}); free space on it, or raise its size or quota"
        return Full("ExportFull", message, {**facts, "freeBytes": 0})
    if error.errno in (errno.EACCES, errno.EPERM, errno.EROFS):
        fix = f"export it read-write, owned by UID {os.geteuid()} with mode 0770"
        return Fault("ExportNotWritable", f"{share} is not writable; {fix}")
    return Fault("NFSServerUnreachable", f"{share} does not respond: {error.strerror}")


def _mount_fault(share: str, error_file: Path) -> Fault:
    try:
        error = error_file.read_text()
    except FileNotFoundError:
        return Fault("ServiceStarting", f"{share} is being mounted")
    return failed_mount(share, error)


def failed_mount(share: str, error: str) -> Fault:
    # A soft mount of a server that never responds ends in EIO, which mount.nfs words as "mount system call failed".
    unreachable = ("timed out", "connection refused", "no route", "unreachable", "resolve", "system call failed")
    reason = "NFSServerUnreachable" if any(words in error.lower() for words in unreachable) else "MountRefused"
    return Fault(reason, f"{share} cannot be mounted: {error}")


def other_mount_errors(directory: str = "/run/nfs-mount") -> str:
    """Read why the mount sidecar cannot mount the exports of other backends. They do not affect the probes."""
    errors = []
    for file in sorted(Path(directory).glob("*.other"))[:3]:
        with contextlib.suppress(FileNotFoundError):
            errors.append(file.read_text()[:300])
    return "; ".join(errors)
