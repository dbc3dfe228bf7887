"""Find the one account that a name or an ID means, even if its directory no longer shows it."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Final

from moorage.core.errors import InputError, RefusedError
from moorage.core.printable import printable
from moorage.keystone.access.accounts import Account, Source
from moorage.keystone.access.api import Api
from moorage.keystone.access.reader import Reader, read_account
from moorage.openstack.audit.findings import Gap
from moorage.openstack.identity.directory import is_local_id, is_mapped_id, public_user_id
from moorage.openstack.identity.errors import NotFound
from moorage.openstack.identity.requests import member, quoted

from .credentials import read_credentials
from .model import DEFAULT_DOMAIN_ID
from .roles import read_roles

_POSSIBLE_ID: Final = re.compile(r"\w[^/]{0,63}")
"""If a directory is Keystone's default backend, its attribute values serve as IDs."""
_RECORDS: Final = "records of past logins"


class Search:
    """Searches one domain, or all of them."""

    def __init__(self, api: Api, project_api: Api, domain: str | None) -> None:
        self._api = api
        self._project_api = project_api
        self._domain_id = None if domain is None else _find_domain(api, domain)
        self._users = Reader(api)
        self._traces = Reader(api)
        """Reads what deleted users leave behind, which not every administrator may see."""

    @property
    def gaps(self) -> list[Gap]:
        return self._traces.gaps

    def find(self, user: str) -> Account:
        """Find the one account with this name or ID. Raise InputError if the text is empty, ambiguous or unknown.

        Text that matches nobody is returned as the ID of a missing user without a name, who may still own grants.
        """
        if not user.strip():
            raise InputError("USER", "is empty", "Give a user's name or ID")

        by_id = self._by_id(user)
        found = {by_id.id: by_id} if by_id and self._has_existed(by_id) else {}

        # A generated ID wins, because a federated user may choose another user's ID as their name.
        if not (found and _is_generated(user)):
            found |= {account.id: account for account in self._by_name(user)}

        matches = list(filter(self._is_in_domain, found.values()))
        if len(matches) > 1:
            raise self._ambiguity(matches)
        if matches:
            return matches[0]
        if by_id and self._is_in_domain(by_id):
            return by_id
        raise unknown_user(user, self.gaps)

    def warnings(self, user: str, account: Account) -> Iterator[str]:
        if user == account.id and _is_generated(user):
            return

        if self._domain_id is None and account.domain_id:
            domain = self._users.label("domain", account.domain_id)
            yield f"{user} was found in {domain}. Pass --domain, so that the name cannot match another person"
        if self.gaps:
            gap = self.gaps[0]
            yield f"a deleted user may have the same name: could not read the {gap.object} ({gap.reason})"

    def _by_id(self, id: str) -> Account | None:
        if not _POSSIBLE_ID.fullmatch(id):
            return None

        account = read_account(self._api, id)
        if account.domain_id:
            return account
        if _is_generated(id):
            return self._records.get(id, account)
        return replace(account, domain_id=DEFAULT_DOMAIN_ID)

    def _by_name(self, name: str) -> list[Account]:
        domain_ids = [self._domain_id] if self._domain_id else self._all_domain_ids()
        found = [account for id in domain_ids for account in self._listed(name, id)]

        # A domain with a local user has no directory.
        directories = set(domain_ids) - {account.domain_id for account in found if account.source is Source.LOCAL}
        if directories:
            found += self._deleted(name, directories)

        # Within one domain, a deleted namesake is too unlikely to keep a leaver enabled.
        failures = [] if self._domain_id else [gap for gap in self.gaps if gap.id == "failed"]
        if gaps := [*self._users.gaps, *failures]:
            why = f"cannot check that the name is unique among the {gaps[0].object} ({gaps[0].reason})"
            fix = "Pass the user's ID" if self._domain_id else "Pass --domain, or the user's ID"
            raise RefusedError("USER", printable(why), fix)
        return found

    def _all_domain_ids(self) -> list[str]:
        return [item["id"] for item in self._users.items("domains", "/domains")]

    def _listed(self, name: str, domain_id: str) -> list[Account]:
        """List the accounts with this name in one domain.

        Keystone searches a directory only if the request names its domain.
        """
        users = self._users.items(f"users of domain {domain_id}", "/users", {"domain_id": domain_id, "name": name})

        # A directory's list repeats the federated users of other domains, under IDs that do not exist.
        accounts = (read_account(self._api, user["id"]) for user in users)
        return [account for account in accounts if account.is_named(name)]

    def _deleted(self, name: str, domain_ids: set[str]) -> Iterator[Account]:
        for candidate in self._candidates(name, domain_ids):
            account = read_account(self._api, candidate.id)
            if account.source is not Source.MISSING:
                continue

            if account.is_cached:
                if account.is_named(name):
                    yield account
            elif candidate.id in self._records or self._has_access(account):
                yield candidate

    def _candidates(self, name: str, domain_ids: set[str]) -> Iterator[Account]:
        """Yield the accounts that a deleted directory user of this name may have had.

        Without a record, the ID can be derived if the directory's ID attribute holds the name.
        """
        for record in self._records.values():
            if record.is_named(name) and record.domain_id in domain_ids:
                yield record

        for domain_id in sorted(domain_ids):
            for spelling in sorted({name, name.lower()}):
                id = public_user_id(domain_id, spelling)
                if id not in self._records:
                    yield Account(id, Source.MISSING, spelling, domain_id)

    @cached_property
    def _records(self) -> dict[str, Account]:
        """Keystone's own records of users, by ID.

        Keystone records a directory user at their first login, and keeps the record after they are deleted.

        Only a system-scoped list without a domain shows these records, and its name filter never matches them.
        """
        self._traces.expect_system_scope(_RECORDS)
        if not self._traces.is_system_reader:
            return {}

        return {
            user["id"]: Account(user["id"], Source.MISSING, user.get("name") or "", user["domain_id"])
            for user in self._traces.items(_RECORDS, "/users")
        }

    def _has_existed(self, account: Account) -> bool:
        return account.is_known or (self._is_in_domain(account) and self._has_access(account))

    def _has_access(self, account: Account) -> bool:
        reader = Reader(self._api)
        access = read_roles(reader, account) or read_credentials(reader, account, self._project_api)

        # A list that is denied is denied for the user who is found too, and is reported with their access.
        if not access:
            self.gaps.extend(gap for gap in reader.gaps if gap.id == "failed")
        return bool(access)

    def _is_in_domain(self, account: Account) -> bool:
        return not account.domain_id or self._domain_id in (None, account.domain_id)

    def _ambiguity(self, matches: Sequence[Account]) -> InputError:
        choices = (f"{item.id}, {item.source}, of {self._users.label('domain', item.domain_id)}" for item in matches)
        fix = "Pass one of their IDs" if self._domain_id else "Pass --domain, or one of their IDs"
        listed = printable("; ".join(sorted(choices)))
        return InputError("USER", f"{len(matches)} users have this name", f"{fix}: {listed}")


def unknown_user(user: str, gaps: Sequence[Gap]) -> InputError:
    access = f"could not read the {gaps[0].object} ({gaps[0].reason})" if gaps else "no access that one left behind"
    fix = "Check the spelling, or pass the user's ID. A user of that name in another domain may be another person"
    return InputError("USER", printable(f"found no user {user}, and {access}"), fix)


def _is_generated(id: str) -> bool:
    return is_local_id(id) or is_mapped_id(id)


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
