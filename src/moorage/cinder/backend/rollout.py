"""Choose the Deployment that a backend should run, and whether its restart may wait for moves."""

from datetime import datetime, timedelta

from moorage.cinder.types.service import DEFAULT_MOVE_WAIT_SECONDS
from moorage.core.digest import json_digest
from moorage.core.holds import unless_forced, untested
from moorage.core.meta import JsonObject, text_at
from moorage.render.bundle import Bundle
from moorage.runtime.projection import rolled_out

from . import manifests
from .state import BackendState, MoveWait
from .storage import backend_in_effect, storage_hold


def desired_deployment(state: BackendState) -> JsonObject | None:
    """Build the volume Deployment that the backend should run, or return None if its inputs are not available.

    Held storage settings hold back the backend's other edits, but not those of the Cinder, such as an upgrade.
    """
    if state.cinder is None or state.baseline is None:
        return None

    is_held = storage_hold(state) is not None
    if is_held and state.mounted_files and state.mounted_secret:
        backend, secret = backend_in_effect(state), state.mounted_secret
    elif isinstance(state.files, Bundle) and not is_held:
        backend, secret = state.backend, state.files.name
    else:
        return None

    return manifests.volume_deployment(state.cinder, backend, state.baseline, secret, state.host_mounts)


def allowed_wait(state: BackendState, storage_revision: str, now: datetime) -> MoveWait | None:
    """Return the wait that applies if a move is running, or None if no restart is due or it must not wait."""
    live = state.active_deployment
    if state.cinder is None or live is None or not _is_working(state):
        return None

    desired = state.desired
    if desired is None or _template_hash(desired) == _template_hash(live):
        return None
    if _host_paths(live) - _host_paths(desired):
        return None  # only a restart ends the access to these exports

    revision = f"moves-{json_digest([live['metadata']['generation'], _template_hash(desired)])[:8]}"
    has_new_files = manifests.mounted_secret(desired) != state.mounted_secret
    also_forced_by = [storage_revision] if has_new_files else []
    if not unless_forced(untested(revision, *also_forced_by), state.backend.metadata.annotations):
        return None

    stored = state.backend.status.waiting_for_moves_since
    since = datetime.fromisoformat(stored) if stored else now
    limit = state.cinder.spec.volume.move_wait_seconds
    deadline = since + timedelta(seconds=DEFAULT_MOVE_WAIT_SECONDS if limit is None else limit)
    return MoveWait(since, deadline, revision) if now < deadline else None


def _is_working(state: BackendState) -> bool:
    """Whether the volume service is rolled out and has no fault, so that its restart may wait for moves.

    A change must not wait if the service is down, because it may be the repair. A single lost response of the monitor
    does not end a wait.
    """
    if not rolled_out(state.active_deployment):
        return False
    if state.pods.diagnosis is None:
        return state.backend.status.waiting_for_moves_since is not None
    return not state.pods.diagnosis.reason


def _template_hash(deployment: JsonObject) -> str:
    return text_at(deployment, "metadata", "annotations", manifests.TEMPLATE_HASH)


def _host_paths(deployment: JsonObject) -> set[str]:
    volumes = deployment["spec"]["template"]["spec"]["volumes"]
    return {volume["hostPath"]["path"] for volume in volumes if "hostPath" in volume}
