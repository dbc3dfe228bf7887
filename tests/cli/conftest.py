"""Fixtures that run the command line, and an API server for the commands that need one."""

import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from tests.cli.runner import run_moorage
from tests.examples import EXAMPLES
from tests.real.embedded import Embedded, embedded

Run = Callable[..., "subprocess.CompletedProcess[str]"]
EXAMPLE = EXAMPLES / "keystone-ldap"


@pytest.fixture
def moorage(tmp_path: Path) -> Run:
    """Run `moorage ARGS` in an empty folder; `given` is its standard input."""

    def run(*args: object, given: str = "") -> subprocess.CompletedProcess[str]:
        return run_moorage(args, tmp_path, given=given)

    return run


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Embedded]:
    """An embedded API server with our CRDs and the example's objects, without controllers."""
    with embedded(tmp_path_factory.mktemp("served")) as server:
        yield server
