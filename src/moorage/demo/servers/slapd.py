"""A private OpenLDAP server (Debian's slapd), loaded from an LDIF file.

It has the schemas, indexes, limits and access rules of a new Debian installation, and no overlay.
"""

import shutil
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

import ldap3

from moorage.core.errors import ExternalError
from moorage.demo.servers.ports import holds
from moorage.demo.servers.process import Command, Process

SLAPD = Path("/usr/sbin/slapd")
SLAPADD = Path("/usr/sbin/slapadd")
ROOT_PASSWORD = "directory-manager"  # noqa: S105 - of a throwaway directory

CONF = """\
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/nis.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
pidfile "{folder}/slapd.pid"
argsfile "{folder}/slapd.args"
{settings}
database mdb
maxsize 1073741824
suffix "{suffix}"
rootdn "cn=manager,{suffix}"
rootpw {password}
directory "{folder}/db"
index objectClass,cn,uid,uidNumber,gidNumber,member,memberUid eq
access to attrs=userPassword by self write by anonymous auth by * none
access to attrs=shadowLastChange by self write by * read
access to * by * read
"""


@dataclass
class Slapd:
    """The server. It can be stopped and started again on the same port."""

    folder: Path
    suffix: str
    port: int
    process: Process | None = field(default=None, kw_only=True)
    host: str = field(default="127.0.0.1", kw_only=True)

    @property
    def url(self) -> str:
        return f"ldap://{self.host}:{self.port}"

    @property
    def listeners(self) -> dict[int, str]:
        return {self.port: self.url}

    @property
    def manager(self) -> str:
        """The DN that may do anything; its password is ROOT_PASSWORD."""
        return f"cn=manager,{self.suffix}"

    def load(self, ldif: Path, settings: str = "") -> None:
        """Create the database. `settings` are extra global lines of slapd.conf."""
        shutil.rmtree(self.folder / "db", ignore_errors=True)
        (self.folder / "db").mkdir(parents=True)
        conf = self.folder / "slapd.conf"
        conf.write_text(CONF.format(folder=self.folder, suffix=self.suffix, password=ROOT_PASSWORD, settings=settings))
        result = subprocess.run([SLAPADD, "-q", "-f", conf, "-l", ldif], capture_output=True, text=True, check=False)
        if result.returncode:
            raise ExternalError("slapadd failed", result.stderr.strip())

    def start(self) -> None:
        """Start the server, and wait until it owns its ports and accepts connections."""
        urls = " ".join(f"{url}/" for url in self.listeners.values())
        argv = [str(SLAPD), "-f", str(self.folder / "slapd.conf"), "-h", urls, "-d", "0"]
        self.process = Command("slapd", argv, self.folder).start()
        self.process.wait_until(self._serves, limit=20)

    def _serves(self) -> bool:
        pid = self.process.pid if self.process else 0
        if not all(holds(pid, port) for port in self.listeners):
            return False
        with socket.socket() as probe:
            return probe.connect_ex((self.host, self.port)) == 0

    def stop(self) -> None:
        """Stop the server, keeping the data for the next `start`."""
        if self.process:
            self.process.stop()
            self.process = None

    @contextmanager
    def connection(self, dn: str = "", password: str = "") -> Iterator[ldap3.Connection]:
        """Bind, by default as the manager. Raises ldap3's LDAPException.

        The socket is closed here: ldap3 leaves it open after a failed bind or connect, and after its own `with`.
        """
        server = ldap3.Server(self.host, self.port, get_info=ldap3.NONE, connect_timeout=5)
        connection = ldap3.Connection(server, dn or self.manager, password or ROOT_PASSWORD, raise_exceptions=True)
        try:
            connection.bind()
            yield connection
        finally:
            connection.strategy.close()
            if connection.socket:
                connection.socket.close()

    def set_password(self, dn: str, password: str) -> None:
        """Change the password of an entry as the manager."""
        with self.connection() as connection:
            connection.modify(dn, {"userPassword": [(ldap3.MODIFY_REPLACE, [password])]})
