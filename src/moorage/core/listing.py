"""Shorten lists of names in messages."""

from collections.abc import Sequence


def join_limited(items: Sequence[object], limit: int, separator: str = ", ", *, before_rest: str = " ") -> str:
    """Format as `a, b and 3 more`. `before_rest` precedes the `and`."""
    shown = separator.join(map(str, items[:limit]))
    rest = len(items) - limit
    return f"{shown}{before_rest}and {rest} more" if rest > 0 else shown
