"""Observed state and plans for an API."""

from dataclasses import dataclass
from functools import cached_property

from moorage.core.outcome import Outcome
from moorage.pocketid.lifecycle.state import ReleasableState, SharedPlan
from moorage.pocketid.rest.models import Api, Holder, Permission, audience, nfc
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.types.api import PocketIDAPI

from .reserved import reservation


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
class SetSetting:
    """Set the signing algorithm or the client for token exchange. An empty value resets it."""

    id: str
    feature: Feature
    value: str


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


Plan = SharedPlan | Create | Rename | SetSetting | SetPermissions | SetCimdAccess | Revoke


@dataclass(frozen=True)
class ApiState(ReleasableState[PocketIDAPI, Api]):
    """State of one reconcile.

    Args:
        disallowed: clients whose grants violate `allowedNamespaces`.
        inherited_namespaces, namespace_warning: those that are allowed although the spec omits that field.
        exchange_client_id, exchange_fault: the client that `tokenExchange` selects, or why there is none.
        expects_late_request: an unanswered request may still set a former client.
    """

    disallowed: tuple[Holder, ...] = ()
    inherited_namespaces: tuple[str, ...] = ()
    namespace_warning: str = ""
    exchange_client_id: str | None = None
    exchange_fault: Outcome | None = None
    expects_late_request: bool = False

    @property
    def reservation(self) -> str:
        """A message if the server's next major version reserves the audience."""
        issuer = self.binding.issuer
        return reservation(self.audience, issuer, exists=self.found is not None) if issuer else ""

    @property
    def has_explicit_policy(self) -> bool:
        """A stored `Delete` counts for a reserved audience, because an API that stayed would break the upgrade."""
        return super().has_explicit_policy or bool(self.reservation)

    @cached_property
    def name(self) -> str:
        return nfc(self.resource.spec.name or self.resource.metadata.name)

    @cached_property
    def audience(self) -> str:
        return audience(self.resource.spec.resource)

    @cached_property
    def permissions(self) -> tuple[Permission, ...]:
        """The desired permissions. An omitted icon is sent back, because the server replaces the whole list."""
        declared = self.resource.spec.permissions or ()
        icons = {item.key: item.icon for item in self.found.permissions} if self.found else {}
        if Feature.PERMISSION_ICON not in self.lacks:
            icons |= {item.key: item.icon for item in declared if item.icon is not None}

        result = (
            Permission(item.key, nfc(item.name), nfc(item.description or ""), icon=icons.get(item.key, ""))
            for item in declared
        )
        return tuple(sorted(result, key=lambda item: item.key))

    @cached_property
    def open_keys(self) -> tuple[str, ...]:
        """Keys of the permissions available to metadata-document clients."""
        return tuple(sorted(item.key for item in self.resource.spec.permissions or () if item.cimd_access))
