"""Golden cases of Keystone. See `tests.keystone.folders`."""

from typing import Any

from tests.keystone import folders as shared
from tests.keystone.folders import CASES, compare, text
from tests.keystone.service import given

__all__ = ["cases", "compare", "text"]


def cases(phase: str) -> list[Any]:
    """Return one parameter per case folder of a phase. A case may extend another."""
    return shared.cases(CASES / "keystone-service" / phase, given.load)
