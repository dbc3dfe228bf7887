"""CI and `make acceptance` together run every case of a sampled test, and each case once."""

import subprocess
import sys

import pytest
from tests.docs.commands import ROOT

MODULE = """
import pytest

@pytest.mark.sample(3)
@pytest.mark.parametrize("case", [pytest.param("long", marks=pytest.mark.soak), *"abcdef"])
def test_many(case): ...

@pytest.mark.sample(3)
@pytest.mark.parametrize("case", "gh")
def test_few(case): ...

@pytest.mark.parametrize("case", "ijkl")
def test_whole(case): ...
"""
CONFTEST = """
import pytest
from tests.samples import mark_cases_outside_samples

@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    mark_cases_outside_samples(items)
"""


@pytest.mark.slow
@pytest.mark.integration
@pytest.mark.parametrize(("markers", "cases"), [("not acceptance and not soak", "aceghijkl"), ("acceptance", "bdf")])
def test_cases_are_divided(tmp_path, markers, cases):
    (tmp_path / "test_module.py").write_text(MODULE)
    (tmp_path / "conftest.py").write_text(CONFTEST)

    command = [sys.executable, "-m", "pytest", "--collect-only", "--quiet", "--disable-plugin-autoload"]
    listing = subprocess.check_output([*command, "-m", markers, "--rootdir", tmp_path, tmp_path], cwd=ROOT, text=True)

    assert [line[-2] for line in listing.splitlines() if line.endswith("]")] == list(cases)
