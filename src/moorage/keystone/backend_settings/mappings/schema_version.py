"""Choose the mapping schema that a spec asks for. Below 3.0, a demoted user keeps the roles of a rule's projects."""

from collections.abc import Iterator
from typing import Final

from moorage.keystone.mapping.rules import (
    PROJECTS_JSON,
    SCHEMA_1,
    SCHEMA_2,
    SCHEMA_3,
    grants_project_roles,
    keystone_rules,
    needs_schema_2,
    revokes_roles,
)
from moorage.keystone.types.backend import Spec
from moorage.keystone.types.federation import MappingLocal
from moorage.schema.fielderror import invalid, required
from moorage.schema.review import Finding

_PATH: Final = "spec.mappingSchemaVersion"
_FIRST_WITH_SCHEMA_3: Final = 29


def declared_version(spec: Spec) -> str:
    """Return the stated version or its default, or "" if any version will do."""
    return spec.mapping_schema_version or (SCHEMA_3 if defaults_to_schema_3(spec) else "")


def defaults_to_schema_3(spec: Spec) -> bool:
    return spec.mapping_schema_version is None and grants_project_roles(keystone_rules(spec.mappings))


def permanent_roles_line(spec: Spec) -> str:
    """Return the line of a manifest that chooses the oldest schema that its rules allow."""
    version = SCHEMA_2 if needs_schema_2(keystone_rules(spec.mappings)) else SCHEMA_1
    return f'mappingSchemaVersion: "{version}"'


def projects_in_groups_domain(spec: Spec, local: MappingLocal) -> list[int]:
    """Return the positions of the projects that, from schema 2.0 on, take a `domain` that was meant for `groups`."""
    if local.groups is None or local.domain is None or (local.domain.id or local.domain.name) == spec.domain.name:
        return []
    return [index for index, project in enumerate(local.projects or ()) if project.domain is None]


def moved_projects(spec: Spec) -> list[str]:
    """Return the paths of the projects that would get their groups' domain without a stated version."""
    rules = (spec.mappings or ()) if spec.mapping_schema_version is None else ()
    return [
        f"spec.mappings[{number}].local[{position}].projects[{index}].domain"
        for number, rule in enumerate(rules)
        for position, local in enumerate(rule.local)
        for index in projects_in_groups_domain(spec, local)
    ]


def check(spec: Spec, major: int | None) -> Iterator[Finding]:
    """Check the version against the rules, and against Keystone's `major` release if that is known."""
    version = declared_version(spec)
    rules = keystone_rules(spec.mappings)

    if not revokes_roles(version) and any(PROJECTS_JSON in local for rule in rules for local in rule["local"]):
        yield invalid(_PATH, version, 'a rule has projectsJSON, which needs "3.0"')
    elif grants_project_roles(rules) and not revokes_roles(version):
        yield (
            f"{_PATH}: with {version}, roles from a rule's projects are permanent: users keep them after they stop"
            ' matching the rule; set "3.0" (Keystone 29 or later), or grant the roles through spec.groups'
        )

    if version == SCHEMA_1 and needs_schema_2(rules):
        yield invalid(_PATH, version, 'a project names its domain, which needs "2.0" or "3.0"')
    if defaults_to_schema_3(spec) and major is not None and major < _FIRST_WITH_SCHEMA_3:
        yield required(
            _PATH,
            f"before release {_FIRST_WITH_SCHEMA_3}, Keystone never removes the roles of a rule's projects. Grant them"
            f" through spec.groups, or accept that by writing {permanent_roles_line(spec)}",
        )

    for path in moved_projects(spec):
        why = "the project would take the domain of its entry's groups"
        yield required(path, f"{why}; to keep it in this backend's, write domain: {{name: {spec.domain.name}}}")
