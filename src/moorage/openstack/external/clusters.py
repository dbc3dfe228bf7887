"""Use a database, cache or broker that its own operator runs in the service's namespace."""

from __future__ import annotations

from typing import Final

from moorage.core.meta import JsonObject, ResourceType, is_terminating, text_at
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.types import Cache, NameRef
from moorage.runtime.children import Ensure, Remove
from moorage.runtime.pipeline import Satisfied

from . import kinds
from .feature import Feature, Need, unmet

SKIP_CLEANUP: Final = {"cleanupPolicy": "Skip"}
"""Without this, mariadb-operator drops the database, user or grant when its resource is deleted."""
_IMMUTABLE: Final = ("mariaDbRef", "name", "characterSet", "collate", "database", "table", "username")
"""The fields that we set and that mariadb-operator's webhook refuses to change."""
_MAX_CONNECTIONS: Final = 1000
"""mariadb-operator's default of 10 is less than the connection pool of one worker."""


def database_feature(instance: ServiceInstance) -> Feature:
    """Have mariadb-operator create the database and, unless its credentials are issued elsewhere, the user."""
    database = instance.database
    name = instance.name
    if database.cluster_ref is None or database.secret_ref is None:
        return Feature("DatabaseReady", "spec.database.clusterRef")
    specs: dict[ResourceType, JsonObject] = {
        kinds.DATABASE: {
            "name": database.database,
            "characterSet": "utf8mb4",
            "collate": "utf8mb4_general_ci",
            **SKIP_CLEANUP,
        }
    }
    if database.credentials_mode != "Dynamic":
        password = {"name": database.secret_ref.name, "key": "password"}
        specs[kinds.USER] = {"passwordSecretKeyRef": password, "maxUserConnections": _MAX_CONNECTIONS}
        specs[kinds.GRANT] = {
            "privileges": ["ALL PRIVILEGES"],
            "database": database.database,
            "table": "*",
            "username": name,
        }
    cluster = {"mariaDbRef": {"name": database.cluster_ref.name}}
    children = (_sql_need(kind, {**instance.child(kind), "spec": {**cluster, **spec}}) for kind, spec in specs.items())
    needs = (Need(kinds.MARIADB, database.cluster_ref.name, "ClusterNotReady"), *children)
    return Feature("DatabaseReady", "spec.database.clusterRef", needs)


def _sql_need(kind: ResourceType, manifest: JsonObject) -> Need:
    def problem(live: JsonObject) -> str:
        if is_terminating(live) or _identity(live) != _identity(manifest):
            return "is being replaced; if this lasts, check that mariadb-operator can reach the previous server"
        return unmet()(live)

    return Need(kind, manifest["metadata"]["name"], "WaitingForDatabase", manifest, problem, _update)


def _update(desired: Ensure, live: JsonObject) -> tuple[Ensure | Remove, ...]:
    """Keep the immutable fields of a child, or replace it if it stands for something else, such as another server."""
    if is_terminating(live):
        return ()

    spec = {name: value for name, value in desired.manifest["spec"].items() if name not in _IMMUTABLE}
    spec |= {name: value for name, value in live["spec"].items() if name in _IMMUTABLE}
    if _identity(live) == _identity(desired.manifest):
        return (Ensure(desired.resource, {**desired.manifest, "spec": spec}),)

    # The running pods use the previous server until they are replaced, so nothing there may be dropped or changed.
    released = {**desired.manifest, "spec": {**live["spec"], **SKIP_CLEANUP}}
    return Ensure(desired.resource, released), Remove(desired.resource, live)


def _identity(child: JsonObject) -> tuple[str, ...]:
    """The server, and the names on it, that a Database, User or Grant stands for."""
    return (
        text_at(child, "spec", "mariaDbRef", "name"),
        text_at(child, "spec", "name") or child["metadata"]["name"],
        text_at(child, "spec", "database"),
        text_at(child, "spec", "username"),
    )


def cache_feature(cache: Cache | None) -> Feature:
    ref = cache.cluster_ref if cache else None
    if ref is None:
        return Feature("CacheReady", "spec.cache.clusterRef")
    need = Need(kinds.MEMCACHED, ref.name, "ClusterNotReady", problem=unmet("Available"))
    return Feature("CacheReady", "spec.cache.clusterRef", (need,), Satisfied("CacheAvailable"))


def messaging_feature(ref: NameRef | None) -> Feature:
    if ref is None:
        return Feature("MessagingReady", "spec.messaging.clusterRef")
    need = Need(kinds.RABBITMQ, ref.name, "ClusterNotReady", problem=unmet("ClusterAvailable"))
    return Feature("MessagingReady", "spec.messaging.clusterRef", (need,), Satisfied("MessagingAvailable"))
