"""The guides work after a plain install, which has no folder of examples."""

import re

import pytest
from tests.docs.commands import KUBERNETES, ROOT

GUIDES = sorted(
    str(path.relative_to(ROOT)) for folder in ("guides", "delegation") for path in (ROOT / "docs" / folder).glob("*.md")
)
_LINK_TARGET = re.compile(r"\]\([^)]*\)")


@pytest.mark.parametrize("page", [page for page in GUIDES if page != KUBERNETES])
def test_guide_uses_no_example_file(page: str) -> None:
    """The Kubernetes guide builds images, so it needs a checkout anyway."""
    text = _LINK_TARGET.sub("", (ROOT / page).read_text())
    assert re.findall(r"\bexamples/\S+", text) == []
