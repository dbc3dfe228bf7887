"""An unmodified Glance with a file store, and the `openstack` command, from a cached environment of their own."""

import os
import shutil
import signal
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.real import environments
from tests.real.environments import ROOT
from tests.real.ports import free_port
from tests.real.process import Command, running

LOCK = ROOT / "locks" / "glance.txt"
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


def migrate(venv: Path) -> None:
    """Leave a migrated database in the environment, for each Glance to copy."""
    (venv / "manage.conf").write_text(DATABASE.format(folder=venv))
    environments.run(venv / "bin" / "glance-manage", "--config-file", venv / "manage.conf", "db_sync")


def environment() -> Path:
    return environments.environment(LOCK, migrate)


@dataclass(frozen=True)
class OpenStackClient:
    """The `openstack` command with this checkout's moorage-auth, isolated from the developer's clouds.yaml and OS_*."""

    program: Path
    folder: Path

    @classmethod
    def install(cls, folder: Path, venv: Path | None = None) -> OpenStackClient:
        venv = venv or environment()
        environments.install_moorage_auth(venv, folder / "plugins")
        return cls(venv / "bin" / "openstack", folder)

    @property
    def variables(self) -> dict[str, str]:
        return {"PYTHONPATH": str(self.folder / "plugins"), "OS_CLIENT_CONFIG_FILE": str(self.folder / "clouds.yaml")}

    def run(self, *arguments: str, **variables: str) -> subprocess.CompletedProcess[str]:
        env = {"PATH": os.defpath, "HOME": str(self.folder), **self.variables, **variables}
        argv = [self.program, *arguments]
        return subprocess.run(argv, env=env, cwd=self.folder, capture_output=True, text=True, check=False)


@contextmanager
def glance(folder: Path, authtoken: Mapping[str, object], conf: str = "", **variables: str) -> Iterator[str]:
    """Serve Glance with its stock pipeline and these `[keystone_authtoken]` options, and yield its URL.

    `conf` adds lines to glance-api.conf, including section headers. `variables` are added to the environment.
    """
    venv, port = environment(), free_port()
    folder.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(venv / "glance.db", folder / "glance.db")
    options = "".join(f"{name} = {value}\n" for name, value in authtoken.items())
    (folder / "glance-api.conf").write_text((DATABASE + CONF).format(folder=folder, venv=venv) + options + conf)
    argv = [str(venv / "bin" / "gunicorn"), "--bind", f"127.0.0.1:{port}", "--preload", "glance.wsgi.api:application"]
    env = {"PATH": os.defpath, "HOME": str(folder), "OS_GLANCE_CONFIG_DIR": str(folder), **variables}
    with running(Command("glance", argv, folder, env, signal.SIGINT), port=port, limit=180):
        yield f"http://127.0.0.1:{port}"
