"""Start one-machine mode in the background."""

import os
import subprocess
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from moorage.app.backup.unfinished import refuse_unfinished_restore
from moorage.app.machine.data_lock import data_flag, prepare_data
from moorage.app.machine.remembered_options import OptionValues, remembered_options
from moorage.app.machine.state import State, process_in
from moorage.core.errors import StorageError

LOG = "up.log"
_POLL_INTERVAL = 0.05
_NOT_RELAYED = ("{", "kubeconfig: ")
"""Structured log lines, and the line that the caller prints itself."""


def start_detached(
    data: Path, argv: Sequence[str], relay: Callable[[str], None], desired: OptionValues | None = None
) -> int:
    """Run `argv` unless a machine is already running, and wait until the machine is ready.

    `relay` receives its warnings and errors. Returns 0, or the exit status of a start that failed.
    `desired` has the options that `argv` sets or clears.
    """
    prepare_data(data)
    refuse_unfinished_restore(data)  # before the log is created, which a restore would not accept
    while process_in(data, State.RUNNING) is not None:  # it may also be starting or stopping
        if process_in(data, State.READY) is not None:
            relay(_already_running(data, desired or {}))
            return 0
        time.sleep(_POLL_INTERVAL)

    with (
        open(data / LOG, "ab", opener=lambda path, flags: os.open(path, flags, 0o600)) as log,
        (data / LOG).open(errors="replace") as output,
    ):
        output.seek(0, os.SEEK_END)
        child = subprocess.Popen(  # noqa: S603 - this program
            argv, cwd="/", stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
        )
        while True:
            # If another start has won the race for the directory, its result counts.
            failed = child.poll() is not None and process_in(data, State.RUNNING) is None
            ready_pid = process_in(data, State.READY)

            for line in output.readlines():
                if not line.startswith(_NOT_RELAYED):
                    relay(line.rstrip("\n"))

            if ready_pid is not None:
                if ready_pid != child.pid:  # a slow loser would start the machine again after `down`
                    child.terminate()
                    child.wait()
                return 0
            if failed:
                relay(f"error: the machine stopped before it was ready (status {child.returncode}). See {data / LOG}")
                return child.returncode if child.returncode > 0 else 3
            time.sleep(_POLL_INTERVAL)


def _already_running(data: Path, desired: OptionValues) -> str:
    try:
        running = remembered_options(data).reused
        kept = [name for name, values in desired.items() if set(filter(None, values)) != set(running.get(name, ()))]
    except StorageError:
        kept = [*desired]

    if not kept:
        return "already running"
    return (
        f"warning: the machine is already running, so --{', --'.join(sorted(kept))} did not change\n"
        f"Run `moorage down {data_flag(data)}`, then repeat this command"
    )
