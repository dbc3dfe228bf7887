"""Make untrusted text safe to print on a terminal."""

_BIDI_MARKS = frozenset("\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069\u200e\u200f")


def printable(text: str) -> str:
    """Escape control characters and bidirectional marks."""
    return "".join(char if char.isprintable() and char not in _BIDI_MARKS else f"\\u{ord(char):04x}" for char in text)
