"""Expose a service's API through the Gateway API."""

from moorage.core.meta import JsonObject
from moorage.core.outcome import Waiting
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.types import Gateway
from moorage.openstack.validation import check_gateway_path
from moorage.runtime.pipeline import Satisfied
from moorage.runtime.routes import route_problem

from .feature import Feature, Need
from .kinds import HTTP_ROUTE


def route_feature(instance: ServiceInstance, gateway: Gateway | None) -> Feature:
    if gateway is None:
        return Feature("HTTPRouteReady", "spec.gateway", unwanted=((HTTP_ROUTE, instance.name),))
    manifest = instance.child(HTTP_ROUTE)
    if gateway.annotations:
        manifest["metadata"]["annotations"] = dict(gateway.annotations)
    rule = {
        "matches": [{"path": {"type": "PathPrefix", "value": gateway.path or "/"}}],
        "backendRefs": [{"kind": "Service", "name": instance.name, "port": instance.profile.port}],
    }
    parent = {name: value for name, value in gateway.parent_ref.to_wire().items() if value}
    manifest["spec"] = {"parentRefs": [parent], "hostnames": [gateway.hostname], "rules": [rule]}
    need = Need(HTTP_ROUTE, instance.name, "HTTPRouteNotAccepted", manifest, _not_accepted)

    # A resource that was stored with such a path keeps its route, and everything else is reconciled.
    refused = next(check_gateway_path(gateway), None)
    ready = Waiting("PathNotSupported", refused.message) if refused else Satisfied("HTTPRouteAccepted")
    return Feature("HTTPRouteReady", "spec.gateway", (need,), ready, not_installed="GatewayAPINotInstalled")


def _not_accepted(route: JsonObject) -> str:
    return route_problem(route, route["spec"]["parentRefs"][0]["name"])
