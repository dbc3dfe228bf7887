"""Sample the users and groups of an LDAP directory the way Keystone's driver lists them."""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any, Final
from uuid import UUID

from ldap3 import DEREF_ALWAYS, DEREF_BASE, DEREF_NEVER, DEREF_SEARCH, LEVEL, SUBTREE, Connection
from ldap3.core import results
from ldap3.core.exceptions import LDAPException, LDAPInvalidFilterError

from moorage.core.remote_errors import redact
from moorage.keystone.backend_settings.ldap.disabled_accounts import FLAGS, KNOWS_LOCK
from moorage.keystone.types.backend import DisabledAccounts

from .limits import limit_advice, list_limit
from .probe_errors import DEFINITE_RESULTS, referral
from .products import DISABLED_FLAGS, Product, RootEntry, read_root_entry
from .result import Impact, ProbeResult
from .sample import SAMPLE as SAMPLE
from .sample import likely_enabled
from .settings_faults import SettingsFault, flag_faults, settings_faults
from .target import Target, Tree

_GUID_BYTES: Final = 16
DEREFERENCE: Final = {"always": DEREF_ALWAYS, "finding": DEREF_BASE, "searching": DEREF_SEARCH}


def search(connection: Connection, target: Target, url: str) -> ProbeResult:
    """Search on a bound connection. `url` is the address to show in failure messages."""
    connection.raise_exceptions = False
    root = read_root_entry(connection)
    detected = _disabled_accounts(connection, target, root)
    return replace(_sample(connection, target, url, root, detected), disabled_accounts=detected)


def _sample(
    connection: Connection, target: Target, url: str, root: RootEntry, detected: DisabledAccounts | None
) -> ProbeResult:
    users = _find(connection, target, target.users)
    if isinstance(users, ProbeResult):
        return replace(users, message=f"{url}: {users.message}")

    prefix = f"{url}: " if len(target.urls) > 1 else ""
    message = f"{prefix}bind works and {_amount(len(users), 'user')} found below {target.base}"
    if not users:
        return ProbeResult("True", "DirectoryAnswers", message + _hint("users"), Impact.NO_USERS)

    entry = _first_user(connection, target)  # the next search replaces the response
    names = [name.decode(errors="replace") for name in users]
    suggested = list(likely_enabled(connection, target)) if len(users) >= SAMPLE else []
    result = replace(
        _sample_groups(connection, target, url, message),
        user=names[0],
        other_users=(*suggested, *names[1:]),
        user_ids=ids_of(entry, target.id_attribute),
    )
    if result.status != "True":
        return result

    faults = [
        *settings_faults(connection, target, root, result.user, entry["dn"], has_groups=not result.impact),
        *flag_faults(target, detected.attribute if detected else None),
    ]
    result = _with_faults(url, result, faults)
    if target.tries_list and result.responds and len(users) >= SAMPLE:
        return replace(result, list_warning=_list_warning(connection, target, root))
    return result


def _list_warning(connection: Connection, target: Target, root: RootEntry) -> str:
    """Return a warning if the server's size limit cuts the list of users short, or else "".

    Errors are ignored, because a list that is too slow says nothing about logins.
    """
    with suppress(LDAPException, OSError):
        if root.product is Product.ACTIVE_DIRECTORY:
            return ""

        scope = SUBTREE if target.subtree else LEVEL
        if limit := list_limit(connection, target.base, target.query, target.page_size, scope):
            return f"{limit_advice('users', limit)}. To check again, change the annotation moorage.internal/probe-at"
    return ""


def _with_faults(url: str, result: ProbeResult, faults: list[SettingsFault]) -> ProbeResult:
    """Replace a success with the faults of the settings, if there are any."""
    if not faults:
        return result

    messages = [fault.message for fault in faults] + ([result.message] if result.impact else [])
    return replace(
        result,
        status="False",
        reason=faults[0].reason,
        message=f"{url}: {'; '.join(messages)}",
        impact=max(result.impact, faults[0].impact),
    )


def _first_user(connection: Connection, target: Target) -> dict[str, Any]:
    response: list[dict[str, Any]] = connection.response or []
    entries = (item for item in response if item["type"] == "searchResEntry")
    return next(item for item in entries if _name_of(item["raw_attributes"], target.name_attribute))


def ids_of(entry: dict[str, Any], id_attribute: str) -> tuple[str, ...]:
    """Return the ID of an entry, or an empty tuple if it has none.

    Like Keystone, this takes the ID from the DN if the attribute has several values.
    """
    values = entry["raw_attributes"].get(id_attribute) or ()
    if len(values) > 1:
        return (entry["dn"].partition("=")[2].partition(",")[0],)
    return tuple(filter(None, map(id_text, values)))


def id_text(value: bytes) -> str:
    """Read an ID as Keystone does: as text, or else as a GUID. Return "" if it is neither."""
    try:
        return value.decode()
    except UnicodeDecodeError:
        return str(UUID(bytes_le=value)) if len(value) == _GUID_BYTES else ""


def _name_of(attributes: Mapping[str, list[bytes]], name: str) -> bytes:
    return (attributes.get(name) or [b""])[0].strip()


def _sample_groups(connection: Connection, target: Target, url: str, message: str) -> ProbeResult:
    if target.groups is None:
        return ProbeResult("True", "DirectoryAnswers", message)
    groups = _find(connection, target, target.groups)
    if isinstance(groups, ProbeResult):
        return replace(groups, message=f"{url}: {groups.message}", impact=min(groups.impact, Impact.NO_GROUPS))
    message += f"; {_amount(len(groups), 'group')} found below {target.groups.base}"
    if not groups:
        return ProbeResult("True", "DirectoryAnswers", message + _hint("groups"), Impact.NO_GROUPS)
    return ProbeResult("True", "DirectoryAnswers", message)


def _find(connection: Connection, target: Target, tree: Tree) -> list[bytes] | ProbeResult:
    """Return the names that Keystone would list, up to SAMPLE, or explain the failure."""
    named = _names(connection, target, tree, f"(&{tree.query}({tree.name_attribute}=*))")
    if isinstance(named, ProbeResult):
        return named
    if names := [name for name in named if name]:
        return names
    unnamed = _names(connection, target, tree, tree.query)
    if isinstance(unnamed, ProbeResult):
        return unnamed
    if unnamed:
        message = (
            f"the {tree.kind} below {tree.base} have no readable attribute {tree.name_attribute}, so Keystone ignores"
            f" them: set spec.ldap.{tree.kind}.nameAttribute to an attribute that the directory returns"
        )
        return ProbeResult("False", "NameAttributeMissing", message, Impact.REJECTED)
    # Active Directory adds references to ordinary results, so they matter only when there are no entries.
    urls = [url for item in connection.response or () for url in item.get("uri") or ()]
    return referral(urls, target, f"spec.ldap.{tree.kind}.treeDN") if urls else []


def _names(connection: Connection, target: Target, tree: Tree, query: str) -> list[bytes] | ProbeResult:
    """Return each entry's name. Like Keystone, read only the first value and do not resolve attribute aliases."""
    try:
        connection.search(
            tree.base,
            query,
            SUBTREE if target.subtree else LEVEL,
            DEREFERENCE.get(target.aliases, DEREF_NEVER),
            attributes=sorted({tree.name_attribute, target.id_attribute})
            if tree.kind == "users"
            else [tree.name_attribute],
            size_limit=SAMPLE,
        )
    except LDAPInvalidFilterError:
        message = f"the search filter is invalid, see spec.ldap.{tree.kind}.filter: {tree.query}"
        return ProbeResult("False", "SearchFailed", redact(message), Impact.REJECTED)
    if connection.result["result"] not in (results.RESULT_SUCCESS, results.RESULT_SIZE_LIMIT_EXCEEDED):
        return _failure(connection, target, tree)
    entries = [item["raw_attributes"] for item in connection.response or () if item["type"] == "searchResEntry"]
    return [_name_of(entry, tree.name_attribute) for entry in entries]


def _failure(connection: Connection, target: Target, tree: Tree) -> ProbeResult:
    code = connection.result["result"]
    field = f"spec.ldap.{tree.kind}.treeDN"
    impact = Impact.REJECTED if code in DEFINITE_RESULTS else Impact.NONE
    if code == results.RESULT_REFERRAL:
        return referral(connection.result["referrals"] or [], target, field)
    if code == results.RESULT_NO_SUCH_OBJECT:
        message = f"base DN {tree.base} does not exist, or may not be read: check {field}"
        return ProbeResult("False", "BaseDNNotFound", message, impact)
    if code == results.RESULT_INVALID_DN_SYNTAX:
        return ProbeResult("False", "SearchFailed", f"base DN {tree.base} is not a DN: correct {field}", impact)
    description = redact(str(connection.result["description"]))
    return ProbeResult("False", "SearchFailed", f"searching {tree.kind} below {tree.base}: {description}", impact)


def _amount(count: int, noun: str) -> str:
    if count == 1:
        return f"1 {noun} was"
    return f"{SAMPLE} or more {noun}s were" if count >= SAMPLE else f"{count or 'no'} {noun}s were"


def _hint(kind: str) -> str:
    return f" (check treeDN, filter, objectClass and idAttribute in spec.ldap.{kind})"


class _SearchFailed(Exception):
    pass


def _disabled_accounts(connection: Connection, target: Target, root: RootEntry) -> DisabledAccounts | None:
    """Detect how the directory marks its disabled accounts.

    Return None if the users cannot be searched, because that must not be taken for a directory without a flag.
    """
    if flag := DISABLED_FLAGS.get(root.product):
        return DisabledAccounts(attribute=flag.attribute)

    try:
        if not _has_user(connection, target, ""):
            return None
        attribute = _attribute_in_use(connection, target)
        can_test_lock = _has_user(connection, target, KNOWS_LOCK)
    except _SearchFailed, LDAPInvalidFilterError:
        return None
    return DisabledAccounts(attribute=attribute, permanent_lock=can_test_lock or None)


def _attribute_in_use(connection: Connection, target: Target) -> str | None:
    """A proxy hides the product, but not its attributes."""
    any_flag = "".join(f"({name}=*)" for name in FLAGS)
    if not _has_user(connection, target, f"(|{any_flag})"):
        return None
    return next((name for name in FLAGS if _has_user(connection, target, f"({name}=*)")), None)


def _has_user(connection: Connection, target: Target, condition: str) -> bool:
    query = f"(&{target.query_with_locked}{condition})"
    connection.search(target.base, query, SUBTREE if target.subtree else LEVEL, size_limit=1)

    if connection.result["result"] not in (results.RESULT_SUCCESS, results.RESULT_SIZE_LIMIT_EXCEEDED):
        raise _SearchFailed
    return any(item["type"] == "searchResEntry" for item in connection.response or ())
