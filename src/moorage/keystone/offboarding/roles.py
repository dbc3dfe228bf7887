"""List a user's roles, and where each comes from."""

import shlex

from moorage.core.meta import JsonObject
from moorage.keystone.access.accounts import Account, Source
from moorage.keystone.access.reader import Reader
from moorage.openstack.audit.findings import Gap
from moorage.openstack.identity.access import role_path, scope_in

from .model import Access, Kind


def read_roles(reader: Reader, account: Account) -> list[Access]:
    """List the roles that the user holds directly or through a group.

    Keystone's list of effective assignments omits system roles, so each group is read by itself.
    """
    if reader.api.access.domain_scoped:
        reader.gaps.append(Gap("filtered", "roles outside the domain", "the credential is scoped to one domain"))

    roles = [_role(account, item, None) for item in _assignments(reader, "user", account.id)]
    if account.source is Source.MISSING:
        return roles

    for group in reader.or_gap(reader.groups_of, "groups", account.id):
        roles += [_role(account, item, group) for item in _assignments(reader, "group", group["id"])]

    # Keystone lists a group twice if the user is both a lasting and a mapped member. The lasting one comes first.
    return list(dict.fromkeys(roles))


def scope_of(assignment: JsonObject) -> str:
    return next(scope for scope in ("project", "domain", "system") if scope in assignment["scope"])


def _assignments(reader: Reader, actor: str, id: str) -> list[JsonObject]:
    return reader.items(f"roles of {actor} {id}", "/role_assignments", {f"{actor}.id": id, "include_names": "true"})


def _role(account: Account, assignment: JsonObject, group: JsonObject | None) -> Access:
    role = assignment["role"]
    scope = scope_of(assignment)
    target = assignment["scope"][scope]
    is_inherited = "OS-INHERIT:inherited_to" in assignment["scope"]

    place = "the system" if scope == "system" else f"{scope} {target['name']}"
    if "domain" in target:
        place += f"@{target['domain']['name']}"

    actor_id = group["id"] if group else account.id
    path = role_path("group" if group else "user", actor_id, role["id"], scope_in(assignment["scope"]))
    if is_inherited:
        place = f"the projects that inherit from {place}"

    held = f"{role['name']} on {place}"
    details = {
        "roleId": role["id"],
        "roleName": role["name"],
        "scope": scope,
        "scopeId": target.get("id", "all"),
        "scopeName": target.get("name", "all"),
        "inherited": is_inherited,
    }

    if group:
        expires_at = group.get("membership_expires_at")
        origin = f"{'mapped group' if expires_at else 'group'} {group['name']}"
        details |= {"groupId": group["id"], "groupName": group["name"]}
        return Access(Kind.GROUP_ROLE, path, f"{held}, through {origin}", details, expires_at)

    undo = ["role", "add", "--user", account.id, f"--{scope}", details["scopeId"], role["id"]]
    if is_inherited:
        undo.append("--inherited")
    return Access(Kind.ROLE, path, f"{held}, assigned directly", details, path=path, undo=shlex.join(undo))
