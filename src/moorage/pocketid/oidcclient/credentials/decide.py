"""The policy of the client secret and the credentials Secret, in the order that never locks an application out.

Enters: a snapshot. Leaves: the next plan, or what holds it up. Pure. What to do about secrets is `secret_steps`; here it becomes plans, beside
the Secret of Kubernetes, its former name and the requests of people. Source: seed 004, Client Secret; spec/pocketid.md 1.6, 3.11.
"""

from __future__ import annotations

from typing import Final

from moorage.core.outcome import Waiting
from moorage.core.secret import SecretText
from moorage.pocketid.oidcclient.plans import (
    AcceptRequest,
    ChangeSecrets,
    DeleteSecret,
    MarkInstance,
    Part,
    RemoveAnnotation,
    TakeTurn,
    WriteSecret,
)
from moorage.pocketid.oidcclient.rule import Answer, Rule, told, worked
from moorage.pocketid.oidcclient.state import ClientState, Fault
from moorage.pocketid.rest.models import Client
from moorage.pocketid.types.oidcclient import REGENERATE

from . import regeneration, render
from .rotation import Deferral, Deferred, forward, happened
from .secrets import Delete, Discard, Impossible, Mint, Push, Store, Trigger
from .state import Mode, Secrets, mode_of
from .steps import ignored_request, step, trigger


def declared_secret_is_usable(state: ClientState) -> Answer:
    """A fault is told; what the server and the Secret hold stays."""
    if state.declared is None or not state.declared.fault:
        return None
    return Waiting(Part.DECLARED.reason, state.declared.fault, after=state.settings.resync)


def secret_is_ours(state: ClientState) -> Answer:
    """Nothing is made that could not be stored: a Secret of somebody else is left alone."""
    if not state.kept.foreign or not state.client.spec.credentials.enabled:
        return None
    return told(Fault("ForeignSecret", state.kept.foreign), state)


def secret_that_was_not_stored_is_dropped(state: ClientState) -> Answer:
    """The Secret could not be written: nobody has seen the value, so it does not stay valid at the server."""
    secrets = state.secrets
    if Part.SECRET not in state.failures or secrets is None or secrets.made is None or secrets.mode is Mode.DECLARED:
        return None
    made = secrets.fresh
    if made is None or made.value == secrets.stored or ChangeSecrets(Discard(made.id)) in state.done:
        return None
    return ChangeSecrets(Discard(made.id))


def a_rename_comes_first(state: ClientState) -> Answer:
    """The value moves as it is before it is replaced, so that no Secret of ours is left with one that is retired."""
    if state.kept.former is None or state.secrets is None or state.secrets.fresh is not None:
        return None
    return credentials_are_written(state) or former_secret_is_gone(state)


def request_is_accepted(state: ClientState) -> Answer:
    """Before a secret is made for it: else every pass that fails before the request is removed would make another."""
    if state.secrets is None or state.secrets.mode is not Mode.OWN or not regeneration.is_new(state.annotations):
        return None
    return AcceptRequest(regeneration.accepted(state.history))


def it_is_its_turn(state: ClientState) -> Answer:
    """Clients that are due together have all seen the spacing pass: one after the other asks again."""
    if state.instance is None or not state.instance.least_spacing or state.secrets is None or TakeTurn() in state.done:
        return None
    return TakeTurn() if trigger(state.secrets) is Trigger.SCHEDULED else None


def secrets_are_right(state: ClientState) -> Answer:
    """Make room, mint or push, discard, store, retire: one step."""
    client, secrets = state.found, state.secrets
    if client is None or secrets is None or client.is_public:
        return None
    match step(secrets):
        case Mint() | Push() | Discard() | Delete() as found:
            return ChangeSecrets(found, Part.DECLARED if isinstance(found, Push) else Part.SECRET)
        case Store(value, why):
            history = state.history.after(why, state.now)
            return _written(state, client, secrets.after(stored=value, altered=False), history)
        case Impossible(message):
            return Waiting(Part.SECRET.reason, message, after=state.settings.resync)
    return None


def credentials_are_written(state: ClientState) -> Answer:
    """The whole Secret as it should be, whether or not it holds a client secret; not asked of one that was written just now."""
    client = state.found
    if (
        client is None
        or not state.client.spec.credentials.enabled
        or (state.done and isinstance(state.done[-1], WriteSecret))
    ):
        return None
    return _written(state, client, state.secrets, state.history)


def _written(state: ClientState, client: Client, secrets: Secrets | None, history: render.History) -> Answer:
    facts = facts_of(state, client, secrets, history)
    desired = render.render(state.client, facts, state.kept.live)
    if isinstance(desired, render.Refused):
        return told(Fault(desired.reason, desired.message), state)
    return WriteSecret(desired) if render.differs(state.kept.live, desired) else None


def facts_of(state: ClientState, client: Client, secrets: Secrets | None, history: render.History) -> render.Facts:
    """What the Secret is made from."""
    value = secrets.presented if secrets is not None else None
    return render.Facts(client.id, state.bond.issuer, value, history, state.audiences, _mark(secrets, value, history))


def _mark(secrets: Secrets | None, value: SecretText | None, history: render.History) -> str:
    """The mark of a value that we made; it stays while it cannot be told which secret the value is. A declared one may be short and has none."""
    if secrets is None or not value or secrets.mode is Mode.DECLARED:
        return ""
    row = secrets.current if secrets.mode is Mode.OWN or secrets.fresh is not None else None
    return render.mark_of(row.id, value) if row is not None else history.mark


def former_secret_is_gone(state: ClientState) -> Answer:
    """After a rename, once the value stands under the new name; and the Secret itself when it is switched off."""
    enabled = state.client.spec.credentials.enabled
    unwanted = (state.kept.former, None if enabled else state.kept.live)
    for secret in unwanted:
        if secret is not None and render.removable(secret, state.client):
            return DeleteSecret(secret["metadata"]["name"])
    return None


def instance_remembers(state: ClientState) -> Answer:
    """The last scheduled rotation of any client, from the Secret itself, so that a crash before this write loses nothing."""
    if state.instance is None:
        return None
    known = state.instance_rotated or happened(state.instance.last_rotated, state.now)
    later = forward(known, happened(state.history.scheduled_at, state.now))
    return None if later is None else MarkInstance(later)


def request_is_done(state: ClientState) -> Answer:
    """A request to regenerate is taken away once it is followed, or with a word why it is not."""
    if not regeneration.stands(state.annotations):
        return None
    return RemoveAnnotation(REGENERATE, ignored_request(mode_of(state.client)) or "")


def rotation_is_understood(state: ClientState) -> Answer:
    """A schedule that cannot be read is told; everything else of the pass is done."""
    match state.secrets:
        case Secrets(rotation=Deferred(Deferral.WINDOW_ERROR, _, message)):
            return Waiting(Part.SECRET.reason, message, after=state.settings.resync)
    return None


SECRET_RULES: Final[tuple[Rule, ...]] = (
    secret_that_was_not_stored_is_dropped, worked(Part.SECRET), worked(Part.DECLARED), secret_is_ours, a_rename_comes_first,
    request_is_accepted, it_is_its_turn, secrets_are_right, credentials_are_written, former_secret_is_gone, instance_remembers, request_is_done,
    declared_secret_is_usable, rotation_is_understood,
)  # fmt: skip
