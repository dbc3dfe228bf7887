"""Let VerticalPodAutoscalers choose the resource requests of a service's Deployments."""

from collections.abc import Mapping

from moorage.core.conditions import find, from_wire
from moorage.core.meta import JsonObject, status_of
from moorage.openstack.kinds import DEPLOYMENT
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.types import Deployment, VerticalAutoscaling
from moorage.runtime.pipeline import NOT_APPLICABLE, Satisfied

from .feature import Feature, Need
from .kinds import VPA


def vertical_feature(instance: ServiceInstance, deployments: Mapping[str, Deployment | None]) -> Feature:
    """Describe one autoscaler for each Deployment, given by name, whose settings ask for it."""
    needs = tuple(
        Need(VPA, name, "VPAUnsupported", _autoscaler(instance, name, settings.vertical_autoscaling), _unsupported)
        for name, settings in sorted(deployments.items())
        if settings is not None and settings.vertical_autoscaling is not None
    )
    return Feature(
        "VPAReady",
        "deployment.verticalAutoscaling",
        needs,
        Satisfied("VPAReady") if needs else NOT_APPLICABLE,
        not_installed="VPANotInstalled",
        listed=(VPA, ",".join(f"{key}={value}" for key, value in instance.selector().items())),
    )


def _autoscaler(instance: ServiceInstance, name: str, settings: VerticalAutoscaling) -> JsonObject:
    declared = settings.to_wire()
    manifest = instance.child(VPA)
    bounds = {key: declared.pop(key) for key in ("minAllowed", "maxAllowed") if key in declared}
    policy: JsonObject = {
        "containerName": "*",
        "controlledResources": ["cpu", "memory"],
        "controlledValues": "RequestsOnly",
    }
    spec: JsonObject = {
        "targetRef": {"apiVersion": DEPLOYMENT.api_version, "kind": DEPLOYMENT.kind, "name": name},
        "updatePolicy": declared,
        "resourcePolicy": {"containerPolicies": [{**policy, **bounds}]},
    }
    manifest["metadata"]["name"] = name
    return {**manifest, "spec": spec}


def _unsupported(autoscaler: JsonObject) -> str:
    """Explain why the autoscaler's configuration is not supported, or return "".

    A missing recommendation does not count: it takes minutes, and the pods serve regardless.
    """
    found = find(from_wire(status_of(autoscaler).get("conditions")), "ConfigUnsupported")
    return f"is not supported: {found.message}" if found is not None and found.is_true else ""
