"""Find out whether a backend is served with its previous settings, because the declared ones cannot be."""

from __future__ import annotations

from dataclasses import replace

from moorage.core.edits import HeldChange
from moorage.core.outcome import Waiting
from moorage.keystone.backend.decide_config import has_no_conflicts
from moorage.keystone.backend.external.record import recorded
from moorage.keystone.backend.observe_files import mount_of, served_files
from moorage.keystone.backend.render import project
from moorage.keystone.backend.render_inputs import Document, Fault, RenderInputs
from moorage.keystone.backend.state import BackendState
from moorage.runtime.context import ReconcileContext

from . import causes
from .fields import changed_fields
from .identity_gate import accepted_backend
from .previous import previous_of


def with_fallback(ctx: ReconcileContext, state: BackendState, inputs: RenderInputs) -> BackendState:
    """A federated backend gets its previous settings, so that its objects in Keystone match the served files."""
    if state.mount.current or state.terminating or state.keystone is None:
        return state

    cause = _cause(state)
    if state.desired_objects is None:
        if cause and (recorded(state).revision or previous_of(ctx, state.served, inputs)):
            return _with_held_change(state, cause, inputs)
        return state

    previous = previous_of(ctx, state.served, inputs) if cause else None
    if previous is None or cause is None:
        return replace(state, mount=replace(state.mount, outdated=served_files(ctx, state.served) is not None))

    desired = project(previous.backend, previous.inputs)
    document = previous.inputs.document
    state = replace(
        state,
        served=previous.backend,
        desired=desired,
        mount=mount_of(ctx, previous.backend, desired),
        details=replace(state.details, document=document if isinstance(document, Document) else None),
        keystone=replace(state.keystone, skip_message=""),
        conflicting=(),
    )
    return _with_held_change(state, cause, inputs)


def _with_held_change(state: BackendState, fault: Fault, inputs: RenderInputs) -> BackendState:
    return replace(state, held=causes.with_objection(state.held, _objection(state, fault, inputs)))


def _objection(state: BackendState, fault: Fault, inputs: RenderInputs) -> HeldChange | None:
    if fault.reason == causes.PROVIDER_GATE:
        return inputs.held
    if fault.pending:
        return HeldChange(causes.INPUT_PENDING, "", fault.message)

    kept = "configuration, mappings and groups" if state.holds_rules else "configuration"
    message = f"Keystone keeps the previous {kept}, because the declared settings cannot be served: {fault.message}"
    return HeldChange(causes.UNUSABLE_SETTINGS, "", message, _fields(state, fault))


def _fields(state: BackendState, fault: Fault) -> tuple[str, ...]:
    """The edit may be the cause even if a Secret is at fault, as when its metadata is for another entity ID."""
    accepted = accepted_backend(state.declared)
    changed = changed_fields(accepted, state.declared) if accepted else ()

    fields = tuple(dict.fromkeys(filter(None, (fault.field, *changed))))
    return fields or (f"spec.{state.declared.spec.type.lower()}",)


def _cause(state: BackendState) -> Fault | None:
    if isinstance(state.desired, Fault):
        return state.desired
    if isinstance(conflict := has_no_conflicts(state), Waiting):
        return Fault("Conflict", conflict.message)
    if state.keystone and state.keystone.skip_message:
        return Fault("Skipped", state.keystone.skip_message)
    return None
