"""Detect regexes with exponential backtracking, which can block a Keystone worker indefinitely.

The analysis builds a position automaton from Python's parse tree. A regex is exponential if two different paths lead
from a position back to itself on the same input, and the match can still fail afterwards.

It skips regexes with backreferences, lookarounds, conditionals, word boundaries, atomic groups or possessive
quantifiers, and those beyond the size limits below. See also `regex_polynomial`.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from importlib import import_module
from typing import Any, Final

from .matching import compiled

LOOP_THRESHOLD: Final = 10
"""A bounded repetition of at least this many counts as a loop."""
MAX_COMPONENT: Final = 60
"""Largest strongly connected component to analyze."""
MAX_POSITIONS: Final = 600
"""Most positions to analyze, after unrolling repetitions."""
UNBOUNDED: Final = 1000
"""A repetition of at least this many counts as unbounded."""
_END: Final = "the end"
"""A pseudo-character that only `$` matches."""
_SAMPLES: Final = "azAZmM0959_ \n\t-.,;:@/+!~#éÉß٣漢\u2003"
_parser: Final[Any] = import_module("re._parser")


class _NotAnalyzable(Exception):
    """The regex is beyond this analysis."""


@dataclass
class _Fragment:
    """A subexpression's number of ways to match nothing, and to start or end at each position, capped at 2."""

    empty: int = 0
    first: Counter[int] = field(default_factory=Counter)
    last: Counter[int] = field(default_factory=Counter)


@lru_cache(maxsize=1024)
def is_exponential(pattern: str) -> bool:
    """Whether the regex is known to backtrack exponentially. Raises NotAPattern if it does not compile."""
    flags = compiled(pattern).flags
    try:
        tree = _parser.parse(pattern)
        return _Automaton(_samples(tree), int(flags)).is_exponential(tree)
    except _NotAnalyzable, RecursionError, re.error:
        return False


@dataclass(frozen=True, slots=True)
class Graph:
    """A position automaton.

    Args:
        matches: the characters that each position accepts.
        steps: the successors of each position.
        loops: the back edges of unbounded repetitions.
        anywhere: a match may start at any offset.
        characters: the sample alphabet.
    """

    matches: Sequence[frozenset[str]]
    steps: Sequence[frozenset[int]]
    first: frozenset[int]
    last: frozenset[int]
    loops: frozenset[tuple[int, int]]
    anywhere: bool
    characters: frozenset[str]

    def ends(self, position: int) -> bool:
        """Whether a match can end at this position, possibly followed by `$`."""
        return position in self.last or any(
            self.matches[step] == {_END} and step in self.last for step in self.steps[position]
        )


def graph(pattern: str) -> Graph | None:
    """Build the automaton, or return None if the regex cannot be analyzed."""
    flags = int(compiled(pattern).flags)
    try:
        tree = _parser.parse(pattern)
        samples = _samples(tree)
        return _Automaton(samples, flags).graph(tree, samples, anywhere=not _is_anchored(tree, flags))
    except _NotAnalyzable, RecursionError, re.error:
        return None


def _is_anchored(tree: Any, flags: int) -> bool:
    for op, arg in tree:
        if str(op) == "AT":
            return str(arg) == "AT_BEGINNING_STRING" or (str(arg) == "AT_BEGINNING" and not flags & re.MULTILINE)
        if str(op) == "SUBPATTERN":
            return _is_anchored(arg[3], (flags | arg[1]) & ~arg[2])
        return str(op) == "BRANCH" and all(_is_anchored(item, flags) for item in arg[1])
    return False


def _samples(tree: Any) -> frozenset[str]:
    return frozenset(_SAMPLES).union(*_literals(tree))


def _literals(tree: Any) -> Iterator[set[str]]:
    """Yield the regex's literal characters and their neighbors, in both cases."""
    for op, arg in _walk(tree):
        codes = arg if op == "RANGE" else (arg,) if op in ("LITERAL", "NOT_LITERAL") else ()
        near = {chr(code + step) for code in codes for step in (-1, 0, 1) if 0 <= code + step < 0x110000}
        yield near | {char.lower()[:1] for char in near} | {char.upper()[:1] for char in near}


def _walk(node: Any) -> Iterator[tuple[str, Any]]:
    for op, arg in node:
        yield str(op), arg
        for child in _children(str(op), arg):
            yield from _walk(child)


def _children(op: str, arg: Any) -> Iterable[Any]:
    match op:
        case "BRANCH":
            return tuple(arg[1])
        case "IN":
            return (arg,)
        case "SUBPATTERN":
            return (arg[3],)
        case "MAX_REPEAT" | "MIN_REPEAT":
            return (arg[2],)
    return ()


class _Automaton:
    def __init__(self, samples: frozenset[str], flags: int) -> None:
        self._samples = samples
        self._flags = flags
        self._matches: list[frozenset[str]] = []
        self._steps: list[Counter[int]] = []
        self._loops: set[tuple[int, int]] = set()
        self._unbounded: set[tuple[int, int]] = set()

    def graph(self, tree: Any, samples: frozenset[str], *, anywhere: bool) -> Graph:
        whole = self._sequence(tree, self._flags)
        steps = [frozenset(counted) for counted in self._steps]
        ends = (frozenset(whole.first), frozenset(whole.last))
        return Graph(self._matches, steps, *ends, frozenset(self._unbounded), anywhere, samples)

    def is_exponential(self, tree: Any) -> bool:
        """Whether a loop is ambiguous at a position after which the match can still fail."""
        whole = self._sequence(tree, self._flags)
        for component in cyclic_components({position: list(steps) for position, steps in enumerate(self._steps)}):
            endless = any(step in self._loops for step in _inside(component, self._steps))
            if (
                endless
                and len(component) <= MAX_COMPONENT
                and any(position not in whole.last for position in self._ambiguous(component))
            ):
                return True
        return False

    # --- construction

    def _sequence(self, tree: Any, flags: int) -> _Fragment:
        found = _Fragment(empty=1)
        for op, arg in tree:
            found = self._then(found, self._fragment(str(op), arg, flags))
        return found

    def _then(self, one: _Fragment, other: _Fragment) -> _Fragment:
        self._link(one.last, other.first)
        return _Fragment(
            _capped(one.empty * other.empty),
            _sum(one.first, _times(other.first, one.empty)),
            _sum(other.last, _times(one.last, other.empty)),
        )

    def _fragment(self, op: str, arg: Any, flags: int) -> _Fragment:
        match op:
            case "LITERAL" | "NOT_LITERAL" | "ANY" | "IN":
                return self._position(frozenset(char for char in self._samples if _matches(op, arg, char, flags)))
            case "BRANCH":
                return self._choice([self._sequence(item, flags) for item in arg[1]])
            case "SUBPATTERN":
                return self._sequence(arg[3], (flags | arg[1]) & ~arg[2])
            case "MAX_REPEAT" | "MIN_REPEAT":
                return self._repeated(arg, flags)
            case "AT" if str(arg) in ("AT_BEGINNING", "AT_BEGINNING_STRING"):
                return _Fragment(empty=1)
            case "AT" if str(arg) in ("AT_END", "AT_END_STRING"):
                return self._position(frozenset({_END}))
        raise _NotAnalyzable(op)

    def _position(self, matches: frozenset[str]) -> _Fragment:
        if len(self._matches) == MAX_POSITIONS:
            raise _NotAnalyzable("too many places")
        self._matches.append(matches)
        self._steps.append(Counter())
        matched = Counter({len(self._matches) - 1: 1})
        return _Fragment(0, matched, Counter(matched))

    def _choice(self, pieces: Iterable[_Fragment]) -> _Fragment:
        found = _Fragment()
        for item in pieces:
            found = _Fragment(
                _capped(found.empty + item.empty), _sum(found.first, item.first), _sum(found.last, item.last)
            )
        return found

    def _repeated(self, arg: Any, flags: int) -> _Fragment:
        """Unroll small or fixed repetitions, and turn the rest into loops."""
        least, most, tree = arg
        if int(most) >= LOOP_THRESHOLD and least != most:
            body = self._sequence(tree, flags)
            self._link(body.last, body.first)
            back = {(one, other) for one in body.last for other in body.first}
            self._loops |= back
            self._unbounded |= back if int(most) >= UNBOUNDED else set()
            return _Fragment(body.empty if least else 1, body.first, body.last)

        if int(most) > MAX_COMPONENT:
            raise _NotAnalyzable(f"{most} repetitions")

        found = _Fragment(empty=1)
        for _ in range(int(most) - int(least)):
            found = self._choice([self._then(self._sequence(tree, flags), found), _Fragment(empty=1)])
        for _ in range(int(least)):
            found = self._then(self._sequence(tree, flags), found)
        return found

    def _link(self, ends: Counter[int], starts: Counter[int]) -> None:
        for end, ways in ends.items():
            for start, more in starts.items():
                self._steps[end][start] = _capped(self._steps[end][start] + ways * more)

    # --- analysis

    def _ambiguous(self, component: frozenset[int]) -> Iterator[int]:
        """Yield the positions to which two different paths return on the same input."""
        for position in component:
            if any(
                ways > 1 and other in component and self._matches[other]
                for other, ways in self._steps[position].items()
            ):
                yield position
        for pairs in cyclic_components(self._pairs(component)):
            equal = [one for one, other in pairs if one == other]
            if equal and len(equal) < len(pairs):
                yield from equal

    def _pairs(self, component: frozenset[int]) -> Mapping[tuple[int, int], list[tuple[int, int]]]:
        """Build the product automaton of two paths that read the same input."""
        found: dict[tuple[int, int], list[tuple[int, int]]] = {}
        todo = [(position, position) for position in component]
        while todo:
            pair = todo.pop()
            if pair in found:
                continue
            nexts = ([step for step in self._steps[position] if step in component] for position in pair)
            one, other = nexts
            found[pair] = [(a, b) for a in one for b in other if self._matches[a] & self._matches[b]]
            todo += found[pair]
        return found


def _matches(op: str, arg: Any, char: str, flags: int) -> bool:
    cases = {char, char.lower(), char.upper()} if flags & re.IGNORECASE else {char}
    match op:
        case "LITERAL":
            return any(len(item) == 1 and ord(item) == arg for item in cases)
        case "NOT_LITERAL":
            return not any(len(item) == 1 and ord(item) == arg for item in cases)
        case "ANY":
            return char != "\n" or bool(flags & re.DOTALL)
        case "RANGE":
            return any(len(item) == 1 and arg[0] <= ord(item) <= arg[1] for item in cases)
        case "CATEGORY":
            return _category(str(arg), char, flags)
    negated = bool(arg) and str(arg[0][0]) == "NEGATE"
    items = arg[1:] if negated else arg
    return any(_matches(str(item), value, char, flags) for item, value in items) != negated


def _category(name: str, char: str, flags: int) -> bool:
    plain = name.removeprefix("CATEGORY_")
    word = name.rpartition("_")[2]
    matched = {"DIGIT": char.isdecimal(), "SPACE": char.isspace(), "WORD": char.isalnum() or char == "_"}[word]
    return (matched and (char.isascii() or not flags & re.ASCII)) != plain.startswith("NOT_")


def _capped(ways: int) -> int:
    return min(ways, 2)


def _sum(one: Counter[int], other: Counter[int]) -> Counter[int]:
    return Counter({position: _capped(one[position] + other[position]) for position in {**one, **other}})


def _times(ends: Counter[int], ways: int) -> Counter[int]:
    return Counter({position: _capped(number * ways) for position, number in ends.items()}) if ways else Counter()


def _inside(component: frozenset[int], steps: list[Counter[int]]) -> Iterator[tuple[int, int]]:
    return ((one, other) for one in component for other in steps[one] if other in component)


def cyclic_components(steps: Mapping[Any, list[Any]]) -> Iterator[frozenset[Any]]:
    """Yield the strongly connected components that contain a cycle, using Tarjan's algorithm."""
    order: dict[Any, int] = {}
    low: dict[Any, int] = {}
    stack: list[Any] = []
    held: set[Any] = set()

    for root in steps:
        work: list[tuple[Any, Iterator[Any]]] = [] if root in order else [(root, iter(steps[root]))]
        while work:
            position, rest = work[-1]
            if position not in order:
                order[position] = low[position] = len(order)
                stack.append(position)
                held.add(position)

            for other in rest:
                if other not in order:
                    work.append((other, iter(steps[other])))
                    break
                if other in held:
                    low[position] = min(low[position], low[other])
            else:
                work.pop()
                if work:
                    low[work[-1][0]] = min(low[work[-1][0]], low[position])
                if low[position] == order[position]:
                    component = frozenset(stack[stack.index(position) :])
                    del stack[-len(component) :]
                    held -= component
                    if len(component) > 1 or position in steps[position]:
                        yield component
