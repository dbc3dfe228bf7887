"""Estimate the memory that JSON will use, before decoding it."""

import re
from typing import Final

MAX_DECODED_SIZE: Final = 32 << 20
"""Bytes per response. A group of 10,000 users takes about 26 MiB."""
_WIDEST: Final = re.compile(rb"[\xf0-\xf4]"), re.compile(rb"\\u[dD]")
"""Characters, raw or escaped, that make Python store a string with four bytes per character."""
_WIDE: Final = re.compile(rb"[\xc4-\xef]"), re.compile(rb"\\u(?!00)")
"""The same for two bytes per character."""
_TEXT: Final = re.compile(rb'"([^"\\]*(?:\\.[^"\\]*)*)"?', re.DOTALL)
"""Also matches unterminated strings, to avoid backtracking."""
_ODD_TEXT_EXTRA: Final = 32
"""Extra bytes for a non-ASCII string."""
_ESCAPES: Final = 1 << 19
"""Above this many escapes, all strings count as wide as the widest."""
_SHORT: Final = 64
"""Shorter strings are not scanned and count as four bytes per character."""


def decoded_size(body: bytes) -> int:
    """Estimate the memory that a JSON body needs once it is decoded.

    This overestimates, with 64 bytes per value and 256 per object. Length alone misleads: `[],` expands twentyfold.
    """
    weight = len(body) + 64 * (body.count(b",") + body.count(b"[")) + 256 * body.count(b"{")
    if weight > MAX_DECODED_SIZE or (body.isascii() and b"\\u" not in body):
        return weight
    if body.count(b"\\") > _ESCAPES:  # scanning would be slow
        return weight + _width(body) * len(body) + _ODD_TEXT_EXTRA * body.count(b'"')
    texts = (found[1] for found in _TEXT.finditer(body))
    odd = (text for text in texts if not text.isascii() or b"\\u" in text)
    return weight + sum(_ODD_TEXT_EXTRA + _width(text) * len(text) for text in odd)


def _width(text: bytes) -> int:
    """Return the bytes per character beyond the first."""
    if len(text) < _SHORT or any(kind.search(text) for kind in _WIDEST):
        return 3
    return 1 if any(kind.search(text) for kind in _WIDE) else 0
