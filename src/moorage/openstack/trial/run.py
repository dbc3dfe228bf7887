"""Create, replace and repeat the Job of a trial, and give its results to the gate."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final, NamedTuple

from moorage.core.gate import Decision, decide
from moorage.core.health import Result
from moorage.core.meta import JsonObject, ResourceType, controlled_by, is_terminating
from moorage.core.outcome import Stalled
from moorage.openstack.workloads import jobs
from moorage.runtime.children import Create, Remove

from .results import Outcome, Results

_NO_REASONS: Final = jobs.JobReasons("", "", jobs.MAX_POLL)
"""Each kind of trial reports reasons of its own."""


class Step(NamedTuple):
    """The state of a trial.

    Args:
        decision: WAIT until the current Job has a result, also while it repeats the test of rejected settings.
        cause: why the current Job has failed or cannot run. It is empty if the stored rejection says more.
    """

    decision: Decision
    writes: tuple[Create | Remove, ...] = ()
    cause: str = ""


@dataclass(frozen=True, slots=True)
class Run:
    """The observed Job of a trial.

    Args:
        failure: why its pod has failed or cannot run.
        results: those of `reported_results`.
    """

    job: JsonObject | None = field(default=None, repr=False)
    failure: str | None = None
    results: Mapping[str, Results] = field(default_factory=dict)

    @property
    def outcome(self) -> Outcome | None:
        """The result for the declared settings, if the Job has failed with one."""
        results = self.results.get(self.job["metadata"]["uid"]) if self.job else None
        return results.declared if results else None

    def refused_at(self) -> datetime | None:
        """Return when the Job failed, if the server refused the declared credential."""
        if self.job is None or self.outcome is not Outcome.CREDENTIAL_REFUSED:
            return None
        return jobs.failed_since(self.job)

    def advance(
        self,
        desired: JsonObject,
        now: datetime,
        *,
        was_rejected: bool,
        has_new_credential: bool = False,
        must_pass: bool = False,
    ) -> Step:
        """Take the next step. With `must_pass`, settings that fail are held even if those in effect fail too."""
        job = self.job
        step = jobs.next_step(desired, job, _NO_REASONS, now, self.failure)
        if step is None:
            return Step(Decision.ROLL_OUT)
        if isinstance(step, Stalled):
            return Step(Decision.WAIT, cause=step.message)

        writes = (step,) if isinstance(step, Create | Remove) else ()
        if job is None or is_terminating(job) or jobs.input_hash(job) != jobs.input_hash(desired):
            return Step(Decision.WAIT, writes)

        cause = self.failure or ""
        results = self.results.get(job["metadata"]["uid"])
        if results is None and jobs.job_state(job) == "running":
            # A failure that was observed before this Job started belongs to its predecessor.
            return Step(Decision.WAIT, writes, cause if job.get("status") and not writes else "")

        decision = _decide(results, was_rejected=was_rejected or must_pass, has_new_credential=has_new_credential)
        if decision is Decision.ROLL_OUT:
            return Step(decision)
        if was_rejected:
            return Step(decision, writes, cause)

        # The Job stays until its rejection is stored.
        return Step(decision, cause=cause or f'see the log of Job "{job["metadata"]["name"]}"')


def _decide(results: Results | None, *, was_rejected: bool, has_new_credential: bool) -> Decision:
    if results is None:  # the Job tests only the declared settings, or its pod crashed or is gone
        return decide(Result.UNTESTABLE, Result.FAILED, was_rejected=was_rejected)

    is_rotation = has_new_credential and results.declared is results.in_effect is Outcome.CREDENTIAL_REFUSED
    return decide(results.in_effect.result, results.declared.result, was_rejected=was_rejected, is_rotation=is_rotation)


def leftover(kind: ResourceType, live: JsonObject | None, owner_uid: str) -> tuple[Remove, ...]:
    """Delete a trial's Job or Secret once no change waits, so that its result is never applied to a later change."""
    if live is None or is_terminating(live) or not controlled_by(live, owner_uid):
        return ()
    return (Remove(kind, live),)
