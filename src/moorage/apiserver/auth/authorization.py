"""Authorize requests with the stored RBAC roles and bindings. The authorizer is rebuilt whenever they change."""

import uuid

from moorage.apiserver.api import Api
from moorage.apiserver.controllers.worker import together
from moorage.apiserver.errors import StatusError, Subject, forbidden, not_found
from moorage.apiserver.rbac.authorizer import Authorizer, RoleNotFound, aggregate
from moorage.apiserver.rbac.bootstrap import cluster_role_bindings, cluster_roles
from moorage.apiserver.rbac.rules import Attributes
from moorage.apiserver.request import ADMIN_GROUP, Request, Target, User
from moorage.apiserver.resource_info import ServedType
from moorage.apiserver.storage.watch_cache import Change, WatchCache
from moorage.core.jsoncopy import copied
from moorage.core.meta import JsonObject, ResourceType

_GROUP = "rbac.authorization.k8s.io"
_STORAGES = tuple(f"{name}.{_GROUP}" for name in ("roles", "rolebindings", "clusterroles", "clusterrolebindings"))
_CLUSTER_ROLES = _STORAGES[2]
_ROLES = {kind: ResourceType(_GROUP, "v1", kind, f"{kind.lower()}s") for kind in ("Role", "ClusterRole")}


class Access:
    def __init__(self, watch_cache: WatchCache) -> None:
        self._watch_cache = watch_cache
        self._cached: Authorizer | None = None
        watch_cache.listeners.append(self._on_change)

    def _on_change(self, change: Change) -> None:
        if change.storage in _STORAGES:
            self._cached = None

    @property
    def _authorizer(self) -> Authorizer:
        if self._cached is None:
            roles, bindings, cluster, cluster_bindings = (
                [entry.parse() for entry in self._watch_cache.collections[storage].select("")] for storage in _STORAGES
            )
            self._cached = Authorizer(roles, bindings, cluster, cluster_bindings)
        return self._cached

    def decide(self, user: User, target: Target) -> tuple[bool, str]:
        """Return whether the request is allowed, and an optional reason."""
        if ADMIN_GROUP in user.groups:
            return True, ""
        decision = self._authorizer.decide(attributes(user, target))
        return decision.allowed, decision.reason

    def rules(self, user: User, namespace: str) -> tuple[list[JsonObject], list[JsonObject]]:
        """Resource rules and path rules of a user in a namespace."""
        return self._authorizer.rules_for(user.name, user.groups, namespace)

    def check_escalation(self, request: Request, served: ServedType, obj: JsonObject, old: JsonObject | None) -> None:
        """Raise 403 if a role or binding grants more than its author has."""
        rt = served.resource
        if rt.group != _GROUP or ADMIN_GROUP in request.user.groups:
            return
        giver = attributes(request.user, request.target)
        try:
            why = self._authorizer.check_escalation(giver, {**obj, "kind": rt.kind}, old)
        except RoleNotFound as error:
            raise not_found(_ROLES[obj["roleRef"]["kind"]], str(error.args[0])) from error
        if why:
            raise forbidden(rt, obj["metadata"].get("name", ""), why)

    def require(self, user: User, target: Target) -> None:
        """Raise 403 unless the request is allowed."""
        if not self.decide(user, target)[0]:
            raise refusal(user, target)

    async def bootstrap(self, api: Api) -> None:
        """Create the missing default roles and bindings, and aggregate their rules."""
        await together(self._create(api, manifest) for manifest in (*cluster_roles(), *cluster_role_bindings()))
        await self.gather(api)

    async def _create(self, api: Api, manifest: JsonObject) -> None:
        served = api.registry.of_kind(manifest["apiVersion"], manifest["kind"])
        name = manifest["metadata"]["name"]
        if served is None or self._watch_cache.get(served.storage, name) is not None:
            return
        obj = copied(manifest)
        obj["metadata"].update(uid=str(uuid.uuid4()), creationTimestamp=api.now())
        await api.commit(served, name, obj, 0)

    async def gather(self, api: Api) -> None:
        """Update the rules of aggregated ClusterRoles."""
        served = api.registry.builtin(_CLUSTER_ROLES)
        entries = list(self._watch_cache.collections[_CLUSTER_ROLES].select(""))
        roles = [entry.parse() for entry in entries]
        writes = []
        for entry, role in zip(entries, roles, strict=True):
            rules = aggregate(role, roles) if role.get("aggregationRule") else role.get("rules")
            if rules != role.get("rules") and (rules or role.get("rules")):
                writes.append(api.commit(served, entry.key, {**role, "rules": rules}, entry.rev))
        await together(writes)


def attributes(user: User, target: Target) -> Attributes:
    if not target.is_resource:
        return Attributes(user.name, user.groups, target.verb, path=target.path)
    return Attributes(
        user.name,
        user.groups,
        target.verb,
        target.group,
        target.resource,
        target.subresource,
        target.name,
        target.namespace,
    )


def refusal(user: User, target: Target) -> StatusError:
    """Build a 403 error with Kubernetes' wording."""
    if not target.is_resource:
        why = f'User "{user.name}" cannot {target.verb} path "{target.path}"'
        return StatusError(403, "Forbidden", f"forbidden: {why}", {})
    resource = f"{target.resource}/{target.subresource}" if target.subresource else target.resource
    where = f' in the namespace "{target.namespace}"' if target.namespace else " at the cluster scope"
    why = f'User "{user.name}" cannot {target.verb} resource "{resource}" in API group "{target.group}"{where}'
    about = Subject(target.name, target.group, target.resource)
    head = f'{about.qualified} "{target.name}" is forbidden' if target.name else f"{about.qualified} is forbidden"
    return StatusError(403, "Forbidden", f"{head}: {why}", about.details)
