"""Cached virtual environments for released OpenStack services, one per lock file."""

import fcntl
import hashlib
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

from moorage.node.images.store import default_cache

ROOT = Path(__file__).resolve().parents[2]
UV = ROOT / ".tools" / "bin" / "uv"
SYSTEM_PYTHON = Path("/usr/bin/python3")
"""OpenStack's services run on Debian's Python, because they do not support Moorage's yet."""


def run(*argv: str | Path) -> None:
    result = subprocess.run(argv, capture_output=True, text=True, check=False)
    if result.returncode:
        raise RuntimeError(f"{argv[0]} exited with {result.returncode}\n{result.stderr[-3000:]}")


def environment(lock: Path, prepare: Callable[[Path], None] = lambda _: None) -> Path:
    """The environment for the current content of `lock`. The first use builds it and passes it to `prepare`."""
    python = SYSTEM_PYTHON.resolve()

    def build(venv: Path) -> None:
        run(UV, "venv", "--python", python, venv)
        run(UV, "pip", "sync", "--python", venv, "--require-hashes", lock)
        prepare(venv)

    return cached_folder(lock.stem, lock.read_bytes() + bytes(python), build)


def cached_folder(name: str, inputs: bytes, build: Callable[[Path], None]) -> Path:
    """A folder in the cache, which `build` creates once for these inputs."""
    folder = default_cache().with_name(f"{name}-{hashlib.sha256(inputs).hexdigest()[:12]}")
    folder.parent.mkdir(parents=True, exist_ok=True)

    with folder.with_name(f"{folder.name}.lock").open("w") as guard:
        fcntl.flock(guard, fcntl.LOCK_EX)
        if not (folder / ".ready").exists():
            shutil.rmtree(folder, ignore_errors=True)
            build(folder)
            (folder / ".ready").touch()
    return folder


def install_moorage_auth(venv: Path, target: Path) -> Path:
    """Install this checkout's moorage-auth in `target`, for PYTHONPATH, because checkouts share the environment.

    The environment's lock must include hatchling.
    """
    options = ("--python", venv, "--target", target, "--no-deps", "--no-build-isolation", "--no-cache")
    run(UV, "pip", "install", *options, ROOT / "packages" / "moorage-auth")
    return target
