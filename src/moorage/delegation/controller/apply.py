"""Perform one planned write."""

from dataclasses import replace

from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Event

from .errors import ReconcileError
from .state import Observed, Write


async def apply(ctx: ReconcileContext, state: Observed, write: Write) -> Observed:
    if state.registry is None:
        raise RuntimeError("a write was planned before the client was looked up")
    try:
        match write.action:
            case "Created":
                client = await state.registry.create(write.fields)
            case "Updated" | "Adopted":
                client = await state.registry.update(write.fields)
            case "Deleted":
                client = await state.registry.delete()
    except ReconcileError as error:
        return replace(state, failure=error.outcome)
    ctx.wrote()
    return replace(state, client=client, events=(*state.events, _event(state, write)))


def _event(state: Observed, write: Write) -> Event:
    spec = state.service.spec
    previous = state.service.status.client_id
    if write.action == "Created" and previous:
        return Event("Warning", "ClientRecreated", f"Client {previous} no longer exists; users must create new grants")
    changed = f": {', '.join(write.fields)}" if write.action == "Updated" else ""
    return Event("Normal", f"Client{write.action}", f"{write.action} client {spec.domain_id}/{spec.name}{changed}")
