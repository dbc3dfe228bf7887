"""Find the parts of a Heat template that work under a trust but not under a grant.

Templates are searched instead of resources, because an empty scaling group has none yet. Any doubt counts as a finding.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import Any

import yaml

# Resource types, each with the properties that cause the need. With no properties, the type always has it.
CALLS_KEYSTONE: dict[str, tuple[str, ...]] = {
    "OS::Keystone::*": (),
    "OS::Cinder::Quota": (),
    "OS::Neutron::Quota": (),
    "OS::Nova::Quota": (),
    "OS::Octavia::Quota": (),
    "OS::Cinder::VolumeType": ("projects",),
    "OS::Neutron::AddressScope": ("tenant_id",),
    "OS::Nova::Flavor": ("tenants",),
    "OS::Nova::KeyPair": ("user",),
    "OS::Octavia::LoadBalancer": ("tenant_id",),
}
DELEGATES: dict[str, tuple[str, ...]] = {
    "OS::Heat::Stack": (),
    "OS::Aodh::*": ("*_actions", "*_queues"),
    "OS::Blazar::Host": (),
    "OS::Blazar::Lease": (),
    "OS::Magnum::Cluster": (),
    "OS::Mistral::CronTrigger": (),
    "OS::Zaqar::MistralTrigger": (),
    "OS::Zaqar::Subscription": (),
}
_FUNCTIONS = {"get_param", "get_attr", "if", "map_merge", "map_replace", "repeat", "yaql"}
_MAX_ALIASES = 100  # a wildcard can map a type to ever longer names


@dataclass(frozen=True, order=True)
class Finding:
    subject: str
    """A resource type, a parameter constraint or a template's name."""
    problem: str
    always: bool
    """False if it matters only with `reauthentication_auth_method = trusts`, since the user is otherwise present."""

    def __str__(self) -> str:
        return f"{self.subject} {self.problem}"


def needs_trust(template: Any, files: Mapping[str, Any], registries: Sequence[Mapping[str, Any]]) -> list[Finding]:
    """Search a template and those that it nests. `registries` are the `resource_registry` of each environment."""
    return sorted(set(_Search(files, registries).template(template, scaled=False)))


class _Search:
    """`scaled` means inside a scaling group, whose members Heat creates with the stored credential."""

    def __init__(self, files: Mapping[str, Any], registries: Sequence[Mapping[str, Any]]) -> None:
        self._files = files
        self._mappings = [mapping for registry in registries for mapping in _flatten(registry)]
        self._visited: set[tuple[str, bool]] = set()

    def template(self, template: Any, scaled: bool) -> Iterator[Finding]:
        for parameter in _section(template, "parameters").values():
            constraints = _field(parameter, "constraints")
            for constraint in constraints if isinstance(constraints, list) else ():
                name = str(_field(constraint, "custom_constraint"))
                if name.startswith("keystone."):
                    yield Finding(name, "calls Keystone", scaled)

        for resource in _section(template, "resources").values():
            yield from self._resource(resource, scaled)

    def _resource(self, resource: Any, scaled: bool) -> Iterator[Finding]:
        declared = _field(resource, "type")
        if not isinstance(declared, str):
            yield Finding("a computed resource type", "cannot be checked", always=True)
            return

        properties = _section(resource, "properties")
        for kind in self._aliases(declared):
            if _is_listed(CALLS_KEYSTONE, kind, properties):
                # Any signal makes Heat read the attributes of the stack's other resources.
                yield Finding(kind, "calls Keystone", scaled or kind.startswith("OS::Keystone::"))
            if _is_listed(DELEGATES, kind, properties):
                yield Finding(kind, "delegates again", scaled)
            yield from self._nested(kind, properties, scaled)

    def _nested(self, kind: str, properties: Mapping[str, Any], scaled: bool) -> Iterator[Finding]:
        if kind == "OS::Heat::AutoScalingGroup":
            yield from self._resource(properties.get("resource"), scaled=True)
        elif kind == "OS::Heat::ResourceGroup":
            yield from self._resource(properties.get("resource_def"), scaled)
        elif kind == "OS::Heat::ResourceChain":
            members = properties.get("resources")
            for member in members if isinstance(members, list) else [None]:
                yield from self._resource({"type": member, "properties": properties.get("resource_properties")}, scaled)
        elif kind in ("AWS::AutoScaling::AutoScalingGroup", "OS::Heat::InstanceGroup"):
            yield from self._implicit_member()
        elif kind == "AWS::CloudFormation::Stack":  # Heat downloads its template at each use
            yield Finding(kind, "cannot be checked", always=True)
        elif kind.endswith((".yaml", ".template")):
            yield from self._file(kind, scaled)

    def _implicit_member(self) -> Iterator[Finding]:
        """Yield the findings for a scaling group's implicit member.

        These groups scale servers, unless the environment maps the member's type to something else.
        """
        for kind in ("OS::Heat::ScaledResource", "AWS::EC2::Instance"):
            if self._is_first_visit(kind, scaled=True):
                yield from self._resource({"type": kind}, scaled=True)

    def _file(self, name: str, scaled: bool) -> Iterator[Finding]:
        if not self._is_first_visit(name, scaled):
            return

        template = _parse(self._files.get(name))
        if isinstance(template, dict):
            yield from self.template(template, scaled)
        else:
            # The rest of a URL may hold a password.
            yield Finding(name.rpartition("/")[2], "cannot be checked", always=True)

    def _is_first_visit(self, name: str, scaled: bool) -> bool:
        is_first = (name, scaled) not in self._visited
        self._visited.add((name, scaled))
        return is_first

    def _aliases(self, declared: str) -> list[str]:
        """The type, and every type or template that an environment may replace it with."""
        found = [declared]
        for kind in found:
            for pattern, target in self._mappings:
                alias = _apply(pattern, target, kind)
                if alias not in found and len(found) < _MAX_ALIASES:
                    found.append(alias)
        return found


def _apply(pattern: str, target: str, kind: str) -> str:
    if pattern.endswith("*") and kind.startswith(pattern[:-1]):
        return target[:-1] + kind.removeprefix(pattern[:-1]) if target.endswith("*") else target
    return target if pattern == kind else kind


def _flatten(registry: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    for name, value in registry.items():
        if isinstance(value, str):
            yield name, value
        elif isinstance(value, dict):  # mappings for single resources
            yield from _flatten(value)


def _is_listed(table: Mapping[str, Sequence[str]], kind: str, properties: Mapping[str, Any]) -> bool:
    given = [str(name) for name, value in properties.items() if value]
    is_computed = not _FUNCTIONS.isdisjoint(given)
    for pattern, causes in table.items():
        if fnmatchcase(kind, pattern):
            return not causes or is_computed or any(fnmatchcase(name, cause) for name in given for cause in causes)
    return False


def _parse(text: Any) -> Any:
    if not isinstance(text, str):
        return text

    for load in (json.loads, yaml.safe_load):
        try:
            return load(text)
        except (ValueError, yaml.YAMLError):
            continue
    return None


def _field(parent: Any, name: str) -> Any:
    # CloudFormation's format capitalizes the names.
    return parent.get(name, parent.get(name.capitalize())) if isinstance(parent, dict) else None


def _section(parent: Any, name: str) -> Mapping[str, Any]:
    value = _field(parent, name)
    return value if isinstance(value, dict) else {}
