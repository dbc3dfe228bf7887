"""A trial's Job reports the results of the new and the served values, and the gate decides."""

import os
from datetime import UTC, datetime

import pytest

from moorage.core.gate import Decision
from moorage.openstack.scripts import run_trial
from moorage.openstack.scripts.run_trial import UNREACHABLE
from moorage.openstack.trial.results import reported_results
from moorage.openstack.trial.run import Run

pytestmark = pytest.mark.integration

COMMAND = ["sh", "-c", 'echo run >> runs; echo "refused $(cat password)" >&2; exit "$(cat code)"']
REFUSED = os.EX_NOPERM


def step_after(code, pod_owner="job", was_rejected=False, **facts):
    owner = {"apiVersion": "v1", "kind": "Service", "name": "service", "uid": "service", "controller": True}
    metadata = {"name": "trial", "uid": "job", "ownerReferences": [owner]}
    condition = {"type": "Failed" if code else "Complete", "status": "True"}
    job = {"metadata": metadata, "status": {"conditions": [condition]}}
    pod = {
        "metadata": {"ownerReferences": [{"uid": pod_owner}]},
        "status": {"containerStatuses": [{"state": {"terminated": {"exitCode": code}}}]},
    }

    return Run(job, None, reported_results([pod])).advance(job, datetime.now(UTC), was_rejected=was_rejected, **facts)


@pytest.mark.parametrize(
    ("new", "served", "facts", "held"),
    [
        (0, 0, "", False),
        (0, 1, "was_rejected", False),
        (1, 0, "", True),
        (UNREACHABLE, 0, "", True),
        (1, 1, "", False),
        (1, 1, "was_rejected has_new_credential", True),
        (UNREACHABLE, UNREACHABLE, "", False),
        (UNREACHABLE, UNREACHABLE, "was_rejected", True),
        (UNREACHABLE, REFUSED, "was_rejected has_new_credential", True),
        (REFUSED, REFUSED, "was_rejected", True),
        (REFUSED, REFUSED, "was_rejected has_new_credential", False),
    ],
)
def test_decision(tmp_path, monkeypatch, capsys, new, served, facts, held):
    monkeypatch.setattr(run_trial.time, "sleep", lambda _: None)
    for role, code in (("new", new), ("served", served)):
        (tmp_path / role).mkdir()
        (tmp_path / role / "code").write_text(str(code))
        (tmp_path / role / "password").write_text("s3cret")

    step = step_after(run_trial.main(COMMAND, tmp_path), **dict.fromkeys(facts.split(), True))

    assert step.decision is (Decision.HOLD if held else Decision.ROLL_OUT)
    assert capsys.readouterr().err == ("refused ***\n" if new else "")
    assert (tmp_path / "new/runs").read_text().count("run") == (3 if new == UNREACHABLE else 1)


@pytest.mark.parametrize(("code", "pod_owner"), [(1, "job"), (137, "job"), (222, "previous-job")])
def test_failed_job_without_its_own_results_holds(code, pod_owner):
    assert step_after(code, pod_owner).decision is Decision.HOLD


def test_job_is_repeated_only_once_its_rejection_is_stored():
    assert not step_after(210).writes
    assert step_after(210, was_rejected=True).writes
