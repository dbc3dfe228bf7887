"""RBAC rules that the Cinder controllers need for other kinds."""

from typing import Final

from moorage.openstack.external import kinds
from moorage.runtime.install import Access

_READ: Final = ("get", "list", "watch")
_APPLIED: Final = (*_READ, "create", "patch")

ACCESS: Final = (
    Access("", ("secrets",), (*_APPLIED, "delete")),
    Access("", ("configmaps",), (*_APPLIED, "delete")),
    Access("", ("services",), _APPLIED),
    Access("", ("pods",), ("list",)),
    Access("", ("events",), ("list",)),
    Access("apps", ("deployments",), (*_APPLIED, "delete")),
    Access("batch", ("jobs",), (*_READ, "create", "delete")),
    Access("batch", ("cronjobs",), _APPLIED),
    Access("policy", ("poddisruptionbudgets",), _APPLIED),
    Access("networking.k8s.io", ("networkpolicies",), (*_APPLIED, "delete")),
    Access("external-secrets.io", ("externalsecrets",), ("get",)),
    *kinds.ACCESS,
)
