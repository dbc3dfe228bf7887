"""Observed state and plans for an API."""

from dataclasses import dataclass
from functools import cached_property

from moorage.pocketid.lifecycle.state import ReleasableState, SharedPlan
from moorage.pocketid.rest.models import Api, Holder, Permission, audience, nfc
from moorage.pocketid.types.api import PocketIDAPI


@dataclass(frozen=True, slots=True)
class Create:
    """Create the API, or adopt the one with the same audience."""

    name: str
    resource: str
    reason: str = "APIClientError"


@dataclass(frozen=True, slots=True)
class Rename:
    id: str
    name: str


@dataclass(frozen=True, slots=True)
class SetPermissions:
    """Replace all permissions. Removing one also removes its grants."""

    id: str
    permissions: tuple[Permission, ...]


@dataclass(frozen=True, slots=True)
class SetCimdAccess:
    """Set access for clients defined by a client ID metadata document (CIMD)."""

    id: str
    enabled: bool
    keys: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Revoke:
    id: str
    client_id: str


Plan = SharedPlan | Create | Rename | SetPermissions | SetCimdAccess | Revoke


@dataclass(frozen=True)
class ApiState(ReleasableState[PocketIDAPI, Api]):
    """State of one reconcile.

    Args:
        disallowed: clients whose grants violate `allowedNamespaces`.
        inherited_namespaces, namespace_warning: those that are allowed although the spec omits that field.
    """

    disallowed: tuple[Holder, ...] = ()
    inherited_namespaces: tuple[str, ...] = ()
    namespace_warning: str = ""

    @cached_property
    def name(self) -> str:
        return nfc(self.resource.spec.name or self.resource.metadata.name)

    @cached_property
    def audience(self) -> str:
        return audience(self.resource.spec.resource)

    @cached_property
    def permissions(self) -> tuple[Permission, ...]:
        declared = self.resource.spec.permissions or ()
        result = (Permission(item.key, nfc(item.name), nfc(item.description or "")) for item in declared)
        return tuple(sorted(result, key=lambda item: item.key))

    @cached_property
    def open_keys(self) -> tuple[str, ...]:
        """Keys of the permissions available to metadata-document clients."""
        return tuple(sorted(item.key for item in self.resource.spec.permissions or () if item.cimd_access))
