"""Choose the next step for a CinderBackend that is attached."""

from typing import Final

from moorage.cinder.types.service import Cinder
from moorage.core.meta import JsonObject, is_terminating, value_at
from moorage.core.outcome import Done, Failed, Outcome, Stalled, Waiting
from moorage.core.secret_data import secret_data
from moorage.openstack.kinds import DEPLOYMENT, SECRET
from moorage.openstack.workloads.jobs import job_state
from moorage.render.bundle import Bundle
from moorage.runtime.children import Ensure, Project, Remove
from moorage.runtime.projection import KEEP, replaced, rolled_out
from moorage.runtime.spec import Finalized

from . import manifests
from .detach import detach, stop_earlier_removal, stop_service, sweep_secrets
from .render import Unrenderable
from .state import BackendState, Plan
from .storage import deletion_hold, missing_key, remove_check_job, storage_hold

POLL: Final = 15.0
"""Seconds between checks of missing inputs, and of the volume service."""


def decide(state: BackendState) -> Plan | Outcome | Finalized:
    if state.refusal is not None:
        return Failed(state.refusal.reason, state.refusal.message)
    if state.deleting:
        return detach(state)
    if (hold := deletion_hold(state)) and (count := state.once("EmptyCheck", *hold.writes)):
        return count
    if types := _apply_types(state):  # early, because a missing key must not keep a removed type open
        return types

    cinder = state.cinder
    files = state.files
    if cinder is None:
        return Waiting(state.credentials.reason, state.credentials.message, after=POLL)
    if files is None and not missing_key(state):
        return _skip(state) or Waiting(state.credentials.reason, state.credentials.message, after=POLL)
    if isinstance(files, Unrenderable):
        return _skip(state) or Stalled("WaitingForProjection", files.cause)
    if cinder.metadata.deletion_timestamp:
        return Waiting("WaitingForProjection", f'Cinder "{cinder.metadata.name}" is being deleted', after=POLL)
    if state.baseline is None:
        message = f'Cinder "{cinder.metadata.name}" has not deployed its scheduler yet; see its conditions'
        return Waiting("WaitingForProjection", message, after=POLL)
    if state.deployment is not None and is_terminating(state.deployment):
        return Waiting("WaitingForProjection", "the previous volume service is still stopping", after=POLL)
    if earlier_removal := stop_earlier_removal(state):
        return earlier_removal
    if awaited := _await_types(state):
        return awaited

    if "VolumeService" not in state.done:
        projection = _projection(state, cinder, files) if files else []
        deployment = None if state.move_wait else state.desired
        rollout = [Ensure(DEPLOYMENT, deployment)] if deployment else []
        return Plan("VolumeService", (*projection, *rollout))

    return (
        _check_storage(state)
        or (_prune(state, files) if files else None)
        or Done(after=POLL / 3 if _is_starting(state.deployment) else POLL)
    )


def _apply_types(state: BackendState) -> Plan | None:
    if state.types is None or state.cinder is None or state.cinder.metadata.deletion_timestamp:
        return None
    if state.owns(state.job) and job_state(state.job) in ("running", "ending"):
        return None  # the removal Job of an earlier backend with this name could still remove the types
    return state.once("VolumeTypes", *state.types.writes)


def _await_types(state: BackendState) -> Waiting | None:
    """Start a new backend only once its types are applied, because until then any volume could land on it."""
    has_run = state.active_deployment is not None or state.backend.status.last_storage is not None
    if has_run or state.types is None or state.types.condition.is_true:
        return None

    message = f"the volume service starts once its types are applied: {state.types.condition.message}"
    return Waiting("WaitingForProjection", message, after=POLL)


def _check_storage(state: BackendState) -> Plan | None:
    if hold := storage_hold(state):
        return state.once("KeyCheck", *hold.writes)
    if state.move_wait and state.storage_change:
        return None  # without its Job, the waiting change would be tested again
    return state.once("KeyCheck", *remove_check_job(state))


def _is_starting(deployment: JsonObject | None) -> bool:
    """Whether an unready pod exists. Before that there is no monitor to ask, and a watch reports the pod's creation."""
    return bool(value_at(deployment, "status", "updatedReplicas")) and not rolled_out(deployment)


def _skip(state: BackendState) -> Plan | None:
    """Stop the service and delete its Secrets, rather than run it with a key or files that are no longer declared."""
    return stop_service(state) or sweep_secrets(state)


def _projection(state: BackendState, cinder: Cinder, files: Bundle) -> list[Remove | Project]:
    """Write the files' Secret. One with the right name and other data was recreated by someone, and is replaced."""
    named = (secret for secret in state.secrets if secret["metadata"]["name"] == files.name)
    tampered = [Remove(SECRET, secret) for secret in named if secret_data(secret) != files.data]
    return [*tampered, Project(SECRET, manifests.projection_secret(cinder, state.backend, files))]


def _prune(state: BackendState, files: Bundle) -> Plan | None:
    """Keep the declared Secret, the mounted one and the newest others, once no pod can mount an old one."""
    if not replaced(state.deployment):
        return None
    old = [secret for secret in state.secrets if secret["metadata"]["name"] not in (files.name, state.mounted_secret)]
    return state.once(
        "SweepSecrets", *(Remove(SECRET, secret) for secret in sorted(old, key=_age, reverse=True)[KEEP:])
    )


def _age(secret: JsonObject) -> tuple[str, int]:
    """Return a key that sorts Secrets from oldest to newest.

    Timestamps have a resolution of one second, so the resourceVersion breaks ties.
    """
    return secret["metadata"]["creationTimestamp"], int(secret["metadata"]["resourceVersion"])
