"""The snapshot of one pass over a client.

Enters: what `observe.py` read, and what `apply.py` was answered. Leaves: frozen values that decide and report look at. It reads nothing
itself; secrets in it are `SecretText`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import cached_property
from typing import TYPE_CHECKING, Any, TypeAlias

from moorage.core import conditions
from moorage.core.conditions import Condition
from moorage.core.meta import JsonObject, Key
from moorage.core.secret import SecretText
from moorage.core.snapshot import Snapshot
from moorage.pocketid.rest.models import CIMD, Access, Client, Grant, ScimProvider
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.settings import Settings
from moorage.pocketid.tenancy.selection import is_bound_to
from moorage.pocketid.types.client_status import MoveRecord
from moorage.pocketid.types.oidcclient import PocketIDOIDCClient
from moorage.pocketid.types.references import READY, BoundInstance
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
    """The server has no such client. `lost`: it had, and somebody else deleted it."""

    lost: bool = False


@dataclass(frozen=True, slots=True)
class Ambiguous:
    """Several clients have the name; none is taken."""

    ids: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Found:
    """The client on the server. `fresh`: read in this pass, not from the shared list; `dirty`: written since it was read."""

    client: Client
    fresh: bool = False
    dirty: bool = False


Lookup: TypeAlias = Found | Absent | Ambiguous | Unknown | None
"""None: the server was not asked."""


@dataclass(frozen=True, slots=True)
class Registration:
    """An instance where the resource has a client and is not to have one.

    Args:
        where: as the status names it.
        id: of the client; "" when it may not have been made.
        facts: of the instance; None when it is gone, or is another server by now.
        home: whether the resource is bound to it still.
        trusted: it trusts the namespace with what exists there.
        believed: the selected instance trusts its namespace, so what was seen there says something of what is here.
        believes: it trusts the namespace of the selected instance, so what that one says of its server counts for what is left here.
        unproven: nobody looked at it for a while, so a declared id tells not enough.
        there: what a look of this pass found there.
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

    def with_lookup(self, there: Lookup) -> Registration:
        """With what a look found."""
        return replace(self, lookup=there, id=there.client.id if isinstance(there, Found) else "")

    @property
    def key(self) -> Key:
        """Namespace and name of the instance."""
        return Key(self.instance.namespace, self.instance.name)


@dataclass(frozen=True, slots=True)
class Fault:
    """Something declared that cannot be used now. `reason`: of Ready. `look`: nobody could tell, which passes by itself."""

    reason: str
    message: str
    lookup: Unknown | None = None


@dataclass(frozen=True, slots=True)
class Groups:
    """Groups that may use the client, resolved at the server.

    Args:
        ids: sorted, without duplicates.
        faults: references of the client itself that lead nowhere now.
        unready: groups that the client names, which are at the server and count, and whose resource is not Ready.
        pending: groups that list the client and are not on the server yet.
        lists_us: there is a PocketIDUserGroup that lists the client and stays.
        vanished: those that listed it are gone, and nobody has said since who may use it.
        opens_in: seconds for which it stays restricted, though its last group was taken away.
    """

    ids: tuple[str, ...] = ()
    faults: tuple[Fault, ...] = ()
    unready: tuple[Fault, ...] = ()
    pending: tuple[str, ...] = ()
    listed_by: tuple[str, ...] = ()
    vanished: bool = False
    opens_in: float = 0.0

    @property
    def restricted(self) -> bool | None:
        """Whether only they may use it; None when that cannot be told, and then nothing is changed."""
        if self.faults:
            return None
        if self.ids:
            return True
        return None if self.pending or self.vanished or self.opens_in else False


@dataclass(frozen=True, slots=True)
class DesiredGrant:
    """One entry of `apiAccess`, resolved. `audience` and `scopes` go into the Secret."""

    name: str
    api_id: str
    audience: str
    access: Access
    scopes: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Apis:
    """What is declared and what is granted.

    `barred`: ids of APIs that are declared and do not admit the client. `grants` None: not asked. `narrowed`: by API, what the server made less of
    before: (sent, granted).
    """

    desired: tuple[DesiredGrant, ...] = ()
    faults: tuple[Fault, ...] = ()
    disallowed: frozenset[str] = frozenset()
    grants: tuple[Grant, ...] | Unknown | None = None
    narrowed: Mapping[str, tuple[Access, Access]] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Scim:
    """The SCIM provider. `asked`: the server was asked for it, and answered. `token` is what is declared; `fault`: why it cannot be used."""

    asked: bool = False
    provider: ScimProvider | None = None
    token: SecretText = SecretText("")  # noqa: RUF009 - immutable
    fault: str = ""
    lookup: Unknown | None = None


@dataclass(frozen=True, slots=True)
class Declared:
    """The declared secret: its value and revision, or why it cannot be used."""

    value: SecretText | None
    version: str
    fault: str = ""


@dataclass(frozen=True, slots=True)
class CredentialsSecrets:
    """Secrets of Kubernetes that matter: the one that is wanted, and the one of before a rename. `foreign`: the wanted name is somebody else's."""

    live: JsonObject | None = field(default=None, repr=False)
    former: JsonObject | None = field(default=None, repr=False)
    foreign: str = ""


@dataclass(frozen=True, slots=True)
class Failure:
    """A plan that was refused or not answered. `after`: seconds until it makes sense again, None for the queue's back-off."""

    message: str
    after: float | None = None


@dataclass(frozen=True)
class ClientState(Snapshot):
    """One pass.

    Args:
        instance: the selected instance; None when `instance_fault` says why there is none.
        moved: the client was bound to another instance.
        places: where else it has clients: that one, and those of moves that did not come to their end.
        trusted: the instance trusts the namespace with what exists at the server already.
        api_fault: why there is no API client.
        rival: another resource that claims the same client; `held_back`: it is the other's.
        claimed: which other resource has the client of an id, at the selected instance or at the one of a key; for looks only.
        list_age: seconds since the shared list of clients was fetched.
        identities: federated identities with their keys read, as the server takes them, or why not.
        another: the recorded client is gone, and somebody made this one under its id.
        created: the client was made in this pass.
        done: plans performed in this pass.
        lacks: features that the server turned out not to have, and when.
        remote, elsewhere: the REST clients, of this instance and of places, for `apply` only.
    """

    derived = ("rule_results",)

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
    identities: tuple[JsonObject, ...] | Fault = ()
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

    @property
    def key(self) -> Key:
        """Key of the resource."""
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
        """The client on the server, None when it is not there or was not looked at."""
        return self.lookup.client if isinstance(self.lookup, Found) else None

    @property
    def terminating(self) -> bool:
        """Whether deletion was requested."""
        return bool(self.client.metadata.deletion_timestamp)

    @property
    def is_document(self) -> bool:
        """Whether a metadata document defines the client."""
        return self.client.spec.is_document or (self.found is not None and self.found.client_type == CIMD)

    @property
    def known_id(self) -> str | None:
        """The recorded id, as long as it says something about the selected instance."""
        return None if self.moved else self.client.status.client_id

    @property
    def adopted(self) -> bool:
        """Whether the client was found, not made, and is not recorded yet."""
        return self.found is not None and not self.created and not self.is_recorded and not self.held_back

    @property
    def move_record(self) -> MoveRecord | None:
        """What the status says of this instance while the client is on its way to it."""
        instance, moving = self.instance, self.client.status.moving
        if instance is None or not moving:
            return None
        found = (item for item in moving if is_bound_to(item.instance, instance.key))
        return next((item for item in found if item.instance.url == instance.url), None)

    @property
    def is_unproven(self) -> bool:
        """Whether the recorded id alone proves nothing: it is declared, nobody looked for a while, and the instance takes no namespace's word for clients."""
        recorded = self.move_record if self.moved else self.client.status
        return (
            not self.binding.trusted
            and self.client.spec.client_id is not None
            and recorded is not None
            and bool(recorded.unproven)
        )

    @property
    def is_recorded(self) -> bool:
        """Whether the status has the id of the client that was found, of this instance."""
        if self.found is None or self.replaced:
            return False
        return self.found.id in (self.known_id, self.move_record.client_id if self.move_record else None)

    @property
    def moving(self) -> bool:
        """Whether a client is at the former instance, or may be, that is to go once there is one here; they may be the same."""
        return self.moved and any(registration.home for registration in self._removable)

    @property
    def to_leave(self) -> tuple[Registration, ...]:
        """Where a client is to go, the former home first."""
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
        """Where the client is not deleted, as it is the one of the selected instance."""
        return tuple(registration for registration in self._removable if self._is_same_client(registration))

    def needs_lookup(self, registration: Registration) -> bool:
        """Whether a look must tell first what is there: something that the status does not know, or this very client at another address."""
        if registration.lookup is not None:
            return False
        return (
            not registration.id
            or registration.unproven
            or (self.client.spec.client_id is not None and self.found is not None)
        )

    @property
    def previous_ready(self) -> Condition | None:
        """Ready of a former pass over this very declaration; None when there was none."""
        status = self.client.status
        if status.observed_generation != self.client.metadata.generation:
            return None
        return conditions.find(conditions.from_wire(item.to_wire() for item in status.conditions), READY)

    @property
    def is_without_scim(self) -> bool:
        """Whether no provider is declared or recorded, and no generation went untold that may have declared one: then any provider is a person's."""
        status = self.client.status
        if self.client.spec.scim is not None or status.scim_provider_id:
            return False
        if self.known_id is None:
            return True
        if status.scim_generation is None:
            return self.previous_ready is not None and self.previous_ready.is_true
        return (self.client.metadata.generation or 0) <= status.scim_generation + 1

    @property
    def left_behind(self) -> bool:
        """Whether the client that was made at the former instance may still be there and is to go."""
        return any(registration.home for registration in self.to_leave)

    @property
    def _removable(self) -> tuple[Registration, ...]:
        """Places whose instance is there, and that do not keep what they have."""
        if self.client.spec.deletion_policy == "Retain":
            return ()
        return tuple(
            registration
            for registration in self.registrations
            if registration.info is not None and not registration.info.retains_objects
        )

    def _is_same_client(self, registration: Registration) -> bool:
        """Whether the client of both instances is one: they stand for one server. An id that a person chose may be on two; ids of secrets are drawn.

        A server of somebody's own may give any of them: they count where the place that is left trusts the namespace of the new instance.
        """
        found, left, here = self.found, registration.info, self.instance
        if found is None or left is None or here is None or found.id != (registration.id or self.client.spec.client_id):
            return False
        if left.url == here.url:
            return True
        if not registration.trusts_target:
            return False
        if self.client.spec.client_id is None or left.issuer == here.issuer:
            return True
        there = registration.lookup.client.secrets if isinstance(registration.lookup, Found) else ()
        return not {item.id for item in there}.isdisjoint(item.id for item in found.secrets)

    @property
    def display_name(self) -> str:
        """The declared name."""
        return self.client.spec.name or self.client.metadata.name

    def applied(self, side: str) -> str | None:
        """The URL of the logo that was applied last."""
        if side in self.applied_logos:
            return self.applied_logos[side]
        status = self.client.status
        return status.logo_url if side == "light" else status.dark_logo_url

    @cached_property
    def rule_results(self) -> dict[Any, Any]:
        """What rules said of this very snapshot, for `rule.first_answer`."""
        return {}

    def with_events(self, *events: Event) -> ClientState:
        """The snapshot with what happened."""
        return self.after(events=(*self.events, *events))

    def with_client(self, client: Client, *, fresh: bool = True, dirty: bool = False) -> ClientState:
        """The snapshot with the client as the server answered; its secrets follow."""
        secrets = self.secrets
        if secrets is not None:
            secrets = secrets.after(held=client.secrets)
        return self.after(lookup=Found(client, fresh, dirty), secrets=secrets)
