"""What becomes of a changed connection, given the state of the Job that tests it."""

from datetime import UTC, datetime, timedelta

import pytest

from moorage.core.gate import Decision
from moorage.core.timestamps import format_timestamp
from moorage.openstack.kinds import JOB
from moorage.openstack.trial.results import Outcome, Results
from moorage.openstack.trial.run import Run, leftover
from moorage.openstack.workloads.jobs import INPUT_HASH, RETRY_SECONDS
from moorage.runtime.children import Create, Remove

ROLL_OUT, WAIT, HOLD = Decision.ROLL_OUT, Decision.WAIT, Decision.HOLD
NOW = datetime.now(UTC).replace(microsecond=0)
DELETED = {"deletionTimestamp": format_timestamp(NOW)}


def job(state="", *, inputs="new", owner="service", age=0.0, **metadata):
    metadata |= {"name": "trial", "namespace": "cloud", "uid": "job", "annotations": {INPUT_HASH: inputs}}
    metadata["ownerReferences"] = [
        {"uid": owner, "controller": True, "kind": "Keystone", "name": owner, "apiVersion": "v1"}
    ]
    if not state:
        return {"metadata": metadata}

    since = format_timestamp(NOW - timedelta(seconds=age))
    return {
        "metadata": metadata,
        "status": {"conditions": [{"type": state, "status": "True", "lastTransitionTime": since}]},
    }


def ended(declared, served, state="Failed", **more):
    return Run(job(state, **more), "its message", {"job": Results(Outcome[declared], Outcome[served])})


REFUSED = "CREDENTIAL_REFUSED"
NEW = {"was_rejected": False}
REJECTED = {"was_rejected": True}
ROTATED = {"was_rejected": True, "has_new_credential": True}
STEPS = {
    "no Job": (Run(), NEW, WAIT, [Create], ""),
    "a Job that passed": (Run(job("Complete")), REJECTED, ROLL_OUT, [], ""),
    "a Job that passed other settings": (Run(job("Complete", inputs="old")), NEW, WAIT, [Remove], ""),
    "a Job that failed other settings": (ended("FAILED", "FAILED", inputs="old"), NEW, WAIT, [Remove], ""),
    "a Job that is being deleted": (ended("FAILED", "FAILED", **DELETED), NEW, WAIT, [], ""),
    "another resource's Job": (Run(job("Complete", owner="other")), NEW, WAIT, [], "not owned"),
    "a running Job": (Run(job("Running")), NEW, WAIT, [], ""),
    "a pod that cannot start": (Run(job("Running"), "its message"), NEW, WAIT, [], "its message"),
    "a failure of the previous Job's pod": (Run(job(), "its message"), NEW, WAIT, [], ""),
    "a fault that the edit causes": (ended("FAILED", "PASSED"), NEW, HOLD, [], "its message"),
    "a result before the Job has ended": (ended("FAILED", "PASSED", "Running"), NEW, HOLD, [], "its message"),
    "a crash": (Run(job("Failed")), NEW, HOLD, [], 'Job "trial"'),
    "a possible repair": (ended("FAILED", "UNREACHABLE"), NEW, ROLL_OUT, [], ""),
    "a rejection during an outage": (ended("UNREACHABLE", "UNREACHABLE"), REJECTED, HOLD, [], "its message"),
    "a crash after a rejection": (Run(job("Failed")), REJECTED, HOLD, [], ""),
    "an old result that is not stored": (ended("FAILED", "PASSED", age=RETRY_SECONDS), NEW, HOLD, [], "its message"),
    "an old result that is stored": (
        ended("FAILED", "PASSED", age=RETRY_SECONDS),
        REJECTED,
        HOLD,
        [Remove],
        "its message",
    ),
    "a new credential, while both are refused": (ended(REFUSED, REFUSED), ROTATED, ROLL_OUT, [], ""),
    "a stricter default during an outage": (
        ended("UNREACHABLE", "UNREACHABLE"),
        {"was_rejected": False, "must_pass": True},
        HOLD,
        [],
        "its message",
    ),
    "the same credential, which is refused": (ended(REFUSED, REFUSED), REJECTED, HOLD, [], "its message"),
    "a new credential, while the old one works": (ended(REFUSED, "PASSED"), ROTATED, HOLD, [], "its message"),
    "a new credential during an outage": (ended("UNREACHABLE", "UNREACHABLE"), ROTATED, HOLD, [], "its message"),
}


@pytest.mark.parametrize(("run", "history", "decision", "writes", "cause"), STEPS.values(), ids=STEPS)
def test_step(run, history, decision, writes, cause):
    step = run.advance(job(), NOW, **history)

    assert (step.decision, [type(write) for write in step.writes]) == (decision, writes)
    assert cause in step.cause if cause else step.cause == ""


def test_failure_of_an_outdated_pod_is_not_blamed_on_the_settings():
    desired = job()
    desired["metadata"]["annotations"]["moorage.internal/template-hash"] = "with the pull secret"

    assert Run(job("Running"), "cannot pull").advance(desired, NOW, was_rejected=False) == (
        WAIT,
        (Remove(JOB, job("Running"), "Foreground"),),
        "",
    )


@pytest.mark.parametrize(
    ("run", "expected"),
    [(ended(REFUSED, "PASSED"), NOW), (ended("FAILED", REFUSED), None), (Run(job("Failed")), None), (Run(), None)],
)
def test_only_a_refusal_of_the_declared_credential_counts_towards_a_lockout(run, expected):
    assert run.refused_at() == expected


@pytest.mark.parametrize(
    ("live", "is_deleted"), [(job(), True), (None, False), (job(**DELETED), False), (job(owner="other"), False)]
)
def test_only_own_leftovers_are_deleted(live, is_deleted):
    assert leftover(JOB, live, "service") == ((Remove(JOB, live),) if is_deleted else ())
