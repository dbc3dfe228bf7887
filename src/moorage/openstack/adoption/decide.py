"""Decide whether a service may use its declared database.

Pods and Jobs reach a database only through the connection Secret, so that Secret changes only after the check.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final

from moorage.core.conditions import Condition
from moorage.core.edits import HeldChange
from moorage.core.meta import JsonObject, ResourceType, annotations_of, controlled_by, is_terminating, status_of
from moorage.core.outcome import Stalled, Waiting
from moorage.core.secret_data import secret_bytes
from moorage.openstack.database.connection import CONNECTION_SECRET, connection_secret, database_name
from moorage.openstack.kinds import DEPLOYMENT, JOB, SECRET
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.workloads import jobs
from moorage.runtime.children import ChildAction, Create, Ensure, Remove
from moorage.runtime.drift import APPLIED
from moorage.schema.status import HeldChangeStatus

from .job import SUFFIX, Findings

REASON: Final = "ExistingDatabase"
_JOB_REASONS: Final = jobs.JobReasons("DBSyncInProgress", "DBSyncFailed", 30)


@dataclass(frozen=True, slots=True)
class DatabaseCheck:
    """The state of the check of one service's database.

    Args:
        connection: the declared database's URL.
        live: the service's children by (kind, name).
        deployed: whether this resource has ever had API pods, under any operator.
        findings: the report of the Job.
        pod_failure: why the Job's pod does not work.
        stored: the DatabaseReady condition, if it is for the current generation.
    """

    instance: ServiceInstance
    connection: str = field(repr=False)
    live: Mapping[tuple[str, str], JsonObject] = field(repr=False)
    deployed: bool
    findings: Findings | None = None
    pod_failure: str | None = None
    stored: Condition | None = None

    @property
    def required(self) -> bool:
        """Whether the declared database is new to this resource. Other credentials or TLS settings do not count."""
        current = self._owned(SECRET, CONNECTION_SECRET)
        if not self.deployed:
            return True
        if current is None:  # without running pods, this is a restore, whose keys may be older than the database
            return self._owned(SECRET, SUFFIX) is not None or not self._has_ready_pods
        inherited = APPLIED not in annotations_of(current)
        return not inherited and _location(_url_of(current)) != _location(self.connection)

    @property
    def _has_ready_pods(self) -> bool:
        deployment = self.live.get((DEPLOYMENT.kind, self.instance.name))
        return bool(status_of(deployment or {}).get("readyReplicas"))

    def leftovers(self) -> tuple[Remove, ...]:
        """Remove the Job and its copy of the password, once no check is required."""
        found = ((kind, self._owned(kind, SUFFIX)) for kind in (JOB, SECRET))
        return tuple(Remove(kind, live) for kind, live in found if live is not None and not is_terminating(live))

    def next_step(self, job: JsonObject, now: datetime) -> tuple[ChildAction, ...] | Waiting | Stalled:
        """Return the next writes of a required check. There are none once it has passed and the service can connect."""
        return self.until_passed(job, now) or self._connect(CONNECTION_SECRET)

    def until_passed(self, job: JsonObject, now: datetime) -> tuple[ChildAction, ...] | Waiting | Stalled | None:
        """Advance the check without connecting the service. Return None once it has passed."""
        if writes := self._connect(SUFFIX):
            return writes
        live = self.live.get((JOB.kind, job["metadata"]["name"]))
        step = jobs.next_step(job, live, _JOB_REASONS, now, self.pod_failure)
        if isinstance(step, Create | Remove):
            return (step,)
        if isinstance(step, Waiting):
            return self._without_consent(step, is_current=jobs.input_hash(live or job) == jobs.input_hash(job))
        return step

    def _without_consent(self, step: Waiting, *, is_current: bool) -> Waiting:
        """Put the check's findings into a waiting step, while nobody has consented to them.

        The Job is retried, in case the database or the keys change. Its last report stands meanwhile.
        """
        if self.findings and is_current:
            name = database_name(self.instance.database)
            message = f"nothing has been written to {name}, because {self.findings.message}"
            return Waiting(REASON, message, after=step.after)
        if self.stored is not None and self.stored.reason == REASON and not self.pod_failure:
            return Waiting(REASON, self.stored.message, after=step.after)
        return step

    def _connect(self, suffix: str) -> tuple[Ensure, ...]:
        current = self._owned(SECRET, suffix)
        if current is not None and _url_of(current) == self.connection:
            return ()
        return (Ensure(SECRET, connection_secret(self.instance, self.connection, suffix)),)

    def _owned(self, kind: ResourceType, suffix: str) -> JsonObject | None:
        live = self.live.get((kind.kind, f"{self.instance.name}-{suffix}"))
        return live if live is not None and controlled_by(live, self.instance.owner.uid) else None


def objection(findings: Findings | None, held: HeldChangeStatus | None, message: str) -> HeldChange:
    """Describe the missing consent. Like its message, the revision stands while the Job is retried."""
    stored = next((item.revision for item in held.each if item.cause == REASON), None) if held else None
    revision = findings.revision if findings else stored
    return HeldChange(REASON, revision or "", message, ("spec.database",), needs_job=True)


def _url_of(secret: JsonObject) -> str:
    return secret_bytes(secret, "connection").decode(errors="replace")


def _location(url: str) -> str:
    """Return the host, port and database of a URL whose login is percent-encoded."""
    return url.rpartition("@")[2].partition("?")[0]
