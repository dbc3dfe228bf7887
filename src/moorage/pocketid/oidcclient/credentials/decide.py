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
    LockRotation,
    Part,
    RecordRotation,
    RemoveAnnotation,
    WriteSecret,
)
from moorage.pocketid.oidcclient.rule import Decision, Rule, fault_outcome, stop_on_failure
from moorage.pocketid.oidcclient.state import ClientState, Fault
from moorage.pocketid.rest.models import Client
from moorage.pocketid.types.oidcclient import REGENERATE

from . import regeneration, render
from .rotation import Deferral, Deferred, forward, past_time
from .secrets import Delete, Discard, Impossible, Mint, Push, Store, Trigger
from .state import Mode, Secrets, mode_of
from .steps import ignored_request, step, trigger


def declared_secret_is_usable(state: ClientState) -> Decision:
    """A fault is told; what the server and the Secret hold stays."""
    if state.declared is None or not state.declared.fault:
        return None
    return Waiting(Part.DECLARED.reason, state.declared.fault, after=state.settings.resync)


def secret_is_ours(state: ClientState) -> Decision:
    """Nothing is made that could not be stored: a Secret of somebody else is left alone."""
    if not state.credentials.foreign or not state.client.spec.credentials.enabled:
        return None
    return fault_outcome(Fault("ForeignSecret", state.credentials.foreign), state)


def discard_unstored_secret(state: ClientState) -> Decision:
    """The Secret could not be written: nobody has seen the value, so it does not stay valid at the server."""
    secrets = state.secrets
    if Part.SECRET not in state.failures or secrets is None or secrets.made is None or secrets.mode is Mode.DECLARED:
        return None
    created = secrets.fresh
    if created is None or created.value == secrets.stored or ChangeSecrets(Discard(created.id)) in state.done:
        return None
    return ChangeSecrets(Discard(created.id))


def finish_rename(state: ClientState) -> Decision:
    """The value moves as it is before it is replaced, so that no Secret of ours is left with one that is retired."""
    if state.credentials.former is None or state.secrets is None or state.secrets.fresh is not None:
        return None
    return credentials_are_written(state) or delete_former_secret(state)


def request_is_accepted(state: ClientState) -> Decision:
    """Before a secret is made for it: else every pass that fails before the request is removed would make another."""
    if state.secrets is None or state.secrets.mode is not Mode.OWN or not regeneration.is_new(state.annotations):
        return None
    return AcceptRequest(regeneration.accepted(state.history))


def lock_scheduled_rotation(state: ClientState) -> Decision:
    """Clients that are due together have all seen the spacing pass: one after the other asks again."""
    if (
        state.instance is None
        or not state.instance.min_spacing
        or state.secrets is None
        or LockRotation() in state.done
    ):
        return None
    return LockRotation() if trigger(state.secrets) is Trigger.SCHEDULED else None


def next_secret_step(state: ClientState) -> Decision:
    """Make room, mint or push, discard, store, retire: one step."""
    client, secrets = state.found, state.secrets
    if client is None or secrets is None or client.is_public:
        return None
    match step(secrets):
        case Mint() | Push() | Discard() | Delete() as found:
            return ChangeSecrets(found, Part.DECLARED if isinstance(found, Push) else Part.SECRET)
        case Store(value, reason):
            history = state.history.after(reason, state.now)
            return _plan_write(state, client, secrets.after(stored=value, altered=False), history)
        case Impossible(message):
            return Waiting(Part.SECRET.reason, message, after=state.settings.resync)
    return None


def credentials_are_written(state: ClientState) -> Decision:
    """The whole Secret as it should be, whether or not it holds a client secret; not asked of one that was written just now."""
    client = state.found
    if (
        client is None
        or not state.client.spec.credentials.enabled
        or (state.done and isinstance(state.done[-1], WriteSecret))
    ):
        return None
    return _plan_write(state, client, state.secrets, state.history)


def _plan_write(state: ClientState, client: Client, secrets: Secrets | None, history: render.History) -> Decision:
    inputs = render_inputs(state, client, secrets, history)
    desired = render.render(state.client, inputs, state.credentials.live)
    if isinstance(desired, render.Refused):
        return fault_outcome(Fault(desired.reason, desired.message), state)
    return WriteSecret(desired) if render.differs(state.credentials.live, desired) else None


def render_inputs(
    state: ClientState, client: Client, secrets: Secrets | None, history: render.History
) -> render.RenderInputs:
    """What the Secret is made from."""
    value = secrets.presented if secrets is not None else None
    return render.RenderInputs(
        client.id, state.binding.issuer, value, history, state.audiences, _mark(secrets, value, history)
    )


def _mark(secrets: Secrets | None, value: SecretText | None, history: render.History) -> str:
    """The mark of a value that we made; it stays while it cannot be told which secret the value is. A declared one may be short and has none."""
    if secrets is None or not value or secrets.mode is Mode.DECLARED:
        return ""
    row = secrets.current if secrets.mode is Mode.OWN or secrets.fresh is not None else None
    return render.mark_of(row.id, value) if row is not None else history.mark


def delete_former_secret(state: ClientState) -> Decision:
    """After a rename, once the value stands under the new name; and the Secret itself when it is switched off."""
    enabled = state.client.spec.credentials.enabled
    unwanted = (state.credentials.former, None if enabled else state.credentials.live)
    for secret in unwanted:
        if secret is not None and render.removable(secret, state.client):
            return DeleteSecret(secret["metadata"]["name"])
    return None


def record_instance_rotation(state: ClientState) -> Decision:
    """The last scheduled rotation of any client, from the Secret itself, so that a crash before this write loses nothing."""
    if state.instance is None:
        return None
    known = state.instance_rotated or past_time(state.instance.last_rotated, state.now)
    later = forward(known, past_time(state.history.scheduled_at, state.now))
    return None if later is None else RecordRotation(later)


def request_is_done(state: ClientState) -> Decision:
    """A request to regenerate is taken away once it is followed, or with a word why it is not."""
    if not regeneration.is_present(state.annotations):
        return None
    return RemoveAnnotation(REGENERATE, ignored_request(mode_of(state.client)) or "")


def schedule_is_valid(state: ClientState) -> Decision:
    """A schedule that cannot be read is told; everything else of the pass is done."""
    match state.secrets:
        case Secrets(rotation=Deferred(Deferral.WINDOW_ERROR, _, message)):
            return Waiting(Part.SECRET.reason, message, after=state.settings.resync)
    return None


SECRET_RULES: Final[tuple[Rule, ...]] = (
    discard_unstored_secret, stop_on_failure(Part.SECRET), stop_on_failure(Part.DECLARED), secret_is_ours, finish_rename,
    request_is_accepted, lock_scheduled_rotation, next_secret_step, credentials_are_written, delete_former_secret, record_instance_rotation, request_is_done,
    declared_secret_is_usable, schedule_is_valid,
)  # fmt: skip
