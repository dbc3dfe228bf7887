"""Each row of docs/reference/failed-logins.md matches the responses and logs of real servers."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.e2e.federation import login_failures
from tests.e2e.federation.standalone import StandaloneKeystone

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(300)]
PAGE = Path(__file__).parents[3] / "docs" / "reference" / "failed-logins.md"
OF_KEYSTONE = (
    login_failures.foreign_dashboard,
    login_failures.no_rule,
    login_failures.token_without_claims,
    login_failures.no_local_user,
    login_failures.groups_without_domain,
    login_failures.no_role,
    login_failures.disabled,
    login_failures.other_issuer,
    login_failures.local_user_without_domain,
    login_failures.unknown_group,
    login_failures.semicolon,
    login_failures.out_of_range,
    login_failures.group_by_id,
    login_failures.no_protocol,
)
OF_SIDECAR = (
    login_failures.missing_state,
    login_failures.lost_cookie,
    login_failures.bad_signature,
    login_failures.replayed_response,
    login_failures.expired_response,
    login_failures.early_response,
    login_failures.encrypted,
    login_failures.unknown_path,
    login_failures.shared_protocol,
    login_failures.token_of_another_client,
    login_failures.undeclared_client,
    login_failures.no_introspection,
    login_failures.second_provider,
    login_failures.script,
    login_failures.provider_down,
    login_failures.early_id_token,
    login_failures.foreign_logout,
    login_failures.too_many_claims,
)
"""In the order of the page's rows."""
PLACES = ("WWW-Authenticate",)
"""Quoted in the guide to say where a text appears, so not expected in the response."""
ROWS = [("Keystone", at, trouble) for at, trouble in enumerate(OF_KEYSTONE)]
ROWS += [("the proxy", at, trouble) for at, trouble in enumerate(OF_SIDECAR)]


def _rows(component: str) -> list[tuple[str, str]]:
    """The response and the log line of each cause that a section lists."""
    section = PAGE.read_text().partition(f"## Responses from {component}\n")[2].partition("\n## ")[0]
    rows = []
    for part in section.split("\n### ")[1:]:
        heading, *causes = part.split("\n- ")
        for cause in causes:
            logged = re.search(r"^  Log: (.*)", cause, re.MULTILINE)
            rows.append((heading.strip(), logged[1] if logged else ""))
    return rows


def _quoted(cell: str) -> Iterator[str]:
    """The texts in backticks, except paths."""
    return (text for text in re.findall(r"`([^`]+)`", cell) if not text.startswith("/"))


@pytest.mark.parametrize(
    ("component", "at", "scenario"), ROWS, ids=[f"{component}-{scenario.__name__}" for component, _, scenario in ROWS]
)
async def test_guide_row_matches_the_response_and_the_log(
    env: StandaloneKeystone, component: str, at: int, scenario: login_failures.Scenario
) -> None:
    symptom, logged = _rows(component)[at]
    log = (env.server if component == "Keystone" else env.proxy).process.log
    before = log.stat().st_size
    response = await scenario(env)
    assert symptom.startswith(str(response.status)), (symptom, response)
    words = symptom.split(", ")[0] if response.status != 201 else ""
    shown = " ".join(response.text.split())
    assert [text for text in _quoted(words) if text not in PLACES and text not in shown] == [], shown[:500]
    written = log.read_bytes()[before:].decode(errors="replace")
    assert [text for text in _quoted(logged) if text not in written] == [], written[-2000:]


def test_every_guide_row_has_a_scenario() -> None:
    assert (len(_rows("Keystone")), len(_rows("the proxy"))) == (len(OF_KEYSTONE), len(OF_SIDECAR))
