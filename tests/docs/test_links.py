"""Links between pages, including anchors, resolve."""

import re
from itertools import pairwise

import pytest
import yaml
from tests.docs.commands import ROOT

PAGES = sorted(
    str(path.relative_to(ROOT))
    for path in (
        *ROOT.glob("*.md"),
        *ROOT.glob("docs/**/*.md"),
        *ROOT.glob("examples/*/README.md"),
        ROOT / "tests/README.md",
    )
)
DOCS = ROOT / "docs"
RELEASED_LINKS = (ROOT / "tests/docs/released_links.txt").read_text().split()
"""The addresses in the messages, alerts and chart notes of releases. Their pages keep their names."""
_LINK = re.compile(r"\]\(([^)\s]+)\)")
_CODE = re.compile(r"^```.*?^```$|`[^`\n]*`", re.MULTILINE | re.DOTALL)
_HEADING = re.compile(r"^#+ (.*)$", re.MULTILINE)


def _anchors(text: str) -> set[str]:
    """Derive anchors as Git hosts do: lowercase, spaces to dashes and other punctuation removed."""
    heads = _HEADING.findall(text)
    return {re.sub(r"[^\w\- ]", "", head.lower()).strip().replace(" ", "-") for head in heads}


@pytest.mark.parametrize("page", PAGES)
def test_links_resolve(page: str) -> None:
    """External URLs are not checked."""
    source = ROOT / page
    broken = []
    for target in _LINK.findall(_CODE.sub(lambda code: "x" * len(code[0]), source.read_text())):
        if re.match(r"[a-z]+:", target):
            continue
        file, _, anchor = target.partition("#")
        destination = source.parent / file if file else source
        line = re.fullmatch(r"L\d+", anchor)
        if not destination.exists() or (anchor and not line and anchor not in _anchors(destination.read_text())):
            broken.append(target)
    assert broken == []


def _exists(address: str) -> bool:
    name, _, anchor = address.partition("#")
    page = DOCS / name
    return page.exists() and (not anchor or anchor in _anchors(page.read_text()))


def test_links_in_messages_resolve() -> None:
    patterns = ("src/**/*.py", "packages/*/src/**/*.py", "deploy/**/*.yaml", "deploy/**/*.txt")
    texts = [path.read_text() for pattern in patterns for path in ROOT.glob(pattern)]
    links = {link for text in texts for link in re.findall(r"\bdocs/([\w/-]+\.md(?:#[\w-]+)?)", text)}

    assert "guides/not-ready.md" in links
    assert [link for link in links if not _exists(link)] == []


def test_links_that_releases_printed_resolve() -> None:
    assert [link for link in RELEASED_LINKS if not _exists(link)] == []


def test_each_page_of_the_path_leads_to_the_next() -> None:
    path = yaml.safe_load((ROOT / "mkdocs.yml").read_text())["nav"][1]["Start here"]

    for page, following in pairwise(DOCS / name for name in path):
        [target] = _LINK.findall(page.read_text().splitlines()[-1])
        assert (page.parent / target).resolve() == following.resolve()
