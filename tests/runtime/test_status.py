"""The verdict that a report's checks give, and that every reader of the status agrees with it."""

import pytest
import yaml
from tests.conformance.gitops import lua

from moorage.app.resources.status import explanation, state_of
from moorage.core import conditions
from moorage.core.edits import HeldChange, held_change_of
from moorage.core.health import Check, Result, health_of, pending
from moorage.runtime.metrics import Metrics
from moorage.runtime.spec import Report
from moorage.runtime.status import desired_status

READY = conditions.true("Ready", "AllReady")
ROLLING = conditions.false("Ready", "NotAllReady")
PASSED = Check("Server", Result.PASSED, "Responds", target="a")
REFUSED = Check("Server", Result.FAILED, "Refused", "no", "a", "moorage logs")
SILENT = Check("Server", Result.UNREACHABLE, "Silent", "timeout", "a")
SILENT_ELSEWHERE = Check("Server", Result.UNREACHABLE, "Silent", "timeout", "b")
PENDING = pending("Server", "a")
UNTESTABLE = Check("Other", Result.UNTESTABLE, "NoTest")


def after(*reports):
    """Return a resource after these reconciles. A list stands for a Ready report with those checks."""
    metadata = {"name": "keystone", "namespace": "openstack", "generation": 1}
    obj = {"apiVersion": "keystone.openstack.c5c3.io/v1alpha1", "kind": "Keystone", "metadata": metadata}
    for item in reports:
        report = item if isinstance(item, Report) else Report((READY,), checks=tuple(item))
        obj["status"] = desired_status(obj, report, 1, "now")
    return obj


@pytest.mark.parametrize(
    ("history", "verdict", "reason"),
    [
        ([[]], "Unknown", "NotChecked"),
        ([[PASSED]], "Working", "ChecksPass"),
        ([[REFUSED]], "Failing", "Refused"),
        ([[SILENT], [SILENT]], "Unknown", "Silent"),
        ([[PASSED], [SILENT], [SILENT]], "Failing", "Silent"),
        ([[PASSED], [SILENT], [PASSED]], "Working", "ChecksPass"),
        ([[PASSED], [SILENT_ELSEWHERE]], "Unknown", "Silent"),
        ([[PASSED], Report((ROLLING,))], "Unknown", "NotChecked"),
        ([[PASSED], Report((ROLLING,)), [SILENT]], "Failing", "Silent"),
        ([[PASSED, UNTESTABLE]], "Unknown", "NoTest"),
        ([[UNTESTABLE, PENDING]], "Unknown", "ProbePending"),
        ([[UNTESTABLE, REFUSED]], "Failing", "Refused"),
        ([Report((ROLLING,), checks=(PASSED,)), [PENDING]], "Unknown", "ProbePending"),
    ],
)
def test_verdict(history, verdict, reason):
    health = health_of(after(*history))

    assert (health.verdict, health.reason) == (verdict, reason)
    assert bool(health.next_command) == (verdict != "Working")


@pytest.mark.parametrize("check", [PASSED, REFUSED])
def test_restart_of_the_operator_changes_nothing(check):
    assert after([check], [PENDING]) == after([check])


@pytest.mark.parametrize(
    ("check", "status_succeeds", "waits"),
    [(PASSED, True, False), (UNTESTABLE, True, False), (PENDING, True, True), (REFUSED, False, True)],
)
def test_commands_kstatus_and_metrics_agree(check, status_succeeds, waits):
    obj = after([check])
    state = state_of(obj)
    metrics = Metrics()
    metrics.show_status("Keystone", after([SILENT]))
    metrics.show_status("Keystone", obj)

    assert (state.ready, state.succeeds, state.health.blocks_success) == (True, status_succeeds, waits)
    assert explanation(state)[0] == ("AllReady" if check.passed else check.reason)
    assert any(item["type"] == "Reconciling" for item in state.conditions) == waits

    [family] = metrics.health.collect()
    assert [sample.labels["verdict"] for sample in family.samples] == [state.health.verdict]


@pytest.mark.conformance
@pytest.mark.parametrize(
    ("check", "expected"),
    [(PASSED, "Healthy"), (UNTESTABLE, "Healthy"), (PENDING, "Progressing"), (REFUSED, "Degraded")],
)
def test_argo_cd_agrees(check, expected):
    scripts = yaml.safe_load(lua.PATCH.read_text())["data"]

    assert lua.health(scripts, after([check]))[0] == expected


def test_held_change_lasts_as_long_as_it_is_reported():
    held = HeldChange("BindFailed", "2-abc", "refused", ("spec.ldap.url",))
    holding = Report((ROLLING,), checks=(PASSED,), held=held)

    assert held_change_of(after(holding)) == held
    assert held_change_of(after(holding, [PASSED])) is None
