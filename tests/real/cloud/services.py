"""Configure, migrate, start and stop the services. Each has a folder with its files and logs."""

import configparser
import os
import shutil
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

import requests
from tests.real import environments
from tests.real.database import USER
from tests.real.mariadb import mariadb
from tests.real.ports import children, free_port, holds
from tests.real.process import Command, poll
from tests.real.rabbitmq import rabbitmq

from . import settings
from .settings import CATALOG, SERVICES

DRIVERS = Path(__file__).with_name("drivers")
DATABASES = (*SERVICES, "nova_api", "nova_cell0")
WORKERS = ("nova-conductor", "nova-scheduler", "nova-compute", "cinder-scheduler", "cinder-volume", "heat-engine")
MIGRATIONS = (
    ("nova-manage api_db sync", "nova-manage cell_v2 map_cell0", "nova-manage db sync"),
    ("neutron-db-manage upgrade heads",),
    ("placement-manage db sync", "glance-manage db_sync", "cinder-manage db sync"),
    ("heat-manage db_sync", "barbican-manage db upgrade"),
)
"""The commands of one row run in order."""
# The services parse the command line, so gunicorn must read its own arguments first.
GUNICORN = """\
import sys
from gunicorn.app.wsgiapp import WSGIApplication
config = sys.argv.pop()
server = WSGIApplication()
sys.argv[1:] = ["--config-file", config]
server.run()
"""


def environment():
    return environments.environment(environments.ROOT / "locks" / "cloud.txt")


def read(path):
    parser = configparser.ConfigParser(interpolation=None, default_section="unused")
    parser.read(path)
    return parser


def merge(path, change):
    """Merge INI text, or options by section, into a file."""
    parser = read(path)

    if isinstance(change, str):
        parser.read_string(change)
    else:
        parser.read_dict(change)

    with path.open("w") as file:
        parser.write(file)


def _service_of(program):
    return program.partition("-")[0]


class Services:
    """A program is an API of `CATALOG` or one of `WORKERS`. `plugins` is a folder that holds moorage-auth."""

    def __init__(self, folder, plugins, keystone_url, database, broker):
        self.folder = folder
        self.keystone_url = keystone_url
        self.database = database
        self.broker = broker
        self.venv = environment()
        self.ports = {name: free_port() for name in CATALOG}
        self.processes = {}
        self.launchers = {}
        """Commands that replace a worker's own executable."""
        self.variables = {
            "PATH": os.defpath,
            "HOME": str(folder),
            "PYTHONPATH": f"{plugins}:{DRIVERS}:{folder / 'entry-points'}",
            "PYTHONWARNINGS": "ignore",
            "OPENBLAS_NUM_THREADS": "1",
            "OS_NEUTRON_CONFIG_FILES": "neutron.conf",
            **{f"OS_{name.upper()}_CONFIG_DIR": str(folder / name) for name in SERVICES},
        }

    def url(self, api):
        return f"http://127.0.0.1:{self.ports[api]}{CATALOG[api][1]}"

    def database_url(self, name):
        return f"mysql+pymysql://{USER}:{self.database.password}@127.0.0.1:{self.database.port}/{name}?charset=utf8"

    def conf(self, service):
        return self.folder / service / ("glance-api.conf" if service == "glance" else f"{service}.conf")

    def write_conf(self, service):
        self.conf(service).unlink(missing_ok=True)
        merge(self.conf(service), settings.common(self, service))
        merge(self.conf(service), settings.specific(self, service))

    def write_files(self):
        for name in SERVICES:
            (self.folder / name / "empty").mkdir(parents=True)
            for shipped in (self.venv / "etc" / name).glob("*"):
                if shipped.suffix in (".ini", ".json"):
                    shutil.copy(shipped, self.folder / name)
            self.write_conf(name)

        (self.folder / ".barbican").symlink_to("barbican")  # Barbican reads only its default locations

        metadata = self.folder / "entry-points" / "drivers-0.dist-info"
        metadata.mkdir(parents=True)
        (metadata / "METADATA").write_text("Metadata-Version: 2.1\nName: drivers\nVersion: 0\n")
        merge(metadata / "entry_points.txt", {"neutron.ml2.mechanism_drivers": {"agentless": "agentless_ports:Driver"}})

    def manage(self, *commands):
        for command in commands:
            program, *arguments = command.split()
            argv = [self.venv / "bin" / program, "--config-file", self.conf(_service_of(program)), *arguments]
            result = subprocess.run(argv, env=self.variables, cwd=self.folder, capture_output=True, text=True)
            assert result.returncode == 0, f"{command}\n{result.stdout[-2000:]}{result.stderr[-2000:]}"

    def create_databases(self):
        """Run the migrations once per environment, and load their result afterwards."""
        self.database.sql(f"GRANT ALL ON *.* TO '{USER}'@'%'; SET GLOBAL max_connections = 500")
        dump = self.venv / "databases.sql"
        if dump.exists():
            self.database.sql(dump.read_text())
        else:
            self._migrate(dump)

        for name, database in {"cell0": "nova_cell0", "one": "nova"}.items():
            addresses = (
                f"database_connection = '{self.database_url(database)}', transport_url = '{self.broker.transport_url}'"
            )
            self.database.sql(f"UPDATE nova_api.cell_mappings SET {addresses} WHERE name = '{name}'")

    def _migrate(self, dump):
        self.database.sql("".join(f"CREATE DATABASE {name} CHARACTER SET utf8;" for name in DATABASES))
        with ThreadPoolExecutor(2) as executor:
            list(executor.map(lambda commands: self.manage(*commands), MIGRATIONS))
        self.manage("nova-manage cell_v2 create_cell --name one")

        unfinished = dump.with_suffix(f".{os.getpid()}")
        options = ["--no-defaults", f"--socket={self.database.socket}", "--user=root", f"--result-file={unfinished}"]
        environments.run("mariadb-dump", *options, "--databases", *DATABASES)
        unfinished.rename(dump)

    def start_all(self, without=()):
        self.start("placement")  # Nova's workers exit without it
        self.start(*(name for name in (*CATALOG, *WORKERS) if _service_of(name) not in ("placement", *without)))
        self.manage("nova-manage cell_v2 discover_hosts")

    def start(self, *programs):
        """Start or restart the programs side by side, and wait until they serve."""
        self.stop(*programs)
        if "heat-engine" in programs:
            self.database.sql("DELETE FROM heat.service")
        if "nova-compute" in programs:
            self.database.sql("UPDATE nova.services SET report_count = 0")

        for name in programs:
            folder = self.folder / _service_of(name)
            self.processes[name] = Command(name, self._argv(name), folder, self.variables, signal.SIGKILL).start()

        for name in programs:
            poll(partial(self._serves, name), what=f"{name} serves", limit=600, interval=0.5)

    def stop(self, *programs):
        """Kill the programs with their workers. A graceful stop takes up to a minute, and nothing here needs one."""
        for name in self.processes.keys() & set(programs):
            process = self.processes.pop(name)
            workers = children(process.pid)
            process.stop()
            for pid in workers:
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)

    def _compute_conf(self):
        """Nova forbids database settings on a compute node, where they can crash its start."""
        parser = read(self.conf("nova"))
        for section in ("database", "api_database"):
            parser.remove_section(section)

        path = self.folder / "nova" / "compute-node.conf"
        with path.open("w") as file:
            parser.write(file)
        return path

    def _argv(self, name):
        conf = str(self._compute_conf() if name == "nova-compute" else self.conf(_service_of(name)))
        if name in WORKERS:
            return [*self.launchers.get(name, [str(self.venv / "bin" / name)]), "--config-file", conf]

        application = {
            "nova": "nova.wsgi.osapi_compute:application",
            "heat-cfn": "heat.wsgi.cfn:application",
            # Barbican's WSGI module has a fixed path in /etc.
            "barbican": f"paste.deploy:loadapp('config:{self.folder}/barbican/barbican-api-paste.ini')",
        }.get(name, f"{name}.wsgi.api:application")
        options = f"--bind 127.0.0.1:{self.ports[name]} --threads 6 --timeout 900 --keep-alive 0 --access-logfile -"
        return [str(self.venv / "bin" / "python"), "-c", GUNICORN, *options.split(), application, conf]

    def _serves(self, name):
        assert self.processes[name].child.poll() is None, self.processes[name].tail()

        if name in WORKERS:
            registration = {
                # Until its first report, nova-compute may still fail every server that is being built.
                "nova-compute": "placement.inventories, nova.services WHERE topic = 'compute' AND report_count > 0",
                "heat-engine": "heat.service",
            }.get(name)
            rows = registration or f"{_service_of(name)}.services WHERE `binary` = '{name}'"
            return bool(self.database.sql(f"SELECT 1 FROM {rows}"))

        if not holds(self.processes[name].pid, self.ports[name]):
            return False
        try:
            requests.get(f"http://127.0.0.1:{self.ports[name]}/", timeout=300)
        except requests.ConnectionError:
            return False
        return True


@contextmanager
def services(folder, plugins, keystone_url):
    """Serve the broker and the migrated databases. The caller fills Keystone, and then calls `start_all`."""
    with mariadb(folder / "mariadb") as database, rabbitmq(folder / "rabbitmq") as broker:
        cloud = Services(folder, plugins, keystone_url, database, broker)
        cloud.write_files()
        cloud.create_databases()
        try:
            yield cloud
        finally:
            cloud.stop(*cloud.processes)
