"""An unmodified Heat with its own MariaDB and RabbitMQ, from a cached environment."""

import os
import signal
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path

from tests.real import environments
from tests.real.database import NAME, USER, Database
from tests.real.mariadb import mariadb
from tests.real.ports import free_port, holds
from tests.real.process import Command, Process, running
from tests.real.rabbitmq import rabbitmq

LOCK = environments.ROOT / "locks" / "heat.txt"
OLDER_LOCKS = {series: LOCK.with_stem(f"heat-{series}") for series in ("25", "26")}
CONF = """\
[DEFAULT]
use_stderr = true
transport_url = {transport_url}
auth_encryption_key = {key}
environment_dir = {folder}/environment.d
template_dir = {folder}/templates
plugin_dirs = {folder}/plugins
rpc_response_timeout = 180
graceful_shutdown_timeout = 2
[database]
connection = mysql+pymysql://{user}:{database.password}@127.0.0.1:{database.port}/{name}
[paste_deploy]
api_paste_config = {venv}/etc/heat/api-paste.ini
"""
# Heat's WSGI modules parse the command line, so gunicorn must read its own arguments first.
GUNICORN = """\
import sys
from gunicorn.app.wsgiapp import WSGIApplication
server, sys.argv[1:] = WSGIApplication(), ["--config-dir", "conf"]
server.run()
"""


def environment() -> Path:
    return environments.environment(LOCK)


class Heat:
    """Reads every file that `configure` wrote, in the order of their names. `plugins` holds moorage-auth."""

    database: Database

    def __init__(self, folder: Path, plugins: Path, lock: Path = LOCK) -> None:
        self.folder, self.venv = folder, environments.environment(lock)
        self.ports = {"api": free_port(), "cfn": free_port()}
        self.variables = {"PATH": os.defpath, "HOME": str(folder), "PYTHONPATH": str(plugins)}
        self.processes = ExitStack()
        (folder / "conf").mkdir(parents=True)

    def configure(self, name: str, text: str) -> None:
        (self.folder / "conf" / f"{name}.conf").write_text(text)

    @property
    def engine(self) -> Command:
        argv = [str(self.venv / "bin" / "heat-engine"), "--config-dir", "conf"]
        return Command("heat-engine", argv, self.folder, self.variables)

    def start(self, workers: int = 1) -> None:
        """Start or restart the engine and both APIs, side by side."""
        self.processes.close()
        self.database.sql(f"DELETE FROM {NAME}.service")
        self.configure("0-workers", f"[DEFAULT]\nnum_engine_workers = {workers}\n")
        engine = self.processes.enter_context(running(self.engine))
        for name, server in [(name, self._start_api(name)) for name in self.ports]:
            server.wait_until(partial(holds, server.pid, self.ports[name]), limit=180)
        # Each worker registers itself once its RPC servers run.
        engine.wait_until(lambda: int(self.database.sql(f"SELECT COUNT(*) FROM {NAME}.service")) == workers, limit=180)

    def _start_api(self, name: str) -> Process:
        argv = [str(self.venv / "bin" / "python"), "-c", GUNICORN, "--bind", f"127.0.0.1:{self.ports[name]}"]
        argv += ["--threads", "4", "--timeout", "300", "--keep-alive", "0", f"heat.wsgi.{name}:application"]
        command = Command(f"heat-{name}", argv, self.folder, self.variables, signal.SIGINT)
        return self.processes.enter_context(running(command))


@contextmanager
def heat(folder: Path, plugins: Path, lock: Path = LOCK) -> Iterator[Heat]:
    """Serve the message queue and a migrated database. The caller adds its configuration and calls `start`."""
    service = Heat(folder, plugins, lock)
    with ExitStack() as stack:
        with ThreadPoolExecutor(1) as executor:
            queue = executor.submit(stack.enter_context, rabbitmq(folder / "rabbitmq"))
            service.database = database = stack.enter_context(mariadb(folder / "mariadb"))
            conf = partial(
                CONF.format, folder=folder, venv=service.venv, database=database, user=USER, name=NAME, key="k" * 32
            )
            service.configure("0-base", conf(transport_url="fake://"))
            environments.run(service.venv / "bin" / "heat-manage", "--config-dir", folder / "conf", "db_sync")
            service.configure("0-base", conf(transport_url=queue.result().transport_url))
        with service.processes:
            yield service
