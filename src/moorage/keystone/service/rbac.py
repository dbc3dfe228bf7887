"""RBAC rules that the Keystone controllers need for built-in resources."""

from typing import Final

from moorage.openstack.external import kinds
from moorage.runtime.install import Access

_READ: Final = ("get", "list", "watch")
_APPLIED: Final = (*_READ, "create", "patch")
"""Server-side apply needs `create` for a new object. Garbage collection deletes it with its owner."""

ACCESS: Final = (
    Access("", ("secrets",), (*_APPLIED, "update", "delete")),
    Access("", ("configmaps",), (*_APPLIED, "delete")),
    Access("", ("services",), (*_APPLIED, "delete")),
    # Where OwnerReferencesPermissionEnforcement is on, as on OpenShift, changing a claim's owner needs `delete`.
    Access("", ("persistentvolumeclaims",), (*_APPLIED, "delete")),
    Access("", ("pods",), ("list",)),
    Access("", ("events",), ("list",)),
    Access("apps", ("deployments",), (*_APPLIED, "delete")),
    Access("batch", ("jobs",), (*_READ, "create", "delete")),
    Access("batch", ("cronjobs",), (*_APPLIED, "delete")),
    Access("policy", ("poddisruptionbudgets",), _APPLIED),
    Access("networking.k8s.io", ("networkpolicies",), (*_APPLIED, "delete")),
    *kinds.ACCESS,
)
