"""A container's state across restarts, including its restart backoff."""

import shutil
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path

from moorage.core.meta import JsonObject
from moorage.node.options import NodeOptions
from moorage.node.pods.container import Exit, Run, adopt, is_supervised, read_exit, read_running
from moorage.node.pods.probes import Prober
from moorage.node.pods.state_files import read_state
from moorage.node.pods.status import CREATING, ContainerStatus
from moorage.process.files import create_directory
from moorage.runtime.failures.pod_failures import NODE_SHUTDOWN

_MESSAGE_LIMIT = 4096
_KEPT_RUNS = 2
_START_ERROR = 128
_SHUTDOWN_MARKER = "node-shutdown"


@dataclass(slots=True)
class ContainerRecord:
    """One container. `attempt`: number of the current or last run, -1 before the first."""

    container: JsonObject
    folder: Path
    attempt: int = -1
    run: Run | None = None
    last: JsonObject = field(default_factory=dict)
    waiting: JsonObject = field(default_factory=lambda: CREATING)
    image: str = ""
    prober: Prober | None = None
    not_before: float = 0.0
    failures: int = 0
    noted: bool = True

    @classmethod
    async def load(cls, container: JsonObject, folder: Path) -> ContainerRecord:
        """Load the state from disk, and adopt a run that is still alive."""
        record = cls(container, folder)
        attempts = _attempts(folder)
        if not attempts:
            return record
        record.attempt = attempts[-1]
        if len(attempts) > 1:
            record.last = _terminated(folder / str(attempts[-2]), container)
        if (record.run_folder / "spec.json").exists() or is_supervised(record.run_folder):
            record.run = await adopt(record.run_folder)
        else:
            record.attempt -= 1  # the node died before anything was started
            shutil.rmtree(folder / str(attempts[-1]))
        return record

    @property
    def name(self) -> str:
        return str(self.container["name"])

    @property
    def run_folder(self) -> Path:
        return self.folder / str(self.attempt)

    @property
    def running(self) -> bool:
        return self.run is not None and not self.run.ended.is_set()

    @property
    def exit(self) -> Exit | None:
        """How the current run ended; None while it runs or before the first."""
        return self.run.exit if self.run is not None else None

    @property
    def was_started(self) -> bool:
        return self.run is not None

    def begin(self) -> Path:
        """Advance to the next attempt and prune old ones. Returns its directory without creating it."""
        if self.run is not None:
            self.last = _terminated(self.run_folder, self.container)
        self.attempt += 1
        old = self.attempt - _KEPT_RUNS
        if old >= 0:
            shutil.rmtree(self.folder / str(old), ignore_errors=True)
        create_directory(self.folder, 0o700)
        return self.run_folder

    def note_exit(self, now: float, options: NodeOptions) -> None:
        """Update the restart backoff after an exit."""
        if self.noted:
            return
        self.noted = True
        if self.exit is not None and _seconds(self.exit) >= options.steady_after:
            self.failures = 0
        self.not_before = now + options.restart_backoff.delay(self.failures - 1, 0.0) if self.failures else now
        self.failures += 1

    def note_shutdown(self) -> None:
        """Record that the run ended because the node stopped, so that its exit code is not taken for a crash."""
        with suppress(OSError):  # a full disk must not fail the stop
            (self.run_folder / _SHUTDOWN_MARKER).touch()

    def observed(self, *, restarting: bool) -> ContainerStatus:
        """Build the container's status. `restarting` means that it has exited and will restart."""
        base = {"restarts": max(self.attempt, 0), "image_id": self.image}
        if self.run is None:
            return ContainerStatus(self.waiting, **base)  # type: ignore[arg-type]
        identity = f"bwrap://{self.run.running.pid}-{self.run.running.ticks}" if self.run.running else ""
        if self.running:
            started_at = self.run.running.started_at if self.run.running else ""
            prober = self.prober
            return ContainerStatus(
                {"running": {"startedAt": _seconds_of(started_at)}},
                self.last,
                ready=prober is not None and prober.ready,
                started=prober is not None and prober.started,
                container_id=identity,
                **base,  # type: ignore[arg-type]
            )
        ended = _terminated(self.run_folder, self.container)
        if restarting and self.waiting is not CREATING:
            return ContainerStatus(self.waiting, ended, container_id=identity, **base)  # type: ignore[arg-type]
        return ContainerStatus(ended, self.last, container_id=identity, **base)  # type: ignore[arg-type]


def _attempts(folder: Path) -> list[int]:
    return sorted(int(entry.name) for entry in folder.glob("[0-9]*")) if folder.is_dir() else []


def _seconds_of(stamp: str) -> str:
    """Truncate a nanosecond timestamp to whole seconds."""
    return stamp[:19] + "Z" if stamp else stamp


def _seconds(ended: Exit) -> float:
    return (_time(ended.finished_at) - _time(ended.started_at)).total_seconds()


def _time(stamp: str) -> datetime:
    return datetime.strptime(stamp[:19], "%Y-%m-%dT%H:%M:%S").replace(tzinfo=UTC)


def _terminated(folder: Path, container: JsonObject) -> JsonObject:
    """The `terminated` state of a run that ended."""
    ended, running = read_exit(folder), read_running(folder)
    if ended is None:
        started = _seconds_of(running.started_at) if running else None
        lost = {"exitCode": 137, "reason": "ContainerStatusUnknown", "startedAt": started}
        output = _last_line(folder / "shim.log")
        return {"terminated": {**lost, "message": f"the supervisor ended: {output}"} if output else lost}
    state: JsonObject = {
        "exitCode": _START_ERROR if ended.start_error else ended.code,
        "reason": _reason(folder, ended),
        "startedAt": _seconds_of(ended.started_at),
        "finishedAt": _seconds_of(ended.finished_at),
    }
    if running is not None:
        state["containerID"] = f"bwrap://{running.pid}-{running.ticks}"
    if ended.code > 128:
        state["signal"] = ended.code - 128
    if message := ended.start_error or _message(folder, container, ended):
        state["message"] = message
    return {"terminated": state}


def _reason(folder: Path, ended: Exit) -> str:
    if ended.start_error:
        return "StartError"
    if ended.out_of_memory:
        return "OOMKilled"
    if ended.code == 0:
        return "Completed"
    return NODE_SHUTDOWN if (folder / _SHUTDOWN_MARKER).exists() else "Error"


def _message(folder: Path, container: JsonObject, ended: Exit) -> str:
    """Return the termination message, or the log tail under FallbackToLogsOnError."""
    try:
        with (folder / "termination-log").open("rb") as output:
            text = output.read(_MESSAGE_LIMIT).decode(errors="replace")
    except OSError:
        text = ""
    fallback = container.get("terminationMessagePolicy") == "FallbackToLogsOnError"
    if text or not fallback or ended.code == 0:
        return text
    return _log_end(folder)


def _last_line(path: Path) -> str:
    try:
        lines = path.read_bytes()[-_MESSAGE_LIMIT:].decode(errors="replace").split("\n")
    except OSError:
        return ""
    return next((line for line in reversed(lines) if line.strip()), "")


def _log_end(folder: Path) -> str:
    spec = read_state(folder / "spec.json")
    if spec is None:
        return ""
    try:
        path = Path(spec["log"]["path"])
        lines = path.read_bytes()[-2048:].decode(errors="replace").splitlines()[-80:]
    except OSError, ValueError:
        return ""
    return "\n".join(line.split(" ", 3)[3] for line in lines if line.count(" ") >= 3)
