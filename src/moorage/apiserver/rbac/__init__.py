"""RBAC decisions, escalation prevention and the default roles, without I/O."""

from moorage.apiserver.rbac.authorizer import Authorizer, Decision, RoleNotFound, aggregate
from moorage.apiserver.rbac.bootstrap import cluster_role_bindings, cluster_roles
from moorage.apiserver.rbac.rules import Attributes

__all__ = [
    "Attributes",
    "Authorizer",
    "Decision",
    "RoleNotFound",
    "aggregate",
    "cluster_role_bindings",
    "cluster_roles",
]
