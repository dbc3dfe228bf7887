"""Keep one list of a cloud's domains and projects, which all of its resources share."""

from collections import defaultdict
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Final

from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import IncompleteList
from moorage.openstack.identity.names import folded
from moorage.openstack.identity.projects import Project

from .decide import has_declared_name
from .markers import marker_of, owner_tag, owner_tag_of
from .ownership import Claim, claim_to
from .state import ProjectState

INVENTORY: Final = "inventory"


@dataclass
class Inventory:
    """A cloud's domains and projects, from one list of each. It is empty if Keystone truncates those."""

    domains: dict[str, str] = field(default_factory=dict)
    is_complete: bool = False
    _by_id: dict[str, Project] = field(default_factory=dict)
    _ids: dict[tuple[str, str], set[str]] = field(default_factory=lambda: defaultdict(set))

    def note(self, project: Project) -> None:
        self._by_id[project.id] = project
        self._ids[project.domain_id, folded(project.name)].add(project.id)
        self._ids[project.domain_id, owner_tag_of(project)].add(project.id)

    def discard(self, id: str) -> None:
        self._by_id.pop(id, None)

    def get(self, id: str) -> Project | None:
        return self._by_id.get(id)

    @property
    def projects(self) -> Iterable[Project]:
        return self._by_id.values()

    def may_have(self, domain: str, name: str) -> bool:
        """Whether Keystone may take this name for that of an existing project."""
        is_listed = any(folded(item.name) == folded(name) for item in self._indexed(domain, folded(name)))
        return is_listed or not self.is_complete

    def created_by(self, state: ProjectState) -> Project | None:
        """Find the project of a resource that has lost its status, whatever its name.

        A kept project returns only under its own name, because a new team may reuse the name of a file.
        """
        resource = state.resource
        own = [
            project
            for project in self._indexed(state.domain_id, owner_tag(resource.key))
            if (marker := marker_of(project))
            and not marker.retention
            and claim_to(resource, project, state.claimant) is Claim.OWNED
        ]
        return min(own, key=lambda project: not has_declared_name(resource, project), default=None)

    def _indexed(self, domain: str, key: str) -> list[Project]:
        """An edited project is also among the results for its earlier name and tag."""
        return [self._by_id[id] for id in sorted(self._ids.get((domain, key), ())) if id in self._by_id]


async def read_inventory(identity: Identity) -> Inventory:
    inventory = Inventory()
    with suppress(IncompleteList):  # each resource then looks up its own
        inventory.domains = {item["name"]: item["id"] for item in await identity.pages("/domains", "domains", {})}
        for project in await identity.projects.search():
            inventory.note(project)
        inventory.is_complete = True
    return inventory
