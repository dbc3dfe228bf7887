"""docs/tempest.md reports what test_tempest.py enforces."""

import re

from tests.e2e.tempest.harness import EXCLUDED, EXPECTED
from tests.real.environments import ROOT

PAGE = (ROOT / "docs" / "tempest.md").read_text()


def test_counts_agree():
    for api, passed in EXPECTED["passed"].items():
        excluded = sum(test.startswith(api) for test in EXCLUDED)
        assert f"| `tempest.api.{api}` | {passed + excluded} | {passed} | {excluded} |" in PAGE


def test_exclusions_agree():
    sections = re.findall(r"^(.+)\n\n((?:- `.+`\n)+)", PAGE.partition("## Exclusions")[2], re.MULTILINE)
    listed = [{"reason": reason, "tests": re.findall(r"`(.+)`", items)} for reason, items in sections]
    assert listed == EXPECTED["excluded"]


def test_version_agrees():
    [version] = re.findall(r"^tempest==(\S+)", (ROOT / "locks" / "tempest.txt").read_text(), re.MULTILINE)
    assert f"Tempest {version}" in PAGE
