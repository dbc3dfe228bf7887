"""A private MariaDB with default settings, an empty database and an account for Keystone."""

import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import ClassVar

from tests.real.certificates import Authority
from tests.real.database import NAME, USER, Database, run_client
from tests.real.ports import free_port
from tests.real.process import Command, Process
from tests.real.unprivileged import as_user, program

from moorage.demo.servers.suite import Suite

SERVER, INSTALL, CLIENT = (
    Path(path) for path in ("/usr/sbin/mariadbd", "/usr/bin/mariadb-install-db", "/usr/bin/mariadb")
)
PACKAGE = "mariadb-server"
RELEASE_11_8 = Suite("trixie", ("mariadb-client-core", "mariadb-server-core"))
DUMP_CLIENT = "mariadb-dump"


@dataclass
class MariaDb(Database):
    """A mariadbd on a free port of `host`."""

    engine: ClassVar[str] = "MySQL"
    authority: Authority | None = None
    """Offer TLS with a certificate of this CA for `names`, and trust its client certificates."""
    host: str = "127.0.0.1"
    names: tuple[str, ...] = ("127.0.0.1",)
    suite: Suite | None = None
    """Run the server of this Debian suite instead of the host's."""

    @property
    def socket(self) -> Path:
        return self.folder / "socket"

    @property
    def temporary(self) -> Path:
        """A private tmpdir, because a starting server deletes every temporary table that it finds."""
        return self.folder / "tmp"

    def prepare(self) -> None:
        argv = [program(INSTALL, PACKAGE), "--no-defaults", f"--datadir={self.data}", "--skip-test-db"]
        argv += ["--auth-root-authentication-method=normal", f"--tmpdir={self.temporary}"]
        self.temporary.mkdir(parents=True, exist_ok=True)
        command = self.suite.argv(*argv) if self.suite else as_user("mysql", argv)
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)

    def _argv(self) -> list[str]:
        argv = [program(SERVER, PACKAGE), "--no-defaults", f"--datadir={self.data}", f"--socket={self.socket}"]
        argv += [f"--port={self.port}", f"--bind-address={self.host}", f"--pid-file={self.folder / 'pid'}"]
        argv += ["--innodb-buffer-pool-size=32M", f"--tmpdir={self.temporary}"]
        if not self.host.startswith("127."):
            argv += ["--skip-name-resolve"]  # no DNS server knows the addresses of a test cluster's pods
        if self.authority is not None:
            certificate, key = self.authority.issue(self.folder, "server", self.names)
            (self.folder / "ca.crt").write_bytes(self.authority.pem)
            argv += [f"--ssl-ca={self.folder / 'ca.crt'}", f"--ssl-cert={certificate}", f"--ssl-key={key}"]
        return [*argv, "--user=root"] if self.suite else as_user("mysql", argv)

    def _launch(self, command: Command) -> Process:
        return self.suite.start(command) if self.suite else command.start()

    def _setup_statements(self) -> Sequence[str]:
        return (
            f"CREATE DATABASE {NAME} CHARACTER SET utf8mb3",
            f"CREATE USER '{USER}'@'%' IDENTIFIED BY '{self.password}'",
            f"GRANT ALL ON {NAME}.* TO '{USER}'@'%'",
        )

    def sql(self, text: str) -> str:
        argv = [program(CLIENT, PACKAGE), "--no-defaults", f"--socket={self.socket}", "--user=root", "--batch"]
        return run_client([*argv, "--skip-column-names", "mysql"], text)

    def dump(self) -> str:
        """Return the statements that `sql` needs to replace Keystone's database with its current content."""
        argv = [DUMP_CLIENT, "--no-defaults", f"--socket={self.socket}", "--user=root", "--single-transaction", NAME]
        return f"USE {NAME};\n" + subprocess.check_output(argv, text=True)

    def is_blocked(self) -> bool:
        """Whether max_password_errors keeps the account from logging in with its right password."""
        argv = [program(CLIENT, PACKAGE), "--no-defaults", f"--socket={self.socket}", f"--user={USER}"]
        done = subprocess.run(argv, input=b"", env={"MYSQL_PWD": self.password}, capture_output=True, check=False)
        return done.stderr.startswith(b"ERROR 4150")

    def set_password(self, password: str) -> None:
        self.sql(f"ALTER USER '{USER}'@'%' IDENTIFIED BY '{password}'")
        self.password = password


@contextmanager
def mariadb(
    folder: Path, authority: Authority | None = None, host: str = "127.0.0.1", suite: Suite | None = None
) -> Iterator[MariaDb]:
    """Serve an empty database; raises ServerMissing with the package that is needed."""
    served = MariaDb(folder, free_port(), authority=authority, host=host, suite=suite)
    try:
        served.create()
        yield served
    finally:
        served.stop()
