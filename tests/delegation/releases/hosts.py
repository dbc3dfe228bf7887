"""The supported OpenStack releases, and Python environments like those of their services.

`pins/RELEASE.txt` lists the versions that matter to moorage-auth. `locks/RELEASE.txt` adds Keystone and all indirect
dependencies. `lock.sh` writes it, and fails if a pin differs from the release's upper constraints.
"""

from __future__ import annotations

import fcntl
import hashlib
import shutil
import tomllib
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from tests.real.environments import SYSTEM_PYTHON
from tests.real.wheels import run, user_environment
from uv import find_uv_bin

from moorage.node.images.store import default_cache

HERE = Path(__file__).parent
ROOT = HERE.parents[2]
AUTH = ROOT / "packages/moorage-auth"
_ALL_EXTRAS = tomllib.loads((AUTH / "pyproject.toml").read_text())["project"]["optional-dependencies"]
EXTRAS = tuple(name for name in _ALL_EXTRAS if name != "horizon")
"""The extras for API services. The panel is installed only beside Horizon, and tests/delegation/horizon covers it."""
AUTH_TESTS = ROOT / "tests/delegation/integrations"
SELF_CONTAINED_TESTS = (
    "test_plugins.py",
    "test_trustee.py",
    "test_filter.py",
    "test_workload_client.py",
    "check_swift_store.py",
)
"""Tests of moorage-auth that need no real server, and so run in any environment."""


@dataclass(frozen=True)
class Release:
    name: str
    keystone: str
    python: str
    """The version that the acceptance tests run on."""
    other_pythons: tuple[str, ...]
    """Versions for which the pins are only resolved."""

    def __str__(self) -> str:
        return self.name

    @property
    def pins(self) -> Path:
        return HERE / "pins" / f"{self.name}.txt"

    @property
    def lock(self) -> Path:
        return HERE / "locks" / f"{self.name}.txt"

    def create_environment(self, venv: Path) -> None:
        run(find_uv_bin(), "venv", "--python", conda_python(self.python), venv)
        run(find_uv_bin(), "pip", "sync", "--python", venv, "--require-hashes", self.lock)

    def keystone_packages(self) -> Path:
        """The release's packages for the Python of Keystone's image on Debian 12."""

        def install(folder: Path) -> None:
            options = ("--python", SYSTEM_PYTHON, "--python-version", "3.11", "--compile-bytecode")
            run(find_uv_bin(), "pip", "sync", *options, "--target", folder, "--require-hashes", self.lock)

        return _cached(f"openstack-{self.name}-{hashlib.sha256(self.lock.read_bytes()).hexdigest()[:12]}", install)


RELEASES = (
    Release("2024.1", "25.0.0", "3.9", ("3.11",)),
    Release("2024.2", "26.0.0", "3.9", ("3.12",)),
    Release("2025.1", "27.0.0", "3.9", ("3.12",)),
    Release("2025.2", "28.0.1", "3.10", ("3.12",)),
    Release("2026.1", "29.0.0", "3.10", ("3.13",)),
    Release("2026.2", "30.0.0", "3.12", ("3.11", "3.13")),
)


def run_self_contained_tests(venv: Path, folder: Path) -> None:
    """Install the test tools into `folder`, so that they change nothing in the environment, and run the tests."""
    pins = run(find_uv_bin(), "pip", "freeze", "--quiet", "--python", venv).splitlines()
    (folder / "pins.txt").write_text("\n".join(pin for pin in pins if "==" in pin))
    tools = ("pytest", "pytest-asyncio", "pytest-timeout", "pytest-xdist", "time-machine", "joserfc")
    target = ("--target", folder / "tools", "--constraint", folder / "pins.txt")
    run(find_uv_bin(), "pip", "install", "--python", venv, *target, *tools)

    options = ("--confcutdir", AUTH_TESTS, "-p", "tests.delegation.releases.older_python", "-p", "no:cacheprovider")
    files = [AUTH_TESTS / name for name in SELF_CONTAINED_TESTS]
    environment = user_environment() | {"PYTHONPATH": str(folder / "tools")}
    run(venv / "bin/python", "-m", "pytest", *options, "-W", "ignore", *files, cwd=ROOT, env=environment)


def conda_python(version: str) -> Path:
    def install(folder: Path) -> None:
        assert shutil.which("micromamba"), f"Python {version} comes from conda-forge; install micromamba"
        run("micromamba", "create", "-y", "-p", folder, "--override-channels", "-c", "conda-forge", f"python={version}")

    return _cached(f"conda-python-{version}", install) / "bin/python"


def _cached(name: str, install: Callable[[Path], None]) -> Path:
    folder = default_cache().with_name(name)
    folder.parent.mkdir(parents=True, exist_ok=True)
    with folder.with_name(f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / ".ready").exists():
            shutil.rmtree(folder, ignore_errors=True)
            install(folder)
            (folder / ".ready").touch()
    return folder
