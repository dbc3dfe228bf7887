"""Detect invisible characters in user-supplied text.

These are controls, line separators, surrogates, bidirectional marks (Unicode TR 36, 2.5), fillers and zero-width
spaces. Joiners are allowed, because Persian, Hindi and emoji need them.
"""

import re
from typing import Final

_INVISIBLE: Final = re.compile(
    "[\x00-\x1f\x7f-\x9f\u00ad\u034f\u061c\u115f\u1160\u17b4\u17b5\u180e\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\u2800\u3164\ufeff\uffa0"
    "\ufff9-\ufffb\ud800-\udfff\U000e0000-\U000e007f]"
)
_CONTROLS: Final = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\ud800-\udfff]")


def has_controls(text: str) -> bool:
    """Whether text has control characters other than tabs and line breaks. Some databases cannot store them."""
    return _CONTROLS.search(text) is not None


def has_invisible(text: str) -> bool:
    return _INVISIBLE.search(text) is not None


def escaped(text: str) -> str:
    return _INVISIBLE.sub(lambda found: found[0].encode("unicode_escape", "surrogatepass").decode(), text)
