"""Estimating a JSON response's decoded size: never too low, and not inflated by one wide character."""

import json
import sys
import tracemalloc

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorage.core import json as wire
from moorage.pocketid.rest.json_size import decoded_size

EMOJI = "\U0001f600"
TEXTS = [
    "\u00e9",
    "\u00e9a",
    "\u00e9" * 5,
    "\u20ac",
    "\u20aca",
    EMOJI,
    f"{EMOJI}a",
    "x" * 100 + "\u00e9",
    "x" * 100 + "\u20ac",
    "x" * 100 + EMOJI,
    f'a"{EMOJI}',
    f"\\{EMOJI}",
    f'\\"{EMOJI}{"x" * 90}',
    "a&b" * 30,
]


def taken_by(body: bytes) -> int:
    """Measure the memory that the decoded body takes."""
    tracemalloc.start()
    try:
        kept = wire.loads(body)
        taken, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert kept
    return taken


@pytest.mark.parametrize(
    "junk",
    [
        "[],",
        "{},",
        '{"a":1},',
        "1.5,",
        "null,",
        '"\\ud83d\\ude00xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx",',
        "[[[[[]]]]],",
    ],
)
def test_estimate_is_an_upper_bound(junk: str) -> None:
    """Three bytes of JSON can take sixty bytes of memory."""
    body = f"[{junk * 2000}0]".encode()
    assert decoded_size(body) >= taken_by(body)


@pytest.mark.parametrize("escaped", [True, False], ids=["escaped", "as it is"])
@pytest.mark.parametrize("text", TEXTS, ids=ascii)
def test_estimate_covers_non_ascii_strings(text: str, escaped: bool) -> None:
    """They have a larger header, and one wide character widens the whole string."""
    body = json.dumps([text] * 3000, ensure_ascii=escaped).encode()
    assert decoded_size(body) >= taken_by(body)


@pytest.mark.slow
@given(
    st.lists(st.lists(st.sampled_from(["a", '"', "\\", "u0026", "\u00e9", "\u20ac", EMOJI])).map("".join), min_size=1),
    st.booleans(),
)
def test_estimate_handles_quotes_and_backslashes(texts: list[str], escaped: bool) -> None:
    wide = [f"{text}{'x' * 500}" for text in texts]
    body = json.dumps(wide, ensure_ascii=escaped, separators=(",", ":")).encode()
    assert decoded_size(body) >= sum(sys.getsizeof(text) for text in json.loads(body))


@pytest.mark.parametrize("escaped", [True, False], ids=["escaped", "as it is"])
def test_wide_character_inflates_only_its_own_string(escaped: bool) -> None:
    """Otherwise one tenant's description would quadruple the estimate for a page of all clients."""
    rows = [{"id": str(number), "callbackURLs": ["https://a.example.com/" + "x" * 1000] * 50} for number in range(50)]
    plain = decoded_size(json.dumps([*rows, {"description": "smile"}]).encode())
    odd = decoded_size(json.dumps([*rows, {"description": f"smile {EMOJI}"}], ensure_ascii=escaped).encode())
    assert odd - plain < 200


def test_heavily_escaped_body_uses_the_widest_character_size() -> None:
    """Inspecting every escape would let a response keep the operator busy."""
    quotes = f'"{chr(92)}"' * (1 << 19)
    body = f'["{chr(92)}"{quotes.replace(chr(34), chr(92) + chr(34))}{EMOJI}"]'.encode()
    assert decoded_size(body) >= 4 * len(body)
