"""Detect how a directory marks its disabled accounts."""

from ldap3 import LEVEL, SUBTREE, Connection
from ldap3.core import results
from ldap3.core.exceptions import LDAPInvalidFilterError

from moorage.keystone.backend.settings.ldap.disabled_accounts import FLAGS, KNOWS_LOCK
from moorage.keystone.types.backend import DisabledAccounts

from .products import DISABLED_FLAGS, RootEntry
from .target import Target


class _SearchFailed(Exception):
    pass


def detect(connection: Connection, target: Target, root: RootEntry) -> DisabledAccounts | None:
    """Return None if the users cannot be searched, because that must not be taken for a directory without a flag."""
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
