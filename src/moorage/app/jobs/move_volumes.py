"""Assign a dead host's volumes to a backend, in a Job that sees the database and the storage as its monitor does."""

from contextlib import suppress
from dataclasses import dataclass

from pydantic import ValidationError

from moorage.app.connection.service_lookup import find_cinder
from moorage.app.jobs.manage import derived_job, run_job
from moorage.app.resources.status import state_of
from moorage.cinder.types.backend import KIND as BACKEND
from moorage.cinder.types.service import Cinder
from moorage.cinder.workload import names, pods
from moorage.core.errors import ExternalError, InputError, RefusedError
from moorage.core.meta import JsonObject, is_terminating, text_at, value_at
from moorage.core.printable import printable
from moorage.kube.client import Client
from moorage.kube.resources import DEPLOYMENTS
from moorage.schema.model import Model


class MoveReport(Model):
    """What the Job found.

    Attributes:
        staying: the number of volumes that cannot move. `obstacles` explains the first ones.
        alive: the old services that still send heartbeats.
        services: the dead services that the move removes.
        digest: identifies the volumes and services, so that only a previewed move is applied.
    """

    volumes: int
    gib: int
    attached: int
    staying: int
    obstacles: tuple[str, ...]
    alive: tuple[str, ...]
    services: tuple[str, ...]
    warnings: tuple[str, ...]
    digest: str
    applied: bool = False


@dataclass(frozen=True, slots=True)
class Move:
    source: str
    backend: str
    start_timeout: float

    def __post_init__(self) -> None:
        if not self.source or "#" in self.source or not self.source.isprintable():
            fix = "Write it as `moorage status` does, such as rbd:volumes@rbd-1"
            raise InputError("--from-host", "must be a host without its #POOL", fix)

    async def preview(self, client: Client, namespace: str) -> MoveReport:
        report = await self._run(client, namespace)
        if not (report.volumes or report.staying or report.services):
            fix = f"`moorage status -n {namespace}` names the hosts with stranded volumes"
            raise RefusedError("--from-host", f"{self.source} has no volumes and no volume service", fix)
        return report

    async def apply(self, previewed: MoveReport, client: Client, namespace: str) -> None:
        report = await self._run(client, namespace, f"--confirm={previewed.digest}")
        if not report.applied:
            problem = "its volumes or services changed after the preview, so nothing was changed"
            raise RefusedError(f"host {self.source}", problem, "Run the command again")

    async def _run(self, client: Client, namespace: str, *arguments: str) -> MoveReport:
        cinder = await self._cinder(client, namespace)
        name = names.volume_deployment(cinder.metadata.name, self.backend)
        deployment = await client.get(DEPLOYMENTS, cinder.key._replace(name=name))

        lines: list[str] = []
        job = move_job(cinder, deployment, f"--source={self.source}", *arguments)
        await run_job(client, job, lines.append, self.start_timeout)

        report = _report_in(lines)
        if report.alive:
            problem = f"the service {printable(report.alive[0])} still sends heartbeats, so nothing was changed"
            fix = "Stop it for good, and wait until `openstack volume service list` shows it as down"
            raise RefusedError("--from-host", problem, fix)
        return report

    async def _cinder(self, client: Client, namespace: str) -> Cinder:
        """Return the backend's Cinder, if the backend can take the volumes."""
        backends = {item["metadata"]["name"]: item for item in (await client.list(BACKEND.resource, namespace)).items}
        target = backends.get(self.backend)
        if target is None:
            problem = f"namespace {namespace} has no CinderBackend {printable(self.backend)}"
            raise RefusedError("--to-backend", problem, "Check --namespace, or attach the storage of the volumes first")

        # While an edit is pending, the Job would look at storage that the backend is about to leave.
        is_up = state_of(target).ready and value_at(target, "status", "volumeService", "ready")
        if not is_up or is_terminating(target):
            fix = f"`moorage status CinderBackend {self.backend} -n {namespace}` shows why"
            raise RefusedError("--to-backend", f"{self.backend} is not ready", fix)

        cinder = text_at(target, "spec", "cinderRef", "name")
        attached = [name for name, item in backends.items() if text_at(item, "spec", "cinderRef", "name") == cinder]
        if self.source.lower() in [names.host(cinder, name) for name in attached]:
            fix = "To copy its volumes, retype them. To rename it, delete its CinderBackend first"
            raise RefusedError("--from-host", f"{self.source} is an attached backend", fix)

        return await find_cinder(client, namespace, cinder)


def move_job(cinder: Cinder, deployment: JsonObject, *arguments: str) -> JsonObject:
    sidecars = deployment["spec"]["template"]["spec"]["initContainers"]
    monitor = next(item for item in sidecars if item["name"] == "monitor")
    _python, _script, *storage = monitor["command"]

    command = [*pods.script("move_volumes.py", *arguments), *storage]
    return derived_job(cinder.instance, deployment, {**monitor, "command": command}, sidecars=["mount"])


def _report_in(lines: list[str]) -> MoveReport:
    for line in lines:
        with suppress(ValidationError):
            return MoveReport.model_validate_json(line)

    cause = printable(lines[-1]) if lines else "it printed nothing"
    raise ExternalError("the Job failed", cause, "Fix that and run the command again; a move is never left half done")
