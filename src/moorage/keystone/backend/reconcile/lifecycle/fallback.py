"""Find out whether a backend is served with its previous settings, because the declared ones cannot be."""

from dataclasses import replace

from moorage.core.edits import HeldChange
from moorage.core.outcome import Waiting
from moorage.keystone.backend.reconcile.state import BackendState
from moorage.keystone.backend_settings import causes
from moorage.keystone.backend_settings.compare.edits import changed_fields
from moorage.keystone.backend_settings.render_inputs import RenderInputs
from moorage.keystone.connection.fault import Fault
from moorage.keystone.delivery.records.accepted import accepted_backend

from .decide_config import has_no_conflicts


def with_held_fault[State: BackendState](state: State, fault: Fault, inputs: RenderInputs) -> State:
    return replace(state, held=causes.with_objection(state.held, _objection(state, fault, inputs)))


def _objection(state: BackendState, fault: Fault, inputs: RenderInputs) -> HeldChange | None:
    if fault.reason == causes.PROVIDER_GATE:
        return inputs.held
    if fault.pending:
        return HeldChange(causes.INPUT_PENDING, "", fault.message)

    kept = "configuration, mappings and groups" if state.holds_rules else "configuration"
    message = f"Keystone keeps the previous {kept}, because the declared settings cannot be used: {fault.message}"
    return HeldChange(causes.UNUSABLE_SETTINGS, "", message, _fields(state, fault))


def _fields(state: BackendState, fault: Fault) -> tuple[str, ...]:
    """Return the spec fields to blame for a fault: its own field, and those that the edit changed.

    The edit may be the cause even if a Secret is at fault, as when its metadata is for another entity ID.
    """
    accepted = accepted_backend(state.declared)
    changed = changed_fields(accepted, state.declared) if accepted else ()

    fields = tuple(dict.fromkeys(filter(None, (fault.field, *changed))))
    return fields or (f"spec.{state.declared.spec.type.lower()}",)


def may_fall_back(state: BackendState) -> bool:
    return not state.mount.current and not state.terminating and state.keystone is not None


def fault_of(state: BackendState) -> Fault | None:
    if isinstance(state.desired, Fault):
        return state.desired
    if isinstance(conflict := has_no_conflicts(state), Waiting):
        return Fault("Conflict", conflict.message)
    if state.keystone and state.keystone.skip_message:
        return Fault("Skipped", state.keystone.skip_message)
    return None
