"""Fetch the diagnosis from the monitor in a volume, backup or scheduler pod."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Final

from pydantic import ValidationError

from moorage.cinder.types.service import Cinder
from moorage.core.meta import JsonObject, Key, is_terminating, text_at
from moorage.http.errors import HttpError
from moorage.kube.errors import Forbidden
from moorage.runtime.context import ReconcileContext
from moorage.runtime.failures.pod_failures import SERVING, has_container_error
from moorage.runtime.projection import replaced, rolled_out

from .diagnosis import Diagnosis, PodReport
from .failures import list_pods, pod_failures
from .pods import MONITOR_PORT

_TIMEOUT: Final = 2.0
_MAX_RESPONSE: Final = 2**20
_REUSE: Final = timedelta(seconds=3)
_REUSE_UNREACHABLE: Final = timedelta(minutes=2)
"""An operator that cannot reach ready pods would otherwise spend its workers on timeouts."""


@dataclass(frozen=True, slots=True)
class _Entry:
    deployment_version: str
    expires: datetime
    pod: JsonObject | None
    report: PodReport


@dataclass
class HealthCache:
    """The last report of each service. Pods are listed only after the Deployment changed or a request failed."""

    _entries: dict[Key, _Entry] = field(default_factory=dict)

    def forget(self, key: Key) -> None:
        self._entries.pop(key, None)

    async def report(
        self,
        ctx: ReconcileContext,
        key: Key,
        cinder: Cinder,
        deployment: JsonObject,
        host: str,
        labels: Mapping[str, str],
    ) -> PodReport:
        """Report on the service `host`, whose pods have these labels. `key` names the resource that it belongs to."""
        version = deployment["metadata"]["resourceVersion"]
        known = self._entries.get(key)
        pod = None
        report = PodReport()

        if known is not None and known.deployment_version == version:
            if ctx.now() < known.expires:
                return known.report
            if known.pod is not None and known.report.diagnosis is not None and rolled_out(deployment):
                pod = known.pod
                report = PodReport(await _diagnosis(ctx, known.pod, host))

        may_have_pods = replaced(deployment) or deployment["metadata"].get("generation", 1) > 1
        if report.diagnosis is None and may_have_pods:
            pod, report = await _find_pod(ctx, cinder, deployment, labels, host)

        unreachable = report.diagnosis is None and rolled_out(deployment)
        expires = ctx.now() + (_REUSE_UNREACHABLE if unreachable else _REUSE)
        self._entries[key] = _Entry(version, expires, pod, report)
        return report


async def _find_pod(
    ctx: ReconcileContext, cinder: Cinder, deployment: JsonObject, labels: Mapping[str, str], host: str
) -> tuple[JsonObject | None, PodReport]:
    try:
        pods = await list_pods(ctx, cinder, labels)
    except Forbidden:
        return None, PodReport()

    previous = next(filter(_is_stopping, pods), None)
    if previous is not None and not rolled_out(deployment):
        return None, PodReport(waits_for=_waiting_message(previous, host, local=ctx.local))
    if not replaced(deployment):  # an old pod would report on the old settings
        return None, PodReport()

    cause = (await pod_failures(ctx, cinder, pods)).get(SERVING) if pods else None
    report = PodReport(failure=cause) if any(map(has_container_error, pods)) else PodReport(obstacle=cause)
    for pod in pods:
        address = text_at(pod, "status", "podIP")
        if address and not is_terminating(pod) and text_at(pod, "status", "phase") in ("Pending", "Running"):
            location = {name: pod["metadata"][name] for name in ("namespace", "name")}
            slim = {"metadata": location, "status": {"podIP": address}}
            return slim, replace(report, diagnosis=await _diagnosis(ctx, slim, host))
    return None, report


def _is_stopping(pod: JsonObject) -> bool:
    return is_terminating(pod) and text_at(pod, "status", "phase") not in ("Succeeded", "Failed")


def _waiting_message(previous: JsonObject, host: str, *, local: bool) -> str:
    message = f'waiting for pod "{previous["metadata"]["name"]}" to stop, because only one pod may work as {host}'
    if local:
        return message

    node = text_at(previous, "spec", "nodeName")
    return f'{message}. If its node "{node}" is lost, power that off and then force-delete the pod'


async def _diagnosis(ctx: ReconcileContext, pod: JsonObject, host: str) -> Diagnosis | None:
    """Return None if the monitor does not respond, or if the address now belongs to another pod."""
    try:
        response = await ctx.workloads.get_pod(pod, MONITOR_PORT, "/status", _TIMEOUT)
        if len(response.body) > _MAX_RESPONSE:
            return None
        diagnosis = Diagnosis.model_validate_json(response.body)
    except (TimeoutError, HttpError, OSError, ValidationError):
        return None
    return diagnosis if diagnosis.host == host else None
