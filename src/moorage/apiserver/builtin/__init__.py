"""Defaulting, generated fields and validation for built-in kinds, following kube-apiserver 1.36."""

from collections.abc import Callable

from moorage.apiserver.builtin import coregroup, policies, workloads
from moorage.apiserver.builtin.checks import validate_builtin
from moorage.apiserver.builtin.lifecycle import keep, prepare_create, prepare_status, prepare_update
from moorage.apiserver.builtin.structs import tidy
from moorage.apiserver.builtin.warn import warn_builtin
from moorage.core.meta import JsonObject, ResourceType

__all__ = [
    "default_builtin",
    "has_defaults",
    "keep",
    "prepare_create",
    "prepare_status",
    "prepare_update",
    "tidy",
    "validate_builtin",
    "warn_builtin",
]

_DEFAULTS: dict[tuple[str, str], Callable[[JsonObject], None]] = {
    ("", "Secret"): coregroup.default_secret,
    ("", "Service"): coregroup.default_service,
    ("", "PersistentVolumeClaim"): coregroup.default_claim,
    ("", "Namespace"): coregroup.default_namespace,
    ("", "Endpoints"): coregroup.default_endpoints,
    ("", "Event"): coregroup.default_event,
    ("events.k8s.io", "Event"): coregroup.default_new_event,
    ("", "Pod"): coregroup.default_pod_with_status,
    ("apps", "Deployment"): workloads.default_deployment,
    ("apps", "ReplicaSet"): workloads.default_replica_set,
    ("batch", "Job"): workloads.default_job,
    ("batch", "CronJob"): workloads.default_cron_job,
    ("networking.k8s.io", "NetworkPolicy"): policies.default_network_policy,
    ("rbac.authorization.k8s.io", "Role"): policies.default_role,
    ("rbac.authorization.k8s.io", "ClusterRole"): policies.default_role,
    ("rbac.authorization.k8s.io", "RoleBinding"): policies.default_binding,
    ("rbac.authorization.k8s.io", "ClusterRoleBinding"): policies.default_binding,
    ("admissionregistration.k8s.io", "ValidatingWebhookConfiguration"): policies.default_webhooks,
    ("admissionregistration.k8s.io", "MutatingWebhookConfiguration"): policies.default_webhooks,
    ("apiextensions.k8s.io", "CustomResourceDefinition"): policies.default_definition,
}


def has_defaults(rt: ResourceType) -> bool:
    """Whether the kind has defaults beyond those in its schema."""
    return (rt.group, rt.kind) in _DEFAULTS


def default_builtin(rt: ResourceType, obj: JsonObject) -> None:
    """Apply a kind's defaults in place. Call `tidy` first."""
    fill = _DEFAULTS.get((rt.group, rt.kind))
    if fill is not None:
        fill(obj)
