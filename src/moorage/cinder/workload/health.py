"""Fetch the diagnosis from the monitor in a volume, backup or scheduler pod."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Final

from pydantic import ValidationError

from moorage.core.health import Check, Result
from moorage.core.meta import JsonObject, is_terminating, text_at
from moorage.http.errors import HttpError
from moorage.kube.errors import Forbidden
from moorage.openstack.profile import ServiceInstance
from moorage.runtime.context import ReconcileContext
from moorage.runtime.failures.pod_failures import SERVING, has_container_error
from moorage.runtime.probes import Probe, Subject
from moorage.runtime.projection import replaced, rolled_out

from .diagnosis import Diagnosis, PodReport
from .failures import list_pods, pod_failures
from .pods import MONITOR_PORT

_TIMEOUT: Final = 2.0
_MAX_RESPONSE: Final = 2**20
_REUSE: Final = {Result.PASSED: 3.0, Result.FAILED: 120.0, Result.UNTESTABLE: 0.0}
"""In seconds. An operator that cannot reach ready pods would otherwise spend its workers on timeouts."""


@dataclass(frozen=True, slots=True)
class _Reading(Check):
    """The result of a monitor's probe.

    Args:
        version: that of the Deployment.
        error: why the pods could not be listed.
    """

    version: str = ""
    pod: JsonObject | None = None
    report: PodReport = field(default_factory=PodReport)
    error: Exception | None = None


async def pod_report(
    ctx: ReconcileContext,
    subject: Subject,
    cinder: ServiceInstance,
    deployment: JsonObject,
    host: str,
    labels: Mapping[str, str],
) -> PodReport:
    """Report on the service `host`, whose pods have these labels.

    Pods are listed only after the Deployment changed or a request failed.
    """
    if not replaced(deployment) and deployment["metadata"].get("generation", 1) == 1:
        return PodReport()  # there is no pod yet

    name = deployment["metadata"]["name"]
    version = deployment["metadata"]["resourceVersion"]
    latest = ctx.probes.latest(subject, name)
    known = latest if isinstance(latest, _Reading) and latest.version == version and rolled_out(deployment) else None

    async def read() -> Check:
        if known and known.pod and (diagnosis := await _diagnosis(ctx, known.pod, host)):
            return replace(known, report=PodReport(diagnosis))

        try:
            pod, report = await _find_pod(ctx, cinder, deployment, labels, host)
        except Exception as error:  # noqa: BLE001  the reconcile raises it
            return _Reading(name, Result.UNTESTABLE, "PodsUnknown", error=error)

        if report.diagnosis is None and rolled_out(deployment):
            return _Reading(name, Result.FAILED, "MonitorUnreachable", report=report)
        return _Reading(name, Result.PASSED, "PodsRead", version=version, pod=pod, report=report)

    probe = Probe(name, read, version, lifetime=lambda check, _failures: _REUSE[check.result], timeout=None)
    found = await ctx.probes.check(ctx, subject, probe, until_done=True)
    if not isinstance(found, _Reading):
        return PodReport()
    if found.error:
        raise found.error  # an empty report would clear a known fault
    return found.report


async def _find_pod(
    ctx: ReconcileContext, cinder: ServiceInstance, deployment: JsonObject, labels: Mapping[str, str], host: str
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
    except TimeoutError, HttpError, OSError, ValidationError:
        return None
    return diagnosis if diagnosis.host == host else None
