"""Installations outside the checkout that ignore the lock files. `make installed` runs these tests."""

import contextlib
import fcntl
import sys
from dataclasses import dataclass
from pathlib import Path

import pytest
from tests.delegation.releases.hosts import EXTRAS, RELEASES, conda_python
from tests.docs.commands import ROOT
from tests.real.ports import free_port
from tests.real.wheels import build_wheel, run, user_environment
from uv import find_uv_bin

from moorage.node.images.store import default_cache

PROJECTS = {"moorage": ROOT, "moorage-auth": ROOT / "packages/moorage-auth"}


@pytest.fixture(scope="session")
def wheels(tmp_path_factory):
    return {name: build_wheel(project, tmp_path_factory.mktemp("dist")) for name, project in PROJECTS.items()}


@pytest.fixture(scope="session")
def newest(wheels, tmp_path_factory, worker_id):
    """Both wheels, with the dependencies that plain pip chooses today. The workers of one session share it."""
    base = tmp_path_factory.getbasetemp()
    venv = (base if worker_id == "master" else base.parent) / "newest"

    with venv.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (venv / ".ready").exists():
            run(sys.executable, "-m", "venv", venv)
            extras = f"{wheels['moorage-auth']}[{','.join(EXTRAS)}]"
            run(venv / "bin/pip", "install", wheels["moorage"], extras, cwd=venv, env=user_environment())
            (venv / ".ready").touch()
    return venv


def install_lowest(name, wheels, venv, python=sys.executable):
    """Install one distribution and its extras, with each direct dependency at its lower bound."""
    run(find_uv_bin(), "venv", "--python", python, venv)
    install = (find_uv_bin(), "pip", "install", "--compile-bytecode", "--python", venv)
    extras = [f"--extra={extra}" for extra in EXTRAS] if name == "moorage-auth" else ["--all-extras"]
    run(*install, "--resolution", "lowest-direct", *extras, "-r", PROJECTS[name] / "pyproject.toml")
    run(*install, "--no-deps", wheels[name])
    return venv


@pytest.fixture(scope="session")
def lowest(wheels, tmp_path_factory):
    return install_lowest("moorage", wheels, tmp_path_factory.mktemp("lowest"))


@pytest.fixture(scope="session")
def lowest_auth(wheels, tmp_path_factory):
    """On the oldest Python, because the lower bounds have no builds for the newest."""
    python = conda_python(RELEASES[0].python)
    venv = install_lowest("moorage-auth", wheels, tmp_path_factory.mktemp("lowest-auth"), python)

    # The libraries of OpenStack 2024.1 use pkg_resources and an MD5 helper, which later releases of these two removed.
    run(find_uv_bin(), "pip", "install", "--python", venv, "setuptools<81", "oslo.utils<9")
    return venv


@pytest.fixture(params=["newest", pytest.param("lowest", marks=pytest.mark.acceptance)])
def venv(request):
    return request.getfixturevalue(request.param)


@dataclass
class Shell:
    """Runs pasted text in an empty home directory. Only the docs' port is replaced."""

    venv: Path
    home: Path
    port: int

    def __call__(self, text):
        script = text.replace("5000", str(self.port))
        environment = user_environment() | {"HOME": str(self.home), "MOORAGE_CACHE": str(default_cache().parent)}
        environment["PATH"] = f"{self.venv}/bin:{environment['PATH']}"
        return run("bash", "-euo", "pipefail", "-c", script, cwd=self.home, env=environment)


@pytest.fixture
def shell(venv, tmp_path):
    shell = Shell(venv, tmp_path, free_port())
    yield shell
    with contextlib.ExitStack() as stack:
        stack.callback(shell, "moorage down")
        for lock in tmp_path.glob("*/lock"):
            stack.callback(shell, f"moorage down --data {lock.parent.name}")
