"""The resources that a history declares, the access that they give, and the edits that change it."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import NamedTuple

BACKEND = "KeystoneIdentityBackend"
USER = "PocketIDUser"
GROUP = "PocketIDUserGroup"
CLIENT = "PocketIDOIDCClient"

EXISTS = "exists"
"""The right that a resource gives by itself. For a backend, it stands for an enabled identity provider."""
MEMBERS = ("ann", "ben")
"""The users that a group can have. No history deletes them."""
OPTIONAL_RIGHTS = {
    BACKEND: ("admin", "member", "reader"),  # roles of the backend's group
    USER: ("admin", "enabled"),
    GROUP: MEMBERS,
    CLIENT: (),
}


class Resource(NamedTuple):
    kind: str
    name: str

    def __str__(self):
        return f"{self.kind}/{self.name}"


class Access(NamedTuple):
    resource: Resource
    right: str

    def __str__(self):
        return f"{self.resource}:{self.right}"


Declared = Mapping[Resource, frozenset[str]]
"""The rights that each resource declares. A resource without any does not exist."""


@dataclass(frozen=True)
class Edit:
    """Creates, changes or deletes one resource."""

    resource: Resource
    before: frozenset[str]
    after: frozenset[str]

    def reverted(self) -> Edit:
        return Edit(self.resource, self.after, self.before)

    def __str__(self):
        changes = [f"+{right}" for right in sorted(self.after - self.before)]
        changes += [f"-{right}" for right in sorted(self.before - self.after)]
        return f"{self.resource} {' '.join(changes)}"


def creation(resource: Resource, *rights: str) -> Edit:
    return Edit(resource, frozenset(), frozenset({EXISTS, *rights}))


def with_edit(declared: Declared, edit: Edit) -> Declared:
    edited = {**declared, edit.resource: edit.after}
    return {resource: rights for resource, rights in edited.items() if rights}


def access_of(declared: Declared) -> frozenset[Access]:
    return frozenset(Access(resource, right) for resource, rights in declared.items() for right in rights)


def possible_removals(declared: Declared, resource: Resource) -> Iterator[Edit]:
    """Yield the edits that remove one right of the resource, or delete it."""
    rights = declared[resource]
    for right in sorted(rights - {EXISTS}):
        yield Edit(resource, rights, rights - {right})

    if resource.name not in MEMBERS:
        yield Edit(resource, rights, frozenset())


def possible_grants(declared: Declared, resource: Resource) -> Iterator[Edit]:
    """Yield the edits that add one right to the resource."""
    rights = declared[resource]
    for right in OPTIONAL_RIGHTS[resource.kind]:
        if right not in rights:
            yield Edit(resource, rights, rights | {right})
