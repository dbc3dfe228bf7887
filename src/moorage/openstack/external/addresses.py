"""Resolve a `clusterRef` to the Service that the referenced object's operator creates."""

from moorage.core.meta import JsonObject, value_at
from moorage.openstack.types import Cache, Database


def resolve_database(database: Database, namespace: str, mariadb: JsonObject | None = None) -> Database:
    """Fill in the address of a `clusterRef`. A replica refuses writes, and Galera nodes conflict over them."""
    if database.cluster_ref is None:
        return database
    has_primary = any(value_at(mariadb, "spec", mode, "enabled") for mode in ("replication", "galera"))
    suffix = "-primary" if has_primary else ""
    port = database.port or value_at(mariadb, "spec", "port")
    return database.model_copy(update={"host": f"{database.cluster_ref.name}{suffix}.{namespace}.svc", "port": port})


def resolve_cache(cache: Cache | None, namespace: str) -> Cache | None:
    if cache is None or cache.cluster_ref is None:
        return cache
    return cache.model_copy(update={"servers": (f"{cache.cluster_ref.name}.{namespace}.svc:11211",)})
