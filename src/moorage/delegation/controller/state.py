"""The observed state and the planned writes that the reconcile phases exchange."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, Literal

from moorage.core.digest import json_digest
from moorage.core.health import Check
from moorage.core.meta import JsonObject
from moorage.core.outcome import Failed, Stalled
from moorage.core.reclaim import names_owner
from moorage.runtime.spec import Event

from .types import DelegatableService

if TYPE_CHECKING:
    from moorage.delegation.clients.models import Client

    from .registry import Registry

_MARKER: Final = "Managed by DelegatableService "


def marker(uid: str) -> str:
    """The description of an owned client. It is part of the create request, so no crash can orphan a client."""
    return _MARKER + uid


def retained_marker(service: DelegatableService) -> str:
    """The description by which a recreated resource recognizes its client. The names themselves may be too long."""
    return f"Retained by a deleted DelegatableService ({json_digest(str(service.key))})"


def disabled_marker(service: DelegatableService) -> str:
    """The same for a client that the deletion disabled, and that the recreated resource therefore enables."""
    return f"Disabled by the deletion of its DelegatableService ({json_digest(str(service.key))})"


@dataclass(frozen=True, slots=True)
class Write:
    action: Literal["Created", "Updated", "Adopted", "Deleted"]
    fields: JsonObject = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Observed:
    service: DelegatableService
    registry: Registry | None = None
    """Set once the client was looked up. Until then, a missing `client` means unknown."""
    client: Client | None = None
    marked_by: str = ""
    """The existing resource whose marker the client carries."""
    role_ids: Mapping[str, str] = field(default_factory=dict)
    failure: Failed | Stalled | None = None
    events: tuple[Event, ...] = ()
    service_check: Check | None = None

    @property
    def deleting(self) -> bool:
        return bool(self.service.metadata.deletion_timestamp)

    @property
    def owned(self) -> bool:
        """Whether this resource owns the client.

        The marker decides. If someone overwrote it, the client ID in the status does. A restored resource has that ID
        too, and reclaims the marker of the one that it replaces.
        """
        if self.client is None:
            return False

        is_recorded = self.client.client_id == self.service.status.client_id
        if not self.client.description.startswith(_MARKER):
            return is_recorded

        uid = self.client.description.removeprefix(_MARKER)
        is_reclaimed = is_recorded and not self.marked_by and names_owner(self.service.metadata.annotations, uid)
        return uid == self.service.metadata.uid or is_reclaimed
