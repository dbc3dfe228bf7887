"""Enforce container resource limits with cgroup v2. Without a writable hierarchy, pods run unlimited."""

import contextlib
from dataclasses import dataclass
from pathlib import Path

from moorage.core.meta import JsonObject
from moorage.core.quantity import parse_quantity

_PERIOD = 100_000
_PROCESSES = 4096
_CONTROLLERS = ("cpu", "memory", "pids")


@dataclass(frozen=True, slots=True)
class Cgroups:
    """The parent cgroup of all pods. If `base` is None, `reason` explains why."""

    base: Path | None
    reason: str = ""

    @classmethod
    def detect(cls, root: Path = Path("/sys/fs/cgroup"), name: str = "moorage") -> Cgroups:
        """Check whether limits can be set, and create the parent cgroup."""
        controllers = root / "cgroup.controllers"
        if not controllers.exists():
            return cls(None, f"{root} is not a cgroup v2 hierarchy")
        missing = {"cpu", "memory"} - set(controllers.read_text().split())
        if missing:
            return cls(None, f"cgroup v2 lacks the controllers {', '.join(sorted(missing))}")
        base = root / name
        try:
            base.mkdir(exist_ok=True)
            for folder in (root, base):
                _enable(folder)
        except OSError as error:
            return cls(None, f"{base}: {error.strerror}")
        return cls(base)

    def make(self, pod_uid: str, container: str, limits: JsonObject) -> Path | None:
        """Create a container's cgroup, or return None if cgroups are unavailable. Raises OSError."""
        if self.base is None:
            return None
        pod = self.base / pod_uid
        pod.mkdir(exist_ok=True)
        _enable(pod)
        folder = pod / container
        folder.mkdir(exist_ok=True)
        memory = int(parse_quantity(limits["memory"])) if "memory" in limits else None
        cpu = int(parse_quantity(limits["cpu"]) * _PERIOD) if "cpu" in limits else None
        (folder / "memory.max").write_text(str(memory) if memory else "max")
        (folder / "memory.oom.group").write_text("1")
        if (folder / "pids.max").exists():
            (folder / "pids.max").write_text(str(_PROCESSES))
        (folder / "cpu.max").write_text(f"{max(cpu, 1000) if cpu else 'max'} {_PERIOD}")
        return folder

    def remove(self, pod_uid: str) -> None:
        """Remove the cgroups of a pod whose processes have exited."""
        if self.base is None:
            return
        pod = self.base / pod_uid
        for folder in [*pod.glob("*/"), pod]:
            with contextlib.suppress(OSError):
                folder.rmdir()


def _enable(folder: Path) -> None:
    have = set((folder / "cgroup.controllers").read_text().split())
    desired = " ".join(f"+{name}" for name in _CONTROLLERS if name in have)
    (folder / "cgroup.subtree_control").write_text(desired)
