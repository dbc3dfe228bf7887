"""Read a cloud's role assignments, and the users whom they reach. No directory is listed."""

from contextlib import suppress
from dataclasses import replace
from functools import cache, partial
from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone.access import accounts
from moorage.keystone.access.reader import Reader, read_account, recording
from moorage.keystone.audit.canary import PROVIDERS
from moorage.openstack.audit.findings import Gap
from moorage.openstack.identity.access import SYSTEM, scope_in
from moorage.openstack.identity.all_assignments import read_all_assignments
from moorage.openstack.identity.directory import is_mapped_id
from moorage.openstack.identity.errors import NotFound

from .facts import Facts, Member
from .model import UNLISTED, Filters, Source
from .reading import Reading

_SAMPLED_USERS: Final = 50
_USERS_OF_UNLISTED_GROUPS: Final = 1000


def read_holders(reading: Reading, facts: Facts, filters: Filters) -> None:
    """Add the groups and users of the assignments."""
    with reading.of(Source.MAPPED_GROUP):
        unsupported = _read_guests(reading, facts, filters)
    reading.gaps += unsupported

    # A group that is not read hides only its own roles, so it makes no whole source unread.
    refused = _read_groups(reading, facts)
    _read_empty_groups(reading, facts, refused)

    read_people(reading, facts, _actors(facts, "user"))


def read_people(reading: Reading, facts: Facts, ids: set[str]) -> None:
    found = reading.each("user", sorted(ids - facts.people.keys()), partial(read_account, reading.api))
    for account in found.values():
        facts.add_person(account)


def _actors(facts: Facts, kind: str) -> set[str]:
    return {item[kind]["id"] for item in facts.assignments if kind in item}


def read_structure(reading: Reading) -> Facts:
    """Read the domains, projects, roles and assignments, none of which needs a directory."""
    facts = Facts()
    facts.domains, facts.projects, facts.roles = (
        {item["id"]: item for item in reading.items(name, f"/{name}")} for name in ("domains", "projects", "roles")
    )
    for rule in reading.items("implied roles", "/role_inferences"):
        facts.implied[rule["prior_role"]["id"]] = [role["id"] for role in rule["implies"]]

    with recording(reading.gaps, "role assignments"):
        facts.assignments = read_all_assignments(reading.api.get)

    # The list of roles leaves out those of a domain.
    used = {item["role"]["id"] for item in facts.assignments}.union(*facts.implied.values())
    facts.roles |= reading.each("role", sorted(used - facts.roles.keys()), partial(reading.find, "role"))
    return facts


def admitted_assignments(facts: Facts, filters: Filters) -> list[JsonObject]:
    """Select the assignments whose groups and users must be read, because each costs requests.

    Every assignment on the system stays, because a guest's reaches all other scopes too.
    """
    has_role = cache(lambda id: any(map(filters.admit_role, facts.roles_in_token(id))))
    has_scope = cache(lambda scope: scope == SYSTEM or any(map(filters.admit_scope, facts.places_reached(scope))))
    of_user = (item for item in facts.assignments if "group" in item or filters.user in ("", item["user"]["id"]))
    return [item for item in of_user if has_role(item["role"]["id"]) and has_scope(scope_in(item["scope"]))]


def _read_groups(reading: Reading, facts: Facts) -> set[str]:
    """Return the directory groups that exist, but whose members Keystone cannot list."""
    refused = set()
    partial_lists = set()

    def read(id: str) -> tuple[JsonObject, list[JsonObject]]:
        group = reading.find("group", id)
        reader = Reader(reading.api)
        try:
            users = reader.members(_members_of(group), id) if group else []
        except NotFound:
            if not is_mapped_id(id):
                raise
            refused.add(id)
            return group, []

        if reader.gaps:
            reading.gaps.extend(reader.gaps)
            partial_lists.add(id)
        return group, users

    ids = _actors(facts, "group")
    found = reading.each("group", sorted(ids), read)
    for id, (group, users) in found.items():
        facts.groups[id] = group
        for user in users:
            facts.members[id].append(Member(user["id"]))
            facts.add_person(accounts.account_of(user))

    facts.group_states.update(dict.fromkeys(refused | partial_lists | (ids - found.keys()), UNLISTED))
    return refused


def _members_of(group: JsonObject) -> str:
    return f"members of group {group['name']} ({group['id']})"


def _read_empty_groups(reading: Reading, facts: Facts, unlisted: set[str]) -> None:
    """Search the users who have logged in for members of the directory groups that list none, and record the gaps.

    Active Directory returns more than 1,500 members only in ranges, which Keystone does not read. Keystone also fails
    to list a group if one member has no user ID, as a nested group of FreeIPA. Logins work in both cases.
    """
    empty = {id: group for id, group in facts.groups.items() if group and is_mapped_id(id) and not facts.members[id]}
    if not empty:
        return

    def groups_of(user: str) -> list[JsonObject]:
        with suppress(NotFound):  # the user has left the directory
            return reading.groups_of(f"groups of user {user}", user)
        return []

    known_gaps = len(reading.gaps)
    records = reading.items("records of past logins", "/users")
    domains_of_unlisted = {empty[id]["domain_id"] for id in empty.keys() & unlisted}
    sample = []
    for domain in sorted({group["domain_id"] for group in empty.values()}):
        limit = _USERS_OF_UNLISTED_GROUPS if domain in domains_of_unlisted else _SAMPLED_USERS
        sample += [user["id"] for user in records if user["domain_id"] == domain][:limit]

    found = set()
    for user, groups in reading.each("user", sample, groups_of).items():
        for id in empty.keys() & {group["id"] for group in groups}:
            facts.members[id].append(Member(user))
            found.add(user)

    if len(reading.gaps) > known_gaps:
        facts.group_states.update(dict.fromkeys(empty, UNLISTED))
    read_people(reading, facts, found)

    for id, group in sorted(empty.items()):
        if id in unlisted:
            why = (
                "Keystone cannot list a group that was just deleted, or that has a nested group or a deleted user, so"
                " only past logins are shown"
            )
        elif facts.members[id]:
            why = "Keystone lists none, as for a large group of Active Directory; set group_ad_nesting for its domain"
        else:
            continue
        reading.gaps.append(Gap("truncated", _members_of(group), why))
        facts.group_states[id] = UNLISTED


def _read_guests(reading: Reading, facts: Facts, filters: Filters) -> list[Gap]:
    """Return a gap for each provider whose mapped members Keystone does not store.

    Keystone leaves mapped members out of a group's list, and shows them only in each guest's own.
    """
    unsupported = []
    may_have_mapped_groups = not all(map(is_mapped_id, _actors(facts, "group")))  # a directory's groups have none

    for provider in reading.items("identity providers", PROVIDERS):
        what = f"users of identity provider {provider['id']}"
        guests = {}
        with recording(reading.gaps, what):
            guests = reading.federated_users(what, [{"idp_id": provider["id"]}], facts.assignments)

        for id, user in guests.items():
            facts.add_person(replace(accounts.account_of(user), id=id, source=accounts.Source.FEDERATED))

        admitted = [id for id in guests if filters.admit_person(facts.person(id))]
        if not (admitted and may_have_mapped_groups):
            continue

        has_memberships = _read_mapped_groups(reading, facts, admitted)
        if provider.get("enabled", True) and not (has_memberships or provider.get("authorization_ttl")):
            why = "Keystone stores them only if the provider has an authorization_ttl"
            unsupported.append(Gap("unsupported", f"the mapped groups of the {what}", why))
    return unsupported


def _read_mapped_groups(reading: Reading, facts: Facts, guests: list[str]) -> bool:
    """Return whether any of the guests is a mapped member of a group."""
    groups = reading.each("guest", guests, lambda id: reading.groups_of(f"groups of {id}", id), is_proven=True)
    mapped = [(id, group) for id, found in groups.items() for group in found if group.get("membership_expires_at")]

    for id, group in mapped:
        facts.members[group["id"]].append(Member(id, str(group["membership_expires_at"])))
        facts.groups[group["id"]] = group
    return bool(mapped)
