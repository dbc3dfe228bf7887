"""Evaluate every alert rule with Prometheus's promtool."""

import re
import subprocess
from pathlib import Path

import pytest
import yaml

from moorage.core.durations import parse_duration

pytestmark = pytest.mark.e2e
ROOT = Path(__file__).parents[3]
RULES = ROOT / "deploy/monitoring/alerts.yaml"
ALERTS = {rule["alert"]: rule for group in yaml.safe_load(RULES.read_text())["groups"] for rule in group["rules"]}
FIRING = yaml.load(Path(__file__).with_name("firing.yaml").read_text(), yaml.BaseLoader)  # `0x120` is not a number
METRICS = dict(re.findall(r"(?m)^\| `(\w+)` \| \w+ \| ([^|]*) \|", (ROOT / "docs/reference/metrics.md").read_text()))
TARGET = {
    "job": "moorage-system/moorage",
    "namespace": "moorage-system",
    "pod": "moorage-0",
    "instance": "moorage:8080",
}
OPERATOR = {"moorage_operator_info": "1x1500", "leader_election_master_status": "1x1500"}


def series(samples, **target):
    """Label the samples as Prometheus does with honor_labels: a metric's own label wins over the target's."""
    found = []
    for selector, values in samples.items():
        name, *given = selector.split()
        declared = {label: f"own-{label}" for label in re.findall(r"`(\w+)`", METRICS[name.removesuffix("_bucket")])}
        labels = TARGET | target | declared | dict(pair.split("=") for pair in given)
        text = ",".join(f'{label}="{value}"' for label, value in labels.items())
        found.append({"series": f"{name}{{{text}}}", "values": values})
    return found


def scenario(alert, inputs, *, fires):
    """Expect one firing alert that has every label its text prints, or no alert at all."""
    rule = ALERTS[alert]
    printed = re.findall(r"\$labels\.(\w+)", " ".join(rule["annotations"].values()))
    matchers = ['namespace="own-namespace"' if label == "namespace" else f'{label}!=""' for label in printed]
    selector = ",".join([f'alertname="{alert}"', *(['alertstate="firing"', *matchers] if fires else [])])
    check = {
        "expr": f"count(ALERTS{{{selector}}})",
        "eval_time": f"{parse_duration(rule.get('for', '0m')) / 60 + 20:.0f}m",
        "exp_samples": [{"labels": "{}", "value": 1}] if fires else [],
    }
    return {"name": alert, "interval": "1m", "input_series": inputs, "promql_expr_test": [check]}


def failures(folder, scenarios):
    path = folder / "scenarios.yaml"
    path.write_text(yaml.safe_dump({"rule_files": [str(RULES)], "evaluation_interval": "5m", "tests": scenarios}))
    done = subprocess.run(["promtool", "test", "rules", path], capture_output=True, text=True, check=False)
    return done.stdout + done.stderr if done.returncode else ""


def test_every_alert_fires_with_the_labels_it_prints(tmp_path):
    assert FIRING.keys() == ALERTS.keys()
    scenarios = [scenario(alert, series(OPERATOR | samples), fires=True) for alert, samples in FIRING.items()]
    assert failures(tmp_path, scenarios) == ""


def test_other_controllers_fire_no_alert(tmp_path):
    shared = ("controller_runtime_", "leader_election_", "rest_client_", "workqueue_")
    scenarios = [
        scenario(alert, series(OPERATOR) + series(samples, instance="other:8080"), fires=False)
        for alert, samples in FIRING.items()
        if next(iter(samples)).startswith(shared)
    ]
    assert len(scenarios) == 6
    assert failures(tmp_path, scenarios) == ""


def test_another_leader_does_not_hide_a_missing_operator(tmp_path):
    other = series({"leader_election_master_status": "1x120"}, instance="other:8080")
    assert failures(tmp_path, [scenario("MoorageNoLeader", other, fires=True)]) == ""
