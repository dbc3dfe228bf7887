"""Decide which groups a project can name through a backend."""

from collections.abc import Callable, Iterator
from typing import Final

from moorage.keystone.mapping.references import references_in
from moorage.keystone.mapping.rules import keystone_rules
from moorage.keystone.types.backend import KeystoneIdentityBackend

from .assignments import group_names
from .record import recorded_groups
from .state import GROUP_NOT_FOUND, Obstacle

_MAX_LOCAL_GROUP_NAME: Final = 64
"""The width of the column in Keystone's database."""


def group_check(backend: KeystoneIdentityBackend) -> Callable[[str], Obstacle | None]:
    """Return a function that explains why a project cannot name a group of this backend, or returns None."""
    spec = backend.spec
    label = f"backend {backend.metadata.name}"
    if spec.ldap is not None:
        no_tree = Obstacle(GROUP_NOT_FOUND, f"{label} finds no groups until it declares spec.ldap.groups")
        return lambda _name: None if spec.ldap and spec.ldap.groups else no_tree

    mapped = {*group_names(spec), *mapped_names(backend)}
    maps_any_name = _maps_any_name(backend)

    def check(name: str) -> Obstacle | None:
        if name in mapped:
            return None
        if not maps_any_name:
            why = f"no mapping rule of {label} leads to group {name!r}. Correct the name, or add it to a rule"
            return Obstacle("GroupNotMapped", why)
        if len(name) > _MAX_LOCAL_GROUP_NAME:
            why = f"Keystone cannot create group {name!r}, whose name has over {_MAX_LOCAL_GROUP_NAME} characters"
            return Obstacle(GROUP_NOT_FOUND, why)
        return None

    return check


def mapped_names(backend: KeystoneIdentityBackend) -> Iterator[str]:
    """Yield the domain's groups that the rules name: literally, by ID, or in the whitelist of a claim."""
    own_domain = (backend.spec.domain.name, backend.status.domain_id)
    names = {group.id: group.name for group in recorded_groups(backend)}

    for rule in keystone_rules(backend.spec.mappings):
        yield from (name for remote in rule["remote"] for name in remote.get("whitelist", ()))
        for group in (item for item in references_in(rule["local"]) if item.kind == "group"):
            if group.id in names:
                yield names[group.id]
            elif group.domain and group.domain.label in own_domain:
                yield group.name


def _maps_any_name(backend: KeystoneIdentityBackend) -> bool:
    """Whether a rule takes the names of groups from a claim, without a list of the literal names that it accepts."""
    for rule in keystone_rules(backend.spec.mappings):
        targets = (local.get("groups") or local.get("group", {}).get("name", "") for local in rule["local"])
        has_list = any("whitelist" in remote and not remote.get("regex") for remote in rule["remote"])
        if not has_list and any("{" in target for target in targets):
            return True
    return False
