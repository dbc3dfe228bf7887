"""Estimate the polynomial degree of a regex search's running time.

Each consecutive loop that can match the same text adds one degree, as does an unanchored start. This is criterion IDA
in Weber and Seidl, "On the degree of ambiguity of finite automata" (1991).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache
from typing import Final

from .regex_exponential import Graph, graph, knots

SLOW: Final = 3
"""From this degree on, a few thousand characters take minutes. Quadratic searches take seconds at most."""
TRIPLES: Final = 50_000
"""Most position triples to visit before giving up."""


class _Unjudged(Exception):
    """The regex is too large to analyze."""


@lru_cache(maxsize=1024)
def power(pattern: str) -> int:
    """Return the degree, or 1 if it is unknown. Raises NotAPattern if the regex does not compile."""
    found = graph(pattern)
    if found is None:
        return 1
    try:
        return _Loops(_searched(found)).power()
    except _Unjudged:
        return 1


def _searched(given: Graph) -> Graph:
    """Add the implicit loop over start offsets."""
    if not given.anywhere:
        return given
    here = len(given.matches)
    return replace(
        given,
        matches=[*given.matches, given.characters],
        steps=[*given.steps, given.first | {here}],
        loops=given.loops | {(here, here)},
    )


@dataclass
class _Loops:
    of: Graph
    _looked: int = field(default=0, init=False)

    def power(self) -> int:
        """Return the length of the longest chain of overlapping loops."""
        steps = self.of.steps
        everything = list(knots({place: sorted(after) for place, after in enumerate(steps)}))
        loops = [knot for knot in reversed(everything) if self._is_endless(knot)]
        reached = [self._reached(knot) for knot in loops]
        best = [0] * len(loops)
        for later, knot in enumerate(loops):
            for earlier in range(later):
                if knot & reached[earlier]:
                    shares = self._share(loops[earlier], knot, reached[earlier])
                    best[later] = max(best[later], best[earlier] + shares)
        return 1 + max((ways for ways, knot in zip(best, loops, strict=True) if self._can_fail(knot)), default=0)

    def _is_endless(self, knot: frozenset[int]) -> bool:
        return any((one, other) in self.of.loops for one in knot for other in self.of.steps[one] & knot)

    def _can_fail(self, knot: frozenset[int]) -> bool:
        """Whether the match can fail after this loop. It cannot if the loop accepts everything up to the end."""
        everything = self.of.characters - {"\n"}
        return not any(self.of.ends(place) and everything <= self.of.matches[place] for place in knot) and any(
            place not in self.of.last for place in knot
        )

    def _reached(self, knot: frozenset[int]) -> frozenset[int]:
        found, todo = set(knot), list(knot)
        while todo:
            new = self.of.steps[todo.pop()] - found
            found |= new
            todo += new
        return frozenset(found)

    def _share(self, one: frozenset[int], other: frozenset[int], between: frozenset[int]) -> bool:
        """Whether one input can cycle in the first loop, lead to the second, and cycle there."""
        return any(self._shares(start, end, (one, between, other)) for start in one for end in other)

    def _shares(self, start: int, end: int, inside: Sequence[frozenset[int]]) -> bool:
        seen: set[tuple[int, ...]] = set()
        todo: list[tuple[int, ...]] = [(start, start, end)]
        while todo:
            for step in self._together(todo.pop(), inside):
                if step == (start, end, end):
                    return True
                if step not in seen:
                    self._looked += 1
                    if self._looked > TRIPLES:
                        raise _Unjudged
                    seen.add(step)
                    todo.append(step)
        return False

    def _together(self, places: tuple[int, ...], inside: Sequence[frozenset[int]]) -> Iterator[tuple[int, ...]]:
        """Advance three paths by the same character."""
        matches = self.of.matches
        first, second, third = (self.of.steps[place] & within for place, within in zip(places, inside, strict=True))
        for a in first:
            for b in second:
                if both := matches[a] & matches[b]:
                    yield from ((a, b, c) for c in third if both & matches[c])
