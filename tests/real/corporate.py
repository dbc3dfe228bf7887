"""The interface and the accounts that the Samba and 389 launchers share, so that one test can run on both.

| User | State | Member of |
|---|---|---|
| `plain` | | `cloud` |
| `nested` | | `inner`, which is a member of `cloud` |
| `branch` | In a unit below `users_dn` | `cloud` |
| `ungrouped` | | |
| `comma` | Has a comma and brackets in its DN | `cloud` |
| `prüfer` | | `cloud` |
| `disabled`, `locked`, `expired`, `mustchange` | As named | `cloud` |

Every password is PASSWORD, and a user's mail address is `<name>@MAIL_DOMAIN`. `prüfer` has none.
"""

import os
import signal
import ssl
import subprocess
from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, ClassVar

import ldap3
from ldap3.core.exceptions import LDAPOperationResult
from ldap3.utils.conv import escape_filter_chars
from tests.real.certificates import Authority
from tests.real.ports import children, holds
from tests.real.process import Command, NotReady, Process

PASSWORD = "Test-user-1"
ADMIN_PASSWORD = "Test-admin-1"
MAIL_DOMAIN = "mail.corp.test"
LOCKOUT_THRESHOLD = 5
"""This many wrong passwords lock an account, the bind account included."""

BIND_USER = "reader"
GROUP = "cloud"
INNER_GROUP = "inner"

ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C.UTF-8"}


@dataclass
class CorporateDirectory(ABC):
    """A running directory. Its methods take login names and group names, and write as the administrator."""

    base_dn: ClassVar[str] = "dc=corp,dc=test"
    bind_password: ClassVar[str] = PASSWORD
    admin_dn: ClassVar[str]
    bind_dn: ClassVar[str]
    users_dn: ClassVar[str]
    branch_dn: ClassVar[str]
    groups_dn: ClassVar[str]
    name_attribute: ClassVar[str]

    folder: Path
    host: str
    port: int
    tls_port: int
    authority: Authority = field(default_factory=Authority)
    process: Process | None = None

    @property
    def url(self) -> str:
        """The URL without TLS. It offers STARTTLS."""
        return f"ldap://{self.host}:{self.port}"

    @property
    def tls_url(self) -> str:
        return f"ldaps://{self.host}:{self.tls_port}"

    @property
    def ca_file(self) -> Path:
        return self.folder / "ca.crt"

    @abstractmethod
    def backend_spec(self) -> dict[str, Any]:
        """The `ldap` and `extraOptions` of a working backend that reads the disabled flag.

        It refers to the Secrets `corp-bind` and `corp-ca`, and does not set `group_ad_nesting`.
        """

    @abstractmethod
    def start(self) -> None:
        """Start the server, also after `stop`."""

    @abstractmethod
    def add_user(self, name: str, *, rdn: str = "", parent: str = "", **attributes: str) -> str:
        """Add an enabled user with the password PASSWORD, by default in `users_dn`, and return the DN."""

    @abstractmethod
    def add_group(self, name: str, *member_dns: str) -> str:
        """Add a group, and return its DN."""

    @abstractmethod
    def disable(self, name: str) -> None: ...

    @abstractmethod
    def enable(self, name: str) -> None: ...

    @abstractmethod
    def unlock(self, name: str) -> None: ...

    @abstractmethod
    def expire(self, name: str) -> None:
        """Make the directory refuse the user's password because a date has passed."""

    @abstractmethod
    def require_password_change(self, name: str) -> None: ...

    @abstractmethod
    def set_password(self, name: str, password: str) -> None: ...

    @abstractmethod
    def failed_binds(self, name: str) -> int:
        """The number of wrong passwords that currently count towards a lockout."""

    def lock(self, name: str) -> None:
        """Lock the account with wrong passwords."""
        for _ in range(LOCKOUT_THRESHOLD):
            assert not self.accepts(name, "never-valid")

    def accepts(self, name: str, password: str = PASSWORD) -> bool:
        """Whether a bind as the user succeeds. A wrong password counts towards a lockout."""
        dn = self.user_dn(name)
        try:
            with self.connection(dn, password):
                return True
        except LDAPOperationResult:
            return False

    def user_dn(self, name: str) -> str:
        return str(self._entry(name)["dn"])

    def group_dn(self, name: str) -> str:
        return f"cn={name},{self.groups_dn}"

    def read(self, name: str, attribute: str) -> list[str]:
        """The values of one attribute of a user."""
        values = self._entry(name, attribute)["raw_attributes"].get(attribute, [])
        return [value.decode() for value in values]

    def change(self, dn: str, **attributes: str | bytes | list[str]) -> None:
        """Replace attributes of any entry. An empty list removes one."""
        changes = {name: [(ldap3.MODIFY_REPLACE, values)] for name, values in attributes.items()}
        with self.connection() as connection:
            connection.modify(dn, changes)

    def add_member(self, group: str, member_dn: str) -> None:
        with self.connection() as connection:
            connection.modify(self.group_dn(group), {"member": [(ldap3.MODIFY_ADD, [member_dn])]})

    @contextmanager
    def connection(self, dn: str = "", password: str = ADMIN_PASSWORD) -> Iterator[ldap3.Connection]:
        """Bind over TLS, by default as the administrator. A failed operation raises ldap3's LDAPException."""
        tls = ldap3.Tls(validate=ssl.CERT_REQUIRED, ca_certs_file=str(self.ca_file))
        server = ldap3.Server(self.host, self.tls_port, use_ssl=True, tls=tls, get_info=ldap3.NONE, connect_timeout=30)
        connection = ldap3.Connection(
            server, dn or self.admin_dn, password, auto_referrals=False, raise_exceptions=True, check_names=False
        )
        try:
            connection.bind()
            yield connection
        finally:
            connection.strategy.close()
            if connection.socket:
                connection.socket.close()

    def serve(self, *argv: str) -> None:
        """Start the server's command, and wait until it listens."""
        process = Command("directory", self.confined(argv), self.folder, ENVIRONMENT).start()
        self.process = process
        process.wait_until(lambda: holds(process.pid, self.port) and holds(process.pid, self.tls_port), limit=120)

    def stop(self) -> None:
        """Stop the server, and wait until its ports are closed. The data is kept."""
        if self.process is None:
            return

        # bubblewrap does not forward signals. Its child is the sandbox's init, whose child is the server.
        for init in children(self.process.pid):
            for server in children(init):
                os.kill(server, signal.SIGTERM)
        with suppress(subprocess.TimeoutExpired):
            self.process.child.wait(self.process.stop_limit)

        self.process.stop()
        self.process = None

    def issue_certificate(self) -> tuple[Path, Path]:
        """Write `ca_file`, and return the files of the server's certificate and key."""
        self.ca_file.write_bytes(self.authority.pem)
        return self.authority.issue(self.folder, "server", (self.host,))

    def populate(self) -> None:
        """Add the users and groups of the table above."""
        members = [
            self.add_user(name, mail=f"{name}@{MAIL_DOMAIN}")
            for name in ("plain", "disabled", "locked", "expired", "mustchange")
        ]
        members.append(self.add_user("branch", parent=self.branch_dn, mail=f"branch@{MAIL_DOMAIN}"))
        members.append(self.add_user("comma", rdn=r"cn=User\, Comma (IT)", mail=f"comma@{MAIL_DOMAIN}"))
        members.append(self.add_user("prüfer"))
        members.append(self.add_group(INNER_GROUP, self.add_user("nested", mail=f"nested@{MAIL_DOMAIN}")))
        self.add_group(GROUP, *members)
        self.add_user("ungrouped", mail=f"ungrouped@{MAIL_DOMAIN}")

        self.disable("disabled")
        self.lock("locked")
        self.expire("expired")
        self.require_password_change("mustchange")

    def confined(self, argv: Sequence[str]) -> list[str]:
        """Wrap a command so that it can write only to `folder`, and has no name server to ask."""
        folder = str(self.folder)
        no_resolver = self.folder / "nsswitch.conf"
        no_resolver.write_text("passwd: files\ngroup: files\nhosts: files\n")

        mounts = ["--ro-bind", "/", "/", "--dev", "/dev", "--proc", "/proc"]
        mounts += ["--tmpfs", "/run", "--tmpfs", "/tmp", "--tmpfs", "/var/tmp", "--tmpfs", "/var/log"]
        mounts += ["--bind", folder, folder, "--ro-bind", str(no_resolver), "/etc/nsswitch.conf"]
        isolation = ["--unshare-pid", "--unshare-ipc", "--unshare-uts", "--hostname", "localhost", "--die-with-parent"]
        return ["bwrap", *mounts, *isolation, "--chdir", folder, *argv]

    def run(self, *argv: str) -> None:
        """Run a set-up command, confined like the server."""
        result = subprocess.run(self.confined(argv), env=ENVIRONMENT, capture_output=True, text=True, check=False)
        if result.returncode:
            raise NotReady(f"{argv[0]} ended with {result.returncode}\n{(result.stdout + result.stderr)[-2000:]}")

    def _entry(self, name: str, *attributes: str) -> dict[str, Any]:
        search_filter = f"({self.name_attribute}={escape_filter_chars(name)})"
        with self.connection() as connection:
            connection.search(self.base_dn, search_filter, attributes=list(attributes))
            (entry,) = [item for item in connection.response if item["type"] == "searchResEntry"]
        return entry
