"""Report a Memcached whose replicas would keep revocations from each other.

Its Service sends each connection to any replica, and Keystone revokes a token or role by deleting entries. Cinder needs
no such check, because its entries only expire.
"""

from dataclasses import replace
from typing import Final

from moorage.core.meta import JsonObject, value_at
from moorage.openstack.external.clusters import cache_feature
from moorage.openstack.external.feature import Feature
from moorage.openstack.types import Cache

NOT_SHARED: Final = "CacheNotShared"


def shared_cache_feature(cache: Cache | None) -> Feature:
    """Require an available Memcached that has one replica."""
    feature = cache_feature(cache)
    single = (replace(need, reason=NOT_SHARED, problem=several_replicas) for need in feature.needs)
    return replace(feature, needs=(*feature.needs, *single))


def several_replicas(memcached: JsonObject | None) -> str:
    """Describe the fault and its fix if more than one replica is declared, runs, or may be started by an autoscaler."""
    counts = [value_at(memcached, "spec", "replicas"), value_at(memcached, "status", "readyReplicas")]
    if value_at(memcached, "spec", "autoscaling", "enabled"):
        counts.append(value_at(memcached, "spec", "autoscaling", "maxReplicas"))

    most = max((count for count in counts if isinstance(count, int)), default=1)
    if most <= 1:
        return ""
    return (
        f"has up to {most} replicas behind one address, so Keystone's workers would miss each other's revocations;"
        " run one replica, or list each server in spec.cache.servers"
    )
