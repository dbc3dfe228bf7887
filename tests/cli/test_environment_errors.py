"""Commands report missing permissions and I/O failures in one sentence."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from moorage.app.resources.status import states
from moorage.core.meta import ResourceType
from moorage.kube.client import Client
from moorage.kube.errors import Forbidden


class Listing:
    """A list response with one object."""

    items = ({"kind": "KeystoneIdentityBackend", "metadata": {"name": "a", "namespace": "n"}},)


class RestrictedClient(Client):
    """May list only the resources with these plurals."""

    def __init__(self, *plurals: str) -> None:
        self.plurals = plurals

    async def list(self, rt: ResourceType, *_: object, **__: object) -> Listing:  # type: ignore[override]
        if rt.plural not in self.plurals:
            raise Forbidden(403, "Forbidden", f"{rt.plural} is forbidden")
        return Listing()


async def test_status_shows_permitted_kinds_and_warns_about_the_others(capsys: pytest.CaptureFixture[str]) -> None:
    """A tenant's Role may hold backends only."""
    assert [state.name for state in await states(RestrictedClient("keystoneidentitybackends"), "n")] == ["a"]
    warning = capsys.readouterr().err
    assert warning.startswith("warning: not shown, since you may not list them: Keystone, ")
    assert "KeystoneIdentityBackend" not in warning


async def test_status_fails_if_no_kind_is_permitted() -> None:
    with pytest.raises(Forbidden):
        await states(RestrictedClient(), "n")


def run_with_output(command, output):
    """Run with buffered output, which is Python's default but not that of many containers."""
    argv = [sys.executable, "-c", "from moorage.cli import main; main()", command]
    env = os.environ | {"PYTHONUNBUFFERED": "", "KUBECONFIG": os.devnull}
    return subprocess.run(argv, stdout=output, stderr=subprocess.PIPE, env=env, text=True, check=False, timeout=60)


@pytest.mark.slow
@pytest.mark.parametrize("command", ["crds", "version"])
def test_a_closed_pipe_is_no_error(command):
    reader, writer = os.pipe()
    os.close(reader)
    with os.fdopen(writer, "w") as pipe:
        done = run_with_output(command, pipe)
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.parametrize("command", ["crds", "version"])
def test_write_error_on_standard_output_exits_3(command):
    with Path("/dev/full").open("w") as full:
        done = run_with_output(command, full)
    assert done.stderr == "error: reading or writing failed: no space left on device\n"
    assert done.returncode == 3


def test_exit_code_is_unchanged_when_standard_error_is_closed() -> None:
    closed = ["/bin/sh", "-c", '"$0" -m moorage.cli lint no-such-file 2>&-', sys.executable]
    assert subprocess.run(closed, check=False, timeout=60).returncode == 2
