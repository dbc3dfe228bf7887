"""Test LDAP settings with Keystone's driver: whether anybody can log in, and whose access changes.

`ldap_trial.script_files` lists the files of the working directory. The driver's own lists read the whole directory, so
bounded searches suggest names, and the driver looks each one up as it does for a login.
"""
# mypy: disable-error-code="import-not-found,import-untyped"

from __future__ import annotations

import json
import multiprocessing
import os
import sys
from contextlib import suppress
from functools import cache
from itertools import chain
from pathlib import Path

import keystone.conf
import ldap
from keystone.common.driver_hints import Hints
from keystone.identity.backends.ldap.core import Identity
from oslo_config import cfg

from keystone import exception

from .access_change import Access, Person, change_of
from .directory_sample import SECONDS, Found, SampledDirectory, Sought, compare, for_a_while

NAMES = 500
"""Most names from one search or group, until an enabled user is found."""
SCOPES = {"base": ldap.SCOPE_BASE, "one": ldap.SCOPE_ONELEVEL, "sub": ldap.SCOPE_SUBTREE}
END_OF_RESULTS = (
    ldap.SIZELIMIT_EXCEEDED,
    ldap.TIMELIMIT_EXCEEDED,
    ldap.ADMINLIMIT_EXCEEDED,
    ldap.NO_SUCH_OBJECT,
    ldap.INVALID_DN_SYNTAX,
    ldap.REFERRAL,
)


class DriverDirectory(SampledDirectory):
    """The directory with the options in `NAME.conf`."""

    def __init__(self, name: str) -> None:
        super().__init__(read_sought(), name)

        config = cfg.ConfigOpts()
        keystone.conf.configure(config)
        config([], default_config_files=[f"{name}.conf"], default_config_dirs=[])

        # The pool repeats a bind after every refusal but "invalid credentials", and libldap's log shows the password.
        config.set_override("pool_retry_max", min(config.ldap.pool_retry_max, 1), "ldap")
        config.set_override("debug_level", None, "ldap")
        if config.ldap.tls_cacertfile:
            config.set_override("tls_cacertfile", "ca.pem", "ldap")
        self.driver = Identity(config)

    def search(self, base: str, scope: str, query: str, attribute: str, limit: int, seconds: int = 0) -> list[Found]:
        """Read one entry at a time, because the library drops a whole result that reaches its size limit."""
        found = []
        with self.driver.user.get_connection() as handler, suppress(*END_OF_RESULTS):
            search = handler.conn.search_ext(
                base, SCOPES[scope], query, [attribute], timeout=seconds or -1, sizelimit=limit
            )
            while entries := handler.conn.result3(search, all=0)[1]:
                dn, attributes = entries[0]
                if dn:  # a reference has none
                    found.append(Found(dn, [value.decode(errors="replace") for value in chain(*attributes.values())]))

        return found[:limit]

    def person(self, name: str) -> Person | None:
        try:
            user = self.driver.get_user_by_name(name, None)
            groups = self.driver.list_groups_for_user(user["id"], Hints())  # only this applies the user filter
        except (exception.NotFound, ValueError):  # the second is an entry that the options cannot read
            return None

        if not user.get("enabled", True):
            return None
        return Person(user["id"], frozenset(group["name"].lower() for group in groups))


def read_sought() -> Sought:
    sought: Sought = json.loads(Path("sought.json").read_text())
    return sought


def find_anybody(directory: DriverDirectory, sought: Sought) -> tuple[int, str]:
    """Search with the tested options, because an edit may deliberately exclude everyone in today's sample."""
    groups = directory.groups(for_a_while(sought["groups"])).values()
    group_names = {group.values[0].lower() for group in groups}
    result = 1, "finds no enabled user (check spec.ldap.users, and user_enabled_* in spec.extraOptions)"

    for source in directory.sources(groups, NAMES):
        for person in filter(None, map(directory.person, for_a_while(source))):
            if not sought["groups"] or person.groups & group_names:
                return 0, "finds an enabled user"

            result = os.EX_NOUSER, "finds no enabled member of a group in spec.groups"
            if not groups:
                return result

    return result


def sample_served_directory() -> Access | None:
    """Use the served address and account, or return None if they fail.

    This needs a process of its own, because libldap has one CA file for all connections, and the server may hang.
    """
    reader, writer = multiprocessing.Pipe(duplex=False)

    def sample() -> None:
        os.chdir("../served")
        with suppress(Exception):
            served = DriverDirectory("domain")
            writer.send(served.sample(read_sought()["groups"], served))

    child = multiprocessing.get_context("fork").Process(target=sample)
    child.start()
    writer.close()
    try:
        return reader.recv() if reader.poll(3 * SECONDS) else None
    except EOFError:
        return None
    finally:
        child.kill()


def examine(report: Path) -> tuple[int, str]:
    sought = read_sought()
    today = sample_served_directory() if sought["has_other_source"] else None

    open_directory = cache(DriverDirectory)
    directory = open_directory("domain")
    with directory.driver.user.get_connection(end_user_auth=True):  # logins have a pool of their own
        pass

    code, finding = find_anybody(directory, sought)
    if code == 1 or "today" not in sought["options"]:
        return code, finding

    change = change_of(compare(sought, open_directory, today), is_revert=sought["is_revert"])
    report.write_bytes(json.dumps(change._asdict(), ensure_ascii=False).encode())
    return (1, f"must not get these settings: {change.summary}") if change.is_mistake else (code, finding)


def main(report: Path) -> tuple[int, str]:
    try:
        keystone.conf.configure()
        return examine(report)
    except exception.LDAPInvalidCredentialsError:
        return os.EX_NOPERM, "cannot bind: the directory refuses the credentials"
    except (exception.LDAPServerConnectionError, ldap.SERVER_DOWN, ldap.TIMEOUT):
        return os.EX_TEMPFAIL, "cannot connect to the directory, or does not trust its certificate"
    except Exception as error:  # noqa: BLE001  any error would also fail a login
        return 1, f"fails with {type(error).__name__}: {error}"


if __name__ == "__main__":
    code, finding = main(Path(sys.argv[1]))
    print(f"Keystone {finding}", file=sys.stderr)
    sys.exit(code)
