"""Read the tables of the page "When access ends"."""

from tests.real.environments import ROOT

PAGE = ROOT / "docs/reference/when-access-ends.md"


def cells_of(heading):
    """Return the cells of the tables whose first column has this heading, by change and credential."""
    cells = {}
    for block in PAGE.read_text().split("\n\n"):
        if block.startswith(f"| {heading} |"):
            head, _, *rows = ([cell.strip() for cell in line.strip("|").split("|")] for line in block.splitlines())
            for change, *values in rows:
                cells |= {(change, name): text for name, text in zip(head[1:], values, strict=True)}
    return cells
