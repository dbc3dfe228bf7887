"""Server fixtures, started once per worker, and the final summary of differences."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from tests.conformance import servers
from tests.conformance.compare import Difference, table, unused
from tests.conformance.play import Target
from tests.conformance.scenario import areas

PROPERTY = "conformance-difference"
PLAYED = "conformance-case"


@pytest.fixture(scope="session")
def ours(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Target]:
    """The embedded server."""
    with servers.ours(tmp_path_factory.mktemp("ours")) as target:
        yield target


@pytest.fixture(scope="session")
def real(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Target]:
    """The real kube-apiserver."""
    with servers.real(tmp_path_factory.mktemp("real")) as target:
        yield target


def pytest_terminal_summary(terminalreporter: Any, config: pytest.Config) -> None:
    """Print unexplained differences and unused accepted entries, and save all differences in pytest's cache."""
    found = _differences(terminalreporter)
    if not found:
        return
    file = Path(config.cache.mkdir("conformance")) / "differences.txt" if config.cache else None
    terminalreporter.section("differences between kube-apiserver and the embedded server")
    unexplained = [difference for difference in found if not difference.accepted]
    for line in table(unexplained):
        terminalreporter.write_line(line)
    terminalreporter.write_line(
        f"{len(unexplained)} unexplained, {len(found) - len(unexplained)} accepted (accepted.yaml)"
    )
    for entry in _unused_entries(terminalreporter):
        terminalreporter.write_line(f"accepted.yaml: remove this unused entry: {entry}")
    if file:
        file.write_text("\n".join(table(found, width=100_000)) + "\n")
        terminalreporter.write_line(f"all of them: {file}")


@pytest.hookimpl(tryfirst=True)
def pytest_sessionfinish(session: pytest.Session) -> None:
    """Fail a complete run if accepted.yaml has unused entries."""
    reporter = session.config.pluginmanager.get_plugin("terminalreporter")
    if reporter is not None and session.exitstatus == pytest.ExitCode.OK and _unused_entries(reporter):
        session.exitstatus = pytest.ExitCode.TESTS_FAILED


def _property_values(reporter: Any, key: str) -> list[str]:
    """The values of one user property across all tests that ran."""
    reports = [report for kind in ("passed", "failed") for report in reporter.stats.get(kind, [])]
    return [value for report in reports for name, value in report.user_properties if name == key]


def _differences(reporter: Any) -> list[Difference]:
    return [Difference(**json.loads(value)) for value in _property_values(reporter, PROPERTY)]


def _unused_entries(reporter: Any) -> list[str]:
    """Entries of accepted.yaml that match no difference, provided that every case ran."""
    every = {case.id for area in areas() for case in area.cases}
    return unused(_differences(reporter)) if every == set(_property_values(reporter, PLAYED)) else []
