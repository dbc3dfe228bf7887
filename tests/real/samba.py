"""A real Active Directory: Debian's Samba as a domain controller that serves only LDAP. It needs root.

Samba's ports are fixed, so each server has a loopback address of its own. The realm is the reserved name corp.test.

A search from `base_dn` returns a referral, as on Windows. Here the referral names the server's own address instead of
the realm, so a client that follows it resolves nothing and stays on loopback. To see Keystone follow one, set a treeDN
to `base_dn` and leave out `chase_referrals`.

Unlike Windows, Samba returns more than 1,000 entries without paging. It refuses a simple bind without TLS.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from ldap3.utils.dn import escape_rdn
from tests.real.corporate import ADMIN_PASSWORD, BIND_USER, LOCKOUT_THRESHOLD, PASSWORD, CorporateDirectory
from tests.real.ports import free_address
from tests.real.unprivileged import program

SAMBA = Path("/usr/sbin/samba")
PACKAGES = "samba samba-ad-provision samba-dsdb-modules samba-vfs-modules"
REALM = "corp.test"
NETBIOS_DOMAIN = "CORP"

NORMAL_ACCOUNT = 0x200
ACCOUNT_DISABLED = 0x2
YEAR_2001 = "126227808000000000"
"""In the directory's unit of time: 100 nanoseconds since 1601."""


class Samba(CorporateDirectory):
    """Users also have the principal name `<name>@corp.test`. `expire` ends the account, not its password."""

    admin_dn = "CN=Administrator,CN=Users,DC=corp,DC=test"
    base_dn = "DC=corp,DC=test"
    bind_dn = f"CN={BIND_USER},OU=Services,{base_dn}"
    users_dn = f"OU=People,{base_dn}"
    branch_dn = f"OU=Köln,{users_dn}"
    groups_dn = f"OU=Groups,{base_dn}"
    name_attribute = "sAMAccountName"

    def backend_spec(self) -> dict[str, Any]:
        return {
            "ldap": {
                "url": self.tls_url,
                "bindCredentialsSecretRef": {"name": "corp-bind"},
                "tls": {"caBundleSecretRef": {"name": "corp-ca"}},
                "suffix": self.base_dn,
                "users": {
                    "treeDN": self.users_dn,
                    "objectClass": "person",
                    "idAttribute": "sAMAccountName",
                    "nameAttribute": "sAMAccountName",
                },
                "groups": {"treeDN": self.groups_dn, "objectClass": "group", "nameAttribute": "cn"},
            },
            "extraOptions": {
                "query_scope": "sub",
                "user_enabled_attribute": "userAccountControl",
                "user_enabled_mask": "2",
                "user_enabled_default": "512",
                "page_size": "1000",
                "chase_referrals": "false",
            },
        }

    def add_user(self, name: str, *, rdn: str = "", parent: str = "", **attributes: str) -> str:
        dn = f"{rdn or 'CN=' + escape_rdn(name)},{parent or self.users_dn}"
        account = {
            "sAMAccountName": name,
            "userPrincipalName": f"{name}@{REALM}",
            "userAccountControl": str(NORMAL_ACCOUNT),
            "unicodePwd": _encode_password(PASSWORD),
        }
        with self.connection() as connection:
            connection.add(dn, "user", account | attributes)
        return dn

    def add_group(self, name: str, *member_dns: str) -> str:
        members = {"member": list(member_dns)} if member_dns else {}
        with self.connection() as connection:
            connection.add(self.group_dn(name), "group", {"sAMAccountName": name} | members)
        return self.group_dn(name)

    def disable(self, name: str) -> None:
        self.change(self.user_dn(name), userAccountControl=str(NORMAL_ACCOUNT | ACCOUNT_DISABLED))

    def enable(self, name: str) -> None:
        self.change(self.user_dn(name), userAccountControl=str(NORMAL_ACCOUNT))

    def unlock(self, name: str) -> None:
        self.change(self.user_dn(name), lockoutTime="0")

    def expire(self, name: str) -> None:
        self.change(self.user_dn(name), accountExpires=YEAR_2001)

    def require_password_change(self, name: str) -> None:
        self.change(self.user_dn(name), pwdLastSet="0")

    def set_password(self, name: str, password: str) -> None:
        """A bind with the previous password is refused, but does not count towards a lockout."""
        self.change(self.user_dn(name), unicodePwd=_encode_password(password))

    def failed_binds(self, name: str) -> int:
        return int(self.read(name, "badPwdCount")[0])

    def provision(self) -> None:
        certificate, key = self.issue_certificate()
        for name in ("etc", "run"):
            (self.folder / name).mkdir()
        self._conf.touch()

        options = {
            "server services": "ldap",
            "interfaces": f"{self.host}/8",
            "bind interfaces only": "yes",
            "log file": self.folder / "log",
            "dns update command": "/bin/true",
            "spn update command": "/bin/true",
            "pid directory": self.folder / "run",
            "ncalrpc dir": self.folder / "run" / "rpc",
            "vfs objects": "dfs_samba4 acl_xattr xattr_tdb",
            "xattr_tdb:file": self.folder / "xattr.tdb",
            "tls certfile": certificate,
            "tls keyfile": key,
            "tls cafile": self.ca_file,
        }
        self.run(
            *("samba-tool", "domain", "provision", f"--configfile={self._conf}", f"--targetdir={self.folder}"),
            *(f"--realm={REALM.upper()}", f"--domain={NETBIOS_DOMAIN}", "--server-role=dc", "--dns-backend=NONE"),
            *("--host-name=dc1", f"--host-ip={self.host}", f"--adminpass={ADMIN_PASSWORD}"),
            *(f"--option={name}={value}" for name, value in options.items()),
        )

    def start(self) -> None:
        # Provisioning drops the first two options. The third sets the host that referrals name.
        options = ["allow dns updates=disabled", "old password allowed period=0", f"realm={self.host}"]
        argv = [str(SAMBA), f"--configfile={self._conf}", "--foreground", "--no-process-group", "--model=single"]
        argv += ["--debug-stdout", *(f"--option={option}" for option in options)]
        self.serve(*argv)

    def populate(self) -> None:
        services_dn = self.bind_dn.partition(",")[2]
        with self.connection() as connection:
            for unit in (self.users_dn, self.branch_dn, self.groups_dn, services_dn):
                connection.add(unit, "organizationalUnit")

        self.change(self.base_dn, lockoutThreshold=str(LOCKOUT_THRESHOLD))
        self.add_user(BIND_USER, parent=services_dn)
        super().populate()

    @property
    def _conf(self) -> Path:
        return self.folder / "etc" / "smb.conf"


def _encode_password(password: str) -> bytes:
    return f'"{password}"'.encode("utf-16-le")


@contextmanager
def samba(folder: Path) -> Iterator[Samba]:
    """Create a populated domain in a new or empty folder, and serve it. This takes about 15 seconds."""
    program(SAMBA, PACKAGES)
    folder.mkdir(parents=True, exist_ok=True)

    directory = Samba(folder.resolve(), free_address(389), port=389, tls_port=636)
    directory.provision()
    try:
        directory.start()
        directory.populate()
        yield directory
    finally:
        directory.stop()
