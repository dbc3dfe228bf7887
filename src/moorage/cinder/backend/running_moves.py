"""Find out whether restarting a volume service would interrupt a move."""

from datetime import datetime
from typing import Final

from pydantic import AwareDatetime, ValidationError

from moorage.cinder.types.service import Cinder
from moorage.cinder.workload import names
from moorage.cinder.workload.failures import list_pods
from moorage.cinder.workload.pods import MONITOR_PORT
from moorage.core.meta import JsonObject, is_terminating, status_of, text_at
from moorage.http.errors import HttpError
from moorage.runtime.context import ReconcileContext
from moorage.schema.model import Model

_TIMEOUT: Final = 5.0


class Moves(Model):
    """The unfinished moves from and to `host`: the time of the latest one, by the host of its source."""

    host: str
    latest_moves: dict[str, AwareDatetime]


async def has_running_move(ctx: ReconcileContext, cinder: Cinder, backend: str) -> bool | None:
    """Return None if the monitor does not know. A move that is older than its source's process is dead."""
    own = await _running_service(ctx, cinder, backend)
    if own is None:
        return False

    pod, _ = own
    moves = await _request_moves(ctx, pod)
    if moves is None or moves.host != names.host(cinder.metadata.name, backend):
        return None

    for host, moved in moves.latest_moves.items():
        source = host.partition("@")[2]
        if host != names.host(cinder.metadata.name, source):
            continue

        service = own if source == backend else await _running_service(ctx, cinder, source)
        if service is not None and moved > service[1]:
            return True
    return False


async def _running_service(ctx: ReconcileContext, cinder: Cinder, backend: str) -> tuple[JsonObject, datetime] | None:
    """Return a backend's pod, and when its service started."""
    labels = {**cinder.instance.selector(names.VOLUME), names.BACKEND_LABEL: names.bounded(backend)}
    for pod in await list_pods(ctx, cinder.instance, labels):
        for container in status_of(pod).get("containerStatuses") or ():
            started = text_at(container, "state", "running", "startedAt")
            if container["name"] == "cinder-volume" and started and not is_terminating(pod):
                return pod, datetime.fromisoformat(started)
    return None


async def _request_moves(ctx: ReconcileContext, pod: JsonObject) -> Moves | None:
    try:
        response = await ctx.workloads.get_pod(pod, MONITOR_PORT, "/moves", _TIMEOUT)
        return Moves.model_validate_json(response.body)
    except TimeoutError, HttpError, OSError, ValidationError:
        return None
