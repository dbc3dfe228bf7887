"""Everything in the recorded interface of the last release still exists."""

import pytest
from tests.compatibility.interface import CATEGORIES, ROOT, recorded

REMOVED = set()
"""Lines of the record that were removed on purpose. Each needs an upgrade step in the changelog."""


@pytest.mark.parametrize("category", CATEGORIES)
def test_released_names_remain(category):
    released = {line for line in recorded() if line.split()[0] == category}
    changelog = (ROOT / "CHANGELOG.md").read_text()
    announced = {line for line in REMOVED if line.split()[-1].rpartition(".")[2] in changelog}

    assert released
    assert released - set(CATEGORIES[category]()) <= announced
