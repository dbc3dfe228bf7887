"""Prometheus metrics of the delegation service. Labels never contain caller input."""

from typing import Final

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram, ProcessCollector

REGISTRY: Final = CollectorRegistry()
ProcessCollector(registry=REGISTRY)

REQUESTS: Final = Histogram(
    "moorage_delegation_request_duration_seconds",
    "API requests by operation and result (`ok` or the error code).",
    ["operation", "result"],
    registry=REGISTRY,
)
KEYSTONE_REQUESTS: Final = Counter(
    "moorage_delegation_keystone_requests_total",
    "Requests to Keystone, by method or `login`.",
    ["method"],
    registry=REGISTRY,
)
DEPENDENCY_FAILURES: Final = Counter(
    "moorage_delegation_dependency_failures_total",
    "Operations that failed because a dependency was unavailable.",
    ["dependency"],
    registry=REGISTRY,
)
AUDIT_EVENTS_LOST: Final = Counter(
    "moorage_delegation_audit_events_lost_total", "Audit events that could not be written.", registry=REGISTRY
)
AUDIT_COPIES_LOST: Final = Counter(
    "moorage_delegation_audit_copies_lost_total",
    "Audit events that are on disk but could not be copied to standard output.",
    registry=REGISTRY,
)
REFUSALS_NOT_AUDITED: Final = Counter(
    "moorage_delegation_refusals_not_audited_total",
    "Refused changes that were left out of the audit log because their caller had too many.",
    registry=REGISTRY,
)
DISK_FREE: Final = Gauge(
    "moorage_delegation_disk_free_bytes",
    "Free space on the volume of the `audit log` or the SQLite `store`.",
    ["volume"],
    registry=REGISTRY,
)
DISK_SIZE: Final = Gauge(
    "moorage_delegation_disk_size_bytes", "Size of the same volumes.", ["volume"], registry=REGISTRY
)
GRANTS_DISABLED: Final = Counter(
    "moorage_delegation_grants_disabled_total", "Grants disabled, by reason.", ["reason"], registry=REGISTRY
)
GRANTS_PAUSED: Final = Counter(
    "moorage_delegation_grants_paused_total",
    "Grants paused by a change in Keystone, by reason.",
    ["reason"],
    registry=REGISTRY,
)
ASSERTION_REPLAYS: Final = Counter(
    "moorage_delegation_assertion_replays_total", "JWT-SVIDs refused because they had been used.", registry=REGISTRY
)
WORKLOAD_LOGINS: Final = Counter(
    "moorage_delegation_workload_logins_total",
    "Logins of workloads, by result (`ok` or the error code).",
    ["result"],
    registry=REGISTRY,
)

# Prometheus sees no increase in a series that first appears after a burst.
for _reason in ("role_lost", "grantor_disabled"):
    GRANTS_DISABLED.labels(_reason)
    GRANTS_PAUSED.labels(_reason)
for _result in ("ok", "unauthorized", "grant_disabled"):
    WORKLOAD_LOGINS.labels(_result)
