"""A benchmark claims no advantage that its noise could explain."""

from importlib import import_module

import pytest
from bench.__main__ import BENCHMARKS
from bench.harness import report
from bench.harness.plan import Plan
from bench.harness.report import system_of
from bench.harness.table import Row, lead_row, paired


@pytest.mark.parametrize(("rates", "is_faster"), [((0.9, 1.6, 1.8), False), ((1.1, 1.6, 1.8), True)])
def test_advantage_needs_a_range_without_one(rates, is_faster):
    rate, cost = paired(rates, (1, 1, 1)), paired((1, 1, 1), rates)

    assert rate.at_least(1.5) is is_faster
    assert cost.at_most(1) is is_faster
    assert ("no clear difference" not in str(rate)) is is_faster


@pytest.mark.parametrize(
    ("rates", "result", "met"),
    [
        ((1.1, 1.6, 1.8), "1.60 x (1.10 to 1.80)", "yes"),
        ((0.9, 1.6, 1.8), "1.60 x (0.90 to 1.80: no clear difference)", "no"),
        ((1.004, 1.6, 1.8), "1.60 x (1.00 to 1.80: no clear difference)", "no"),
        ((1.6,), "1.60 x (one pair)", "no"),
    ],
)
def test_pages_mark_an_unclear_advantage(rates, result, met, tmp_path, monkeypatch):
    (tmp_path / "docs").mkdir()
    (tmp_path / "bench/keystone").mkdir(parents=True)
    (tmp_path / "bench/keystone/converge.py").touch()
    monkeypatch.setattr(report, "ROOT", tmp_path)
    ratio = paired(rates, [1] * len(rates))
    row = Row("10 backends Ready", *ratio.sides("/CPU-s"), str(ratio), ">= 1 x", ratio.at_least(1))

    manual, goals = report.write({"converge": [row]})

    assert f"| {result} |\n" in manual.read_text()
    assert f"| {result} | >= 1 x | {met} |\n" in goals.read_text()


@pytest.mark.parametrize(("ahead", "behind", "met"), [(7, 0, True), (6, 1, True), (5, 2, False), (3, 0, False)])
def test_small_lead_needs_six_of_seven_pairs(ahead, behind, met):
    rates = [1.2] * ahead + [0.9] * behind

    assert lead_row("Ready", "/s", rates, [1] * len(rates)).met is met


def test_tolerance_is_judged_by_the_median():
    ratio = paired((0.9, 1, 1.2), (1, 1, 1))

    assert ratio.at_least(0.95)
    assert ratio.at_most(1.1)


@pytest.mark.slow
def test_every_benchmark_can_be_loaded():
    assert all(callable(import_module(f"bench.{system_of(name)}.{name}").measure) for name in BENCHMARKS)


@pytest.mark.parametrize(("repetitions", "pairs"), [(1, 1), (3, 3), (9, 3), (15, 5)])
def test_short_run_keeps_a_range_for_the_headline(repetitions, pairs, tmp_path):
    assert Plan(tmp_path, repetitions=repetitions).headline_repetitions == pairs
