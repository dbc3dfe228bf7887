"""Find out when an operator has finished its work, by the same rule for every operator."""

import time

from bench.harness.machine import cpu_seconds

QUIET_SECONDS = 12
"""Longer than the 10 seconds after which Moorage repeats a reconcile whose check was pending."""
BUSY_SHARE = 0.005
"""A second is quiet if the process uses less than this share of a core, which is the cost of one or two reconciles."""


def cpu_when_idle(pid: int, *, resync_at: float) -> float:
    """Wait for QUIET_SECONDS quiet seconds in a row, and return the CPU time that the process has used by their end.

    Raises:
        RuntimeError: the monotonic time `resync_at` came first, so the figure would include a part of a resync.
    """
    used = cpu_seconds(pid)
    quiet = 0
    while quiet < QUIET_SECONDS:
        time.sleep(1.0)
        if time.monotonic() >= resync_at:
            raise RuntimeError("the operator was not idle before the first resync was due; use a lower --scale")

        before, used = used, cpu_seconds(pid)
        quiet = quiet + 1 if used - before < BUSY_SHARE else 0
    return used
