"""Two MariaDB 11.8 servers with asynchronous replication. Every setting that replication does not need is a default."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.real.certificates import Authority
from tests.real.mariadb import RELEASE_11_8, MariaDb
from tests.real.ports import free_port
from tests.real.relay import Relay

_ACCOUNT = (
    "SET sql_log_bin = OFF; CREATE USER replication IDENTIFIED BY 'replication';"
    " GRANT REPLICATION SLAVE ON *.* TO replication"
)


@dataclass
class Member(MariaDb):
    """A server without accounts or databases for OpenStack."""

    def _argv(self) -> list[str]:
        return [*super()._argv(), "--log-bin=binlog", "--relay-log=relay", f"--server-id={self.port}"]

    def _setup_statements(self) -> tuple[str, ...]:
        return (_ACCOUNT,)

    def follow(self, primary: Member) -> None:
        self.sql(
            f"SET GLOBAL read_only = ON; CHANGE MASTER TO MASTER_HOST = '{primary.host}', MASTER_PORT = {primary.port},"
            " MASTER_USER = 'replication', MASTER_PASSWORD = 'replication', MASTER_USE_GTID = current_pos; START SLAVE"
        )


@dataclass
class Replication:
    """`service` stands for the Service of the primary. Like kube-proxy, it moves only new connections."""

    primary: Member
    replica: Member
    service: Relay

    @property
    def members(self) -> tuple[Member, Member]:
        return self.primary, self.replica

    def stop_writes(self) -> None:
        self.primary.sql("SET GLOBAL read_only = ON")

    def switch_over(self) -> None:
        """Follow the steps of mariadb-operator, which closes no connection."""
        self.stop_writes()

        position = self.primary.sql("SELECT @@gtid_binlog_pos").strip()
        assert self.replica.sql(f"SELECT MASTER_GTID_WAIT('{position}', 30)").strip() == "0"

        self.replica.sql("STOP SLAVE; RESET SLAVE ALL; SET GLOBAL read_only = OFF")
        self.primary, self.replica = self.replica, self.primary
        self.replica.follow(self.primary)
        self.service.target = (self.primary.host, self.primary.port)


@contextmanager
def replication(folder: Path, authority: Authority, service_address: str, service_name: str) -> Iterator[Replication]:
    """Serve the primary on port 3306 of `service_address`, with a certificate for `service_name`."""
    with ExitStack() as stack:
        members = [
            Member(folder / name, free_port(), authority=authority, names=(service_name,), suite=RELEASE_11_8)
            for name in ("db-0", "db-1")
        ]
        for member in members:
            stack.callback(member.stop)
            member.create()

        primary, replica = members
        replica.follow(primary)

        service = Relay((primary.host, primary.port), service_address, 3306).start()
        stack.callback(service.stop)
        yield Replication(primary, replica, service)
