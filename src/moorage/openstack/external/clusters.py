"""Use a cache or broker that its own operator runs in the service's namespace."""

from moorage.openstack.types import Cache, NameRef
from moorage.runtime.pipeline import Satisfied

from . import kinds
from .feature import Feature, Need, unmet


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
