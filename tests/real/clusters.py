"""Clusters of Galera, RabbitMQ and memcached from Debian 13, configured by the files in examples/production.

Each member has a loopback address of its own, and a certificate that is valid for no other member.
"""

import json
import re
import secrets
import signal
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.examples import EXAMPLES
from tests.real.certificates import Authority
from tests.real.process import Command, poll

from moorage.demo.servers.ports import free_address, free_port, holds
from moorage.demo.servers.suite import Suite

SERVERS = EXAMPLES / "production"
DEBIAN_13 = Suite("trixie", ("galera-4", "mariadb-backup", "mariadb-server", "memcached", "procps", "rabbitmq-server"))
RABBITMQ_4_3 = Suite("forky", ("procps", "rabbitmq-server"))
DATABASE_SERVICE = "galera.openstack.svc.cluster.local"
_PATH = {"PATH": "/usr/lib/rabbitmq/bin:/usr/sbin:/usr/bin", "LANG": "C.UTF-8"}
_ERLANG_FLAGS = "+S 1 -start_epmd false -kernel inet_dist_use_interface {127,0,0,1}"


class Member:
    """A server that can be killed, frozen and started again on its data."""

    port: int

    def __init__(self, folder: Path, name: str, suite: Suite = DEBIAN_13) -> None:
        self.name = name
        self.suite = suite
        self.host = free_address(self.port)
        self.environment = dict(_PATH)
        self.folder = folder / name
        self.folder.mkdir(parents=True)

    def argv(self) -> list[str]:
        raise NotImplementedError

    def has_joined(self) -> bool:
        return holds(self.process.pid, self.port)

    def start(self, *options: str) -> None:
        self.process = self.suite.start(Command(self.name, [*self.argv(), *options], self.folder, self.environment))

    def wait(self) -> None:
        def joined() -> bool:
            assert self.process.child.poll() is None, self.process.tail()
            return self.has_joined()

        poll(joined, what=f"{self.name} has joined; see {self.process.log}", limit=240, interval=1)

    def kill(self) -> None:
        self.process.send_signal(signal.SIGKILL)
        self.process.child.wait()

    def run(self, *argv: str, text: str = "", check: bool = True) -> str:
        command = self.suite.argv(*argv)
        done = subprocess.run(
            command, input=text, env=self.environment, capture_output=True, text=True, timeout=180, check=False
        )
        assert not (check and done.returncode), done.stdout + done.stderr
        return done.stdout

    def settings(self, file: str, authority: Authority, *names: str) -> str:
        """Issue the certificate, and return the example's file with this member's address and paths."""
        authority.issue(self.folder, "server", (self.host, *names))
        (self.folder / "ca.crt").write_bytes(authority.pem)

        text = (SERVERS / file).read_text().replace("THIS_HOST", self.host)
        return re.sub(r"/etc/\w+/tls", str(self.folder), text)


class Memcached(Member):
    port = 11211

    def argv(self) -> list[str]:
        return ["memcached", "--user=root", f"--listen={self.host}"]


class Galera(Member):
    port = 3306

    def argv(self) -> list[str]:
        return ["mariadbd", f"--defaults-file={self.folder}/my.cnf"]

    def configure(self, authority: Authority, members: list[Galera]) -> None:
        local = (
            f"[mariadbd]\nuser = root\ndatadir = {self.folder}/data\ntmpdir = {self.folder}\n"
            f"socket = {self.folder}/socket\npid_file = {self.folder}/pid\nwsrep_node_name = {self.name}\n"
            "innodb_buffer_pool_size = 32M\ninnodb_log_file_size = 16M\n"
        )
        example = with_addresses(self.settings("galera.cnf", authority, DATABASE_SERVICE), members)
        (self.folder / "my.cnf").write_text(example + local)
        (self.folder / "data").mkdir()

    def start(self, *options: str) -> None:
        """Recover the position first, as Debian's unit does. Otherwise a killed member copies the whole database."""
        if (self.folder / "data" / "grastate.dat").exists():
            log = self.folder / "recovery.log"
            self.run(*self.argv(), "--wsrep-recover", f"--log-error={log}")
            position = re.findall(r"Recovered position: (\S+)", log.read_text())[-1]
            options = (*options, f"--wsrep-start-position={position}")

        super().start(*options)

    def sql(self, text: str, *, check: bool = True) -> str:
        return self.run("mariadb", "--no-defaults", f"--socket={self.folder}/socket", "-BN", text=text, check=check)

    def has_joined(self) -> bool:
        query = "SELECT 1 FROM mysql.db LIMIT 1; SHOW STATUS LIKE 'wsrep_local_state_comment'"
        return super().has_joined() and "Synced" in self.sql(query, check=False)


class RabbitMq(Member):
    port = 5671

    def argv(self) -> list[str]:
        return ["rabbitmq-server"]

    def configure(self, authority: Authority, epmd_port: int, size: int) -> None:
        text = re.sub(r"rabbit@(mq-\d)", r"\1@localhost", self.settings("rabbitmq.conf", authority))
        if size == 1:
            text = re.sub(r"cluster_formation.*\n", "", text)
        (self.folder / "rabbitmq.conf").write_text(f"{text}log.console = true\nlog.file = false\n")

        self.size = size
        self.environment |= {
            "HOME": str(self.folder.parent),
            "ERL_EPMD_PORT": str(epmd_port),
            "ERL_FLAGS": _ERLANG_FLAGS,
            "RUNNING_UNDER_SYSTEMD": "true",  # the script then replaces itself with Erlang, which gets our signals
            "RABBITMQ_NODENAME": f"{self.name}@localhost",
            "RABBITMQ_DIST_PORT": str(free_port()),
            "RABBITMQ_CONF_ENV_FILE": "/dev/null",
            "RABBITMQ_CONFIG_FILE": str(self.folder / "rabbitmq.conf"),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(self.folder / "enabled_plugins"),
            "RABBITMQ_MNESIA_BASE": str(self.folder / "mnesia"),
            "RABBITMQ_LOG_BASE": str(self.folder / "log"),
        }

    def has_joined(self) -> bool:
        if not super().has_joined():
            return False

        status = json.loads(self.run("rabbitmqctl", "cluster_status", "--formatter=json", check=False) or "{}")
        return len(status.get("running_nodes", ())) == self.size


def with_addresses(text: str, members: list[Member]) -> str:
    for member in members:
        text = text.replace(f"{member.name}.example.com", member.host)
    return text


def _start(stack: ExitStack, members: list[Member], *options: str) -> None:
    for member in members:
        member.start(*options)
        stack.callback(member.kill)

    for member in members:
        member.wait()


@contextmanager
def memcached_servers(folder: Path) -> Iterator[list[Memcached]]:
    members = [Memcached(folder, f"cache-{number}") for number in (1, 2, 3)]
    with ExitStack() as stack:
        _start(stack, members)
        yield members


@contextmanager
def galera_cluster(folder: Path, authority: Authority) -> Iterator[list[Galera]]:
    members = [Galera(folder, f"db-{number}") for number in (1, 2, 3)]
    for member in members:
        member.configure(authority, members)

    first, *others = members
    first.run("mariadb-install-db", f"--defaults-file={first.folder}/my.cnf", "--skip-test-db", "--wsrep-on=OFF")
    with ExitStack() as stack:
        _start(stack, [first], "--wsrep-new-cluster")
        first.sql((SERVERS / "accounts.sql").read_text().replace("192.0.2.%", "127.%"))

        for member in others:
            _start(stack, [member])
        yield members


@contextmanager
def rabbitmq_cluster(
    folder: Path, authority: Authority, suite: Suite = DEBIAN_13, size: int = 3
) -> Iterator[list[RabbitMq]]:
    epmd_port = free_port()
    members = [RabbitMq(folder, f"mq-{number + 1}", suite) for number in range(size)]
    for member in members:
        member.configure(authority, epmd_port, size)

    cookie = folder / ".erlang.cookie"
    cookie.write_text(secrets.token_hex())
    cookie.chmod(0o400)

    with ExitStack() as stack:
        epmd = suite.start(Command("epmd", ["epmd", "-address", "127.0.0.1", "-port", str(epmd_port)], folder, _PATH))
        stack.callback(epmd.stop)
        epmd.wait_until(lambda: holds(epmd.pid, epmd_port))

        _start(stack, members)
        if size > 1 and suite is DEBIAN_13:
            members[0].run("rabbitmqctl", "enable_feature_flag", "--experimental", "khepri_db")
        yield members
