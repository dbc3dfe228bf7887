"""Golden cases of KeystoneIdentityBackend. See `tests.keystone.folders`."""

from pathlib import Path
from typing import Any

from tests.keystone import folders as shared
from tests.keystone.folders import CASES, compare, plain, text

__all__ = ["ROOT", "cases", "compare", "given", "text"]

ROOT = CASES / "keystone-backend"


def cases(phase: str) -> list[Any]:
    """Return one parameter per case folder of a phase."""
    return shared.cases(ROOT / phase)


def given(folder: Path) -> dict[str, Any]:
    """The input of a case."""
    return plain(folder / "given.yaml")
