"""Names and labels of the objects that belong to one backend."""

from typing import Final

from moorage.cinder.types.service import GROUP
from moorage.core.digest import content_hash
from moorage.core.meta import JsonObject

BACKEND_LABEL: Final = f"{GROUP}/backend"
BACKEND_UID: Final = f"{GROUP}/backend-uid"
SCHEDULER: Final = "scheduler"
VOLUME: Final = "volume"
BACKUP: Final = "backup"
MIGRATION: Final = "migration"
SERVICE_REMOVE: Final = "service-remove"


def bounded(name: str, limit: int = 63) -> str:
    """Shorten a name with a hash. Admission limits the names, but a stored backend may predate or bypass it."""
    if len(name) <= limit:
        return name
    return f"{name[: limit - 9].rstrip('.-')}-{content_hash({'name': name.encode()})}"


def backend_label(obj: JsonObject) -> str:
    """The label value that ties a child to its backend, or ""."""
    return str((obj["metadata"].get("labels") or {}).get(BACKEND_LABEL, ""))


def host(cinder: str, backend: str) -> str:
    return f"{cinder}@{backend}"


def volume_deployment(cinder: str, backend: str) -> str:
    return bounded(f"{cinder}-{VOLUME}-{backend}")


def projection_base(cinder: str, backend: str) -> str:
    return bounded(f"{cinder}-backend-{backend}")


def removal_job(cinder: str, backend: str) -> str:
    return bounded(f"{cinder}-{backend}-{SERVICE_REMOVE}")


def removal_annotation(backend: str) -> str:
    """The Cinder's annotation with the UID of the last finished removal Job."""
    return f"cobaltcore.c5c3.io/last-service-remove-{bounded(backend, 35)}-job-uid"
