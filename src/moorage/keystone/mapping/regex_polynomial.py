"""Estimate the polynomial degree of a regex search's running time.

Each consecutive loop that can match the same text adds one degree, as does an unanchored start. This is criterion IDA
in Weber and Seidl, "On the degree of ambiguity of finite automata" (1991).
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache
from typing import Final

from .regex_exponential import Graph, cyclic_components, graph

SLOW_DEGREE: Final = 3
"""From this degree on, a few thousand characters take minutes. Quadratic searches take seconds at most."""
MAX_TRIPLES: Final = 50_000
"""Most position triples to visit before giving up."""


class _NotAnalyzable(Exception):
    """The regex is too large to analyze."""


@lru_cache(maxsize=1024)
def degree(pattern: str) -> int:
    """Return the degree, or 1 if it is unknown. Raises NotAPattern if the regex does not compile."""
    found = graph(pattern)
    if found is None:
        return 1
    try:
        return _Loops(_searched(found)).degree()
    except _NotAnalyzable:
        return 1


def _searched(given: Graph) -> Graph:
    """Add the implicit loop over start offsets."""
    if not given.anywhere:
        return given
    index = len(given.matches)
    return replace(
        given,
        matches=[*given.matches, given.characters],
        steps=[*given.steps, given.first | {index}],
        loops=given.loops | {(index, index)},
    )


@dataclass
class _Loops:
    of: Graph
    _visited: int = field(default=0, init=False)

    def degree(self) -> int:
        """Return the length of the longest chain of overlapping loops."""
        steps = self.of.steps
        everything = list(cyclic_components({position: sorted(after) for position, after in enumerate(steps)}))
        loops = [component for component in reversed(everything) if self._is_unbounded(component)]
        reached = [self._reached(component) for component in loops]
        best = [0] * len(loops)
        for later, component in enumerate(loops):
            for earlier in range(later):
                if component & reached[earlier]:
                    shares = self._share(loops[earlier], component, reached[earlier])
                    best[later] = max(best[later], best[earlier] + shares)
        return 1 + max(
            (ways for ways, component in zip(best, loops, strict=True) if self._can_fail(component)), default=0
        )

    def _is_unbounded(self, component: frozenset[int]) -> bool:
        return any((one, other) in self.of.loops for one in component for other in self.of.steps[one] & component)

    def _can_fail(self, component: frozenset[int]) -> bool:
        """Whether the match can fail after this loop. It cannot if the loop accepts everything up to the end."""
        everything = self.of.characters - {"\n"}
        return not any(
            self.of.ends(position) and everything <= self.of.matches[position] for position in component
        ) and any(position not in self.of.last for position in component)

    def _reached(self, component: frozenset[int]) -> frozenset[int]:
        found = set(component)
        todo = list(component)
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
                    self._visited += 1
                    if self._visited > MAX_TRIPLES:
                        raise _NotAnalyzable
                    seen.add(step)
                    todo.append(step)
        return False

    def _together(self, positions: tuple[int, ...], inside: Sequence[frozenset[int]]) -> Iterator[tuple[int, ...]]:
        """Advance three paths by the same character."""
        matches = self.of.matches
        first, second, third = (
            self.of.steps[position] & within for position, within in zip(positions, inside, strict=True)
        )
        for a in first:
            for b in second:
                if both := matches[a] & matches[b]:
                    yield from ((a, b, c) for c in third if both & matches[c])
