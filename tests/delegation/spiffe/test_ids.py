from urllib.parse import quote

import pytest
from hypothesis import given, seed
from hypothesis import strategies as st

from moorage.delegation.spiffe.ids import MAX_LENGTH, matches, overlaps, parse_id, parse_pattern

HEAT = "spiffe://td/service/heat-engine"
BAD_PATHS = ["", "a/", "a//b", "a/../b", "./a", "a%2Fb", "a?x=1", "a#f", "héat", "a\n", "a" * MAX_LENGTH]
BAD_WILDCARDS = ["service/*/host/a", "service/heat-*", "service/*heat", "service/**", "service/*/*"]
BAD_PREFIXES = [
    "spiffe://*",
    "spiffe://TD",
    "spiffe://td:8443",
    "spiffe://u@td",
    "https://td",
    "SPIFFE://td",
    " spiffe://td",
    "spiffe://",
    "td",
]


@pytest.mark.parametrize("text", [HEAT, f"{HEAT}/host/*", "spiffe://td/*"])
def test_valid_pattern_keeps_its_spelling(text):
    assert str(parse_pattern(text)) == text


@pytest.mark.case("T07")
@pytest.mark.parametrize("parse", [parse_id, parse_pattern])
@pytest.mark.parametrize(
    "text",
    [
        "*",
        "spiffe://td",
        *(f"spiffe://td/{path}" for path in BAD_PATHS + BAD_WILDCARDS),
        *(f"{prefix}/a" for prefix in BAD_PREFIXES),
    ],
    ids=lambda text: quote(text[:40], safe="/:*@"),  # `make mutants` cannot select an ID that pytest has escaped
)
def test_malformed_text_is_refused(parse, text):
    with pytest.raises(ValueError):
        parse(text)


def test_size_limit():
    longest = "spiffe://td/".ljust(MAX_LENGTH, "a")
    assert str(parse_id(longest)) == longest

    with pytest.raises(ValueError, match="at most 2048 characters"):
        parse_id(f"{longest}a")


@pytest.mark.parametrize("path", BAD_WILDCARDS)
def test_misplaced_wildcard_is_named(path):
    with pytest.raises(ValueError, match="only as the whole last path segment"):
        parse_pattern(f"spiffe://td/{path}")


def test_presented_id_cannot_be_a_pattern():
    with pytest.raises(ValueError):
        parse_id(f"{HEAT}/*")


@pytest.mark.case("T05")
@pytest.mark.case("T06")
@pytest.mark.parametrize(
    ("presented", "wildcard", "exact"),
    [
        (f"{HEAT}/host/compute-3", True, False),
        (f"{HEAT}/host/a/b", False, False),
        (f"{HEAT}/host", False, False),
        (HEAT, False, True),
        (f"{HEAT}2", False, False),
        ("spiffe://td/service/Heat-Engine", False, False),
        ("spiffe://other-td/service/heat-engine/host/x", False, False),
        ("spiffe://td.evil/service/heat-engine", False, False),
    ],
)
def test_matching(presented, wildcard, exact):
    assert matches(parse_pattern(f"{HEAT}/host/*"), parse_id(presented)) is wildcard
    assert matches(parse_pattern(HEAT), parse_id(presented)) is exact


PATTERNS = st.from_regex(r"spiffe://td?/(ab?/)?(ab?|\*)", fullmatch=True)
UNIVERSE = [
    f"spiffe://{domain}/{path}{last}"
    for domain in ("t", "td")
    for path in ("", "a/", "ab/", "a/a/")
    for last in ("a", "ab")
]


def covered_by(pattern):
    return {text for text in UNIVERSE if pattern in (text, text.rpartition("/")[0] + "/*")}


@seed(1)
@given(PATTERNS, PATTERNS)
def test_patterns_overlap_exactly_when_an_id_matches_both(first, second):
    assert {text for text in UNIVERSE if matches(parse_pattern(first), parse_id(text))} == covered_by(first)
    assert overlaps(parse_pattern(first), parse_pattern(second)) == bool(covered_by(first) & covered_by(second))


@seed(1)
@given(st.text("aA/.*%\n", max_size=6))
def test_parsing_never_normalizes(path):
    try:
        parsed = parse_id(f"spiffe://td/{path}")
    except ValueError:
        return
    assert str(parsed) == f"spiffe://td/{path}"
    assert not {"", ".", "..", "*"} & set(parsed.segments)
