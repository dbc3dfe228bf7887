"""Match RBAC PolicyRules against requests, and against each other for escalation checks."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Any

from moorage.core.meta import JsonObject

EVERYTHING: list[JsonObject] = [
    {"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"]},
    {"verbs": ["*"], "nonResourceURLs": ["*"]},
]


@dataclass(frozen=True, slots=True)
class Attributes:
    """The attributes of a request to authorize.

    Attributes:
        groups: the user's groups, including `system:authenticated`.
        resource: the plural name, without subresource.
        path: set for non-resource requests.
    """

    user: str
    groups: tuple[str, ...]
    verb: str
    group: str = ""
    resource: str = ""
    subresource: str = ""
    name: str = ""
    namespace: str = ""
    path: str = ""

    @property
    def full_resource(self) -> str:
        """`pods/log` for a subresource, `pods` without."""
        return f"{self.resource}/{self.subresource}" if self.subresource else self.resource


def allows(rule: JsonObject, attributes: Attributes) -> bool:
    if not _has(rule.get("verbs"), attributes.verb):
        return False
    if attributes.path:
        return any(_path_covers(known, attributes.path) for known in rule.get("nonResourceURLs") or ())
    names = rule.get("resourceNames") or ()
    return (
        _has(rule.get("apiGroups"), attributes.group)
        and _resource_listed(rule.get("resources") or (), attributes.full_resource)
        and (not names or attributes.name in names)
    )


def _has(listed: Iterable[str] | None, value: str) -> bool:
    found = tuple(listed or ())
    return "*" in found or value in found


def _resource_listed(listed: Iterable[str], full: str) -> bool:
    found = tuple(listed)
    sub = full.partition("/")[2]
    return "*" in found or full in found or (bool(sub) and f"*/{sub}" in found)


def _path_covers(known: str, path: str) -> bool:
    return known in ("*", path) or (known.endswith("*") and path.startswith(known[:-1]))


@dataclass(frozen=True, slots=True)
class Permission:
    """The smallest part of a rule: one resource (perhaps one name of it) or one path, with its verbs."""

    group: str = ""
    resource: str = ""
    name: str = ""
    path: str = ""
    verbs: tuple[str, ...] = ()

    def __str__(self) -> str:
        """Format the permission as an escalation message prints it."""
        parts = (
            [("NonResourceURLs", [self.path])]
            if self.path
            else [("APIGroups", [self.group]), ("Resources", [self.resource])]
        )
        parts += [("ResourceNames", [self.name])] if self.name else []
        parts.append(("Verbs", list(self.verbs)))
        return "{" + ", ".join(f"{name}:{quoted_list(values)}" for name, values in parts) + "}"


def quoted_list(values: Iterable[str]) -> str:
    """Texts as Go prints a list of quoted ones: `["a" "b"]`."""
    return "[" + " ".join(f'"{value}"' for value in values) + "]"


def permissions(rules: Iterable[JsonObject]) -> Iterator[Permission]:
    """All single grants of some rules, one verb each."""
    for rule in rules:
        for verb in rule.get("verbs") or ():
            for group in rule.get("apiGroups") or ():
                for resource in rule.get("resources") or ():
                    for name in rule.get("resourceNames") or ("",):
                        yield Permission(group, resource, name, verbs=(verb,))
            for path in rule.get("nonResourceURLs") or ():
                yield Permission(path=path, verbs=(verb,))


def missing(held: Iterable[JsonObject], requested: Iterable[JsonObject]) -> list[str]:
    """Return the permissions in `requested` that `held` does not cover, as sorted lines."""
    mine = list(held)
    lacking = [
        permission for permission in permissions(requested) if not any(_covers(rule, permission) for rule in mine)
    ]
    return sorted(map(str, _joined(lacking)))


def _covers(rule: JsonObject, permission: Permission) -> bool:
    if not _has(rule.get("verbs"), permission.verbs[0]):
        return False
    if permission.path:
        return any(_path_covers(known, permission.path) for known in rule.get("nonResourceURLs") or ())
    names: tuple[Any, ...] = tuple(rule.get("resourceNames") or ())
    listed = _has(rule.get("apiGroups"), permission.group) and _resource_listed(
        rule.get("resources") or (), permission.resource
    )
    return listed and (not names or permission.name in names)


def _joined(lacking: Iterable[Permission]) -> list[Permission]:
    """Combine the verbs of each resource. Permissions on names and paths stay separate."""
    result: dict[Any, Permission] = {}
    for permission in lacking:
        key: Any = (
            (permission.group, permission.resource) if not permission.name and not permission.path else permission
        )
        known = result.get(key)
        fresh = () if known is None else tuple(verb for verb in permission.verbs if verb not in known.verbs)
        result[key] = permission if known is None else replace(known, verbs=known.verbs + fresh)
    return list(result.values())
