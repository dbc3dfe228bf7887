"""A real 389 Directory Server from Debian, with a tree shaped like FreeIPA's. It needs root.

FreeIPA's own plugins are missing. The root entry is that of a plain 389, and users can have Kerberos attributes such as
krbPrincipalExpiration, but the server does not act on them. Anonymous clients can read only the root entry.
"""

import base64
import hashlib
import re
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from ldap3.utils.dn import escape_rdn
from tests.real.corporate import ADMIN_PASSWORD, BIND_USER, LOCKOUT_THRESHOLD, PASSWORD, CorporateDirectory
from tests.real.ports import free_port
from tests.real.unprivileged import program

NS_SLAPD = Path("/usr/sbin/ns-slapd")
DATA = Path("/usr/share/dirsrv/data")

YEAR_2001 = "20010101000000Z"
FAR_FUTURE = "20380119031407Z"
PASSWORD_WAS_RESET = "19700101000000Z"

SETTINGS = """\
nsslapd-listenhost: {host}
nsslapd-securelistenhost: {host}
nsslapd-secureport: {tls_port}
nsslapd-security: on
nsslapd-allow-anonymous-access: rootdse
nsslapd-defaultnamingcontext: {base_dn}
nsslapd-accesslog-logbuffering: off
passwordStorageScheme: SSHA512
passwordExp: on
passwordLockout: on
passwordMaxFailure: {lockout_threshold}
passwordLockoutDuration: 86400
passwordResetFailureCount: 86400
"""

DATABASE = """
dn: cn=userRoot,cn=ldbm database,cn=plugins,cn=config
objectClass: top
objectClass: extensibleObject
objectClass: nsBackendInstance
cn: userRoot
nsslapd-suffix: {base_dn}
nsslapd-directory: {folder}/db/userRoot

dn: cn="{base_dn}",cn=mapping tree,cn=config
objectClass: top
objectClass: extensibleObject
objectClass: nsMappingTree
cn: {base_dn}
nsslapd-state: backend
nsslapd-backend: userRoot

dn: cn=index,cn=userRoot,cn=ldbm database,cn=plugins,cn=config
objectClass: extensibleObject
cn: index

dn: cn=krbPrincipalName,cn=index,cn=userRoot,cn=ldbm database,cn=plugins,cn=config
objectClass: nsIndex
cn: krbPrincipalName
nsSystemIndex: false
nsIndexType: eq
"""


class Dirsrv(CorporateDirectory):
    """Users also have the krbPrincipalName `<name>@CORP.TEST`. `expire` ends the password: 389 has no account expiry.

    A user who must change their password can still bind.
    """

    admin_dn = "cn=Directory Manager"
    base_dn = "dc=corp,dc=test"
    bind_dn = f"uid={BIND_USER},cn=sysaccounts,cn=etc,{base_dn}"
    users_dn = f"cn=users,cn=accounts,{base_dn}"
    branch_dn = f"cn=Köln,{users_dn}"
    groups_dn = f"cn=groups,cn=accounts,{base_dn}"
    name_attribute = "uid"

    @property
    def access_log(self) -> Path:
        """Has a line for each request."""
        return self.folder / "log" / "access"

    def backend_spec(self) -> dict[str, Any]:
        return {
            "ldap": {
                "url": self.tls_url,
                "bindCredentialsSecretRef": {"name": "corp-bind"},
                "tls": {"caBundleSecretRef": {"name": "corp-ca"}},
                "suffix": self.base_dn,
                "users": {"treeDN": self.users_dn, "idAttribute": "uid", "nameAttribute": "uid"},
                "groups": {"treeDN": self.groups_dn, "nameAttribute": "cn"},
            },
            "extraOptions": {
                "query_scope": "sub",
                "user_enabled_attribute": "nsAccountLock",
                "user_enabled_invert": "true",
                "user_enabled_default": "false",
            },
        }

    def add_user(self, name: str, *, rdn: str = "", parent: str = "", **attributes: str) -> str:
        dn = f"{rdn or 'uid=' + escape_rdn(name)},{parent or self.users_dn}"
        account = {
            "uid": name,
            "cn": name,
            "sn": name,
            "krbPrincipalName": f"{name}@CORP.TEST",
            "userPassword": PASSWORD,
        }
        if not name.isascii():
            del account["krbPrincipalName"]

        with self.connection() as connection:
            connection.add(dn, ["inetOrgPerson", "inetUser", "krbPrincipalAux"], account | attributes)
        self._accept_password(dn)
        return dn

    def add_group(self, name: str, *member_dns: str) -> str:
        members = {"member": list(member_dns)} if member_dns else {}
        with self.connection() as connection:
            connection.add(self.group_dn(name), ["groupOfNames", "nsMemberOf"], members)
        return self.group_dn(name)

    def disable(self, name: str) -> None:
        self.change(self.user_dn(name), nsAccountLock="TRUE")

    def enable(self, name: str) -> None:
        self.change(self.user_dn(name), nsAccountLock="FALSE")

    def unlock(self, name: str) -> None:
        self.change(self.user_dn(name), accountUnlockTime=[], passwordRetryCount=[])

    def expire(self, name: str) -> None:
        self.change(self.user_dn(name), passwordExpirationTime=YEAR_2001)

    def require_password_change(self, name: str) -> None:
        self.change(self.user_dn(name), passwordExpirationTime=PASSWORD_WAS_RESET)

    def set_password(self, name: str, password: str) -> None:
        dn = self.user_dn(name)
        self.change(dn, userPassword=password)
        self._accept_password(dn)

    def failed_binds(self, name: str) -> int:
        return sum(map(int, self.read(name, "passwordRetryCount")))

    def create(self, extra_users: int) -> None:
        """Write the instance's files. lib389's installer is not used, because it listens on every interface."""
        for name in ("config/schema", "db/userRoot", "lock", "log", "run"):
            (self.folder / name).mkdir(parents=True)
        shutil.copy("/etc/dirsrv/config/slapd-collations.conf", self._config)
        shutil.copy("/etc/dirsrv/config/certmap.conf", self._config)
        shutil.copy(DATA / "60kerberos.ldif", self._config / "schema")
        (self._config / "dse.ldif").write_text(self._server_configuration())
        self._import_certificate()

        tree = self.folder / "tree.ldif"
        tree.write_text("\n".join(self._initial_entries(extra_users)))
        self.run(str(NS_SLAPD), "ldif2db", "-D", str(self._config), "-n", "userRoot", "-i", str(tree))

    def start(self) -> None:
        self.serve(str(NS_SLAPD), "-D", str(self._config), "-i", str(self.folder / "run" / "pid"), "-d", "0")

    def populate(self) -> None:
        self.change("cn=config", passwordMustChange="on")
        super().populate()

    @property
    def _config(self) -> Path:
        return self.folder / "config"

    def _accept_password(self, dn: str) -> None:
        """The policy makes users change a password that the administrator has set."""
        self.change(dn, passwordExpirationTime=FAR_FUTURE)

    def _server_configuration(self) -> str:
        values = {
            "config_dir": self._config,
            "cert_dir": self._config,
            "schema_dir": self._config / "schema",
            "db_dir": self.folder / "db",
            "db_home_dir": self.folder / "db",
            "db_lib": "bdb",
            "lock_dir": self.folder / "lock",
            "log_dir": self.folder / "log",
            "run_dir": self.folder / "run",
            "tmp_dir": self.folder / "run",
            "inst_dir": self.folder,
            "ldif_dir": self.folder,
            "bak_dir": self.folder,
            "fqdn": "localhost",
            "ds_port": self.port,
            "ds_user": "root",
            "ds_suffix": self.base_dn,
            "rootdn": self.admin_dn,
            "ds_passwd": "{SHA512}" + base64.b64encode(hashlib.sha512(ADMIN_PASSWORD.encode()).digest()).decode(),
            "ldapi": self.folder / "run" / "socket",
            "ldapi_enabled": "off",
            "ldapi_autobind": "off",
        }
        template = (DATA / "template-dse.ldif").read_text()
        text = re.sub(r"%(\w+)%", lambda match: str(values[match[1]]), template)

        settings = SETTINGS.format(
            host=self.host, tls_port=self.tls_port, base_dn=self.base_dn, lockout_threshold=LOCKOUT_THRESHOLD
        )
        text = text.replace("cn: config\n", f"cn: config\n{settings}", 1)
        text = _switch_plugin(text, "MemberOf Plugin", "on")
        text = _switch_plugin(text, "7-bit check", "off")

        database = DATABASE.format(base_dn=self.base_dn, folder=self.folder)
        return f"{text.rstrip()}\n{database}"

    def _import_certificate(self) -> None:
        certificate, key = self.issue_certificate()
        database = f"sql:{self._config}"
        bundle = str(self.folder / "server.p12")

        self.run("certutil", "-N", "-d", database, "--empty-password")
        self.run("certutil", "-A", "-d", database, "-n", "CA", "-t", "CT,,", "-a", "-i", str(self.ca_file))
        self.run(
            *("openssl", "pkcs12", "-export", "-name", "Server-Cert", "-passout", "pass:"),
            *("-in", str(certificate), "-inkey", str(key), "-out", bundle),
        )
        self.run("pk12util", "-i", bundle, "-d", database, "-W", "")

    def _initial_entries(self, extra_users: int) -> Iterator[str]:
        yield f"dn: {self.base_dn}\nobjectClass: domain\ndc: corp\naci: {read_access_except('userPassword')}\n"

        accounts_dn = f"cn=accounts,{self.base_dn}"
        etc_dn = f"cn=etc,{self.base_dn}"
        for dn in (accounts_dn, self.users_dn, self.branch_dn, self.groups_dn, etc_dn, f"cn=sysaccounts,{etc_dn}"):
            yield f"dn: {dn}\nobjectClass: nsContainer\n"

        classes = "objectClass: account\nobjectClass: simpleSecurityObject\n"
        yield f"dn: {self.bind_dn}\n{classes}userPassword: {PASSWORD}\npasswordExpirationTime: {FAR_FUTURE}\n"

        for number in range(extra_users):
            name = f"bulk{number}"
            yield f"dn: uid={name},{self.users_dn}\nobjectClass: inetOrgPerson\nuid: {name}\ncn: {name}\nsn: {name}\n"


def _switch_plugin(configuration: str, name: str, state: str) -> str:
    return re.sub(rf"(?is)(dn: cn={name},.*?nsslapd-pluginenabled: )\w+", rf"\1{state}", configuration, count=1)


def read_access_except(*attributes: str) -> str:
    """An `aci` for the base entry, with which every account can read all other attributes."""
    hidden = " || ".join(attributes)
    return f'(targetattr != "{hidden}")(version 3.0; acl "read"; allow (read, search, compare) userdn = "ldap:///all";)'


@contextmanager
def dirsrv(folder: Path, *, extra_users: int = 0) -> Iterator[Dirsrv]:
    """Create a populated directory in a new or empty folder, and serve it.

    The extra users `bulk0`, `bulk1`, ... have no password and no group. They are imported, so thousands are quick.
    """
    program(NS_SLAPD, "389-ds-base")
    folder.mkdir(parents=True, exist_ok=True)

    directory = Dirsrv(folder.resolve(), "127.0.0.1", port=free_port(), tls_port=free_port())
    directory.create(extra_users)
    try:
        directory.start()
        directory.populate()
        yield directory
    finally:
        directory.stop()
