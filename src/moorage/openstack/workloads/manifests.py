"""Build a service's Deployments, Services, disruption budget and NetworkPolicy.

The API's objects have the instance's name. Those of other components have the component as a suffix.
"""

from collections.abc import Collection
from typing import Final

from moorage.core.conditions import Condition
from moorage.core.health import Check, Result
from moorage.core.meta import JsonObject
from moorage.core.outcome import Waiting
from moorage.openstack.kinds import DEPLOYMENT, NETWORK_POLICY, PDB, SERVICE
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.types import Cache, Database, Gateway, NetworkPolicy, PodDisruptionBudget
from moorage.runtime.failures.pod_failures import with_rollout_causes

from .pods import API, PORT_NAME, with_pull_policy

OPERATOR_NAMESPACE: Final = "moorage-system"
HEALTHY_FOR: Final = 30.0
"""Seconds for which a successful health check is reused."""
OPERATOR_PEER: Final = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": OPERATOR_NAMESPACE}}}

_STRATEGY: Final = {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 0, "maxSurge": 1}}


def deployment(
    instance: ServiceInstance,
    template: JsonObject,
    replicas: int,
    strategy: JsonObject | None = None,
    *,
    component: str = API,
) -> JsonObject:
    spec = {
        "replicas": replicas,
        "revisionHistoryLimit": 3,
        "selector": {"matchLabels": instance.selector(component)},
        "strategy": strategy or _STRATEGY,
        "template": with_pull_policy(template, instance.image),
    }
    return {**instance.child(DEPLOYMENT, _suffix(component)), "spec": spec}


def service(
    instance: ServiceInstance, *, component: str = API, port: int | None = None, sticky: bool = False
) -> JsonObject:
    """Build a Service, by default on the profile's port. `sticky` sends each client to one pod."""
    ports = [{"name": PORT_NAME, "port": port or instance.profile.port, "targetPort": PORT_NAME, "protocol": "TCP"}]
    spec: JsonObject = {"type": "ClusterIP", "selector": instance.selector(component), "ports": ports}
    if sticky:  # set the default timeout too, so that server-side apply later removes the whole block
        spec |= {"sessionAffinity": "ClientIP", "sessionAffinityConfig": {"clientIP": {"timeoutSeconds": 10800}}}
    return {**instance.child(SERVICE, _suffix(component)), "spec": spec}


def disruption_budget(
    instance: ServiceInstance, replicas: int, declared: PodDisruptionBudget | None = None
) -> JsonObject:
    """Build the PodDisruptionBudget of the API pods.

    By default it keeps one pod available. Neither a single replica nor an unready pod blocks a node drain.
    """
    default = {"minAvailable": 1} if replicas > 1 else {"maxUnavailable": 1}
    no_job = [{"key": "batch.kubernetes.io/job-name", "operator": "DoesNotExist"}]
    spec = {
        **(default if declared is None else declared.to_wire()),
        "selector": {"matchLabels": instance.selector(API), "matchExpressions": no_job},
        "unhealthyPodEvictionPolicy": "AlwaysAllow",
    }
    return {**instance.child(PDB), "spec": spec}


def network_policy(
    instance: ServiceInstance,
    declared: NetworkPolicy,
    *,
    ingress: Collection[int],
    egress: Collection[int],
    internal: Collection[int] = (),
    gateway: Gateway | None = None,
) -> JsonObject:
    """Build the policy for all pods, including Jobs. Egress is restricted by port, not by destination.

    Args:
        internal: ports on which the instance's pods call each other.
    """
    peers = [*(peer.to_wire() for peer in declared.ingress), OPERATOR_PEER]
    if gateway is not None:
        namespace = gateway.parent_ref.namespace or instance.owner.key.namespace
        peers.append({"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}}})
    own_pods = {"matchLabels": instance.selector()}
    spec = {
        "podSelector": own_pods,
        "policyTypes": ["Ingress", "Egress"],
        "ingress": [
            {"from": peers, "ports": _tcp(ingress)},
            *([{"from": [{"podSelector": own_pods}], "ports": _tcp(internal)}] if internal else []),
        ],
        "egress": [
            {"ports": [{"protocol": "UDP", "port": 53}, *_tcp([53])]},
            {"ports": _tcp({*egress, *internal})},
            *(declared.additional_egress or ()),
        ],
    }
    return {**instance.child(NETWORK_POLICY), "spec": spec}


def common_egress_ports(database: Database, cache: Cache | None) -> set[int]:
    """Return the ports of HTTPS, the Kubernetes API, the database and memcached."""
    ports = {443, 6443}
    if database.host is not None:
        ports.add(database.effective_port)
    for server in (cache.servers if cache else None) or ():
        _, _, port = server.rpartition(":")
        ports.add(int(port) if port.isdecimal() and 0 < int(port) < 65536 else 11211)
    return ports


def allowed_ports(policy: JsonObject) -> frozenset[int]:
    """The ports of the egress rule that `network_policy` derives from the database, the cache and the backends."""
    match policy["spec"].get("egress"):
        case [_, {"ports": ports} as rule, *_] if not rule.get("to"):
            return frozenset(item["port"] for item in ports if isinstance(item.get("port"), int))
    return frozenset()


def api_problem(health: Check | None, stored: Condition | None) -> Waiting | None:
    """Return why the API is not ready. Its `stored` condition stands until the health check has a result."""
    if health is not None and health.result is not Result.PENDING:
        return None if health.passed else Waiting(health.reason, health.message, after=10)
    if stored is None:
        return Waiting("EndpointNotReady", "the API has not responded yet", after=10)
    return None if stored.is_true else Waiting(stored.reason, stored.message, after=10)


def rollout_progress(live: JsonObject | None, replicas: int, pod_failure: str | None) -> str:
    """Describe an unfinished rollout, with the causes that the Deployment and its pods report."""
    status = (live or {}).get("status") or {}
    updated = status.get("updatedReplicas", 0)
    text = f"{updated} of {replicas} replicas are updated, {status.get('readyReplicas', 0)} are ready"
    if (before := status.get("replicas", 0) - updated) > 0:
        text += f", {before} old {'pod is' if before == 1 else 'pods are'} still running"
    return with_rollout_causes(text, live, pod_failure)


def _suffix(component: str) -> str:
    return "" if component == API else component


def _tcp(ports: Collection[int]) -> list[JsonObject]:
    return [{"protocol": "TCP", "port": port} for port in sorted(ports)]
