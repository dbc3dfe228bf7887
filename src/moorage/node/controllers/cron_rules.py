"""Pure CronJob decisions: when to start a Job and which old Jobs to delete."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from moorage.core import cron as schedules
from moorage.core.meta import JsonObject, ref_of
from moorage.core.timestamps import format_timestamp
from moorage.node.controllers.job_rules import finished
from moorage.runtime.spec import Event

_TOO_MANY = 100


@dataclass(frozen=True, slots=True)
class Decision:
    """`run_for` is the scheduled time of the Job to create. `after` is the requeue delay in seconds."""

    status: JsonObject
    run_for: datetime | None = None
    delete: tuple[JsonObject, ...] = ()
    after: float | None = None
    events: tuple[Event, ...] = ()


def decide(cron: JsonObject, jobs: Sequence[JsonObject], at: datetime) -> Decision:
    """Decide what to do at time `at`. Raises InputError for an invalid schedule or time zone."""
    active = [job for job in jobs if finished(job) is None]
    old = _history(cron, jobs)
    if cron["spec"].get("suspend"):
        return Decision(_status(cron, jobs, active), delete=old)
    upcoming = _schedule(cron).next(at, _created_at(cron))
    after = (upcoming - at).total_seconds()
    due, events = _due(cron, at)
    policy = cron["spec"].get("concurrencyPolicy", "Allow")
    if due is None or (policy == "Forbid" and active):
        held = (Event("Normal", "JobAlreadyActive", "Not starting job because prior execution is running"),)
        return Decision(_status(cron, jobs, active), None, old, after, held if due else events)
    replaced = tuple(active) if policy == "Replace" else ()
    return Decision(_status(cron, jobs, active), due, (*old, *replaced), after, events)


def job_name(cron: JsonObject, due: datetime) -> str:
    """Name a Job after its scheduled time, so that it cannot be created twice."""
    return f"{cron['metadata']['name'][:52]}-{int(due.timestamp()) // 60}"


def _schedule(cron: JsonObject) -> schedules.Schedule:
    spec = cron["spec"]
    return schedules.read(spec["schedule"], schedules.time_zone(spec.get("timeZone") or "Etc/UTC"))


def _created_at(cron: JsonObject) -> datetime:
    return datetime.fromisoformat(str(cron["metadata"]["creationTimestamp"]))


def _due(cron: JsonObject, at: datetime) -> tuple[datetime | None, tuple[Event, ...]]:
    """Return the latest missed time that is still within the starting deadline."""
    last = (cron.get("status") or {}).get("lastScheduleTime")
    since = datetime.fromisoformat(str(last)) if last else _created_at(cron)
    limit = cron["spec"].get("startingDeadlineSeconds")
    if limit is not None:
        since = max(since, at - timedelta(seconds=int(limit)))
    schedule, due, missed = _schedule(cron), None, 0
    for moment in schedule.after(since, _created_at(cron)):
        if moment > at:
            break
        due, missed = moment, missed + 1
        if missed > _TOO_MANY:
            due = schedule.latest(at, _created_at(cron))
            text = "too many missed start times. Set or decrease .spec.startingDeadlineSeconds or check clock skew"
            return due, (Event("Warning", "TooManyMissedTimes", text),)
    return due, ()


def _status(cron: JsonObject, jobs: Sequence[JsonObject], active: Sequence[JsonObject]) -> JsonObject:
    before: JsonObject = cron.get("status") or {}
    status: JsonObject = {}
    if active:
        status["active"] = [_reference(job) for job in active]
    if before.get("lastScheduleTime"):
        status["lastScheduleTime"] = before["lastScheduleTime"]
    ends = [str(job["status"]["completionTime"]) for job in jobs if (job.get("status") or {}).get("completionTime")]
    if latest := max([*ends, str(before.get("lastSuccessfulTime") or "")]):
        status["lastSuccessfulTime"] = latest
    return status


def _reference(job: JsonObject) -> JsonObject:
    found = ref_of(job)
    return {
        "apiVersion": found.api_version,
        "kind": found.kind,
        "namespace": found.key.namespace,
        "name": found.key.name,
        "uid": found.uid,
        "resourceVersion": job["metadata"].get("resourceVersion", ""),
    }


def scheduled(status: JsonObject, due: datetime) -> JsonObject:
    """Record in the status that a Job was created for `due`."""
    return {**status, "lastScheduleTime": format_timestamp(due)}


def _history(cron: JsonObject, jobs: Sequence[JsonObject]) -> tuple[JsonObject, ...]:
    """Return finished Jobs beyond the history limits, oldest first."""
    found: list[JsonObject] = []
    limits = (("Complete", "successfulJobsHistoryLimit", 3), ("Failed", "failedJobsHistoryLimit", 1))
    for type_, field, default in limits:
        ended = [job for job in jobs if (condition := finished(job)) is not None and condition["type"] == type_]
        ended.sort(key=lambda job: (str(job["metadata"]["creationTimestamp"]), str(job["metadata"]["name"])))
        keep = int(cron["spec"].get(field, default))
        found += ended[: max(len(ended) - keep, 0)]
    return tuple(found)
