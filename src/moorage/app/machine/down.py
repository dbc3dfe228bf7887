"""Stop one-machine mode from another process."""

import asyncio
import contextlib
import select
import signal
from collections.abc import Sequence
from pathlib import Path

from moorage.app.machine.data_lock import LOCK, DataInUse, data_flag, lock_data
from moorage.app.machine.state import State, holder_of, running_machines
from moorage.core.errors import ExternalError, RefusedError
from moorage.node.pods.orphans import live_runs, stop_orphans
from moorage.process.linux import pidfd_open, pidfd_send_signal


def stop_machine(data: Path, timeout: float) -> bool:
    """Stop the machine, and any pods that outlived a killed one. Return whether anything was running."""
    machines = running_machines(data)
    for pid, lock in machines.items():
        _terminate(data, lock, pid, timeout)

    if not (data / LOCK).exists():
        return bool(machines)

    try:
        with lock_data(data):
            pods = [pod for pod in data.glob("node/pods/*") if live_runs(pod)]
            asyncio.run(_stop_pods(pods))
    except DataInUse:
        if machines:  # the next user of the directory has taken it already
            return True
        why = "is in use by a backup, a restore or another `moorage up`"
        raise DataInUse(str(data), why, "Wait for it to finish, or stop it with Ctrl-C or SIGTERM") from None
    return bool(machines or pods)


def _terminate(data: Path, lock: Path, pid: int, timeout: float) -> None:
    if pid <= 0:
        fix = "Run `moorage down` there, with --data and its path to this directory"
        raise ExternalError(str(data), "is in use in another container or host", fix)
    with contextlib.suppress(ProcessLookupError), open(pidfd_open(pid), "rb") as process:
        # The descriptor stays bound to one process. It is the machine only if that PID still holds the lock now.
        if holder_of(lock, State.RUNNING) != pid:
            return
        pidfd_send_signal(process.fileno(), signal.SIGTERM)
        if not select.select([process], [], [], timeout)[0]:
            fix = f"It continues to stop. Run `moorage down {data_flag(data)}` again to wait longer"
            raise RefusedError(str(data), f"process {pid} has not stopped after {timeout:g} s", fix)


async def _stop_pods(pods: Sequence[Path]) -> None:
    await asyncio.gather(*(stop_orphans(pod, as_failed=True) for pod in pods))
