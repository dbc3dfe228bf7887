"""Generate the operator's CRDs, RBAC rules and webhook configurations.

The webhooks point to the Service moorage-system/moorage-webhook. The running operator adds their CA bundle.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal

import yaml

from moorage.core.meta import JsonObject
from moorage.schema.kind import Kind
from moorage.schema.review import Admission

from .pruning import NO_PRUNING, SYNC_OPTIONS

NAMESPACE = "moorage-system"
SERVICE = "moorage-webhook"
ACCOUNT = "moorage"
CA_SECRET = "moorage-webhook-ca"  # noqa: S105 - a name
CONFIGURATION = "moorage"
"""The name of our webhook configurations."""


@dataclass(frozen=True, slots=True)
class Access:
    """One RBAC rule that a system needs. `names` limits it to these objects, which does not work for create or list."""

    group: str
    resources: tuple[str, ...]
    verbs: tuple[str, ...]
    names: tuple[str, ...] = ()


_OWN: tuple[Access, ...] = (
    Access("", ("events",), ("get", "create", "patch")),
    Access(
        "admissionregistration.k8s.io",
        ("mutatingwebhookconfigurations", "validatingwebhookconfigurations"),
        ("get", "update", "patch"),
        (CONFIGURATION,),
    ),
)
_OWN_NAMESPACE: tuple[Access, ...] = (
    Access("coordination.k8s.io", ("leases",), ("get", "create", "update")),
    Access("", ("secrets",), ("create",)),
    Access("", ("secrets",), ("get", "update"), (CA_SECRET,)),
)
"""Granted only in the operator's namespace, for the leader Lease and the webhook CA's Secret."""


def rules(kinds: Sequence[Kind[Any]], access: Iterable[Access]) -> list[JsonObject]:
    """Build the operator's rules. It reads and finalizes its own kinds, but never creates or deletes them."""
    found: list[JsonObject] = []
    for kind in kinds:
        found.append(_rule(kind.group, (kind.plural,), ("get", "list", "watch", "patch")))
        found.append(_rule(kind.group, (f"{kind.plural}/status",), ("patch",)))
        found.append(_rule(kind.group, (f"{kind.plural}/finalizers",), ("update",)))
    found += [_rule(item.group, item.resources, item.verbs, item.names) for item in dict.fromkeys((*access, *_OWN))]
    return found


def _rule(group: str, resources: Sequence[str], verbs: Sequence[str], names: Sequence[str] = ()) -> JsonObject:
    bound = {"resourceNames": list(names)} if names else {}
    return {"apiGroups": [group], "resources": list(resources), **bound, "verbs": list(verbs)}


def _role(kind: str, metadata: JsonObject, granted: list[JsonObject]) -> JsonObject:
    return {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": kind, "metadata": metadata, "rules": granted}


def _binding(role_kind: str, metadata: JsonObject) -> JsonObject:
    """Bind the role of the same name to the operator's account."""
    return {
        "apiVersion": "rbac.authorization.k8s.io/v1",
        "kind": f"{role_kind}Binding",
        "metadata": dict(metadata),
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": role_kind, "name": metadata["name"]},
        "subjects": [{"kind": "ServiceAccount", "name": ACCOUNT, "namespace": NAMESPACE}],
    }


def rbac(kinds: Sequence[Kind[Any]], access: Iterable[Access]) -> list[JsonObject]:
    """Build the operator's namespace, ServiceAccount, roles and bindings, and the user-facing roles."""
    role = "moorage-operator"
    cluster_wide = {"name": role}
    namespaced = {"name": role, "namespace": NAMESPACE}
    own_rules = [_rule(item.group, item.resources, item.verbs, item.names) for item in _OWN_NAMESPACE]
    return [
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}},
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": ACCOUNT, "namespace": NAMESPACE}},
        _role("ClusterRole", cluster_wide, rules(kinds, access)),
        _binding("ClusterRole", cluster_wide),
        *user_roles(kinds),
        _role("Role", namespaced, own_rules),
        _binding("Role", namespaced),
    ]


_USER_VERBS = {
    "view": ("get", "list", "watch"),
    "edit": ("get", "list", "watch", "create", "update", "patch", "delete", "deletecollection"),
}


def user_roles(kinds: Sequence[Kind[Any]]) -> list[JsonObject]:
    """Build ClusterRoles that aggregate into `view`, `edit` and `admin`."""
    return [_aggregated_role(kinds, to, verbs) for to, verbs in _USER_VERBS.items()]


def _aggregated_role(kinds: Sequence[Kind[Any]], to: str, verbs: Sequence[str]) -> JsonObject:
    groups = ("edit", "admin") if to == "edit" else (to,)
    found: dict[str, list[str]] = {}
    for kind in kinds:
        found.setdefault(kind.group, []).append(kind.plural)
    labels = {f"rbac.authorization.k8s.io/aggregate-to-{name}": "true" for name in groups}
    granted = [_rule(group, plurals, verbs) for group, plurals in found.items()]
    return _role("ClusterRole", {"name": f"moorage-{to}", "labels": labels}, granted)


def webhook_configurations(
    admissions: Sequence[Admission], client_config: Mapping[str, Any] | None = None
) -> list[JsonObject]:
    """Build the mutating and validating configurations. DELETE is not intercepted, so it works without the operator.

    Args:
        client_config: replaces the Service reference for an operator outside the cluster.
    """
    return [
        _configuration("MutatingWebhookConfiguration", "mutate", admissions, client_config),
        _configuration("ValidatingWebhookConfiguration", "validate", admissions, client_config),
    ]


def _configuration(
    kind: str, action: Literal["mutate", "validate"], admissions: Sequence[Admission], client: Mapping[str, Any] | None
) -> JsonObject:
    return {
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": kind,
        "metadata": {"name": CONFIGURATION},
        "webhooks": [_webhook(action, admission, client) for admission in admissions],
    }


def _webhook(
    action: Literal["mutate", "validate"], admission: Admission, client: Mapping[str, Any] | None
) -> JsonObject:
    path = admission.mutate_path if action == "mutate" else admission.validate_path
    target: JsonObject = {"service": {"name": SERVICE, "namespace": NAMESPACE, "path": path, "port": 443}}
    if client is not None:
        target = {**client, "url": f"{client['url'].rstrip('/')}{path}"}
    resource = admission.kind.resource
    hook: JsonObject = {
        "name": f"{action}.{resource.plural}.{resource.group}",
        "admissionReviewVersions": ["v1"],
        "clientConfig": target,
        "failurePolicy": "Fail",
        "matchPolicy": "Equivalent",
        "sideEffects": "None",
        "timeoutSeconds": 10,
        "rules": [
            {
                "apiGroups": [resource.group],
                "apiVersions": [resource.version],
                "operations": ["CREATE", "UPDATE"],
                "resources": [resource.plural],
                "scope": "Namespaced" if resource.namespaced else "Cluster",
            }
        ],
    }
    if action == "mutate":
        hook["reinvocationPolicy"] = "IfNeeded"
    return hook


def manifest_files(
    kinds: Sequence[Kind[Any]], admissions: Sequence[Admission], access: Iterable[Access]
) -> dict[str, str]:
    """Return YAML by file name, in the order in which to apply it."""
    files = {f"crds/{kind.plural}.{kind.group}.yaml": to_yaml([_unprunable(kind.crd())]) for kind in kinds}
    files["rbac.yaml"] = to_yaml(rbac(kinds, access))
    files["webhooks.yaml"] = to_yaml(webhook_configurations(admissions))
    return files


def _unprunable(crd: JsonObject) -> JsonObject:
    """Annotate a CRD so that it is not pruned, because deleting a CRD deletes every resource of its kind."""
    return {**crd, "metadata": {**crd["metadata"], "annotations": {SYNC_OPTIONS: NO_PRUNING[SYNC_OPTIONS]}}}


class _Dumper(yaml.SafeDumper):
    def ignore_aliases(self, data: Any) -> bool:  # noqa: ARG002 - signature of the base class
        return True


def to_yaml(objects: Sequence[JsonObject]) -> str:
    """YAML documents in stable order, without anchors."""
    texts = [yaml.dump(obj, Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=120) for obj in objects]
    return "---\n".join(texts)
