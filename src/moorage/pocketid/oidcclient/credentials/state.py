"""The state of a client's secrets during one reconcile."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import Enum
from functools import cached_property

from moorage.core.secret import SecretText
from moorage.core.snapshot import Snapshot
from moorage.pocketid.rest.models import ClientSecret
from moorage.pocketid.types.oidcclient import PocketIDOIDCClient

from .rotation import ZERO, Deferred, NotDue, Verdict
from .secrets import NewSecret, Trigger, alive, resolve


class Mode(Enum):
    """How the secret is managed. The value explains why a regeneration request is ignored in that mode."""

    OWN = ""
    DECLARED = "clientSecretRef declares the client secret"
    KEPT = "secret.storeClientSecret is false; set it to true first"
    OFF = "secret.enabled is false"
    NONE = "a public client has no client secret"


def mode_of(client: PocketIDOIDCClient) -> Mode:
    spec = client.spec
    if not spec.is_confidential:
        return Mode.NONE
    if spec.client_secret_ref is not None:
        return Mode.DECLARED
    if not spec.credentials.enabled:
        return Mode.OFF
    return Mode.OWN if spec.credentials.store_client_secret else Mode.KEPT


def stores(client: PocketIDOIDCClient) -> bool:
    desired = client.spec.credentials
    return client.spec.is_confidential and desired.enabled and desired.store_client_secret


@dataclass(frozen=True)
class Secrets(Snapshot):
    """The input to `steps.step`.

    Args:
        held: the secrets on the server.
        server_now: the server's clock, for comparison with its timestamps.
        stored: the value in the credentials Secret.
        made: a newly created secret. It must not be carried past the reconcile that stores it.
        declared: the value of `clientSecretRef`, if usable.
        changed: its revision differs from the recorded one.
        asked: regeneration was requested.
        pending: the client is new and has no stored secret, so its other secrets need no overlap.
        discarded: how many new secrets had a prefix collision.
        altered: the stored value was edited.
        marked: the ID of the last generated or pushed secret.
        again: that secret provably has the declared value.
        first: the ID of the first secret with that value.
        known: same as `marked`, if it certainly holds the valid value.
        overwritten: a move that was later reverted replaced the stored value.
    """

    derived = ("fresh", "valid", "presented", "current", "beginning")

    mode: Mode
    held: tuple[ClientSecret, ...]
    server_now: datetime
    stored: SecretText | None = None
    stores: bool = True
    overlap: timedelta = ZERO
    made: NewSecret | None = None
    declared: SecretText | None = None
    changed: bool = False
    asked: bool = False
    pending: bool = False
    rotation: Verdict = field(default_factory=lambda: NotDue(None))
    discarded: int = 0
    altered: bool = False
    marked: str = ""
    again: bool = False
    first: str = ""
    known: str = ""
    overwritten: bool = False

    @cached_property
    def fresh(self) -> NewSecret | None:
        """The new secret, if it is still active and fits the mode."""
        created = self.made
        if created is None or (created.trigger is Trigger.DECLARED) != (self.mode is Mode.DECLARED):
            return None
        return created if any(item.id == created.id and alive(item, self.server_now) for item in self.held) else None

    @cached_property
    def valid(self) -> SecretText | None:
        """The value that must authenticate."""
        if self.mode is Mode.DECLARED and self.declared is not None:
            return self.declared
        return self.fresh.value if self.fresh else self.stored

    @cached_property
    def presented(self) -> SecretText | None:
        """The value to write to the credentials Secret, or None to omit the key."""
        if self.mode in (Mode.NONE, Mode.OFF) or (self.mode is Mode.DECLARED and not self.stores):
            return None
        return self.valid or None

    @cached_property
    def current(self) -> ClientSecret | None:
        """The server's secret with the valid value, or None if it cannot be identified."""
        if self.fresh is not None and self.fresh.value == self.valid:
            return next(item for item in self.held if item.id == self.fresh.id)
        if self.known:
            return self.living(self.known)
        return resolve(self.valid, self.held, self.server_now) if self.valid and not self.altered else None

    @cached_property
    def beginning(self) -> ClientSecret | None:
        """The first copy of a repeatedly pushed value."""
        return (self.living(self.first) or self.living(self.marked)) if self.again else None

    @property
    def deferred(self) -> Deferred | None:
        """The waiting rotation. Any new secret ends the wait, but an invalid schedule is still reported."""
        waits = self.rotation
        return waits if isinstance(waits, Deferred) and (self.made is None or waits.until is None) else None

    def living(self, id: str) -> ClientSecret | None:
        return next((item for item in self.held if item.id == id and alive(item, self.server_now)), None)

    def minted(self, created: NewSecret) -> Secrets:
        others = tuple(item for item in self.held if item.id != created.id)
        return self.after(held=(*others, created.made.secret), made=created, known="")

    def without(self, ids: Iterable[str]) -> Secrets:
        gone = set(ids)
        dropped = self.made is not None and self.made.id in gone
        return self.after(
            held=tuple(item for item in self.held if item.id not in gone),
            made=None if dropped else self.made,
            discarded=self.discarded + dropped,
        )

    def written(self) -> Secrets:
        return self.after(stored=self.presented, altered=False)
