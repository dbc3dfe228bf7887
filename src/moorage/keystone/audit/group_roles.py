"""Declare the existing roles of a domain's groups in its imported backend."""

from collections import defaultdict
from collections.abc import Collection

from moorage.core.meta import JsonObject
from moorage.core.yamlwrite import OneLine
from moorage.keystone.importing.result import Imported
from moorage.keystone.roles.assignments import Assignment, Project
from moorage.keystone.types.federation import MAX_ROLE_ASSIGNMENTS
from moorage.openstack.identity.directory import may_hide_groups

from .snapshot import Snapshot


def declare(snapshot: Snapshot, result: Imported, of_projects: Collection[Assignment]) -> None:
    """Add the role assignments of the domain's groups to an imported backend, and claim them if all were seen.

    Groups that share a name get an entry each. Admission refuses that, while merging them could widen access. The
    roles `of_projects` are left to their KeystoneProjects.
    """
    if not snapshot.has_all_assignments:
        leave_out(result, "the audit did not see every role assignment with its names; see NOT SEEN")
        return

    by_group = defaultdict(list)
    for assignment in snapshot.assignments:
        group = assignment.get("group", {})
        if group.get("domain", {}).get("name") == result.domain:
            by_group[group["name"], group["id"]].append(_entry(assignment))

    groups = []
    for name, id in sorted(by_group):
        entries = [entry for entry in by_group[name, id] if not _is_left_to_project(name, entry, of_projects)]
        if entries or result.spec["type"] != "LDAP":  # a federated backend creates its groups
            groups.append(_group(name, entries, result.domain))
    if by_group:
        result.spec["groups"] = groups

    has_unresolved_group = any(item.get("group", {}).get("name") == "" for item in snapshot.assignments)
    if has_unresolved_group and may_hide_groups(id for _, id in by_group):
        why = "a group that Keystone cannot find has roles, and may be this domain's; see assignment-actor-missing"
        result.left_out.append(f"roleOwnership, so Moorage will not revoke existing roles: {why}")
    else:
        result.spec["roleOwnership"] = "All"  # last, so that a file that is cut short loses it before any role


def leave_out(result: Imported, why: str) -> None:
    result.spec.pop("roleOwnership", None)
    result.spec.pop("groups", None)
    result.left_out.append(f"the groups' roles and roleOwnership, so Moorage will not revoke existing roles: {why}")


def _is_left_to_project(group: str, entry: JsonObject, of_projects: Collection[Assignment]) -> bool:
    if entry.keys() != {"role", "project"}:
        return False

    project = Project(entry["project"]["domainName"], entry["project"]["name"])
    return Assignment(group, entry["role"], project) in of_projects


def _entry(assignment: JsonObject) -> JsonObject:
    role = assignment["role"]
    entry: JsonObject = {"role": role["name"]}
    if "domain" in role:
        entry["roleDomain"] = role["domain"]["name"]

    scope = assignment["scope"]
    if project := scope.get("project"):
        entry["project"] = {"name": project["name"], "domainName": project["domain"]["name"]}
    elif "domain" in scope:
        entry["domainName"] = scope["domain"]["name"]
    else:
        entry["system"] = True

    if "OS-INHERIT:inherited_to" in scope:
        entry["inherited"] = True
    return entry


def _group(name: str, entries: list[JsonObject], domain: str) -> JsonObject:
    plain: list[JsonObject] = []
    extra: list[JsonObject] = []
    for entry in sorted(entries, key=repr):
        has_room = len(plain) < MAX_ROLE_ASSIGNMENTS
        if has_room and entry.keys() == {"role", "project"}:
            plain.append(OneLine(entry))
        elif has_room and entry == {"role": entry["role"], "domainName": domain}:
            plain.append(OneLine(role=entry["role"], domain=True))
        else:
            extra.append(OneLine(entry))

    fields = {"name": name, "roleAssignments": plain, "extraRoleAssignments": extra}
    return {field: value for field, value in fields.items() if value}
