"""The state of a client's secrets during one reconcile."""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from enum import Enum, auto
from functools import cached_property

from moorage.core.secret import SecretText
from moorage.pocketid.rest.models import ClientSecret
from moorage.pocketid.types.oidcclient import PocketIDOIDCClient

from .rotation_schedule import ZERO, Deferred, NotDue, Verdict
from .secrets import NewSecret, Trigger, is_active, resolve


class Mode(Enum):
    """Who provides the client secret."""

    MANAGED = auto()
    """The operator generates, stores and rotates it."""
    INITIAL_ONLY = auto()
    """The operator generates the first secret of a client that it created. Users manage later ones."""
    DECLARED = auto()
    """`clientSecretRef` has the value, and the operator pushes it to the server."""
    OFF = auto()
    """There is no credentials Secret."""
    NONE = auto()
    """The client is public."""


def mode_of(client: PocketIDOIDCClient) -> Mode:
    spec = client.spec
    if not spec.is_confidential:
        return Mode.NONE
    if spec.client_secret_ref is not None:
        return Mode.DECLARED
    if not spec.credentials.enabled:
        return Mode.OFF
    return Mode.MANAGED if spec.credentials.store_client_secret else Mode.INITIAL_ONLY


def stores(client: PocketIDOIDCClient) -> bool:
    desired = client.spec.credentials
    return client.spec.is_confidential and desired.enabled and desired.store_client_secret


@dataclass(frozen=True)
class Secrets:
    """The input to `steps.step`.

    Args:
        server_secrets: the secrets on the server.
        server_now: the server's clock, for comparison with its timestamps.
        stored: the value in the credentials Secret.
        created: a newly created secret. It must not be carried past the reconcile that stores it.
        declared: the value of `clientSecretRef`, if usable.
        declared_revision_changed: its revision differs from the recorded one.
        regeneration_requested: regeneration was requested.
        initial_secret_pending: the client is new and has no stored secret, so its other secrets need no overlap.
        collisions: how many new secrets had a prefix collision.
        stored_value_edited: the stored value was edited.
        recorded_id: the ID of the last generated or pushed secret.
        is_repeated_push: that secret provably has the declared value.
        first_pushed_id: the ID of the first secret with that value.
        verified_id: same as `recorded_id`, if it certainly holds the valid value.
        overwritten_by_move: a move that was later reverted replaced the stored value.
    """

    mode: Mode
    server_secrets: tuple[ClientSecret, ...]
    server_now: datetime
    stored: SecretText | None = None
    stores_value: bool = True
    overlap: timedelta = ZERO
    created: NewSecret | None = None
    declared: SecretText | None = None
    declared_revision_changed: bool = False
    regeneration_requested: bool = False
    initial_secret_pending: bool = False
    rotation: Verdict = field(default_factory=lambda: NotDue(None))
    collisions: int = 0
    stored_value_edited: bool = False
    recorded_id: str = ""
    is_repeated_push: bool = False
    first_pushed_id: str = ""
    verified_id: str = ""
    overwritten_by_move: bool = False

    @cached_property
    def new_secret(self) -> NewSecret | None:
        """The new secret, if it is still active and fits the mode."""
        created = self.created
        if created is None or (created.trigger is Trigger.DECLARED) != (self.mode is Mode.DECLARED):
            return None
        if any(item.id == created.id and is_active(item, self.server_now) for item in self.server_secrets):
            return created
        return None

    @cached_property
    def valid_value(self) -> SecretText | None:
        """The value that must authenticate."""
        if self.mode is Mode.DECLARED and self.declared is not None:
            return self.declared
        return self.new_secret.value if self.new_secret else self.stored

    @cached_property
    def value_to_store(self) -> SecretText | None:
        """The value to write to the credentials Secret, or None to omit the key."""
        if self.mode in (Mode.NONE, Mode.OFF) or (self.mode is Mode.DECLARED and not self.stores_value):
            return None
        return self.valid_value or None

    @cached_property
    def current(self) -> ClientSecret | None:
        """The server's secret with the valid value, or None if it cannot be identified."""
        if self.new_secret is not None and self.new_secret.value == self.valid_value:
            return next(item for item in self.server_secrets if item.id == self.new_secret.id)
        if self.verified_id:
            return self.active_secret(self.verified_id)
        if self.valid_value and not self.stored_value_edited:
            return resolve(self.valid_value, self.server_secrets, self.server_now)
        return None

    @cached_property
    def first_pushed(self) -> ClientSecret | None:
        """The first copy of a repeatedly pushed value."""
        if self.is_repeated_push:
            return self.active_secret(self.first_pushed_id) or self.active_secret(self.recorded_id)
        return None

    @property
    def deferred(self) -> Deferred | None:
        """The deferred rotation. Any new secret ends the wait, but an invalid schedule is still reported."""
        verdict = self.rotation
        return verdict if isinstance(verdict, Deferred) and (self.created is None or verdict.until is None) else None

    def active_secret(self, id: str) -> ClientSecret | None:
        return next((item for item in self.server_secrets if item.id == id and is_active(item, self.server_now)), None)

    def with_created(self, created: NewSecret) -> Secrets:
        others = tuple(item for item in self.server_secrets if item.id != created.id)
        return replace(self, server_secrets=(*others, created.response.secret), created=created, verified_id="")

    def without(self, ids: Iterable[str]) -> Secrets:
        gone = set(ids)
        dropped = self.created is not None and self.created.id in gone
        return replace(
            self,
            server_secrets=tuple(item for item in self.server_secrets if item.id not in gone),
            created=None if dropped else self.created,
            collisions=self.collisions + dropped,
        )
