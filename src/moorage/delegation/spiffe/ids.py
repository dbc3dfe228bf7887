"""Parse SPIFFE IDs and match them against a client's patterns.

Parsing is stricter than in the `spiffe` library: nothing is normalized, so each identity has exactly one spelling.
"""

import re
from typing import Final, NamedTuple

MAX_LENGTH: Final = 2048
TRUST_DOMAIN: Final = re.compile(r"[a-z0-9._-]{1,255}")
_SEGMENT: Final = re.compile(r"[A-Za-z0-9._-]+")
_SCHEME: Final = "spiffe://"
_WILDCARD: Final = "*"


class SpiffeId(NamedTuple):
    """A workload's ID, or a pattern if the last segment is `*`."""

    trust_domain: str
    segments: tuple[str, ...]

    def __str__(self) -> str:
        return f"{_SCHEME}{self.trust_domain}/{'/'.join(self.segments)}"

    @property
    def wildcard(self) -> SpiffeId:
        """The only wildcard pattern that matches this ID."""
        return SpiffeId(self.trust_domain, (*self.segments[:-1], _WILDCARD))


def parse_id(text: str) -> SpiffeId:
    """Raise ValueError, naming the broken rule, unless `text` is a workload's SPIFFE ID."""
    parsed = parse_pattern(text)
    if parsed.segments[-1] == _WILDCARD:
        raise ValueError("must not contain *")
    return parsed


def parse_pattern(text: str) -> SpiffeId:
    """Like `parse_id`, but also accept `*` as the whole last segment."""
    if len(text) > MAX_LENGTH:
        raise ValueError(f"must be at most {MAX_LENGTH} characters")
    trust_domain, *segments = text.removeprefix(_SCHEME).split("/")
    if not text.startswith(_SCHEME) or not segments:
        raise ValueError("must have the form spiffe://TRUST-DOMAIN/PATH")
    if not TRUST_DOMAIN.fullmatch(trust_domain):
        raise ValueError("the trust domain may contain only lowercase letters, digits, '.', '-' and '_'")
    for segment in segments[:-1] if segments[-1] == _WILDCARD else segments:
        if _WILDCARD in segment:
            raise ValueError("* is allowed only as the whole last path segment")
        if not _SEGMENT.fullmatch(segment) or segment in (".", ".."):
            raise ValueError("path segments must consist of letters, digits, '.', '-' and '_', and not be '.' or '..'")
    return SpiffeId(trust_domain, tuple(segments))


def matches(pattern: SpiffeId, presented: SpiffeId) -> bool:
    return pattern in (presented, presented.wildcard)


def overlaps(first: SpiffeId, second: SpiffeId) -> bool:
    """Whether some ID matches both patterns."""
    return matches(first, second) or matches(second, first)
