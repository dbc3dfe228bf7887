"""The numbered cases of the Keystone admission corpus, in the order in which they are applied."""

from collections.abc import Iterator
from typing import Any

from tests.conformance.verdicts import ROOT
from tests.keystone.folders import plain

NUMBERS = [*range(18), *range(19, 26), 18, *range(26, 44)]
"""Case 18 is valid, and is applied after 19 to 25 so that it is not their sibling."""


def corpus() -> Iterator[tuple[int, str, dict[str, Any]]]:
    """Yield each case's number, expected message and object, in order."""
    for number in NUMBERS:
        (folder,) = (ROOT / "keystone-backend" / "admission").glob(f"{number:02}-*")
        given = plain(folder / "given.yaml")
        yield number, given["asserts"], given["object"]
