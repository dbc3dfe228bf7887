"""The fake's part in pytest: choose its version for a test, and fail a test that violated the OpenAPI document.

@pytest.mark.pocketid("2.14.0")      # every `Fake()` of this test is of that version
@pytest.mark.pocketid(*COMPARED)     # the test runs once for each version
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from . import versions
from .openapi import VIOLATIONS


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if marker := metafunc.definition.get_closest_marker("pocketid"):
        metafunc.parametrize("pocketid_version", marker.args, indirect=True)


@pytest.fixture(autouse=True)
def pocketid_version(request: pytest.FixtureRequest) -> Iterator[str]:
    """Set the default version for the test, and afterwards report what the OpenAPI check found."""
    usual = versions.default
    versions.default = getattr(request, "param", usual)
    yield versions.default
    versions.default = usual

    found, VIOLATIONS[:] = sorted(set(VIOLATIONS)), []
    if found:
        pytest.fail("\n".join(["the fake Pocket-ID saw wrong exchanges:", *found]), pytrace=False)
