"""The demos' OpenLDAP server with an additional TLS listener, and directories for tests."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from ldap3.core.exceptions import LDAPInvalidCredentialsResult
from tests.real.certificates import Authority
from tests.real.ports import free_port

from moorage.demo.example_files import example
from moorage.demo.servers.slapd import SLAPD, Slapd

EXAMPLE = example("keystone-ldap/directory.ldif")

CORP = "dc=corp,dc=example,dc=org"
CORP_READER = f"cn=svc,{CORP}"
CORP_PASSWORD = "it's $ecret"
CORP_DOMAIN_CONF = f"""\
[identity]
driver = ldap
[ldap]
url = {{url}}
user = {CORP_READER}
password = {CORP_PASSWORD.replace("$", "$$")}
suffix = {CORP}
user_tree_dn = ou=people,{CORP}
user_id_attribute = uid
user_name_attribute = uid
group_tree_dn = ou=empty,{CORP}
"""

TLS = """\
TLSCACertificateFile {folder}/ca.crt
TLSCertificateFile {folder}/slapd.crt
TLSCertificateKeyFile {folder}/slapd.key
"""


class DirectoryMissing(Exception):
    """slapd is not installed."""


@dataclass
class Directory(Slapd):
    """A slapd on two ports."""

    tls_port: int
    authority: Authority = field(default_factory=Authority)

    @property
    def tls_url(self) -> str:
        """The URL of the TLS listener, whose certificate is signed by `authority`."""
        return f"ldaps://{self.host}:{self.tls_port}"

    @property
    def listeners(self) -> dict[int, str]:
        return super().listeners | {self.tls_port: self.tls_url}

    def takes(self, dn: str, password: str) -> bool:
        """Return whether the credentials are valid. Raises LDAPException if the server is unreachable."""
        try:
            with self.connection(dn, password):
                return True
        except LDAPInvalidCredentialsResult:
            return False


@contextmanager
def slapd(
    folder: Path,
    ldif: Path = EXAMPLE,
    suffix: str = "dc=planetexpress,dc=com",
    *,
    host: str = "127.0.0.1",
    ca_name: str = Authority.name,
    settings: str = "",
) -> Iterator[Directory]:
    """Serve the tree of an LDIF file; raises DirectoryMissing with the package that is needed."""
    if not SLAPD.exists():
        raise DirectoryMissing("slapd is not installed; Debian package slapd")
    folder.mkdir(parents=True, exist_ok=True)
    directory = Directory(folder, suffix, free_port(host), free_port(host), host=host, authority=Authority(ca_name))
    directory.authority.issue(folder, "slapd", ("127.0.0.1", "localhost", "directory.test"))
    (folder / "ca.crt").write_bytes(directory.authority.pem)
    directory.load(ldif, TLS.format(folder=folder) + settings)
    try:
        directory.start()
        yield directory
    finally:
        directory.stop()


@contextmanager
def corp(
    folder: Path, *, users: int = 3, more_ldif: str = "", ca_name: str = Authority.name, settings: str = ""
) -> Iterator[Directory]:
    """A directory under CORP with `users` users u0, u1, ... in ou=people and none in ou=empty.

    Each password is `<uid>-password`.
    """
    folder.mkdir(parents=True, exist_ok=True)
    tree = folder / "tree.ldif"
    tree.write_text(f"{_people(users)}\n{more_ldif}")
    with slapd(folder, tree, CORP, ca_name=ca_name, settings=settings) as directory:
        yield directory


def _people(users: int) -> str:
    entries = [f"dn: {CORP}\nobjectClass: dcObject\nobjectClass: organization\ndc: corp\no: corp\n"]
    entries += [f"dn: ou={name},{CORP}\nobjectClass: organizationalUnit\nou: {name}\n" for name in ("people", "empty")]
    account = f"objectClass: simpleSecurityObject\nobjectClass: organizationalRole\nuserPassword: {CORP_PASSWORD}\n"
    entries.append(f"dn: {CORP_READER}\n{account}cn: svc\n")
    person = "objectClass: inetOrgPerson\nsn: x\ncn: x\n"
    entries += [
        f"dn: uid=u{number},ou=people,{CORP}\n{person}uid: u{number}\nuserPassword: u{number}-password\n"
        for number in range(users)
    ]
    return "\n".join(entries)
