"""The CronJob controller. Its decisions are in `cron_rules.py`."""

from datetime import datetime

from moorage.core.errors import InputError
from moorage.core.jsoncopy import copied
from moorage.core.meta import JsonObject, is_terminating, owner_reference, ref_of
from moorage.core.timestamps import format_timestamp, utc_now
from moorage.kube.errors import AlreadyExists
from moorage.kube.resources import CRON_JOBS, JOBS
from moorage.node.api import Api
from moorage.node.controllers.cron_rules import Decision, decide, job_name, scheduled
from moorage.node.controllers.loop import Controller
from moorage.runtime.spec import Event


def controller() -> Controller:
    return Controller(CRON_JOBS, _reconcile, (JOBS,))


async def _reconcile(api: Api, cron: JsonObject) -> float | None:
    if is_terminating(cron):
        return None
    try:
        decision = decide(cron, api.owned(JOBS, cron), utc_now())
    except InputError as error:
        api.record_event(cron, Event("Warning", "UnparseableSchedule", str(error)))
        return None
    return await _perform(api, cron, decision)


async def _perform(api: Api, cron: JsonObject, decision: Decision) -> float | None:
    for job in decision.delete:
        await api.delete(JOBS, job)
    status = decision.status
    if decision.run_for is not None:
        try:
            created = await api.create(JOBS, _job(cron, decision.run_for))
            api.record_event(cron, Event("Normal", "SuccessfulCreate", f"Created job {created['metadata']['name']}"))
        except AlreadyExists:
            api.record_event(
                cron, Event("Normal", "JobExists", f"Job {job_name(cron, decision.run_for)} already exists")
            )
        status = scheduled(status, decision.run_for)
    await api.set_status(CRON_JOBS, cron, status)
    for event in decision.events:
        api.record_event(cron, event)
    return decision.after


def _job(cron: JsonObject, due: datetime) -> JsonObject:
    template = cron["spec"]["jobTemplate"]
    meta = template.get("metadata") or {}
    notes = {
        **(meta.get("annotations") or {}),
        "batch.kubernetes.io/cronjob-scheduled-timestamp": format_timestamp(due),
    }
    return {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {
            "name": job_name(cron, due),
            "namespace": cron["metadata"]["namespace"],
            "labels": dict(meta.get("labels") or {}),
            "annotations": notes,
            "ownerReferences": [owner_reference(ref_of(cron))],
        },
        "spec": copied(template["spec"]),
    }
