"""Convert spec.mappings to Keystone's JSON format."""

from collections.abc import Sequence
from copy import deepcopy
from typing import Any, Final, NamedTuple

from moorage.core.meta import JsonObject
from moorage.keystone.types.federation import MappingLocal, MappingRemote, MappingRule

LISTS: Final = ("any_one_of", "not_any_of", "blacklist", "whitelist")
ALLOWING_LISTS: Final = ("any_one_of", "whitelist")
"""A remote entry may have at most one of these lists."""
ANY_VALUE: Final = "^.*$"
"""The pattern by which a manifest states that a list admits every value."""
PROJECTS_JSON: Final = "projects_json"
"""The member of a local entry that schema 3.0 adds."""
SCHEMA_1: Final = "1.0"
SCHEMA_2: Final = "2.0"
"""The attribute mapping schema that allows a domain for each project."""
SCHEMA_3: Final = "3.0"
"""The schema with which a login removes the project roles that it does not grant."""


class Schema(NamedTuple):
    """The schema to build a mapping for.

    Args:
        users_follow_entry: the mapping relies on the default of schema 2.0 for a user's domain.
        withholds_projects: the rules' projects are left out, because Keystone would never remove their roles.
    """

    version: str = ""
    users_follow_entry: bool = False
    withholds_projects: bool = False


NO_SCHEMA: Final = Schema()


def keystone_rules(
    mappings: Sequence[MappingRule] | None, domain: str = "", kept: Schema = NO_SCHEMA
) -> list[JsonObject]:
    """Build a mapping's `rules` for a backend of this domain.

    A project without roles gets an empty list, because Keystone requires the key.
    """
    rules: list[JsonObject] = [
        {"local": [_local(item) for item in rule.local], "remote": [remote_entry(item) for item in rule.remote]}
        for rule in mappings or ()
    ]
    if domain and not revokes_roles(kept.version):
        _drop_projects_json(rules)
    if kept.withholds_projects:
        for local in filter(sets_projects, (local for rule in rules for local in rule["local"])):
            local["projects"] = []
    if domain and honors_domains(version_for(rules, kept)):
        for rule in rules:
            user_domain = rule["local"][-1].get("domain") if kept.users_follow_entry else None
            for local in rule["local"]:
                _default_domains(local, domain, user_domain)
    return rules


def with_project_domains(rules: Sequence[JsonObject], version: str, domain: str) -> list[JsonObject]:
    """Copy rules so that they compare across schema versions. `domain` is the name of the provider's domain."""
    copied = deepcopy(list(rules))
    if not revokes_roles(version):
        _drop_projects_json(copied)

    for local in (local for rule in copied for local in rule["local"]):
        of_entry = local.get("domain") if honors_domains(version) else None
        for project in local.get("projects", ()):
            project["domain"] = project.get("domain") or of_entry or {"name": domain}
    return copied


def _drop_projects_json(rules: Sequence[JsonObject]) -> None:
    """Remove `projects_json`, which only schema 3.0 accepts, from the rules in place.

    The entry gets an empty list instead, because it must still replace the projects of earlier rules.
    """
    for local in (local for rule in rules for local in rule["local"]):
        if local.pop(PROJECTS_JSON, None) is not None:
            local.setdefault("projects", [])


def sets_projects(local: JsonObject) -> bool:
    return "projects" in local or PROJECTS_JSON in local


def grants_project_roles(rules: Sequence[JsonObject]) -> bool:
    entries = [local for rule in rules for local in rule["local"]]
    has_roles = any(project.get("roles") for local in entries for project in local.get("projects", ()))
    return has_roles or any(PROJECTS_JSON in local for local in entries)


def value_entries(rule: JsonObject) -> list[JsonObject]:
    """Return the remote entries that fill a rule's placeholders, in order."""
    return [item for item in rule.get("remote") or () if not item.keys() & {"any_one_of", "not_any_of"}]


def needs_schema_2(rules: Sequence[JsonObject]) -> bool:
    return any(
        "domain" in project for rule in rules for local in rule["local"] for project in local.get("projects", ())
    )


def version_for(rules: Sequence[JsonObject], kept: Schema) -> str:
    """Return the schema version to store the rules with, or "" for Keystone's default."""
    return newest(kept.version, SCHEMA_2 if needs_schema_2(rules) else "")


def newest(*versions: str) -> str:
    return max(versions, key=_number, default="")


def honors_domains(version: str) -> bool:
    return _number(version) >= 2


def revokes_roles(version: str) -> bool:
    """Whether a login removes the user's project roles that the rules no longer grant."""
    return _number(version) >= 3


def _number(version: str) -> float:
    # Keystone also compares versions as numbers.
    return float(version or 0)


def has_user_without_domain(rules: Sequence[JsonObject]) -> bool:
    return any("domain" not in local["user"] for rule in rules for local in rule["local"] if "user" in local)


def _default_domains(local: JsonObject, domain: str, user_domain: JsonObject | None) -> None:
    """Spell out the defaults of schema 1.0.

    Schema 2.0 fails on a project without any domain, and moves the user to the domain of the last local entry.
    """
    if local.get("user") and local["user"].get("type") != "local":
        local["user"].setdefault("domain", user_domain or {"name": domain})
    for project in local.get("projects", ()):
        project.setdefault("domain", local.get("domain") or {"name": domain})
    if PROJECTS_JSON in local:
        local.setdefault("domain", {"name": domain})


def _local(local: MappingLocal) -> JsonObject:
    found: JsonObject = local.model_dump(exclude_none=True)
    for project in found.get("projects", ()):
        project.setdefault("roles", [])
    return found


def remote_entry(remote: MappingRemote) -> JsonObject:
    """Convert a remote entry. Empty lists are omitted, because an empty any_one_of never matches."""
    lists: dict[str, Any] = {name: list(values) for name in LISTS if (values := getattr(remote, name))}
    regex = {"regex": True} if remote.regex and lists else {}
    return {"type": remote.type, **lists, **regex}
