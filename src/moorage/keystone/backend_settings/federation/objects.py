"""The observed federation objects of a backend."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from moorage.core.edits import HeldChange
from moorage.core.health import Result
from moorage.core.meta import JsonObject
from moorage.keystone.mapping.references import Reference
from moorage.openstack.identity.federation_models import MappingRules

if TYPE_CHECKING:
    from moorage.openstack.identity.federation_models import IdentityProvider, Protocol


@dataclass(frozen=True, slots=True)
class SchemaRefusal:
    """Keystone's error for a mapping of schema 3.0."""

    why: str


@dataclass(frozen=True)
class FederationObjects:
    """The desired and recorded objects that exist in Keystone.

    Args:
        protocols: by identity provider ID.
        mappings: rules by mapping ID.
        taken_by: the foreign provider that has the desired remote ID, if any.
        users: for each mapping about to be changed or deleted, a foreign protocol that uses it.
        original: the mapping of a protocol that is about to be adopted, or the one that it had at its adoption.
        released: the providers that this reconcile left in Keystone without a marker.
        versions: the schema versions of `mappings` and of the mapping that they replace, by ID.
        schema_obstacle: why the mapping keeps its schema version instead of switching to 3.0.
        references: the lookups of the objects that the rules name.
    """

    providers: Mapping[str, IdentityProvider] = field(default_factory=dict)
    protocols: Mapping[str, tuple[Protocol, ...]] = field(default_factory=dict)
    mappings: Mapping[str, Sequence[JsonObject]] = field(default_factory=dict, repr=False)
    taken_by: str = ""
    users: Mapping[str, str] = field(default_factory=dict)
    original: MappingRules | None = None
    released: tuple[str, ...] = ()
    versions: Mapping[str, str] = field(default_factory=dict)
    schema_obstacle: HeldChange | SchemaRefusal | None = None
    references: Mapping[Reference, Result] = field(default_factory=dict)

    @property
    def awaits_references(self) -> bool:
        return any(result in (Result.FAILED, Result.PENDING) for result in self.references.values())

    def with_provider(self, provider: IdentityProvider) -> FederationObjects:
        protocols = {provider.id: (), **self.protocols}
        return replace(self, providers={**self.providers, provider.id: provider}, protocols=protocols, taken_by="")

    def without_provider(self, id: str) -> FederationObjects:
        return replace(self, providers=_without(self.providers, id), protocols=_without(self.protocols, id))

    def with_protocol(self, provider: str, protocol: Protocol) -> FederationObjects:
        others = [item for item in self.protocols.get(provider, ()) if item.id != protocol.id]
        return replace(self, protocols={**self.protocols, provider: (*others, protocol)})

    def without_protocol(self, provider: str, id: str) -> FederationObjects:
        left = tuple(item for item in self.protocols.get(provider, ()) if item.id != id)
        return replace(self, protocols={**self.protocols, provider: left})

    def with_mapping(self, mapping: MappingRules) -> FederationObjects:
        return replace(
            self,
            mappings={**self.mappings, mapping.id: mapping.rules},
            versions={**self.versions, mapping.id: mapping.version},
            original=mapping if self.original and self.original.id == mapping.id else self.original,
        )

    def without_mapping(self, id: str) -> FederationObjects:
        return replace(self, mappings=_without(self.mappings, id), versions=_without(self.versions, id))

    def protocol(self, provider: str, id: str) -> Protocol | None:
        return next((item for item in self.protocols.get(provider, ()) if item.id == id), None)

    def mapping_in_use(self, provider: str, protocol: str) -> MappingRules | None:
        """Return the protocol's mapping, if that is the backend's own or the adopted one."""
        found = self.protocol(provider, protocol)
        id = found.mapping_id if found else ""
        if id in self.mappings:
            return MappingRules(id, self.mappings[id], self.versions.get(id, ""))
        return self.original if self.original and self.original.id == id else None


def _without(items: Mapping[str, Any], name: str) -> dict[str, Any]:
    return {key: item for key, item in items.items() if key != name}
