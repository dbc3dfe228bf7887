"""Mask sensitive paths in a sandbox's /proc, following the OCI defaults.

The kernel checks the UID, not capabilities, for writes to /proc/sys. Only a read-only mount protects those settings
from a sandbox that runs as their owner.
"""

import os
from collections.abc import Iterator

from moorage.node.pods.source import Source

READ_ONLY = ("/proc/sys", "/proc/sysrq-trigger", "/proc/irq", "/proc/bus", "/proc/fs", "/proc/mtrr")
MASKED = (
    "/proc/acpi", "/proc/asound", "/proc/interrupts", "/proc/kcore", "/proc/keys", "/proc/key-users", "/proc/kmsg",
    "/proc/kpagecount", "/proc/kpageflags", "/proc/latency_stats", "/proc/sched_debug", "/proc/scsi",
    "/proc/timer_list", "/proc/timer_stats", "/proc/vmallocinfo",
)  # fmt: skip


def mask_arguments() -> Iterator[str]:
    """Yield the bubblewrap arguments that follow `--proc /proc`.

    Masked files become /dev/null, and directories empty.
    """
    for path in READ_ONLY:
        if os.path.exists(path):
            yield from ("--ro-bind", Source(path), path)
    for path in MASKED:
        if os.path.isdir(path):
            yield from ("--perms", "0555", "--tmpfs", path, "--remount-ro", path)
        elif os.path.exists(path):
            yield from ("--dev-bind", Source("/dev/null"), path)
