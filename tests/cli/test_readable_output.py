"""Output fits a terminal, and shows only what helps the reader."""

import sys
from unittest.mock import MagicMock

import click
import pytest
import structlog
from click.testing import CliRunner

from moorage.app.resources.status import explanation, state_of
from moorage.cli import tree
from moorage.cli.delegation.audit_output import print_event_table
from moorage.cli.delegation.service import check


@pytest.fixture
def printed(capsys, monkeypatch):
    """Return what a function prints to a pipe, and to a terminal of 80 columns."""
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.delenv("NO_COLOR", raising=False)

    def run(function, *arguments):
        function(*arguments)
        piped = capsys.readouterr().out

        monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
        function(*arguments)
        return piped, capsys.readouterr().out

    return run


def width(text):
    return max(map(len, click.unstyle(text).splitlines()))


def test_tree_wraps_at_words(printed):
    message = " ".join(["some-long-name"] * 20)
    condition = {"type": "Ready", "status": "False", "reason": "Broken", "message": message}
    child = {"kind": "Pod", "namespace": "a", "name": "b", "summary": message, "created": "", "children": []}
    event = {"type": "Warning", "reason": "Broken", "message": f"{message}\nlog", "count": 2, "last": ""}
    root = child | {"conditions": [condition], "checks": [], "children": [child], "events": [event]}

    piped, terminal = printed(tree._print, root)

    assert f"  - Ready: Broken  {message}" in piped.splitlines()
    assert piped.endswith("\n    log (x2)\n")
    assert click.style("  - Ready: Broken", fg="red") in terminal
    assert click.unstyle(terminal).split() == piped.split()
    assert width(terminal) <= 80


def test_audit_fits_a_terminal(printed):
    user, grant = "a" * 64, "b" * 32
    event = {"eventTime": "2030-03-04T09:00:00", "name": "service_grant.create", "outcome": "success"}
    event |= {"initiator": {"typeURI": "account/user", "id": user}, "target": {"id": grant}}
    event |= {"attachments": [{"name": "details", "content": {}}]}

    piped, terminal = printed(print_event_table, [event], {}, str)

    assert piped.splitlines()[1].split()[2:] == ["success", user, "-", "-", grant]
    assert terminal.split()[-2:] == [f"initiator={user}", f"target={grant}"]
    assert width(terminal) <= 80


@pytest.mark.slow
def test_check_prints_a_logged_warning_as_text(monkeypatch):
    async def warn(*_):
        structlog.get_logger().warning("the clock is wrong")

    monkeypatch.setattr("moorage.delegation.server.check", warn)
    monkeypatch.setattr("moorage.delegation.config.load_config", MagicMock())
    previous = structlog.get_config()
    try:
        done = CliRunner().invoke(check)
    finally:
        structlog.configure(**previous)

    assert done.stderr.splitlines()[-1] == "warning: the clock is wrong"


@pytest.mark.parametrize(
    ("waits_for", "probe", "is_blamed"),
    [
        ("WaitingForKeystoneAPI", "AddressUnreachable", False),
        ("WaitingForKeystoneAPI", "BindFailed", True),
        ("WaitingForProjection", "AddressUnreachable", True),
    ],
)
def test_directory_may_start_along_with_keystone(waits_for, probe, is_blamed):
    conditions = [
        {"type": "Ready", "status": "False", "reason": waits_for, "message": "waiting"},
        {"type": "DirectoryReachable", "status": "False", "reason": probe, "message": "refused"},
    ]
    backend = {"kind": "KeystoneIdentityBackend", "metadata": {"name": "corp"}, "status": {"conditions": conditions}}

    reason, message = explanation(state_of(backend))

    assert (reason, "refused" in message) == (waits_for, is_blamed)
