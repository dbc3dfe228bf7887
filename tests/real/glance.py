"""An unmodified Glance with a file store, and the `openstack` command, from a cached environment of their own."""

from __future__ import annotations

import fcntl
import hashlib
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.real.ports import free_port
from tests.real.process import Command, running

from moorage.node.images.store import default_cache

ROOT = Path(__file__).resolve().parents[2]
LOCK = ROOT / "locks" / "glance.txt"
UV = ROOT / ".tools" / "bin" / "uv"
DATABASE = "[database]\nconnection = sqlite:///{folder}/glance.db\n"
CONF = """\
[DEFAULT]
use_stderr = true
enabled_backends = local:file
image_cache_dir = {folder}/cache
image_cache_driver = sqlite
[glance_store]
default_backend = local
[local]
filesystem_store_datadir = {folder}/images
[os_glance_staging_store]
filesystem_store_datadir = {folder}/staging
[os_glance_tasks_store]
filesystem_store_datadir = {folder}/tasks
[oslo_concurrency]
lock_path = {folder}
[paste_deploy]
flavor = keystone
config_file = {venv}/etc/glance/glance-api-paste.ini
[keystone_authtoken]
"""


def _run(*argv: str | Path) -> None:
    result = subprocess.run(argv, capture_output=True, text=True, check=False)
    if result.returncode:
        raise RuntimeError(f"{argv[0]} exited with {result.returncode}\n{result.stderr[-3000:]}")


def environment() -> Path:
    """The virtual environment for the current lock, with a migrated database to copy. Built on first use."""
    python = Path(sys.executable).resolve()
    digest = hashlib.sha256(LOCK.read_bytes() + bytes(python)).hexdigest()[:12]
    venv = default_cache().with_name(f"glance-{digest}")
    venv.parent.mkdir(parents=True, exist_ok=True)
    with venv.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (venv / ".ready").exists():
            shutil.rmtree(venv, ignore_errors=True)
            _run(UV, "venv", "--python", python, venv)
            _run(UV, "pip", "sync", "--python", venv, "--require-hashes", LOCK)
            (venv / "manage.conf").write_text(DATABASE.format(folder=venv))
            _run(venv / "bin" / "glance-manage", "--config-file", venv / "manage.conf", "db_sync")
            (venv / ".ready").touch()
    return venv


@dataclass(frozen=True)
class OpenStackClient:
    """The `openstack` command with this checkout's moorage-auth, isolated from the developer's clouds.yaml and OS_*."""

    program: Path
    folder: Path

    @classmethod
    def install(cls, folder: Path) -> OpenStackClient:
        """Install the plugin under `folder`, because checkouts share the cached environment."""
        venv = environment()
        options = ("--python", venv, "--target", folder / "plugins", "--no-deps", "--no-build-isolation", "--no-cache")
        _run(UV, "pip", "install", *options, ROOT / "packages" / "moorage-auth")
        return cls(venv / "bin" / "openstack", folder)

    @property
    def variables(self) -> dict[str, str]:
        return {"PYTHONPATH": str(self.folder / "plugins"), "OS_CLIENT_CONFIG_FILE": str(self.folder / "clouds.yaml")}

    def run(self, *arguments: str, **variables: str) -> subprocess.CompletedProcess[str]:
        env = {"PATH": os.defpath, "HOME": str(self.folder), **self.variables, **variables}
        argv = [self.program, *arguments]
        return subprocess.run(argv, env=env, cwd=self.folder, capture_output=True, text=True, check=False)


@contextmanager
def glance(folder: Path, authtoken: Mapping[str, object]) -> Iterator[str]:
    """Serve Glance with its stock pipeline and these `[keystone_authtoken]` options, and yield its URL."""
    venv, port = environment(), free_port()
    folder.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(venv / "glance.db", folder / "glance.db")
    options = "".join(f"{name} = {value}\n" for name, value in authtoken.items())
    (folder / "glance-api.conf").write_text((DATABASE + CONF).format(folder=folder, venv=venv) + options)
    argv = [str(venv / "bin" / "gunicorn"), "--bind", f"127.0.0.1:{port}", "--preload", "glance.wsgi.api:application"]
    env = {"PATH": os.defpath, "HOME": str(folder), "OS_GLANCE_CONFIG_DIR": str(folder)}
    with running(Command("glance", argv, folder, env, signal.SIGINT), port=port, limit=180):
        yield f"http://127.0.0.1:{port}"
