"""Find the one account that a name or an ID means."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from moorage.core.errors import InputError, RefusedError
from moorage.core.meta import JsonObject
from moorage.core.printable import printable
from moorage.keystone import multi_factor
from moorage.keystone.audit.api import Api
from moorage.openstack.audit.findings import Gap
from moorage.openstack.identity.directory import is_mapped_id
from moorage.openstack.identity.errors import NotFound
from moorage.openstack.identity.requests import member, quoted

from .model import Account, Source
from .reader import Reader

_LOCAL_ID: Final = re.compile(r"[0-9a-f]{32}")
_POSSIBLE_ID: Final = re.compile(r"\w[^/]{0,63}")
"""If a directory is Keystone's default backend, its attribute values serve as IDs."""


def read_account(api: Api, id: str) -> Account:
    try:
        user = member(api.get(f"/users/{quoted(id)}"), "user", "id", "domain_id")
    except NotFound as error:
        if not error.is_keystones:
            raise
        return Account(id, Source.MISSING)

    return Account(
        user["id"],
        _source(user),
        name=user.get("name") or "",
        domain_id=user["domain_id"],
        enabled=bool(user.get("enabled", True)),
        mfa_rules=multi_factor.rules_in_effect(user),
    )


def _source(user: JsonObject) -> Source:
    if user.get("federated"):
        return Source.FEDERATED
    return Source.LOCAL if _LOCAL_ID.fullmatch(user["id"]) else Source.DIRECTORY


def find_account(api: Api, user: str, domain: str | None) -> Account:
    """Text that matches nobody is returned as the ID of a missing user, who may have left access behind."""
    if not user.strip():
        raise InputError("USER", "is empty", "Give a user's name or ID")

    domain_id = None if domain is None else _find_domain(api, domain)
    by_id = read_account(api, user) if _POSSIBLE_ID.fullmatch(user) else None
    found = {by_id} if by_id and by_id.source is not Source.MISSING else set()

    # A generated ID wins, because a federated user may choose another user's ID as their name.
    is_generated = bool(_LOCAL_ID.fullmatch(user)) or is_mapped_id(user)
    if not (found and is_generated):
        found |= _named(api, user, domain_id)

    matches = [account for account in found if domain_id in (None, account.domain_id)]
    if len(matches) > 1:
        listed = ", ".join(sorted(f"{item.id} ({item.source}, domain {item.domain_id})" for item in matches))
        raise InputError("USER", f"{len(matches)} users have this name", printable(f"Pass one of their IDs: {listed}"))
    if matches:
        return matches[0]
    if by_id and by_id.source is Source.MISSING:
        return by_id
    raise unknown_user(user)


def unknown_user(user: str, gaps: Sequence[Gap] = ()) -> InputError:
    access = f"could not read the {gaps[0].object} ({gaps[0].reason})" if gaps else "no access under that ID"
    fix = "Check the name and --domain. For a user who was deleted in a directory, pass the ID"
    return InputError("USER", printable(f"found no user {user}, and {access}"), fix)


def _find_domain(api: Api, domain: str) -> str:
    if not domain.strip():
        raise InputError("--domain", "is empty", "Give a domain's name or ID")

    for item in api.read_list("/domains", "domains", {"name": domain}).items:
        if item["name"].casefold() == domain.casefold():
            return str(item["id"])

    try:
        return str(member(api.get(f"/domains/{quoted(domain)}"), "domain", "id")["id"])
    except NotFound:
        raise InputError("--domain", f"there is no domain {domain}", "See `openstack domain list`") from None


def _named(api: Api, name: str, domain_id: str | None) -> set[Account]:
    """Keystone searches a directory only if the request names its domain."""
    reader = Reader(api)
    domain_ids = [domain_id] if domain_id else [item["id"] for item in reader.items("domains", "/domains")]

    ids: set[str] = set()
    for id in domain_ids:
        users = reader.items(f"users of domain {id}", "/users", {"domain_id": id, "name": name})
        ids |= {user["id"] for user in users}

    if reader.gaps:
        why = f"cannot check that the name is unique among the {reader.gaps[0].object} ({reader.gaps[0].reason})"
        raise RefusedError("USER", why, "Pass the user's ID" if domain_id else "Pass --domain, or the user's ID")

    # A directory's list repeats the federated users of other domains, under IDs that do not exist.
    accounts = (read_account(api, id) for id in ids)
    return {account for account in accounts if account.name.casefold() == name.casefold()}
