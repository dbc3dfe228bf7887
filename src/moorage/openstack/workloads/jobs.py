"""Run a Job once for each version of its inputs.

A Job is replaced when its input hash changes. A failed Job is retried after a minute, so that the service recovers
from a database outage by itself. A Job whose pod cannot run is replaced as soon as its template changes.
"""

from collections.abc import Iterable
from datetime import datetime
from typing import Final, Literal, NamedTuple

from moorage.core.digest import json_digest
from moorage.core.meta import JsonObject, annotations_of, controlled_by, controller_of, is_terminating, status_of
from moorage.core.outcome import Stalled, Waiting
from moorage.openstack.database.connection import database_identity
from moorage.openstack.kinds import CRON_JOB, JOB
from moorage.openstack.profile import ServiceInstance
from moorage.runtime.children import Create, Remove
from moorage.runtime.ownership import name_conflict_advice

INPUT_HASH: Final = "cobaltcore.c5c3.io/pod-spec-hash"
TEMPLATE_HASH: Final = "moorage.internal/template-hash"
RETRY_SECONDS: Final = 60.0
MAX_POLL: Final = 10.0
"""Most seconds between checks of a running Job. Its status does not change when its pod is refused or stuck."""


class JobReasons(NamedTuple):
    """The condition reasons for a running and a failed Job, and the seconds between checks."""

    running: str
    failed: str
    poll: float


def job(instance: ServiceInstance, suffix: str, inputs: list[object], template: JsonObject) -> JsonObject:
    """Build a Job that runs again when `inputs` change. Their hash is public, so they must not contain secrets."""
    manifest = instance.child(JOB, suffix)
    manifest["metadata"]["annotations"] = {INPUT_HASH: json_digest(inputs), TEMPLATE_HASH: json_digest(template)}
    return {**manifest, "spec": {"backoffLimit": 4, "template": template}}


def db_sync(
    instance: ServiceInstance, options: dict[str, str], template: JsonObject, suffix: str = "db-sync"
) -> JsonObject:
    """Build the schema migration, which depends only on the image, the database and extra `[database]` options."""
    return job(instance, suffix, [instance.image.reference, database_identity(instance.database), options], template)


def cron_job(
    instance: ServiceInstance, suffix: str, schedule: str, template: JsonObject, *, suspend: bool
) -> JsonObject:
    spec = {
        "schedule": schedule,
        "suspend": suspend,
        "concurrencyPolicy": "Forbid",
        "successfulJobsHistoryLimit": 1,
        "failedJobsHistoryLimit": 1,
        "jobTemplate": {"spec": {"backoffLimit": 2, "template": template}},
    }
    return {**instance.child(CRON_JOB, suffix), "spec": spec}


def input_hash(job: JsonObject) -> str:
    return str(annotations_of(job).get(INPUT_HASH, ""))


JobState = Literal["absent", "ending", "running", "complete", "failed"]


def job_state(job: JsonObject | None) -> JobState:
    if job is None:
        return "absent"
    if is_terminating(job):
        return "ending"
    found = {c["type"] for c in status_of(job).get("conditions") or () if c["status"] == "True"}
    if "Complete" in found:
        return "complete"
    return "failed" if "Failed" in found else "running"


def unfinished_jobs(jobs: Iterable[JsonObject]) -> list[JsonObject]:
    return [job for job in jobs if job_state(job) in ("running", "failed")]


def failed_since(job: JsonObject) -> datetime | None:
    """Return the time at which a Job finally failed, if its status has one."""
    for condition in job["status"].get("conditions") or ():
        if condition["type"] == "Failed" and condition.get("lastTransitionTime"):
            return datetime.fromisoformat(condition["lastTransitionTime"])
    return None


def duration(job: JsonObject) -> float | None:
    """Return how many seconds a completed Job took."""
    status = status_of(job)
    if not status.get("startTime") or not status.get("completionTime"):
        return None
    start, end = (datetime.fromisoformat(status[name]) for name in ("startTime", "completionTime"))
    return (end - start).total_seconds()


def next_step(
    desired: JsonObject, live: JsonObject | None, reasons: JobReasons, now: datetime, pod_failure: str | None
) -> Create | Remove | Waiting | Stalled | None:
    """Return what remains to be done for a Job, or None once it has completed."""
    meta = desired["metadata"]
    name = meta["name"]

    if live is None:
        return Create(JOB, desired)
    if not controlled_by(live, meta["ownerReferences"][0]["uid"]):
        advice = name_conflict_advice(JOB.kind, controller_of(live))
        return Stalled(reasons.failed, f'Job "{name}" exists and is not owned by this resource. {advice}')

    state = job_state(live)
    if state == "ending":
        cause = f": {pod_failure}" if pod_failure else ""
        return Waiting(reasons.running, f'Job "{name}" from the previous run is terminating{cause}', after=reasons.poll)
    if input_hash(live) != input_hash(desired):
        return Remove(JOB, live, "Foreground")

    if state == "running":
        if pod_failure and _is_idle_and_outdated(live, desired):
            return Remove(JOB, live, "Foreground")
        progress = f"has not completed: {pod_failure}" if pod_failure else "is running"
        return Waiting(reasons.running, f'Job "{name}" {progress}', after=min(reasons.poll, MAX_POLL))
    if state == "complete":
        return None

    since = failed_since(live)
    delay = RETRY_SECONDS - (now - since).total_seconds() if since is not None else 0.0
    if delay <= 0:
        return Remove(JOB, live, "Foreground")
    detail = f": {pod_failure}" if pod_failure else f"; see `moorage logs job/{name} -n {meta['namespace']}`"
    return Waiting(reasons.failed, f'Job "{name}" failed{detail}. It will be retried within a minute', after=delay)


def _is_idle_and_outdated(live: JsonObject, desired: JsonObject) -> bool:
    """Whether a Job has an outdated template and no command running.

    A Job's pod is ready while its command runs. That must not be interrupted, because it may be a migration.
    """
    hashes = [annotations_of(job).get(TEMPLATE_HASH) for job in (live, desired)]
    return hashes[0] != hashes[1] and not status_of(live).get("ready")
