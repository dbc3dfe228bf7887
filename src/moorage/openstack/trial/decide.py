"""Decide when a declared connection replaces the one in effect.

Secret `<service>-served-<name>` records the connection in use, and all children are rendered from it. A change is
copied to Secret `<service>-trial-<name>`, tested by a Job of the same name, and only then recorded. So a hold blocks no
other edit, survives a restart of the operator, and covers pods that are replaced meanwhile.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final, NamedTuple

from moorage.core.backoff import lockout_delay
from moorage.core.digest import json_digest
from moorage.core.edits import CHANGE_HELD_BACK, HeldChange
from moorage.core.gate import Decision
from moorage.core.health import PROBE_AT
from moorage.core.holds import unless_forced, untested
from moorage.core.meta import JsonObject, ResourceType, controlled_by
from moorage.core.outcome import Waiting
from moorage.core.secret_data import secret_bytes, secret_data
from moorage.openstack.kinds import JOB, SECRET
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.workloads import jobs
from moorage.runtime.children import Create, Ensure, Remove

from .connection import SETTINGS, Connection, Unusable, files_secret, recorded
from .job import TrialCommand, trial_job, trial_template
from .results import Results
from .run import Run, leftover

type Live = Mapping[tuple[str, str], JsonObject]
"""A service's children by (kind, name)."""

TESTING: Final = "TestingConnection"
REASONS: Final = (TESTING, CHANGE_HELD_BACK)
_REJECTION: Final = "rejection"
"""The data key of the trial's Secret that stores a rejection, beside the secret values that it applies to."""


@dataclass(frozen=True, slots=True)
class Progress:
    """The next writes of a trial, and its state. Everything is empty once the declared connection is served.

    Args:
        accepts: whether `writes` replace the connection in effect. The caller may postpone them.
    """

    writes: tuple[Ensure | Create | Remove, ...] = ()
    waiting: Waiting | None = None
    held: HeldChange | None = None
    accepts: bool = False


class Omission(NamedTuple):
    """A protection that the manifest does not state, and whose default differs from the value in use.

    A weaker default may be a lost line, so it is held without a test. A stricter one must pass its test, even during
    an outage, because nobody asked for it.
    """

    field: str
    running: str
    default: str
    is_weaker: bool
    can_be_stated: bool = True


def in_effect_suffix(name: str) -> str:
    return f"served-{name}"


def trial_suffix(name: str) -> str:
    return f"trial-{name}"


def connection_in_effect(instance: ServiceInstance, name: str, live: Live) -> Connection | None:
    return recorded(_owned(instance, live, SECRET, in_effect_suffix(name)))


@dataclass(frozen=True, slots=True)
class Trial:
    """One connection of a service, as it was observed at the start of a reconcile.

    Args:
        name: a short word for names and messages, such as `database`.
        in_effect: None if the service has nothing to lose yet.
        annotations: those of the service's resource.
    """

    instance: ServiceInstance
    name: str
    declared: Connection | Unusable
    in_effect: Connection | None
    command: TrialCommand = field(repr=False)
    annotations: Mapping[str, str] = field(repr=False)
    omission: Omission | None = None

    @property
    def is_pending(self) -> bool:
        """Whether the service keeps the connection in effect for now. A removed connection has nothing to test."""
        if self.in_effect is None:
            return False
        if isinstance(self.declared, Unusable):
            return True
        return bool(self.declared.values) and self.declared.values != self.in_effect.values

    @property
    def current(self) -> Connection | Unusable:
        """The connection from which to render the children."""
        return self.in_effect if self.in_effect is not None and self.is_pending else self.declared

    def progress(
        self, live: Live, now: datetime, pod_failures: Mapping[str, str], results: Mapping[str, Results]
    ) -> Progress:
        """Call this again after its writes, with `live` updated. `pod_failures` are messages by Job name."""
        declared = self.declared
        if isinstance(declared, Unusable):
            message = f"{self._keeps}. {declared.message}"
            held = HeldChange(declared.reason, "", message, (declared.field,)) if self.in_effect else None
            waiting = Waiting(declared.reason, declared.message, after=15)
            return Progress(self._remove(JOB, live), waiting, held)  # the Secret stays, with its rejection

        if self.in_effect is None or not self.is_pending:
            return Progress((*self._record(declared, live), *self._remove(JOB, live), *self._remove(SECRET, live)))

        if not self._record(declared, live):  # the next reconcile renders it
            return Progress(waiting=Waiting(TESTING, f"the new {self.name} settings are accepted", after=0.1))
        if writes := self._record(self.in_effect, live):
            return Progress(writes, self._testing)

        run = Run(live.get((JOB.kind, self._job_name)), pod_failures.get(self._job_name), results)
        return self._test(declared, self.in_effect, live, now, run)

    def _test(self, new: Connection, in_effect: Connection, live: Live, now: datetime, run: Run) -> Progress:
        roles = {"new": new.files, "served": in_effect.files}
        files = {f"{role}.{name}": value for role, found in roles.items() for name, value in found.items()}
        secret = _owned(self.instance, live, SECRET, self._suffix)
        if secret is None:
            return Progress((self._stage(files),), self._testing)

        # Each change gets a new Secret, whose UID identifies the change and reveals nothing about it.
        tested = {name: value for name, value in files.items() if not name.endswith(SETTINGS)}
        if secret_data(secret, tested) != tested:
            return Progress(self._remove(SECRET, live), self._testing)
        revision = f"{self.name}-{json_digest([secret['metadata'].get('uid')])[:8]}"

        if not unless_forced(untested(revision), self.annotations):
            return Progress(self._record(new, live), self._testing, accepts=True)
        if self.omission and self.omission.is_weaker:
            held = self._lost_line(self.omission, revision)
            return Progress(self._remove(JOB, live), Waiting(CHANGE_HELD_BACK, held.message, after=jobs.MAX_POLL), held)

        rejection = secret_bytes(secret, _REJECTION).decode(errors="replace")
        job = self._job(roles, revision)
        has_new_credential = new.credential != in_effect.credential
        step = run.advance(
            job, now, was_rejected=bool(rejection), has_new_credential=has_new_credential, must_pass=bool(self.omission)
        )
        if step.decision is Decision.ROLL_OUT:
            return Progress(self._record(new, live), self._testing, accepts=True)

        writes: tuple[Ensure | Create | Remove, ...] = step.writes
        cause = step.cause or rejection
        if step.decision is Decision.HOLD and cause != rejection:
            writes = (self._stage({**files, _REJECTION: cause.encode()}),)
        elif step.decision is Decision.HOLD and new.user != in_effect.user and _may_lock(run, secret, now):
            writes = ()

        if not cause:
            return Progress(writes, self._testing)
        held = self._held(new.changed_fields(in_effect), revision, cause)
        return Progress(writes, Waiting(CHANGE_HELD_BACK, held.message, after=jobs.MAX_POLL), held)

    def _job(self, roles: Mapping[str, Mapping[str, bytes]], revision: str) -> JsonObject:
        """Build the Job that tests a connection.

        The command is an input, because a Job of another release may complete although the settings fail.
        """
        template = trial_template(self.instance, self.command, self._job_name, roles)
        command = template["spec"]["containers"][0]["command"]
        inputs = [revision, self.instance.image.reference, self.annotations.get(PROBE_AT, ""), command]
        return trial_job(self.instance, self._suffix, inputs, template)

    def _held(self, fields: tuple[str, ...], revision: str, cause: str) -> HeldChange:
        advice = ""
        if omission := self.omission:
            fields = tuple(sorted({*fields, omission.field}))
            advice = (
                f" The default is {omission.default}. To keep the mode, write {omission.field}: {omission.running}."
            )

        message = (
            f"{self._keeps}, because the new ones ({', '.join(fields)}) failed their test: {cause}.{advice}"
            f" The test is repeated, and `moorage reconcile` runs it at once"
        )
        return HeldChange("TrialFailed", revision, message, fields)

    def _lost_line(self, omission: Omission, revision: str) -> HeldChange:
        message = (
            f"{self._keeps}, because omitted lines would weaken the connection from {omission.running} to"
            f" {omission.default}. Restore them"
        )
        if omission.can_be_stated:
            message += f". If you want that, write {omission.field}: {omission.default}"

        return HeldChange("UnsafeEdit", revision, message, (omission.field,))

    def _stage(self, files: Mapping[str, bytes]) -> Ensure:
        return Ensure(SECRET, files_secret(self.instance, self._suffix, files))

    def _record(self, connection: Connection, live: Live) -> tuple[Ensure | Remove, ...]:
        suffix = in_effect_suffix(self.name)
        secret = _owned(self.instance, live, SECRET, suffix)
        if not connection.values:
            return leftover(SECRET, secret, self.instance.owner.uid)

        files = connection.files
        if secret_data(secret or {}, files) == files:
            return ()
        return (Ensure(SECRET, files_secret(self.instance, suffix, files)),)

    def _remove(self, kind: ResourceType, live: Live) -> tuple[Remove, ...]:
        return leftover(kind, live.get((kind.kind, self._job_name)), self.instance.owner.uid)

    @property
    def _suffix(self) -> str:
        return trial_suffix(self.name)

    @property
    def _job_name(self) -> str:
        return f"{self.instance.name}-{self._suffix}"

    @property
    def _keeps(self) -> str:
        return f"{self.instance.profile.name.capitalize()} keeps its previous {self.name} settings"

    @property
    def _testing(self) -> Waiting:
        return Waiting(TESTING, f'Job "{self._job_name}" is testing the new {self.name} settings', after=jobs.MAX_POLL)


def _may_lock(run: Run, secret: JsonObject, now: datetime) -> bool:
    """Whether it is too soon to repeat a refused login. The one in effect resets the count of its own account only."""
    refused_at = run.refused_at()
    if refused_at is None:
        return False

    staged_at = datetime.fromisoformat(secret["metadata"]["creationTimestamp"])
    is_first = refused_at - staged_at < lockout_delay(1)
    return now < refused_at + lockout_delay(1 if is_first else 2)


def _owned(instance: ServiceInstance, live: Live, kind: ResourceType, suffix: str) -> JsonObject | None:
    child = live.get((kind.kind, f"{instance.name}-{suffix}"))
    return child if child is not None and controlled_by(child, instance.owner.uid) else None
