"""Prometheus metrics of the Cinder controllers."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from prometheus_client import Counter, Gauge, Histogram

from moorage.cinder.audit.findings import KINDS
from moorage.core.meta import Key
from moorage.openstack.audit.findings import Finding

_CINDER: Final = ("cinder", "namespace")
_BACKEND: Final = ("backend", "namespace")
_JOB_BUCKETS: Final = (1, 5, 10, 30, 60, 120, 300, 600)

DURATION: Final = Histogram(
    "cinder_operator_reconcile_duration_seconds",
    "Duration of one reconcile step.",
    ("sub_reconciler",),
    buckets=(0.01, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30),
)
ERRORS: Final = Counter(
    "cinder_operator_reconcile_errors", "Steps whose write was refused.", ("sub_reconciler", "condition_type")
)
DB_SYNCS: Final = Counter("cinder_operator_db_sync", "Finished db sync Jobs.", (*_CINDER, "result"))
DB_SYNC_DURATION: Final = Histogram(
    "cinder_operator_db_sync_duration_seconds", "Duration of a db sync Job.", _CINDER, buckets=_JOB_BUCKETS
)
DB_PURGE_FAILED: Final = Gauge("cinder_operator_db_purge_failed", "1 if the last db purge Job failed.", _CINDER)
SERVICE_REMOVALS: Final = Counter(
    "cinder_operator_service_remove", "Finished Jobs that remove a detached backend's service.", (*_CINDER, "result")
)
SERVICE_REMOVAL_DURATION: Final = Histogram(
    "cinder_operator_service_remove_duration_seconds", "Duration of such a Job.", _CINDER, buckets=_JOB_BUCKETS
)
BACKEND_UP: Final = Gauge(
    "moorage_cinder_backend_up", "1 while the volume service sends heartbeats and reaches its storage.", _BACKEND
)
BACKEND_DETACHING: Final = Gauge("moorage_cinder_backend_detaching", "1 while the backend is being deleted.", _BACKEND)
HEARTBEAT_AGE: Final = Gauge(
    "moorage_cinder_backend_heartbeat_age_seconds", "Age of the volume service's heartbeat at the last check.", _BACKEND
)
CAPACITY: Final = Gauge("moorage_cinder_backend_capacity_bytes", "Capacity of the pool or export.", _BACKEND)
FREE: Final = Gauge("moorage_cinder_backend_free_bytes", "Unused capacity of the pool or export.", _BACKEND)
VOLUMES: Final = Gauge("moorage_cinder_backend_volumes", "Volumes on the backend.", _BACKEND)
FINDINGS: Final = Gauge(
    "moorage_cinder_findings",
    "Objects with a finding in the status of a Cinder or backend. Absent if there are none.",
    ("kind", "namespace", "name", "finding", "level"),
)
_reported: dict[tuple[str, Key], set[str]] = {}


def set_findings(kind: str, key: Key, findings: Sequence[Finding] | None) -> None:
    ids = [finding.id for finding in findings or ()]
    for id in _reported.pop((kind, key), set()).difference(ids):
        FINDINGS.remove(kind, key.namespace, key.name, id, KINDS[id].severity)

    for id in set(ids):
        FINDINGS.labels(kind, key.namespace, key.name, id, KINDS[id].severity).set(ids.count(id))
        _reported.setdefault((kind, key), set()).add(id)


def set_gauge(gauge: Gauge, key: Key, value: float | None) -> None:
    """Set a resource's series, or remove it if the value is unknown."""
    if value is not None:
        gauge.labels(key.name, key.namespace).set(value)
    else:
        with suppress(KeyError):
            gauge.remove(key.name, key.namespace)


def forget_backend(key: Key) -> None:
    set_findings("CinderBackend", key, None)
    for gauge in (BACKEND_UP, BACKEND_DETACHING, HEARTBEAT_AGE, CAPACITY, FREE, VOLUMES):
        set_gauge(gauge, key, None)
