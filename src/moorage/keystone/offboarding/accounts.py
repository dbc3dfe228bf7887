"""Read an account by its ID."""

import re
from dataclasses import replace
from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone import multi_factor
from moorage.keystone.audit.api import Api
from moorage.openstack.identity.errors import IdentityError, NotFound
from moorage.openstack.identity.requests import member, quoted

from .model import Account, Source

_LOCAL_ID: Final = re.compile(r"[0-9a-f]{32}")


def is_local_id(id: str) -> bool:
    return _LOCAL_ID.fullmatch(id) is not None


def read_account(api: Api, id: str) -> Account:
    try:
        user = member(api.get(f"/users/{quoted(id)}"), "user", "id", "domain_id")
    except NotFound as error:
        if not error.is_keystones:
            raise
        return Account(id, Source.MISSING)

    account = Account(
        user["id"],
        _source(user),
        name=user.get("name") or "",
        domain_id=user["domain_id"],
        enabled=bool(user.get("enabled", True)),
        mfa_rules=multi_factor.rules_in_effect(user),
        email=str(user.get("email") or ""),
    )
    if account.source is Source.DIRECTORY and _is_only_cached(api, account):
        return replace(account, source=Source.MISSING, enabled=False, is_cached=True)
    return account


def _source(user: JsonObject) -> Source:
    if user.get("federated"):
        return Source.FEDERATED
    return Source.LOCAL if is_local_id(user["id"]) else Source.DIRECTORY


def _is_only_cached(api: Api, account: Account) -> bool:
    """Whether the user is gone from the directory and exists only in Keystone's cache.

    Keystone caches a user for minutes after their entry is deleted, but asks the directory for both requests made here.
    """
    try:
        api.get(f"/users/{quoted(account.id)}/groups")
    except NotFound:
        listing = api.read_list("/users", "users", {"domain_id": account.domain_id, "name": account.name})
        return listing.is_complete and all(user["id"] != account.id for user in listing.items)
    except IdentityError:  # reading the user's roles reports it
        return False
    return False
