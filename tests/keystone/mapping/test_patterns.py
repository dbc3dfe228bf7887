"""Detection of slow regexes, and the time limit of `moorage mapping test`."""

import re
import signal

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from moorage.keystone.mapping.engine import process
from moorage.keystone.mapping.matching import TooSlow, unlimited_search
from moorage.keystone.mapping.regex_budget import RegexBudget
from moorage.keystone.mapping.regex_exponential import is_exponential
from moorage.keystone.mapping.regex_polynomial import SLOW_DEGREE, degree

EXPONENTIAL = {
    r"^(a+)+$": "a",
    r"(a*)*b": "a",
    r"^(a|a)*$": "a",
    r"^(a|ab|b)*c$": "ab",
    r"^(\w+\s?)*$": "a",
    r"^([a-zA-Z0-9])(([\-.]|[_]+)?([a-zA-Z0-9]+))*(@){1}[a-z0-9]+$": "a",
    r"^(([a-z])+.)+[A-Z]([a-z])+$": "a",
    r"^(a?a?)*$": "a",
    r"(x+x+)+y": "x",
    r"^([a-z]{1,63}-?){1,10}$": "a",
    r"^(?:(?:a{1,3})b?)*$": "a",
    r"^((ab)*)*$": "ab",
    r"^(\d+|\w+)*!$": "1",
    r"^(.+,)*.+;$": ",",
    r"^([a-z]{8,64})*;$": "a",
    r"(?i)^(A+)+$": "a",
    r"^(?s:.|\n)*(?:.+)+;$": "a",
    r"^(a{1,2})*$": "a",
}
"""Each pattern, and the text whose repetition makes it slow."""
QUICK = [
    r"^a+$", r"^(\w+\s)*$", r"^([a-z]+\.)*[a-z]+$", r".*@example\.com$", r"^(dev|ops|eng)$", r"^[^@]+@[^@]+$", r"(a+)+", r"^(a+)+",
    r"^(\d{1,3}\.){3}\d{1,3}$", r"^(a|b)*$", r"^team-.*$", r"^(?:[^;]*;)*x$", r"^(ab|cd)+$", r"^\s*(\S+)\s*$", "", "^$", r"^(?:a+b)*$", r"^(?>a+)+$",
    r"^(a{2}){3}$", r"^(\w{3})*$", r"^(a{20})*$", r"^(a|[a-z])*1$", r"^(?i:a|A)*$", r"^(?:[0-9a-f]{2}:){5}[0-9a-f]{2}$", r"^(ab?)*$", r"^(a{0})*b$",
    r"^[a-zA-Z0-9.!#$%&'*+/=?^_`{|}~-]+@[a-zA-Z0-9](?:[a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?(?:\.[a-zA-Z0-9](?:[a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?)*$",
    r"^(([^<>()[\]\.,;:\s@\"]+(\.[^<>()[\]\.,;:\s@\"]+)*)|(\".+\"))@(([^<>()[\]\.,;:\s@\"]+\.)+[^<>()[\]\.,;:\s@\"]{2,})$",
]  # fmt: skip


@pytest.mark.parametrize(("pattern", "pump"), EXPONENTIAL.items(), ids=list(EXPONENTIAL))
def test_exponential_pattern_is_detected_and_times_out(pattern: str, pump: str) -> None:
    assert is_exponential(pattern)
    with pytest.raises(TooSlow, match=r"takes more than 0\.05 s of CPU time") as raised:
        RegexBudget(0.05, 0.2).search(re.compile(pattern), pump * 200 + "\x00")
    assert repr(pattern) in str(raised.value)


@pytest.mark.parametrize("pattern", QUICK)
def test_ordinary_pattern_is_not_flagged_as_exponential(pattern: str) -> None:
    assert not is_exponential(pattern)


CUBIC_OR_WORSE = {
    r"^.*,.*,.*;$": (3, ","),
    r"^a*a*a*b$": (3, "a"),
    r"^\w+\s*\w+\s*\w+$": (3, "a"),
    r"(?s)^.*,.*,.*;$": (3, ","),
    r".*foo.*bar$": (3, "foo"),
    r".*,.*,x$": (3, ","),
    r"^.*-admin-.*-eu-.*-x$": (3, "-admin--eu-"),
    r".*a.*b.*c$": (4, "ab"),
    r"a*b?a*c?a*d$": (4, "a"),
    r"(?i)^A*a*(?:x|a*)b$": (3, "a"),
    r"^(?:a|[ab]*)[a-c]*(?:\w*)!$": (3, "a"),
}
"""Each pattern, with the degree of its search time and the text whose repetition makes it slow."""
AT_MOST_QUADRATIC = {
    r".*@example\.com$": 2,
    r"^(.*),(.*),x$": 2,
    r"^.*@.*$": 1,
    r"a+b": 2,
    r"^team-.*-admins$": 1,
    r"^cn=([^,]+),.*,dc=x$": 1,
    r"^[^,]*,[^,]*,x$": 1,
    r"^(?:.*,){2}x$": 2,
    r"(?m)^a*$": 2,
    r"^a$|^b*c$": 1,
}


@pytest.mark.parametrize("pattern", CUBIC_OR_WORSE)
def test_cubic_pattern_is_detected_and_times_out(pattern: str) -> None:
    """A list of 3,000 groups is realistic, and would occupy a Keystone worker for hours."""
    grows, pump = CUBIC_OR_WORSE[pattern]
    assert (is_exponential(pattern), degree(pattern)) == (False, grows)
    assert grows >= SLOW_DEGREE
    with pytest.raises(TooSlow):
        RegexBudget(0.2, 1.0).search(re.compile(pattern), pump * 3000 + "\x00")


@pytest.mark.parametrize("pattern", [*QUICK, *AT_MOST_QUADRATIC])
def test_quadratic_pattern_is_not_flagged(pattern: str) -> None:
    assert degree(pattern) < SLOW_DEGREE
    assert degree(pattern) == AT_MOST_QUADRATIC.get(pattern, degree(pattern))


PIECES = st.recursive(
    st.sampled_from(["a", "b", "[ab]", ".", "\\w", "$", "^"]),
    lambda inner: (
        st.tuples(inner, inner).map("".join)
        | st.tuples(inner, inner).map(lambda pair: f"(?:{pair[0]}|{pair[1]})")
        | st.tuples(inner, st.sampled_from(["*", "+", "?", "{2}", "{1,3}", "{2,}"])).map(
            lambda pair: f"(?:{pair[0]}){pair[1]}"
        )
    ),
    max_leaves=8,
)


@pytest.mark.slow
@settings(max_examples=300, deadline=None)
@given(PIECES, st.text("ab", min_size=1, max_size=3))
def test_pattern_not_flagged_as_exponential_finishes(pattern: str, pump: str) -> None:
    if not is_exponential(pattern):
        RegexBudget(20.0, 20.0).search(re.compile(pattern), pump * 24 + "\x00")


@pytest.mark.slow
@settings(max_examples=300, deadline=None)
@given(PIECES, st.text("ab", min_size=1, max_size=3))
def test_pattern_not_flagged_as_slow_finishes_on_long_values(pattern: str, pump: str) -> None:
    """With 200 repetitions, a cubic search would take seconds."""
    if not is_exponential(pattern) and degree(pattern) < SLOW_DEGREE:
        RegexBudget(1.0, 1.0).search(re.compile(pattern), pump * 200 + "\x00")


@pytest.mark.slow
@settings(max_examples=300, deadline=None)
@given(st.text(max_size=30))
def test_analysis_raises_only_for_invalid_patterns(text: str) -> None:
    from moorage.keystone.mapping.matching import NotAPattern

    try:
        is_exponential(text)
        degree(text)
    except NotAPattern:
        with pytest.raises((re.error, OverflowError, RecursionError)):
            re.compile(text)


def test_time_budget_is_shared_by_all_searches() -> None:
    budget = RegexBudget(0.05, 0.12)
    assert budget.search(re.compile("^a$"), "a")
    raised = []
    for _ in range(100):
        with pytest.raises(TooSlow) as error:
            budget.search(re.compile("^(a+)+$"), "a" * 40 + "!")
        raised.append(str(error.value))
    assert sum("was not tried" in text for text in raised) >= 90
    assert signal.getitimer(signal.ITIMER_VIRTUAL) == (0.0, 0.0)


def test_timeout_names_the_rule_entry_and_pattern() -> None:
    """As in Keystone, the pattern is not tried if an earlier entry does not match."""
    slow = {"type": "HTTP_OIDC_GROUPS", "any_one_of": ["^(a+)+$"], "regex": True}
    rules = [{"remote": [{"type": "HTTP_OIDC_SUB"}, slow], "local": [{"user": {"name": "{0}"}}]}]
    claims = {"HTTP_OIDC_SUB": "x", "HTTP_OIDC_GROUPS": "a" * 40 + "!"}
    mapped = process(rules, claims, RegexBudget(0.05, 0.2).search)
    assert mapped.failure is not None
    assert (mapped.failure.kind, mapped.failure.code) == ("Unusable", 502)
    assert "rule 0, remote[1] HTTP_OIDC_GROUPS: '^(a+)+$' against" in mapped.failure.message
    del claims["HTTP_OIDC_SUB"]
    unmatched = process(rules, claims, RegexBudget(0.05, 0.2).search).failure
    assert unmatched is not None
    assert unmatched.kind == "Unmatched"


@settings(deadline=None)
@given(st.sampled_from(QUICK), st.text(max_size=20))
def test_budgeted_search_gives_the_same_result(pattern: str, value: str) -> None:
    assert RegexBudget().search(re.compile(pattern), value) == unlimited_search(re.compile(pattern), value)
