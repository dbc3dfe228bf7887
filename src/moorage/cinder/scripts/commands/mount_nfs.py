"""Keep NFS exports mounted until SIGTERM. This is the only privileged container of a pod.

Usage: mount_nfs.py [--list LIST_FILE BASE_DIRECTORY ERROR_DIRECTORY] [SHARE DIRECTORY OPTIONS ERROR_FILE]

The last arguments are the pod's own export. LIST_FILE is a JSON object with the mount options of other exports by
share, and may change at any time. Each export's last mount error is written to a file, which the monitor reports.
"""

from __future__ import annotations

import errno
import hashlib
import json
import os
import re
import signal
import subprocess
import sys
import threading
from pathlib import Path

INTERVAL = 5
MOUNT_TIMEOUT = 25
SHARE = re.compile(r"[A-Za-z0-9.-]+:/[!-~]*")


def is_mounted(directory: str) -> bool:
    """Read the mount table, because `stat` would block while the server is down."""
    return any(line.split()[1] == directory for line in Path("/proc/mounts").read_text().splitlines())


def is_stale(directory: str) -> bool:
    try:
        os.statvfs(directory)
    except OSError as error:
        return error.errno == errno.ESTALE
    return False


def mount(share: str, directory: str, options: str) -> str:
    """Mount the export and return "", or return the error."""
    # Read-only for Cinder, so that it can never store volumes in the bare directory.
    os.makedirs(directory, mode=0o555, exist_ok=True)
    # Without retry=0, mount.nfs keeps trying for two minutes before it reports anything.
    command = ["mount", "-t", "nfs", "-o", f"retry=0,{options}".rstrip(","), "--", share, directory]
    with subprocess.Popen(  # noqa: S603 - no shell
        command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True
    ) as process:
        try:
            output, _ = process.communicate(timeout=MOUNT_TIMEOUT)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            return f"timed out after {MOUNT_TIMEOUT} s"
    return "" if is_mounted(directory) else " ".join(output.split()) or f"mount exited with {process.returncode}"


def unmount(directory: str) -> None:
    """Open files stay usable, so a copy that is under way can finish."""
    if is_mounted(directory):
        subprocess.run(["umount", "--lazy", "--no-canonicalize", "--internal-only", directory], check=False)  # noqa: S603, S607


class Export:
    """Keeps one export mounted from a thread of its own, so that a server that hangs delays no other."""

    def __init__(self, share: str, directory: str, options: str, error_file: str, label: str = "") -> None:
        self.share, self.directory, self.options = share, directory, options
        self._error_file, self._label = Path(error_file), label
        self._released, self._mounting = threading.Event(), threading.Lock()
        threading.Thread(target=self._keep_mounted, daemon=True).start()

    def _keep_mounted(self) -> None:
        last_error = ""
        while True:
            stale = is_mounted(self.directory) and is_stale(self.directory)
            with self._mounting:
                if self._released.is_set():
                    return
                if stale:
                    unmount(self.directory)
                try:
                    error = "" if is_mounted(self.directory) else mount(self.share, self.directory, self.options)
                except OSError as failure:
                    error = str(failure)
                if error != last_error or not error:
                    self._report(error)
            last_error = error
            self._released.wait(INTERVAL)

    def _report(self, error: str) -> None:
        if not error:
            self._error_file.unlink(missing_ok=True)
            return
        print(self._label + error, file=sys.stderr, flush=True)
        self._error_file.with_suffix(".new").write_text(self._label + error)
        self._error_file.with_suffix(".new").rename(self._error_file)

    def release(self) -> None:
        self._released.set()
        with self._mounting:
            unmount(self.directory)
            self._report("")


def release_all(exports: list[Export]) -> None:
    threads = [threading.Thread(target=export.release) for export in exports]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def follow_list(exports: dict[str, Export], own: str, list_file: str, base: str, errors: str) -> None:
    """Mount what was added to the list, and unmount what was removed or has other options."""
    try:
        listed = json.loads(Path(list_file).read_text())
    except (OSError, ValueError):
        return  # the kubelet has not delivered it yet
    gone = [share for share, export in exports.items() if share != own and listed.get(share) != export.options]
    release_all([exports.pop(share) for share in gone])
    for share, options in listed.items():
        if share not in exports and SHARE.fullmatch(share):
            name = hashlib.md5(share.encode(), usedforsecurity=False).hexdigest()  # as os-brick names it
            exports[share] = Export(share, f"{base}/{name}", options, f"{errors}/{name}.other", f"{share}: ")


def main(*arguments: str) -> None:
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    listing, own = (arguments[1:4], arguments[4:]) if arguments[0] == "--list" else ((), arguments)
    exports = {own[0]: Export(*own)} if own else {}
    while not stop.is_set():
        if listing:
            follow_list(exports, own[0] if own else "", *listing)
        stop.wait(INTERVAL)
    release_all(list(exports.values()))
    if listing:  # a sidecar that crashed may have left exports that are no longer listed
        for name in os.listdir(listing[1]):
            unmount(f"{listing[1]}/{name}")


if __name__ == "__main__":
    main(*sys.argv[1:])
