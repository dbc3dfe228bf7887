"""Plans for a client. Each names its part, so that a failure stops only that part. No `repr` shows a secret."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from enum import Enum
from typing import Final

from moorage.core.meta import JsonObject, Key
from moorage.core.secret import SecretText
from moorage.pocketid.rest.models import Access
from moorage.pocketid.rest.oidc_clients import Side
from moorage.pocketid.rest.version import Feature

from .credentials.secrets import Delete, Discard, Generate, Push


class Part(Enum):
    """An independently reconciled part of a client: its name, and the Ready reason if it fails."""

    LOOKUP = ("lookup", "GetError")
    IDENTITY = ("identity", "APIClientError")
    REFRESH = ("refresh", "MetadataRefreshError")
    CONFIG = ("settings", "ReconcileError")
    GROUPS = ("groups", "ReconcileError")
    LOGOS = ("logos", "ReconcileError")
    SCIM = ("SCIM", "SCIMReconcileError")
    ACCESS = ("access", "APIAccessReconcileError")
    DECLARED = ("declared secret", "ClientSecretSyncError")
    SECRET = ("secret", "SecretReconcileError")

    @property
    def reason(self) -> str:
        return self.value[1]


@dataclass(frozen=True, slots=True)
class FetchClient:
    """Read the client before a write, since lists may be stale, or afterwards to confirm the result."""

    part: Part = Part.LOOKUP


@dataclass(frozen=True, slots=True)
class SetGroupFinalizer:
    """Add or remove the finalizer that records that a group lists the client."""

    present: bool
    part: Part = Part.LOOKUP


@dataclass(frozen=True, slots=True)
class LeaveInstance:
    """Delete the client from an instance that is no longer selected."""

    instance: Key
    client_id: str
    part: Part = Part.IDENTITY


@dataclass(frozen=True, slots=True)
class FindAtInstance:
    """Look for an unrecorded or unproven client before leaving an instance or finalizing."""

    instance: Key
    part: Part = Part.IDENTITY


@dataclass(frozen=True, slots=True)
class CreateClient:
    """Create the client, or adopt it if the ID is taken."""

    body: JsonObject
    part: Part = Part.IDENTITY


@dataclass(frozen=True, slots=True)
class DeleteClient:
    id: str
    part: Part = Part.IDENTITY


@dataclass(frozen=True, slots=True)
class RemoveAnnotation:
    """Remove a request annotation. `why` is set if the request was ignored."""

    name: str
    why: str = ""
    part: Part = Part.REFRESH


@dataclass(frozen=True, slots=True)
class RefreshMetadata:
    """Have the server fetch the metadata document again."""

    part: Part = Part.REFRESH


@dataclass(frozen=True, slots=True)
class UpdateClient:
    """Change the client's settings. `body` has only the fields that differ."""

    body: JsonObject
    part: Part = Part.CONFIG

    @property
    def changes(self) -> tuple[str, ...]:
        return tuple(self.body)


@dataclass(frozen=True, slots=True)
class SetGroups:
    """Replace the allowed groups. `UpdateClient` sets the restriction flag."""

    ids: tuple[str, ...]
    part: Part = Part.GROUPS


@dataclass(frozen=True, slots=True)
class PushLogo:
    """Have the server download one side's logo."""

    side: Side
    url: str
    part: Part = Part.LOGOS


@dataclass(frozen=True, slots=True)
class DeleteLogo:
    side: Side
    part: Part = Part.LOGOS


@dataclass(frozen=True, slots=True)
class CreateScim:
    endpoint: str
    token: SecretText
    flags: Mapping[Feature, bool] = field(default_factory=dict)
    part: Part = Part.SCIM


@dataclass(frozen=True, slots=True)
class UpdateScim:
    id: str
    endpoint: str
    token: SecretText
    flags: Mapping[Feature, bool] = field(default_factory=dict)
    part: Part = Part.SCIM


@dataclass(frozen=True, slots=True)
class DeleteScim:
    id: str
    part: Part = Part.SCIM


@dataclass(frozen=True, slots=True)
class SetGrant:
    api_id: str
    access: Access
    part: Part = Part.ACCESS


@dataclass(frozen=True, slots=True)
class RemoveGrant:
    api_id: str
    part: Part = Part.ACCESS


@dataclass(frozen=True, slots=True)
class ChangeSecrets:
    step: Generate | Push | Discard | Delete
    part: Part = Part.SECRET


@dataclass(frozen=True, slots=True)
class WriteSecret:
    manifest: JsonObject = field(repr=False)
    part: Part = Part.SECRET


@dataclass(frozen=True, slots=True)
class DeleteSecret:
    name: str
    part: Part = Part.SECRET


@dataclass(frozen=True, slots=True)
class AcceptRequest:
    """Record in the regeneration annotation which secret is being replaced."""

    text: str
    part: Part = Part.SECRET


@dataclass(frozen=True, slots=True)
class LockRotation:
    """Take the instance's rotation lock and recheck the spacing."""

    part: Part = Part.SECRET


@dataclass(frozen=True, slots=True)
class RecordRotation:
    """Advance the instance's last rotation time."""

    at: datetime
    part: Part = Part.SECRET


Plan = (
    FetchClient
    | FindAtInstance
    | SetGroupFinalizer
    | LeaveInstance
    | CreateClient
    | DeleteClient
    | RemoveAnnotation
    | RefreshMetadata
    | UpdateClient
    | SetGroups
    | PushLogo
    | DeleteLogo
    | CreateScim
    | UpdateScim
    | DeleteScim
    | SetGrant
    | RemoveGrant
    | ChangeSecrets
    | WriteSecret
    | DeleteSecret
    | AcceptRequest
    | LockRotation
    | RecordRotation
)

NEEDS_FRESH_CLIENT: Final = (UpdateClient, SetGroups, PushLogo, DeleteLogo, ChangeSecrets)
EDITS: Final = (*NEEDS_FRESH_CLIENT, CreateScim, UpdateScim, SetGrant)
"""The plans that can give someone access to an existing client, or the client access to something."""
