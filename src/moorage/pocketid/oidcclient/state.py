"""The observed state of a client, including the results of writes. Secrets are wrapped in `SecretText`."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import cached_property
from typing import TYPE_CHECKING, Any

from moorage.core.meta import JsonObject, Key
from moorage.core.secret import SecretText
from moorage.pocketid.lifecycle.state import current_ready
from moorage.pocketid.rest.models import CIMD, Access, Client, Grant, ScimProvider
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.settings import Settings
from moorage.pocketid.tenancy.selection import is_bound_to
from moorage.pocketid.types.client_status import MoveRecord
from moorage.pocketid.types.oidcclient import PocketIDOIDCClient
from moorage.pocketid.types.references import BoundInstance
from moorage.runtime.rules import Unknown
from moorage.runtime.spec import Event

from .credentials.render import History
from .credentials.state import Secrets
from .plans import LeaveInstance, Part, Plan

if TYPE_CHECKING:
    from moorage.pocketid.lifecycle.binding import InstanceBinding
    from moorage.pocketid.lifecycle.client_factory import InstanceInfo
    from moorage.pocketid.rest.client import PocketID


@dataclass(frozen=True, slots=True)
class Absent:
    """The client does not exist. `lost` means that it was deleted externally."""

    lost: bool = False


@dataclass(frozen=True, slots=True)
class Ambiguous:
    """Matching clients exist, but none can safely be claimed."""

    ids: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Found:
    """`fresh` means fetched directly in this reconcile; `dirty` means written since then."""

    client: Client
    fresh: bool = False
    dirty: bool = False


Lookup = Found | Absent | Ambiguous | Unknown | None
"""None if the server was not queried."""


@dataclass(frozen=True, slots=True)
class Registration:
    """A client on an instance other than the selected one.

    Args:
        id: empty if the client may never have been created.
        info: None if the instance is gone or points to another server.
        home: `status.instance` still names this instance.
        trusted: this instance trusts the resource's namespace.
        trusted_by_target: the selected instance trusts this instance's namespace.
        trusts_target: this instance trusts the selected instance's namespace.
        unproven: the client went unobserved, so a declared ID does not prove ownership.
    """

    instance: BoundInstance
    id: str
    info: InstanceInfo | None
    home: bool = False
    trusted: bool = False
    trusted_by_target: bool = False
    trusts_target: bool = False
    unproven: bool = False
    lookup: Lookup = None

    def with_lookup(self, existing: Lookup) -> Registration:
        return replace(self, lookup=existing, id=existing.client.id if isinstance(existing, Found) else "")

    @property
    def key(self) -> Key:
        return Key(self.instance.namespace, self.instance.name)


@dataclass(frozen=True, slots=True)
class Fault:
    """An unusable part of the spec, with its Ready reason. `lookup` is set if the cause is a failed request."""

    reason: str
    message: str
    lookup: Unknown | None = None


type References = Mapping[str, str | None]
"""The server ID that each declared entry stands for, now or when it last resolved. None if it never has."""


def certainly_undeclared(present: Iterable[str], references: References) -> frozenset[str]:
    """Select the IDs that no entry stands for. An entry that never resolved may be a misspelling of any of them."""
    if None in references.values():
        return frozenset()
    return frozenset(present).difference(references.values())


@dataclass(frozen=True, slots=True)
class Identities:
    """The declared federated identities in the server's format. Those at the `unresolved` indexes lack their keys."""

    entries: tuple[JsonObject, ...] = ()
    unresolved: frozenset[int] = frozenset()
    fault: Fault | None = None


@dataclass(frozen=True, slots=True)
class Groups:
    """The groups allowed to use the client.

    Args:
        faults: references that do not resolve.
        unready: referenced groups that are not Ready. They still count.
        pending: groups that list the client but do not exist on the server yet.
        vanished: every group that listed the client is gone, or has lost its access.
        revoked: the client's last groups, which no manifest declares any more. It stays restricted without them.
        hold: why the removal of the last group may be a mistake, and how to go on.
        opens_in: seconds until `allowAllUsers` lifts the restriction, after the last group was removed.
        closed: the spec admits nobody but the members of the groups that list the client.
        left_open: it would be closed, but the same line opened it under an earlier release.
    """

    ids: tuple[str, ...] = ()
    faults: tuple[Fault, ...] = ()
    unready: tuple[Fault, ...] = ()
    pending: tuple[str, ...] = ()
    listed_by: tuple[str, ...] = ()
    vanished: bool = False
    revoked: frozenset[str] = frozenset()
    hold: str = ""
    opens_in: float = 0.0
    closed: bool = False
    left_open: bool = False
    references: References = field(default_factory=dict)

    @property
    def restricted(self) -> bool | None:
        """The desired restriction, or None to leave it unchanged."""
        if self.faults:
            return None
        if self.ids or self.closed:
            return True

        is_unsettled = self.pending or self.vanished or self.revoked or self.hold or self.opens_in
        return None if is_unsettled or self.left_open else False

    def desired_for(self, client: Client) -> frozenset[str] | None:
        """The groups that the client should have, or None to leave them unchanged."""
        if self.revoked and client.group_ids is not None and client.is_group_restricted:
            return client.group_ids - self.revoked
        if not self.faults:
            admits_nobody = self.closed and not self.hold and not self.pending
            return frozenset(self.ids) if self.ids or admits_nobody else None

        if client.group_ids is None or not client.is_group_restricted or self.faults[0].lookup:
            return None

        removed = certainly_undeclared(client.group_ids, self.references).difference(self.ids)
        return (client.group_ids - removed).union(self.ids) if removed else None


@dataclass(frozen=True, slots=True)
class DesiredGrant:
    """A resolved entry of `apiAccess`."""

    name: str
    api_id: str
    audience: str
    access: Access


@dataclass(frozen=True, slots=True)
class Apis:
    """Desired and actual API access.

    Args:
        disallowed: IDs of declared APIs that do not allow the client's namespace.
        grants: None if the server was not queried.
        narrowed: (sent, granted) for grants that the server reduced, by API.
    """

    desired: tuple[DesiredGrant, ...] = ()
    faults: tuple[Fault, ...] = ()
    disallowed: frozenset[str] = frozenset()
    grants: tuple[Grant, ...] | Unknown | None = None
    narrowed: Mapping[str, tuple[Access, Access]] = field(default_factory=dict)
    references: References = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Scim:
    """The SCIM provider and declared token.

    Args:
        queried: the lookup succeeded.
        token_version: identifies the declared token's source, and is empty without one.
        applied_version: that of the token which the provider is known to have.
    """

    queried: bool = False
    provider: ScimProvider | None = None
    token: SecretText = SecretText("")  # noqa: RUF009 - immutable
    fault: str = ""
    lookup: Unknown | None = None
    token_version: str = ""
    applied_version: str = ""

    @property
    def token_is_current(self) -> bool:
        """Compare the token itself if the server returns it, and otherwise the version of its source."""
        if self.provider is None:
            return False
        if self.provider.token is not None:
            return self.provider.token == self.token
        if not self.token:
            return not self.provider.has_token
        return self.provider.has_token and self.applied_version == self.token_version

    def after_write(self, provider: ScimProvider) -> Scim:
        return replace(self, provider=provider, applied_version=self.token_version)


@dataclass(frozen=True, slots=True)
class Declared:
    """The value and revision of `clientSecretRef`, or why it is unusable."""

    value: SecretText | None
    version: str
    fault: str = ""


@dataclass(frozen=True, slots=True)
class CredentialsSecrets:
    """The current Secret and the one from before a rename. `foreign` is the error if the name is taken."""

    live: JsonObject | None = field(default=None, repr=False)
    former: JsonObject | None = field(default=None, repr=False)
    foreign: str = ""


@dataclass(frozen=True, slots=True)
class Failure:
    """A failed plan. `after` is seconds until a retry, or None for the queue's backoff."""

    message: str
    after: float | None = None


@dataclass(frozen=True)
class ClientState:
    """State of one reconcile.

    Args:
        registrations: clients on previous instances, including those of unfinished moves.
        conflict: another resource that claims the same client. `held_back` means that it has priority.
        claimed: returns the other resource that owns a client ID, optionally on a given instance.
        list_age: seconds since the shared list was fetched.
        unsupported: features that the server ignored, and when.
        replaced: the recorded client was deleted and another has its ID.
        is_administrative: whether the client may use the built-in API, or None if that was not asked.
        done: plans attempted in this reconcile.
        other_clients: REST clients for `registrations`.
        expects_late_request: an unanswered request may still restore a grant or a SCIM provider.
    """

    client: PocketIDOIDCClient
    settings: Settings
    now: datetime
    binding: InstanceBinding
    registrations: tuple[Registration, ...] = ()
    conflict: str = ""
    held_back: bool = False
    claimed: Callable[..., str | None] = field(default=lambda _id, _at=None: None, repr=False, compare=False)
    lookup: Lookup = None
    list_age: float = 0.0
    groups: Groups = Groups()
    identities: Identities = Identities()
    apis: Apis = Apis()
    scim: Scim = Scim()
    declared: Declared | None = None
    credentials: CredentialsSecrets = CredentialsSecrets()
    secrets: Secrets | None = None
    history: History = History()  # noqa: RUF009 - frozen
    audiences: Mapping[Key, str] = field(default_factory=dict)
    refused_logos: frozenset[str] = frozenset()
    unsupported: Mapping[Feature, datetime] = field(default_factory=dict)
    replaced: bool = False
    created: bool = False
    is_administrative: bool | None = None
    refreshing: bool = False
    gone: bool = False
    applied_logos: Mapping[str, str | None] = field(default_factory=dict)
    annotations: Mapping[str, str] = field(default_factory=dict)
    pushed_version: str = ""
    last_pushed: str = field(default="", repr=False)
    instance_rotated: datetime | None = None
    done: tuple[Plan, ...] = ()
    failures: Mapping[Part, Failure] = field(default_factory=dict)
    events: tuple[Event, ...] = ()
    other_clients: Mapping[Key, PocketID] = field(default_factory=dict, repr=False, compare=False)
    expects_late_request: bool = False

    @property
    def key(self) -> Key:
        return self.client.key

    @property
    def instance(self) -> InstanceInfo | None:
        return self.binding.info

    @property
    def remote(self) -> PocketID | None:
        return self.binding.client

    @property
    def moved(self) -> bool:
        """Whether the selector now points to a different instance than the status."""
        return self.binding.previous is not None

    @property
    def found(self) -> Client | None:
        return self.lookup.client if isinstance(self.lookup, Found) else None

    @property
    def terminating(self) -> bool:
        return bool(self.client.metadata.deletion_timestamp)

    @property
    def is_document(self) -> bool:
        """Whether a metadata document defines the client."""
        return self.client.spec.is_document or (self.found is not None and self.found.client_type == CIMD)

    @property
    def known_id(self) -> str | None:
        """The recorded ID, unless it belongs to a previous instance."""
        return None if self.moved else self.client.status.client_id

    def is_operators_client(self, id: str) -> bool:
        """Whether the instance authenticates as this client."""
        return self.remote is not None and self.remote.client_id == id

    def last_resolved(self, reference: str) -> str | None:
        """The recorded ID of a group or API, unless it belongs to a previous instance."""
        return None if self.moved else (self.client.status.resolved_references or {}).get(reference)

    @property
    def adopted(self) -> bool:
        """Whether the client already existed and is not recorded yet."""
        return self.found is not None and not self.created and not self.is_recorded and not self.held_back

    @property
    def move_record(self) -> MoveRecord | None:
        """The selected instance's entry in `status.moving`."""
        instance = self.instance
        moving = self.client.status.moving
        if instance is None or not moving:
            return None
        found = (item for item in moving if is_bound_to(item.instance, instance.key))
        return next((item for item in found if item.instance.url == instance.url), None)

    @property
    def is_unproven(self) -> bool:
        """Whether a declared ID went unobserved in an untrusted namespace, and so no longer proves ownership."""
        recorded = self.move_record if self.moved else self.client.status
        return (
            not self.binding.trusted
            and self.client.spec.client_id is not None
            and recorded is not None
            and bool(recorded.unproven)
        )

    @property
    def is_recorded(self) -> bool:
        if self.found is None or self.replaced:
            return False
        return self.found.id in (self.known_id, self.move_record.client_id if self.move_record else None)

    @property
    def moving(self) -> bool:
        """Whether a client on the previous instance may need deleting."""
        return self.moved and any(registration.home for registration in self._removable)

    @property
    def to_leave(self) -> tuple[Registration, ...]:
        """Registrations still to delete, starting with the previous instance."""
        if not self.registrations:
            return ()

        left = {plan for plan in self.done if isinstance(plan, LeaveInstance)}
        if Part.IDENTITY in self.failures and self.done and isinstance(self.done[-1], LeaveInstance):
            left.discard(self.done[-1])
        return tuple(
            registration
            for registration in self._removable
            if (registration.id or registration.lookup is None)
            and LeaveInstance(registration.key, registration.id) not in left
            and not self._is_same_client(registration)
        )

    @property
    def shared_registrations(self) -> tuple[Registration, ...]:
        """Registrations that are the selected instance's own client, and so must be kept."""
        return tuple(registration for registration in self._removable if self._is_same_client(registration))

    def needs_lookup(self, registration: Registration) -> bool:
        """Whether the registration is unrecorded, unproven, or possibly the same client at another address."""
        if registration.lookup is not None:
            return False
        return (
            not registration.id
            or registration.unproven
            or (self.client.spec.client_id is not None and self.found is not None)
        )

    @property
    def is_without_scim(self) -> bool:
        """Whether this resource can have no provider: none is declared or recorded, and no generation was skipped."""
        status = self.client.status
        if self.client.spec.scim is not None or status.scim_provider_id:
            return False
        if self.known_id is None:
            return True
        if status.scim_generation is None:
            ready = current_ready(self.client)
            return ready is not None and ready.is_true
        return (self.client.metadata.generation or 0) <= status.scim_generation + 1

    @property
    def left_behind(self) -> bool:
        """Whether cleanup on the previous instance is outstanding."""
        return any(registration.home for registration in self.to_leave)

    @property
    def _removable(self) -> tuple[Registration, ...]:
        if self.client.spec.deletion_policy == "Retain":
            return ()
        return tuple(
            registration
            for registration in self.registrations
            if registration.info is not None and not registration.info.retains_objects
        )

    def _is_same_client(self, registration: Registration) -> bool:
        """Whether both instances point to the same client on one server.

        A declared ID can exist on two servers, so random secret IDs are compared too. A rogue server could fake either,
        so they count only if the previous instance trusts the new one's namespace.
        """
        found = self.found
        previous = registration.info
        selected = self.instance
        if (
            found is None
            or previous is None
            or selected is None
            or found.id != (registration.id or self.client.spec.client_id)
        ):
            return False
        if previous.url == selected.url:
            return True
        if not registration.trusts_target:
            return False
        if self.client.spec.client_id is None or previous.issuer == selected.issuer:
            return True
        existing = registration.lookup.client.secrets if isinstance(registration.lookup, Found) else ()
        return not {item.id for item in existing}.isdisjoint(item.id for item in found.secrets)

    @property
    def display_name(self) -> str:
        return self.client.spec.name or self.client.metadata.name

    def applied(self, side: str) -> str | None:
        """The URL of the logo that was applied last."""
        if side in self.applied_logos:
            return self.applied_logos[side]
        status = self.client.status
        return status.logo_url if side == "light" else status.dark_logo_url

    @cached_property
    def rule_results(self) -> dict[Any, Any]:
        return {}

    def with_failure(self, plan: Plan, message: str, after: float | None) -> ClientState:
        return replace(self, failures={**self.failures, plan.part: Failure(message, after)})

    def with_events(self, *events: Event) -> ClientState:
        return replace(self, events=(*self.events, *events))

    def with_client(self, client: Client, *, dirty: bool = False) -> ClientState:
        secrets = self.secrets
        if secrets is not None and secrets.server_secrets != client.secrets:
            secrets = replace(secrets, server_secrets=client.secrets)
        return replace(self, lookup=Found(client, fresh=True, dirty=dirty), secrets=secrets)
