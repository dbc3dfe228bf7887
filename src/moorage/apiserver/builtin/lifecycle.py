"""Prepare built-in objects for storage: status, generation, generated labels and preserved fields."""

from moorage.apiserver.builtin.coregroup import addresses
from moorage.apiserver.builtin.workloads import label_job
from moorage.core.meta import JsonObject, ResourceType

GENERATIONS = frozenset(
    {
        ("apps", "Deployment"),
        ("apps", "ReplicaSet"),
        ("apps", "StatefulSet"),
        ("apps", "DaemonSet"),
        ("batch", "Job"),
        ("batch", "CronJob"),
        ("", "Pod"),
        ("policy", "PodDisruptionBudget"),
        ("networking.k8s.io", "NetworkPolicy"),
        ("networking.k8s.io", "Ingress"),
        ("apiextensions.k8s.io", "CustomResourceDefinition"),
        ("admissionregistration.k8s.io", "ValidatingWebhookConfiguration"),
        ("admissionregistration.k8s.io", "MutatingWebhookConfiguration"),
    }
)
"""Kinds that have a `metadata.generation`."""

_STATUSES = GENERATIONS | {("", "Namespace"), ("", "PersistentVolumeClaim"), ("", "Service")}
_BLANK: dict[str, JsonObject] = {
    "Pod": {"phase": "Pending"},
    "Namespace": {"phase": "Active"},
    "PersistentVolumeClaim": {"phase": "Pending"},
    "Service": {"loadBalancer": {}},
    "ReplicaSet": {"replicas": 0},
    "PodDisruptionBudget": {"currentHealthy": 0, "desiredHealthy": 0, "disruptionsAllowed": 0, "expectedPods": 0},
}
_NO_STATUS = {"NetworkPolicy", "ValidatingWebhookConfiguration", "MutatingWebhookConfiguration"}


def _key(rt: ResourceType) -> tuple[str, str]:
    return rt.group, rt.kind


def has_status(rt: ResourceType) -> bool:
    """Whether a built-in kind has a status that only its status subresource writes."""
    return _key(rt) in _STATUSES and rt.kind not in _NO_STATUS


def prepare_create(rt: ResourceType, obj: JsonObject) -> None:
    """Reset the status, set the generation to 1 and add generated fields."""
    if has_status(rt) and rt.kind != "CustomResourceDefinition":
        obj["status"] = dict(_BLANK.get(rt.kind, {}))
    if _key(rt) in GENERATIONS:
        obj["metadata"]["generation"] = 1
    match rt.kind:
        case "Job":
            label_job(obj)
        case "Pod":
            obj["status"]["qosClass"] = qos_class(obj["spec"])
        case "Service":
            addresses(obj)
        case "Namespace":
            obj["spec"] = {"finalizers": ["kubernetes"]}
        case "Lease":
            _drop_election(obj)
        case "Role" | "ClusterRole":
            _no_empty_rules(obj)


def _no_empty_rules(obj: JsonObject) -> None:
    # An empty list is stored as null, but its sender still owns the field.
    obj["rules"] = obj.get("rules") or None


def _drop_election(obj: JsonObject) -> None:
    """Drop the fields of coordinated leader election, which is disabled."""
    for name in ("strategy", "preferredHolder"):
        (obj.get("spec") or {}).pop(name, None)


def prepare_update(rt: ResourceType, obj: JsonObject, old: JsonObject, subresource: str = "") -> None:
    """Keep the status and a Service's address, and increment the generation if the spec changed.

    A Deployment's annotations count too, because its controller copies them.
    """
    if has_status(rt):
        keep(obj, old, "status")
    if rt.kind == "Namespace" and subresource != "finalize":
        keep(obj, old, "spec")
    if rt.kind == "Lease":
        _drop_election(obj)
    if rt.kind in ("Role", "ClusterRole"):
        _no_empty_rules(obj)
    if rt.kind == "Service":
        _keep_address(obj["spec"], old["spec"])
    if _key(rt) in GENERATIONS:
        generation = old["metadata"].get("generation", 1)
        noted = rt.kind == "Deployment" and obj["metadata"].get("annotations") != old["metadata"].get("annotations")
        obj["metadata"]["generation"] = generation + (_changed(obj, old) or noted)


_KEPT_BY_STATUS = {"Deployment": ("labels", "generation"), "Pod": ("ownerReferences", "generation")}


def prepare_status(rt: ResourceType, obj: JsonObject, old: JsonObject) -> None:
    """Restrict a status update to the status and the metadata that controllers may change."""
    for name in (obj.keys() | old.keys()) - {"status", "metadata", "apiVersion", "kind"}:
        keep(obj, old, name)
    for name in _KEPT_BY_STATUS.get(rt.kind, ("generation",)):
        keep(obj["metadata"], old["metadata"], name)


def _changed(obj: JsonObject, old: JsonObject) -> bool:
    ignored = {"metadata", "status", "apiVersion", "kind"}
    return {k: v for k, v in obj.items() if k not in ignored} != {k: v for k, v in old.items() if k not in ignored}


def keep(obj: JsonObject, old: JsonObject, name: str) -> None:
    """Restore a field to its stored value, or remove it if it had none."""
    if name in old:
        obj[name] = old[name]
    else:
        obj.pop(name, None)


_ADDRESSED = ("clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy", "internalTrafficPolicy")


def _keep_address(spec: JsonObject, old: JsonObject) -> None:
    """Keep a Service's addresses if an update omits them.

    A change to ExternalName instead drops the address fields that the update left unchanged.
    """
    if spec.get("type") == "ExternalName" and old.get("type") != "ExternalName":
        for name in _ADDRESSED:
            if spec.get(name) == old.get(name):
                spec.pop(name, None)
    if spec.get("type") == "ExternalName" or old.get("type") == "ExternalName":
        return
    for name in ("clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy"):
        if name in old:
            spec.setdefault(name, old[name])


def qos_class(spec: JsonObject) -> str:
    """Guaranteed, Burstable or BestEffort, from the cpu and memory of all containers."""
    containers = [*(spec.get("containers") or ()), *(spec.get("initContainers") or ())]
    requested = [container.get("resources") or {} for container in containers]
    amounts = [{**(item.get("requests") or {}), **(item.get("limits") or {})} for item in requested]
    if not any(name in item for item in amounts for name in ("cpu", "memory")):
        return "BestEffort"
    for item in requested:
        limits = item.get("limits") or {}
        requests = item.get("requests") or {}
        if not all(name in limits and requests.get(name, limits[name]) == limits[name] for name in ("cpu", "memory")):
            return "Burstable"
    return "Guaranteed"
