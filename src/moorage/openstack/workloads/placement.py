"""Choose the nodes of a service's pods."""

from typing import Final

from moorage.core.meta import JsonObject
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.types import Deployment

REQUIRED: Final = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED: Final = "preferredDuringSchedulingIgnoredDuringExecution"
_HOST: Final = "kubernetes.io/hostname"
_ZONE: Final = "topology.kubernetes.io/zone"
_NO_NODE: Final = "moorage.internal/no-node"
"""A topology key that no node has."""


def node_fields(instance: ServiceInstance, settings: Deployment) -> JsonObject:
    """Return the fields that choose a node and let it pull the images."""
    affinity = settings.affinity.to_wire() if settings.affinity else {}
    if instance.database.embedded is not None:
        affinity = _on_the_volumes_node(affinity, instance)

    fields = {
        "imagePullSecrets": [item.to_wire() for item in settings.image_pull_secrets or ()],
        "nodeSelector": settings.node_selector,
        "tolerations": [item.to_wire() for item in settings.tolerations or ()],
        "affinity": affinity,
        "priorityClassName": settings.priority_class_name,
    }
    return {name: value for name, value in fields.items() if value}


def with_spread(pod: JsonObject, instance: ServiceInstance, settings: Deployment) -> JsonObject:
    """Make a Deployment's replicas prefer different nodes and zones, unless it declares its own constraints."""
    if settings.topology_spread_constraints is not None:
        return {**pod, "topologySpreadConstraints": list(settings.topology_spread_constraints)}

    # The hash leaves out Jobs, other components, and the pods that a rollout is about to replace.
    replicas = {"labelSelector": {"matchLabels": instance.selector()}, "matchLabelKeys": ["pod-template-hash"]}
    hosts = {"maxSkew": 1, "topologyKey": _HOST, "whenUnsatisfiable": "ScheduleAnyway", **replicas}

    # This cannot be a second constraint: the scheduler would then apply neither to nodes without a zone label.
    zones = {"weight": 1, "podAffinityTerm": {"topologyKey": _ZONE, **replicas}}
    affinity = _with_term(pod.get("affinity", {}), "podAntiAffinity", PREFERRED, zones)

    return {**pod, "topologySpreadConstraints": [hosts], "affinity": affinity}


def _on_the_volumes_node(affinity: JsonObject, instance: ServiceInstance) -> JsonObject:
    """Add the affinity terms that keep all of an instance's pods on one node.

    The volume attaches to one node, which the Jobs and both pods of a rollout must share.
    """
    own_pods = {"labelSelector": {"matchLabels": instance.selector()}}
    affinity = _with_term(affinity, "podAffinity", REQUIRED, {**own_pods, "topologyKey": _HOST})

    # In a drain, the replacement can be scheduled only after the last old pod is gone. The scheduler retries at that
    # moment only if the old pod matches an anti-affinity, and otherwise five minutes later. This one excludes no node.
    return _with_term(affinity, "podAntiAffinity", REQUIRED, {**own_pods, "topologyKey": _NO_NODE})


def _with_term(affinity: JsonObject, kind: str, strength: str, term: JsonObject) -> JsonObject:
    declared = affinity.get(kind) or {}
    return {**affinity, kind: {**declared, strength: [*(declared.get(strength) or ()), term]}}
