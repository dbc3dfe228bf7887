"""Find an enabled user, and a member of the declared groups, with Keystone's LDAP driver.

The working directory has `domain.conf`, `sought.json` and perhaps `ca.pem`. The driver's own lists read the whole
directory, so bounded searches suggest names, and the driver looks each one up as it does for a login.
"""
# mypy: disable-error-code="import-not-found,import-untyped"

from __future__ import annotations

import json
import os
import sys
import time
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import chain
from pathlib import Path
from typing import Any

import keystone.conf
import ldap
import ldap.filter
from keystone.common.driver_hints import Hints
from keystone.identity.backends.ldap.core import Identity
from oslo_config import cfg

from keystone import exception

SAMPLE = 500
"""Most names from one search or group."""
SECONDS = 5
"""Time for each source of names."""


def load_driver() -> Any:
    config = cfg.ConfigOpts()
    keystone.conf.configure()
    keystone.conf.configure(config)
    config([], default_config_files=["domain.conf"], default_config_dirs=[])

    # The pool repeats a bind after every refusal but "invalid credentials", and libldap's log shows the password.
    config.set_override("pool_retry_max", min(config.ldap.pool_retry_max, 1), "ldap")
    config.set_override("debug_level", None, "ldap")
    if config.ldap.tls_cacertfile:
        config.set_override("tls_cacertfile", "ca.pem", "ldap")
    return Identity(config)


def values(
    driver: Any, base: str, attribute: str, query: str = "(objectClass=*)", scope: int = ldap.SCOPE_BASE
) -> list[str]:
    """Read one entry at a time, because the library drops a whole result that reaches its size limit."""
    found: list[bytes] = []
    ends = (
        ldap.SIZELIMIT_EXCEEDED,
        ldap.ADMINLIMIT_EXCEEDED,
        ldap.NO_SUCH_OBJECT,
        ldap.INVALID_DN_SYNTAX,
        ldap.REFERRAL,
    )
    with driver.user.get_connection() as handler, suppress(*ends):
        search = handler.conn.search_ext(base, scope, query, [attribute], sizelimit=SAMPLE)
        while entries := handler.conn.result3(search, all=0)[1]:
            dn, attributes = entries[0]
            if dn:  # a reference has none
                found += chain(*attributes.values())

    return [value.decode(errors="replace") for value in found[:SAMPLE]]


def user_names(driver: Any, condition: str = "") -> Iterator[str]:
    users = driver.user
    query = f"(&{users.ldap_filter or ''}(objectClass={users.object_class}){condition})"
    yield from values(driver, users.tree_dn, users.attribute_mapping["name"], query, users.LDAP_SCOPE)


def member_names(driver: Any, groups: Iterable[str], attribute: str) -> Iterator[str]:
    for member in for_a_while(member for dn in groups for member in values(driver, dn, attribute)):
        if "=" in member:
            yield from values(driver, member, driver.user.attribute_mapping["name"])
        else:
            yield from user_names(driver, f"({driver.user.id_attr}={ldap.filter.escape_filter_chars(member)})")


def for_a_while(items: Iterable[str]) -> Iterator[str]:
    deadline = time.monotonic() + SECONDS
    for item in items:
        yield item
        if time.monotonic() > deadline:
            return


def declared_groups(driver: Any, names: list[str]) -> dict[str, str]:
    """Return DNs by ID."""
    found = {}
    for name in for_a_while(names):
        with suppress(exception.NotFound):
            group = driver.group.get_by_name(name)
            found[group["id"]] = group["dn"]
    return found


def enabled_users(driver: Any, groups: Iterable[str], likely_enabled: str) -> Iterator[str]:
    """Yield IDs, starting with the users who most probably have a role."""
    users = driver.user
    sources = [member_names(driver, groups, driver.group.member_attribute)]
    if users.enabled_emulation:
        sources.append(member_names(driver, [users.enabled_emulation_dn], users.member_attribute))
    sources += (for_a_while(user_names(driver, condition)) for condition in dict.fromkeys([likely_enabled, ""]))

    for name in chain(*sources):
        with suppress(exception.NotFound):
            user = driver.get_user(driver.get_user_by_name(name, None)["id"])  # only the second applies the filter
            if user.get("enabled", True):
                yield user["id"]


def examine(driver: Any, sought: dict[str, Any]) -> tuple[int, str]:
    groups = declared_groups(driver, sought["groups"])
    result = 1, "finds no enabled user (check spec.ldap.users, and user_enabled_* in spec.extraOptions)"

    for user in enabled_users(driver, groups.values(), sought["likelyEnabled"]):
        memberships = driver.list_groups_for_user(user, Hints())
        if not sought["groups"] or any(group["id"] in groups for group in memberships):
            return 0, "finds an enabled user"

        result = os.EX_NOUSER, "finds no enabled member of a group in spec.groups"
        if not groups:
            break

    return result


def main() -> tuple[int, str]:
    try:
        driver = load_driver()
        with driver.user.get_connection(end_user_auth=True):  # logins have a pool of their own
            pass
        return examine(driver, json.loads(Path("sought.json").read_text()))
    except exception.LDAPInvalidCredentialsError:
        return os.EX_NOPERM, "cannot bind: the directory refuses the credentials"
    except (exception.LDAPServerConnectionError, ldap.SERVER_DOWN, ldap.TIMEOUT):
        return os.EX_TEMPFAIL, "cannot connect to the directory, or does not trust its certificate"
    except Exception as error:  # noqa: BLE001  any error would also fail a login
        return 1, f"fails with {type(error).__name__}: {error}"


if __name__ == "__main__":
    code, finding = main()
    print(f"Keystone {finding}", file=sys.stderr)
    sys.exit(code)
