"""Check an awaited condition, and describe it in one line."""

from moorage.app.resources.status import WAITING_FOR_KEYSTONE, explanation, state_of, unmet_probes
from moorage.core import conditions
from moorage.core.meta import JsonObject, status_of

ROLLING_OUT = ("WaitingForProjection", "WaitingForRollout")
_ORDINARY_STEPS = {
    **dict.fromkeys(ROLLING_OUT, "the new settings to take effect"),
    "WaitingForDeployment": "its new pods to take over",
    "EndpointNotReady": "its API to respond",
    WAITING_FOR_KEYSTONE: "Keystone",
    "Reconciling": "the operator",
}
"""Plain words for the reasons of an ordinary rollout. Other reasons are printed, so that users can look them up."""


def is_current(obj: JsonObject) -> bool:
    return int(status_of(obj).get("observedGeneration", 0)) >= int(obj["metadata"].get("generation", 0))


def is_met(obj: JsonObject, condition: str) -> bool:
    found = conditions.find(conditions.from_wire(status_of(obj).get("conditions")), condition)
    generation = int(obj["metadata"].get("generation", 0))
    return found is not None and found.is_true and not found.predates(generation) and is_current(obj)


def describe(obj: JsonObject, condition: str) -> str:
    state = state_of(obj)
    if is_met(obj, condition):
        health = state.health
        doubts = [f"its health is {health.verdict} ({health.reason}): {health.message}"] if health.has_cause else []
        doubts += [
            f"{item.type}={item.status} ({item.reason}): {item.message}"
            for item in unmet_probes(state)
            if item.reason != health.reason
        ]
        return f"{state.namespace}/{state.name}: {condition}" + (f", but {'; '.join(doubts)}" if doubts else "")

    # A ready resource can only lack an informational condition, which has its own cause.
    awaited = conditions.find(conditions.from_wire(list(state.conditions)), condition) if state.ready else None
    reason, message = (awaited.reason, awaited.message) if awaited else explanation(state)
    awaited_step = _ORDINARY_STEPS.get(reason, f"{condition}: {reason}")
    return f"{state.namespace}/{state.name}: waiting for {awaited_step}: {message}"
