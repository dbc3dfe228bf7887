"""Read a Gateway's verdict from the status of an HTTPRoute."""

from moorage.core.conditions import find, from_wire
from moorage.core.meta import JsonObject, status_of


def route_problem(route: JsonObject, gateway_name: str) -> str:
    """Explain why the Gateway does not serve the route, or return "". Former Gateways may stay in the status."""
    generation = route["metadata"].get("generation", 0)
    for parent in status_of(route).get("parents") or ():
        conditions = [item for item in from_wire(parent.get("conditions")) if not item.predates(generation)]
        if parent["parentRef"]["name"] != gateway_name or find(conditions, "Accepted") is None:
            continue
        refused = [item for item in conditions if item.type in ("Accepted", "ResolvedRefs") and not item.is_true]
        return f"is not accepted: {refused[0].message or refused[0].reason}" if refused else ""
    return (
        f'has not been accepted yet; check that Gateway "{gateway_name}" exists and allows routes from this namespace'
    )
