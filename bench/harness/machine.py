"""Read facts about this machine and its processes from /proc and package metadata."""

import os
import platform
import subprocess
import time
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path

from moorage import __version__


def cpu_seconds(pid: int) -> float:
    """Return the user and system CPU time of a process, including all its threads."""
    # This is the ID that clock_getcpuclockid returns on Linux. /proc counts in steps of 10 ms, too coarse for a short run.
    return time.clock_gettime(~pid << 3 | 2)


def rss_mib(pid: int, *, peak: bool = False) -> float:
    """Return a process's current or peak resident memory."""
    for line in Path(f"/proc/{pid}/status").read_text().splitlines():
        if line.startswith("VmHWM:" if peak else "VmRSS:"):
            return int(line.split()[1]) / 1024
    return 0.0


def facts(folder: Path) -> list[str]:
    """Describe the machine for the report. `folder` identifies the disk that was written to."""
    model = next(
        (line.split(":", 1)[1].strip() for line in _lines("/proc/cpuinfo") if line.startswith("model name")), "?"
    )
    memory = int(next(line for line in _lines("/proc/meminfo") if line.startswith("MemTotal")).split()[1]) / 1024**2
    load = ", ".join(f"{value:.1f}" for value in os.getloadavg())
    packages = ", ".join(f"{name} {_version(name)}" for name in ("aiohttp", "uvloop", "pydantic-core", "kopf"))
    return [
        f"Machine: {os.cpu_count()} cores of {model}, {memory:.0f} GiB, {platform.system()} {platform.release()}, "
        f"{_filesystem(folder)}; load at the end {load} (1, 5, 15 minutes)",
        f"Versions: moorage {__version__} ({_commit()}), Python {platform.python_version()}, {packages}",
        "Peers: kube-apiserver 1.34.3 with etcd 3.5.21 (fsync on, same disk), Keystone 30, Ory Hydra 2.3.0 on PostgreSQL, "
        "controller-runtime 0.25.3",
    ]


def _version(name: str) -> str:
    try:
        return version(name)
    except PackageNotFoundError:
        return "(not installed here)"


def _lines(path: str) -> list[str]:
    return Path(path).read_text().splitlines()


def _filesystem(folder: Path) -> str:
    done = subprocess.run(["stat", "-f", "-c", "%T", str(folder)], capture_output=True, text=True, check=False)
    return f"filesystem {done.stdout.strip() or 'unknown'}"


def _commit() -> str:
    root = Path(__file__).parents[2]
    done = subprocess.run(
        ["git", "-C", str(root), "rev-parse", "--short", "HEAD"], capture_output=True, text=True, check=False
    )
    return f"commit {done.stdout.strip() or 'unknown'}"
