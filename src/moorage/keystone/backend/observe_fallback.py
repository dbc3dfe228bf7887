"""Find out whether a backend is served with its previous settings, because the declared ones cannot be."""

from __future__ import annotations

from dataclasses import replace

from moorage.core.outcome import Waiting
from moorage.runtime.context import ReconcileContext

from .decide_config import has_no_conflicts
from .external.record import recorded
from .observe_files import mount_of, served_files
from .previous import previous_of
from .render import project
from .render_inputs import Document, Fault, RenderInputs
from .state import BackendState, Fallback


def with_fallback(ctx: ReconcileContext, state: BackendState, inputs: RenderInputs) -> BackendState:
    """A federated backend gets its previous settings, so that its objects in Keystone match the served files."""
    if state.mount.current or state.terminating or state.keystone is None:
        return state

    cause = _cause(state)
    if state.desired_objects is None:
        if cause and (recorded(state).revision or previous_of(ctx, state.backend, inputs)):
            return replace(state, fallback=Fallback(cause))
        return state

    previous = previous_of(ctx, state.backend, inputs) if cause else None
    if previous is None or cause is None:
        return replace(state, serves_previous=served_files(ctx, state.backend) is not None)

    declared = state.backend.spec
    kept = previous.backend.spec
    desired = project(previous.backend, previous.inputs)
    document = previous.inputs.document
    return replace(
        state,
        backend=previous.backend,
        fallback=Fallback(cause, holds_rules=(kept.mappings, kept.groups) != (declared.mappings, declared.groups)),
        desired=desired,
        mount=mount_of(ctx, previous.backend, desired),
        details=replace(state.details, document=document if isinstance(document, Document) else None),
        keystone=replace(state.keystone, skip_message=""),
        conflicting=(),
    )


def _cause(state: BackendState) -> Fault | None:
    if isinstance(state.desired, Fault):
        return state.desired
    if isinstance(conflict := has_no_conflicts(state), Waiting):
        return Fault("Conflict", conflict.message)
    if state.keystone and state.keystone.skip_message:
        return Fault("Skipped", state.keystone.skip_message)
    return None
