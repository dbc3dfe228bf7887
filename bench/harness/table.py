"""Benchmark results, formatted as plain text or Markdown."""

import statistics
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

PAIRS_OF_A_LEAD = 7
"""A small lead counts if it shows in all but one of this many pairs."""


@dataclass(frozen=True, slots=True)
class Spread:
    """Several measurements of one figure."""

    samples: tuple[float, ...]
    unit: str = ""

    @property
    def median(self) -> float:
        return statistics.median(self.samples)

    def __str__(self) -> str:
        return f"{format_number(self.median)}{self.unit and ' ' + self.unit}"

    def row(self) -> tuple[str, str, str, str]:
        """Return the minimum, median, maximum and number of samples."""
        low, high = format_number(min(self.samples)), format_number(max(self.samples))
        return low, format_number(self.median), high, str(len(self.samples))


@dataclass(frozen=True, slots=True)
class Ratio(Spread):
    """The ratios of paired runs. `ours` and `peer` are the figures of the median pair, so they agree with the median."""

    ours: float = 0.0
    peer: float = 1.0

    @property
    def median(self) -> float:
        return self.ours / self.peer

    @property
    def bounds(self) -> tuple[float, float]:
        """The quartiles, or the extremes if there are too few pairs."""
        values = self.samples if len(self.samples) < 5 else statistics.quantiles(self.samples, method="inclusive")
        return min(values), max(values)

    @property
    def is_clear(self) -> bool:
        """Whether the range excludes 1, as it is printed. A single pair has no range."""
        low, high = (float(format_number(bound)) for bound in self.bounds)
        return len(self.samples) > 1 and not low <= 1 <= high

    def at_least(self, goal: float) -> bool:
        """A goal of beating the baseline also needs a range that excludes 1."""
        return self.median >= goal and (goal < 1 or self.is_clear)

    def at_most(self, goal: float) -> bool:
        """Like `at_least`, for a cost."""
        return self.median <= goal and (goal > 1 or self.is_clear)

    def __str__(self) -> str:
        text = f"{format_number(self.median)} x"
        if len(self.samples) == 1:
            return f"{text} (one pair)"

        low, high = self.bounds
        note = "" if self.is_clear else ": no clear difference"
        return f"{text} ({format_number(low)} to {format_number(high)}{note})"

    def sides(self, unit: str) -> tuple[str, str]:
        """Format both figures for the columns of a row."""
        return f"{format_number(self.ours)} {unit}", f"{format_number(self.peer)} {unit}"


@dataclass(frozen=True, slots=True)
class Row:
    """One result. `met` is None if the figure has no goal."""

    label: str
    ours: str
    peer: str
    result: str
    goal: str
    met: bool | None
    raw: Mapping[str, Spread] = field(default_factory=dict)

    def cells(self) -> tuple[str, ...]:
        met = {True: "yes", False: "no", None: "-"}[self.met]
        return (self.label, self.ours, self.peer, self.result, self.goal, met)


HEADER = ("Measurement", "Moorage", "Baseline", "Result", "Goal", "Met")


def format_number(value: float) -> str:
    """Format a number with three significant digits."""
    if value == int(value) and abs(value) < 1e6:
        return str(int(value))
    if abs(value) >= 100:
        return f"{value:.0f}"
    return f"{value:.1f}" if abs(value) >= 10 else f"{value:.2f}"


def spread(samples: Sequence[float], unit: str = "") -> Spread:
    return Spread(tuple(samples), unit)


def paired(ours: Sequence[float], peer: Sequence[float]) -> Ratio:
    """Compute ours/peer for each repetition, so that machine noise affecting both cancels out."""
    pairs = sorted(zip(ours, peer, strict=True), key=lambda pair: pair[0] / pair[1])
    middle = pairs[(len(pairs) - 1) // 2 : len(pairs) // 2 + 1]
    return Ratio(
        tuple(a / b for a, b in pairs),
        "x",
        ours=statistics.fmean(pair[0] for pair in middle),
        peer=statistics.fmean(pair[1] for pair in middle),
    )


def cost_row(label: str, unit: str, ours: Sequence[float], baseline: Sequence[float], goal: float | None) -> Row:
    """Build the row of a paired figure for which lower is better. `goal` is the highest ratio."""
    ratio = paired(ours, baseline)
    raw = {"ours": spread(ours, unit)}
    if goal is None:
        return Row(label, *ratio.sides(unit), str(ratio), "-", None, raw)
    return Row(label, *ratio.sides(unit), str(ratio), f"<= {goal:g} x", ratio.at_most(goal), raw)


def lead_row(label: str, unit: str, ours: Sequence[float], baseline: Sequence[float]) -> Row:
    """Build the row of a paired rate, whose goal is a lead that chance is unlikely to explain."""
    ratio = paired(ours, baseline)
    ahead = sum(sample > 1 for sample in ratio.samples)
    needed = PAIRS_OF_A_LEAD - 1

    result = f"{ratio}, ahead in {ahead} of {len(ratio.samples)} pairs"
    raw = {"ratio": ratio, "ours": spread(ours, unit), "baseline": spread(baseline, unit)}
    return Row(label, *ratio.sides(unit), result, f"ahead in {needed} of {PAIRS_OF_A_LEAD}", ahead >= needed, raw)


def plain(rows: Sequence[Row]) -> str:
    """Format the table for a terminal."""
    return _aligned([HEADER, *(row.cells() for row in rows)])


def ranges(rows: Sequence[Row]) -> str:
    """Format the range of every underlying figure for a terminal."""
    cells = [("Figure", "Min", "Median", "Max", "Runs")]
    for row in rows:
        for name, figure in row.raw.items():
            unit = f" ({figure.unit})" if figure.unit else ""
            cells.append((f"{row.label}: {name}{unit}", *figure.row()))
    return _aligned(cells)


def _aligned(cells: Sequence[Sequence[str]]) -> str:
    widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
    lines = ["  ".join(cell.ljust(width) for cell, width in zip(line, widths, strict=True)).rstrip() for line in cells]
    return "\n".join(lines)


def markdown(rows: Sequence[Row], *, with_goals: bool = True) -> str:
    columns = len(HEADER) if with_goals else HEADER.index("Goal")
    lines = [HEADER, ("---",) * columns, *(_capitalized(row).cells() for row in rows)]
    return "\n".join(_line(cells[:columns]) for cells in lines)


def _capitalized(row: Row) -> Row:
    return row if row.label.startswith("moorage") else replace(row, label=row.label[:1].upper() + row.label[1:])


def _line(cells: Sequence[str]) -> str:
    return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |"
