"""Decision rules for the credentials Secret, ordered so that an application is never locked out."""

from dataclasses import replace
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
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.types.oidcclient import REGENERATE, ROTATE

from . import regeneration, render
from .fingerprint import SecretFingerprint
from .rotation_schedule import Deferral, Deferred, forward, past_time
from .secrets import Blocked, Delete, Discard, Generate, Push, Store, Trigger
from .state import Mode, Secrets, mode_of
from .steps import step, trigger


def declared_secret_is_usable(state: ClientState) -> Decision:
    if state.declared is None or not state.declared.fault:
        return None
    return Waiting(Part.DECLARED.reason, state.declared.fault, after=state.settings.resync)


def secret_is_ours(state: ClientState) -> Decision:
    """Stop at a foreign Secret, before generating a value that could not be stored."""
    if not state.credentials.foreign or not state.client.spec.credentials.enabled:
        return None
    return fault_outcome(Fault("ForeignSecret", state.credentials.foreign), state)


def discard_unstored_secret(state: ClientState) -> Decision:
    """Delete a new secret if the Secret write failed, because its value is lost."""
    secrets = state.secrets
    if Part.SECRET not in state.failures or secrets is None or secrets.created is None or secrets.mode is Mode.DECLARED:
        return None
    created = secrets.new_secret
    if created is None or created.value == secrets.stored or ChangeSecrets(Discard(created.id)) in state.done:
        return None
    return ChangeSecrets(Discard(created.id))


def finish_rename(state: ClientState) -> Decision:
    """Move the value before replacing it, so that the old Secret never holds a retired value."""
    if state.credentials.former is None or state.secrets is None or state.secrets.new_secret is not None:
        return None
    return credentials_are_written(state) or delete_former_secret(state)


def request_is_accepted(state: ClientState) -> Decision:
    """Accept a new request to regenerate a managed secret.

    This comes before generating, or every interrupted reconcile would generate another secret.
    """
    if state.secrets is None or state.secrets.mode is not Mode.MANAGED or not regeneration.is_new(state.annotations):
        return None
    return AcceptRequest(regeneration.accepted(state.history))


def lock_scheduled_rotation(state: ClientState) -> Decision:
    """Take the rotation lock before a scheduled rotation, if the instance has a minimum spacing.

    The spacing is rechecked under the lock, because clients that are due together all observed it as elapsed.
    """
    has_spacing = state.instance is not None and state.instance.min_spacing
    if not has_spacing or state.secrets is None or LockRotation() in state.done:
        return None
    return LockRotation() if trigger(state.secrets) is Trigger.SCHEDULED else None


def next_secret_step(state: ClientState) -> Decision:
    client = state.found
    secrets = state.secrets
    if client is None or secrets is None or client.is_public:
        return None
    match step(secrets):
        case Generate() | Push() | Discard() | Delete() as found:
            return ChangeSecrets(found, Part.DECLARED if isinstance(found, Push) else Part.SECRET)
        case Store(value, reason):
            history = state.history.after(reason, state.now, state.annotations.get(ROTATE))
            return _plan_write(state, client, replace(secrets, stored=value, stored_value_edited=False), history)
        case Blocked(message):
            return Waiting(Part.SECRET.reason, message, after=state.settings.resync)
    return None


def credentials_are_written(state: ClientState) -> Decision:
    client = state.found
    was_just_written = state.done and isinstance(state.done[-1], WriteSecret)
    if client is None or not state.client.spec.credentials.enabled or was_just_written:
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
    value = secrets.value_to_store if secrets is not None else None
    fingerprint = _fingerprint(secrets, value, history)
    can_revoke = state.binding.certainly_supports(Feature.REVOCATION)
    return render.RenderInputs(
        client.id, state.binding.issuer, value, history, state.audiences, fingerprint, can_revoke
    )


def _fingerprint(secrets: Secrets | None, value: SecretText | None, history: render.History) -> SecretFingerprint:
    """Keep the old fingerprint if the value's ID is unknown. A declared value may be weak, so it gets none."""
    if secrets is None or not value or secrets.mode is Mode.DECLARED:
        return SecretFingerprint()

    row = secrets.current if secrets.mode is Mode.MANAGED or secrets.new_secret is not None else None
    return SecretFingerprint.of(row.id, value) if row is not None else history.fingerprint


def delete_former_secret(state: ClientState) -> Decision:
    """Delete the old Secret after a rename, or the current one if it is disabled."""
    enabled = state.client.spec.credentials.enabled
    unwanted = (state.credentials.former, None if enabled else state.credentials.live)
    for secret in unwanted:
        if secret is not None and render.removable(secret, state.client):
            return DeleteSecret(secret["metadata"]["name"])
    return None


def record_instance_rotation(state: ClientState) -> Decision:
    """Copy the rotation time from the Secret, so that a crash before this write loses nothing."""
    if state.instance is None:
        return None
    known = state.instance_rotated or past_time(state.instance.last_rotated, state.now)
    later = forward(known, past_time(state.history.scheduled_at, state.now))
    return None if later is None else RecordRotation(later)


def request_is_done(state: ClientState) -> Decision:
    """Remove the regeneration annotation once it was fulfilled or ignored."""
    if not regeneration.is_present(state.annotations):
        return None
    return RemoveAnnotation(REGENERATE, regeneration.ignored_request(mode_of(state.client)) or "")


def schedule_is_valid(state: ClientState) -> Decision:
    match state.secrets:
        case Secrets(rotation=Deferred(Deferral.WINDOW_ERROR, _, message)):
            return Waiting(Part.SECRET.reason, message, after=state.settings.resync)
    return None


SECRET_RULES: Final[tuple[Rule, ...]] = (
    discard_unstored_secret,  # before stop_on_failure, because it cleans up after a failed write
    stop_on_failure(Part.SECRET),
    stop_on_failure(Part.DECLARED),
    secret_is_ours,  # before generating a value that could not be stored
    finish_rename,  # before a rotation, so that the old Secret never holds a retired value
    request_is_accepted,  # before generating, so that a crash does not repeat the request
    lock_scheduled_rotation,  # before generating, because the recheck may defer the rotation
    next_secret_step,  # generate or push, store, retire: see steps.py
    credentials_are_written,
    delete_former_secret,  # after the new Secret holds the value
    record_instance_rotation,  # after the Secret is written, because the time is copied from it
    request_is_done,  # after the new value is stored
    declared_secret_is_usable,  # the last two only report, so they must not block the writes above
    schedule_is_valid,
)
