"""Prometheus metrics of the Keystone controller. Existing dashboards depend on their names."""

from datetime import datetime
from typing import Final

from prometheus_client import Counter, Gauge, Histogram

from moorage.core.meta import Key

DURATION: Final = Histogram(
    "keystone_operator_reconcile_duration_seconds",
    "Duration of one reconcile step.",
    ("sub_reconciler",),
    buckets=(0.01, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30),
)
ERRORS: Final = Counter(
    "keystone_operator_reconcile_errors", "Steps that were refused or failed.", ("sub_reconciler", "condition_type")
)
ROTATION_AGE: Final = Gauge(
    "keystone_operator_key_rotation_age_seconds",
    "Age of the newest key of a repository.",
    ("keystone", "namespace", "key_type"),
)
DB_SYNCS: Final = Counter("keystone_operator_db_sync", "Finished db_sync Jobs.", ("keystone", "namespace", "result"))
DB_SYNC_DURATION: Final = Histogram(
    "keystone_operator_db_sync_duration_seconds",
    "Duration of a db_sync Job.",
    ("keystone", "namespace"),
    buckets=(1, 5, 10, 30, 60, 120, 300, 600),
)

CERTIFICATE_EXPIRY: Final = Gauge(
    "moorage_keystone_saml_sp_certificate_expiry_timestamp_seconds",
    "When the certificate of the SAML service provider expires, as Unix time.",
    ("keystone", "namespace"),
)


def age(key: Key, key_type: str, since: datetime, now: datetime) -> None:
    ROTATION_AGE.labels(key.name, key.namespace, key_type).set(max(0.0, (now - since).total_seconds()))


def certificate_expiry(key: Key, at: datetime | None) -> None:
    if at is not None:
        CERTIFICATE_EXPIRY.labels(key.name, key.namespace).set(at.timestamp())
    else:
        CERTIFICATE_EXPIRY.remove_by_labels({"keystone": key.name, "namespace": key.namespace})


def db_sync_ended(key: Key, result: str, seconds: float | None) -> None:
    """Record a finished db_sync Job. `result` is success or failure."""
    DB_SYNCS.labels(key.name, key.namespace, result).inc()
    if seconds is not None:
        DB_SYNC_DURATION.labels(key.name, key.namespace).observe(seconds)


def forget(key: Key) -> None:
    for key_type in ("fernet", "credential"):
        ROTATION_AGE.remove_by_labels({"keystone": key.name, "namespace": key.namespace, "key_type": key_type})
    certificate_expiry(key, None)
