"""Detection and escaping of invisible characters."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorage.core.invisible import escaped, has_invisible


@pytest.mark.parametrize(
    "char", ["\0", "\n", "\x7f", "\x85", "\u200b", "\u2028", "\u202e", "\u2067", "\ufeff", "\ud800"]
)
def test_invisible_characters_are_detected_and_escaped(char: str) -> None:
    assert has_invisible(f"a{char}b")
    assert escaped(f"a{char}b").isascii()


@pytest.mark.parametrize("text", ["میخواهم", "👩\u200d👧", "क्\u200dष", "Ünïcode Näme", "a b"])
def test_joiners_are_allowed(text: str) -> None:
    """Joiners are part of words in Persian and Hindi, and of emoji."""
    assert not has_invisible(text)


@given(st.text())
def test_escaped_text_has_no_invisible_characters(text: str) -> None:
    assert not has_invisible(escaped(text))
