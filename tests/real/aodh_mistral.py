"""Unmodified Aodh and Mistral on loopback, from a cached environment that they share."""

import json
import os
import signal
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import ClassVar

from tests.real.environments import ROOT, environment, install_moorage_auth
from tests.real.keystone import PASSWORD
from tests.real.mariadb import MariaDb
from tests.real.ports import free_port
from tests.real.process import Command, running
from tests.real.rabbitmq import RabbitMq

LOCK = ROOT / "locks" / "aodh-mistral.txt"
CONF = """\
[DEFAULT]
use_stderr = true
transport_url = {transport_url}
[database]
connection = mysql+pymysql://{name}:{password}@127.0.0.1:{database_port}/{name}
[keystone_authtoken]
www_authenticate_uri = {keystone_url}
interface = public
{account}
"""
ACCOUNT = """\
auth_type = password
auth_url = {keystone_url}
username = {name}
password = {password}
user_domain_id = default
project_name = service
project_domain_id = default
"""
PUBLISH_EVENT = """\
import sys, uuid
import oslo_messaging
from oslo_config import cfg

cfg.CONF([], project="aodh")
event = {"event_type": sys.argv[1], "message_id": str(uuid.uuid4()), "traits": [["project_id", 1, sys.argv[2]]]}
transport = oslo_messaging.get_notification_transport(cfg.CONF)
oslo_messaging.Notifier(transport, "test", "messagingv2", topics=["alarm.all"]).sample({}, "event", event)
"""


class Service:
    """A service that uses only Keystone, with an account of its own name in the project `service`."""

    name: ClassVar[str]
    wsgi_module: ClassVar[str]
    migration: ClassVar[tuple[str, ...]]
    conf: ClassVar[str]

    def __init__(self, folder: Path, keystone_url: str, database: MariaDb, broker: RabbitMq) -> None:
        self.folder, self.venv, self.port = folder, environment(LOCK), free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.variables = {"PATH": os.defpath, "HOME": str(folder)}
        database.sql(
            f"CREATE DATABASE {self.name} CHARACTER SET utf8mb3;"
            f"GRANT ALL ON {self.name}.* TO '{self.name}'@'%' IDENTIFIED BY '{PASSWORD}'"
        )
        values = {"name": self.name, "password": PASSWORD, "keystone_url": keystone_url, "folder": folder}
        servers = {"transport_url": broker.transport_url, "database_port": database.port}
        self.configure((CONF + self.conf).format(account=ACCOUNT.format(**values), **values, **servers))
        self.run(*self.migration)

    def configure(self, text: str) -> None:
        """Append to the configuration file, in which the last value of an option wins."""
        # The WSGI modules take no arguments, so the file must be in one of oslo.config's default places.
        path = self.folder / f".{self.name}" / f"{self.name}.conf"
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a") as file:
            file.write(text)

    def run(self, program: str, *arguments: str) -> None:
        argv = [self.venv / "bin" / program, *arguments]
        result = subprocess.run(argv, env=self.variables, cwd=self.folder, capture_output=True, text=True, check=False)
        assert result.returncode == 0, result.stderr[-3000:]

    def command(self, name: str, program: str, *arguments: str, stop_signal: int = signal.SIGTERM) -> Command:
        return Command(name, [str(self.venv / "bin" / program), *arguments], self.folder, self.variables, stop_signal)

    @contextmanager
    def api(self) -> Iterator[None]:
        options = ("--bind", f"127.0.0.1:{self.port}", "--timeout", "180", f"{self.wsgi_module}:application")
        with running(self.command("api", "gunicorn", *options, stop_signal=signal.SIGINT), port=self.port, limit=180):
            yield


class Aodh(Service):
    name = "aodh"
    wsgi_module = "aodh.wsgi.api"
    migration = ("aodh-dbsync",)
    conf = "[service_credentials]\n{account}\n[DEFAULT]\nevent_alarm_cache_ttl = 0\n"

    @contextmanager
    def workers(self) -> Iterator[None]:
        """Events and notifications wait in their queues, so these need no readiness check."""
        with running(self.command("listener", "aodh-listener")), running(self.command("notifier", "aodh-notifier")):
            yield

    def publish(self, event_type: str, project_id: str) -> None:
        """Publish an event as Ceilometer does. Setting an alarm's state through the API would notify nobody."""
        self.run("python", "-c", PUBLISH_EVENT, event_type, project_id)


class Mistral(Service):
    name = "mistral"
    wsgi_module = "mistral.wsgi"
    migration = ("mistral-db-manage", "upgrade", "head")
    conf = (
        "[DEFAULT]\nopenstack_actions_mapping_path = {folder}/actions.json\n"
        "[api]\nhost = 127.0.0.1\n[cron_trigger]\nexecution_interval = 1\nrun_in_api = false\n"
    )

    def __init__(self, folder: Path, keystone_url: str, database: MariaDb, broker: RabbitMq) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        # The full list of actions would load the client of every OpenStack service.
        (folder / "actions.json").write_text(json.dumps({"glance": {"images_create": "images.create"}}))
        super().__init__(folder, keystone_url, database, broker)
        self.variables["PYTHONPATH"] = str(install_moorage_auth(self.venv, folder / "plugins"))

    @contextmanager
    def workers(self, *servers: str) -> Iterator[None]:
        with ExitStack() as stack:
            commands = [self.command(server, "mistral-server", "--server", server) for server in servers]
            for process in [stack.enter_context(running(command)) for command in commands]:
                process.wait_until(lambda log=process.log: "server started." in log.read_text(), limit=180)
            yield
