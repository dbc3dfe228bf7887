"""RBAC rules for the Pocket-ID controllers.

Only Secrets and routes are deleted directly; other children are garbage collected or retained. StatefulSets and routes
are fetched by name, never listed.
"""

from typing import Final

from moorage.runtime.install import Access

_APPLIED: Final = ("get", "list", "watch", "create", "patch")
"""Server-side apply needs `create` for new objects."""

DEPLOYING: Final = (
    Access("", ("services",), _APPLIED),
    # Where OwnerReferencesPermissionEnforcement is on, as on OpenShift, changing a claim's owner needs `delete`.
    Access("", ("persistentvolumeclaims",), (*_APPLIED, "delete")),
    Access("", ("pods",), ("list",)),
    Access("", ("events",), ("list",)),
    Access("apps", ("deployments",), _APPLIED),
    Access("apps", ("statefulsets",), ("get", "create", "patch")),
    Access("gateway.networking.k8s.io", ("httproutes",), ("get", "create", "patch", "delete")),
)
"""Needed only for instances without `spec.external`."""

ACCESS: Final = (
    Access("", ("secrets",), ("get", "list", "watch", "create", "patch", "update", "delete")),
    Access("", ("configmaps",), ("get",)),
    *DEPLOYING,
)
