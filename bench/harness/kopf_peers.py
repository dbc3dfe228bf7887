"""The settings and status fields that all kopf operators of the benchmarks share."""

import logging
from datetime import UTC, datetime
from typing import Any

import kopf

RETRY_SECONDS = 1.0


def configure(settings: kopf.OperatorSettings) -> None:
    """Turn off work that Moorage does not do either: progress annotations and log lines posted as Events."""
    settings.persistence.finalizer = "moorage.internal/bench-peer"
    settings.persistence.progress_storage = kopf.AnnotationsProgressStorage()
    settings.posting.loggers = False
    # Without a limit, kopf sends 2,000 requests at once.
    settings.queueing.worker_limit, settings.queueing.idle_timeout = 64, 0.2
    settings.posting.worker_limit, settings.posting.idle_timeout = 16, 0.2
    logging.getLogger("kopf.objects").setLevel(logging.WARNING)


def now() -> str:
    return datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def conditions(meta: Any, *entries: tuple[str, bool, str, str]) -> list[dict[str, Any]]:
    """Build conditions from their type, status, reason and message."""
    common = {"observedGeneration": meta["generation"], "lastTransitionTime": now()}
    return [
        {"type": type_, "status": str(holds), "reason": reason, "message": message, **common}
        for type_, holds, reason, message in entries
    ]


def is_true(status: Any, condition: str) -> bool:
    return any(item["type"] == condition and item["status"] == "True" for item in status.get("conditions", ()))


def health(check: str, reason: str, message: str, *, works: bool) -> dict[str, Any]:
    """Build `status.health` from one check."""
    result = {"verdict": "Working" if works else "Failing", "reason": reason, "message": message}
    return result | {"checks": [{"name": check, **result}]}


def require(index: kopf.Index, key: str, what: str) -> Any:
    """Return an indexed value. If there is none, kopf retries the handler."""
    for value in index.get(key, ()):
        return value
    raise kopf.TemporaryError(f"waiting for {what} ({key})", delay=RETRY_SECONDS)
