"""Each row of docs/guides/cannot-log-in.md matches the responses and logs of real servers."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.e2e.federation import login_failures
from tests.e2e.federation.stand import Stand

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(300)]
PAGE = Path(__file__).parents[3] / "docs" / "guides" / "cannot-log-in.md"
OF_KEYSTONE = (
    login_failures.disabled, login_failures.other_issuer, login_failures.foreign_dashboard, login_failures.no_rule, login_failures.no_local_user,
    login_failures.no_domain_of_the_user, login_failures.groups_without_domain, login_failures.no_role, login_failures.unknown_group, login_failures.semicolon,
    login_failures.out_of_range, login_failures.group_by_id, login_failures.no_protocol,
)  # fmt: skip
OF_SIDECAR = (
    login_failures.unknown_path, login_failures.shared_protocol, login_failures.token_of_another, login_failures.no_introspection, login_failures.second_provider,
    login_failures.script, login_failures.provider_down, login_failures.foreign_logout, login_failures.late_answer, login_failures.lost_cookie, login_failures.bad_signature,
    login_failures.used_answer, login_failures.expired_answer, login_failures.encrypted, login_failures.too_many_claims,
)  # fmt: skip
"""In the order of the page's rows."""
PLACES = ("WWW-Authenticate",)
"""Quoted, and no text: where the text stands."""
ROWS = [("Keystone", at, trouble) for at, trouble in enumerate(OF_KEYSTONE)]
ROWS += [("the proxy", at, trouble) for at, trouble in enumerate(OF_SIDECAR)]


def _rows(who: str) -> list[list[str]]:
    """The cells of the table of a section."""
    section = PAGE.read_text().partition(f"## Responses from {who}\n")[2].partition("\n## ")[0]
    lines = [line for line in section.splitlines() if line.startswith("| ")][1:]
    return [[cell.strip() for cell in re.split(r"(?<!\\)\|", line.strip("|"))] for line in lines]


def _quoted(cell: str) -> Iterator[str]:
    """Texts in backticks; those with a placeholder or of an address are no quotes."""
    return (text for text in re.findall(r"`([^`]+)`", cell) if not text.startswith("/"))


@pytest.mark.parametrize(("who", "at", "trouble"), ROWS, ids=[f"{who}-{trouble.__name__}" for who, _, trouble in ROWS])
async def test_a_row_of_the_page_is_what_people_and_logs_show(
    site: Stand, who: str, at: int, trouble: login_failures.Trouble
) -> None:
    """Status and text of the first column, the log's words of the third."""
    seen, _, said, _ = _rows(who)[at]
    log = (site.server if who == "Keystone" else site.proxy).process.log
    before = log.stat().st_size
    met = await trouble(site)
    assert seen.startswith(str(met.status)), (seen, met)
    words = seen.split(", ")[0] if met.status != 201 else ""
    shown = " ".join(met.text.split())
    assert [text for text in _quoted(words) if text not in PLACES and text not in shown] == [], shown[:500]
    written = log.read_bytes()[before:].decode(errors="replace")
    assert [text for text in _quoted(said) if text not in written] == [], written[-2000:]


def test_every_row_has_its_trouble() -> None:
    """So none stands there that nobody has seen."""
    assert (len(_rows("Keystone")), len(_rows("the proxy"))) == (len(OF_KEYSTONE), len(OF_SIDECAR))
