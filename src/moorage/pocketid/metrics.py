"""Metrics shared by all Pocket-ID controllers. Labels contain object names, never their contents."""

from functools import lru_cache
from typing import Final, Literal

from prometheus_client import Counter, Histogram

from moorage.core.meta import Key
from moorage.runtime.series import Series

PREFIX: Final = "pocketid_operator_"
_OBJECT: Final = ("kind", "namespace", "name")
REQUESTS: Final = Counter(
    f"{PREFIX}pocketid_api_requests", "Requests to Pocket-ID, by operation.", ("operation", "result")
)
SECONDS: Final = Histogram(
    f"{PREFIX}pocketid_api_request_duration_seconds",
    "Request duration in seconds, by operation.",
    ("operation",),
    buckets=(0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0),
)
OPERATIONS: Final = Counter(
    f"{PREFIX}resource_operations", "Objects created, adopted, updated and deleted at Pocket-ID.", ("kind", "operation")
)
READY: Final = Series("gauge", f"{PREFIX}resource_ready", "1 while the resource is Ready, else 0.", _OBJECT)
INSTANCES: Final = Series(
    "gauge",
    f"{PREFIX}instance_info",
    "1 for each instance, labeled with its version, deployment type and URL.",
    ("namespace", "name"),
    ("version", "deployment_type", "app_url"),
)
MEMBERS: Final = Series(
    "gauge",
    f"{PREFIX}usergroup_member_count",
    "Number of group members, including unmanaged ones.",
    ("namespace", "name"),
)
API_KEYS: Final = Counter(
    f"{PREFIX}api_key_operations",
    "API keys of users that were created and deleted.",
    ("instance_namespace", "instance_name", "operation"),
)
EXTERNAL_DELETIONS: Final = Counter(
    f"{PREFIX}external_deletions", "Objects deleted from Pocket-ID outside the operator.", ("kind",)
)
for _kind in ("PocketIDUser", "PocketIDUserGroup", "PocketIDOIDCClient"):
    EXTERNAL_DELETIONS.labels(_kind)

Operation = Literal["created", "adopted", "updated", "deleted"]


def record_request(operation: str, result: str, seconds: float) -> None:
    count, duration = _of(operation, result)
    count.inc()
    duration.observe(seconds)


@lru_cache
def _of(operation: str, result: str) -> tuple[Counter, Histogram]:
    """Cache the labeled series, because looking them up costs more than updating them."""
    return REQUESTS.labels(operation, result), SECONDS.labels(operation)


def record_operation(kind: str, operation: Operation) -> None:
    OPERATIONS.labels(kind, operation).inc()


def ready(kind: str, key: Key, is_ready: bool) -> None:
    READY.set((kind, key.namespace, key.name), 1 if is_ready else 0)


def instance(key: Key, version: str, deployment_type: str, app_url: str) -> None:
    INSTANCES.drop(key)
    INSTANCES.set(key, 1, version, deployment_type, app_url)


def forget(kind: str, key: Key) -> None:
    """Drop the series of a deleted resource."""
    READY.drop((kind, key.namespace, key.name))
    numbers = {"PocketIDInstance": INSTANCES, "PocketIDUserGroup": MEMBERS}.get(kind)
    if numbers is not None:
        numbers.drop(key)
