"""Progress on a terminal, and the ends of a batch other than its last object."""

import io
import sys
from types import SimpleNamespace

import click
import pytest

from moorage.cli.options import Output
from moorage.console import batch, progress
from moorage.console.bulk import bulk
from moorage.core.errors import ExternalError, TransportError
from moorage_auth.osc.progress import counted


class Terminal(io.StringIO):
    def isatty(self):
        return True


def shown(monkeypatch, items, stdout=Terminal, stderr=Terminal, output=None, delay=0):
    with monkeypatch.context() as patch, click.Context(click.Command("any")) as context:
        context.params["output"] = output
        patch.setattr(progress, "DELAY_SECONDS", delay)
        patch.setattr(sys, "stdout", stdout())
        patch.setattr(sys, "stderr", stderr())

        assert list(progress.tracked("working", items)) == [0, 1, 2]
        assert not sys.stdout.getvalue()
        return sys.stderr.getvalue()


def test_a_long_run_shows_progress_on_a_terminal(monkeypatch):
    assert "3/3" in shown(monkeypatch, [0, 1, 2])
    assert "]  3" in shown(monkeypatch, iter([0, 1, 2]))


@pytest.mark.parametrize(
    "case", [{"stdout": io.StringIO}, {"stderr": io.StringIO}, {"output": Output.json}, {"delay": 3600}], ids=repr
)
def test_pipes_json_and_short_runs_show_nothing(monkeypatch, case):
    assert shown(monkeypatch, [0, 1, 2], **case) == ""


@pytest.mark.parametrize("stdout", [Terminal, io.StringIO])
def test_openstack_commands_count_only_on_a_terminal(stdout):
    app = SimpleNamespace(stdout=stdout(), stderr=Terminal())

    assert list(counted(app, "Deleting", "abc")) == ["a", "b", "c"]
    assert app.stderr.getvalue().split()[-1:] == (["3/3"] if stdout is Terminal else [])


def fail(errors, attempted):
    with bulk("objects remain") as running:
        for name in running.each(list(errors)):
            with running.attempt():
                attempted.append(name)
                if errors[name]:
                    raise errors[name]


def test_an_interrupted_command_lists_what_remains(capsys):
    with pytest.raises(KeyboardInterrupt):
        fail({"a": None, "b": KeyboardInterrupt(), "c": None}, [])

    summary, *lines = capsys.readouterr().err.strip().splitlines()
    assert summary.startswith("2 of 3")
    assert [line.split()[0] for line in lines] == ["b:", "c:"]


def test_a_batch_gives_up_after_minutes_of_only_failures(monkeypatch):
    attempted = []
    monkeypatch.setattr(batch, "monotonic", lambda: len(attempted) * batch.GIVE_UP_SECONDS / 2)
    errors = dict.fromkeys("abcdefgh", TransportError("timed out")) | {"c": None}

    with pytest.raises(ExternalError, match="7 of 8"):
        fail(errors, attempted)

    assert attempted == list("abcdef")
