"""Build the wheels, and run programs as a user who has no checkout."""

import os
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path

from uv import find_uv_bin


def run(*argv: str | Path, cwd: Path | None = None, env: Mapping[str, str] | None = None) -> str:
    """Return the standard output of a command that must succeed."""
    result = subprocess.run(argv, cwd=cwd, env=env, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def build_wheel(project: Path, folder: Path) -> Path:
    run(find_uv_bin(), "build", "--wheel", "--python", sys.executable, "--out-dir", folder, project)
    return next(folder.glob("*.whl"))


def user_environment() -> dict[str, str]:
    """This process's environment, with no uv, checkout or cloud on any path."""
    ours = ("PYTHON", "VIRTUAL_ENV", "KUBECONFIG", "OS_")
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(ours)}
    return inherited | {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}
