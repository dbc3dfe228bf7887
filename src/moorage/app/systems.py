"""The list of systems, and their combined `KINDS`, `ADMISSIONS`, `CONTROLLERS` and `RULES`.

Each constant is loaded on first use, because controllers import the HTTP stack.
"""

from collections.abc import Collection, Mapping
from itertools import chain
from typing import TYPE_CHECKING, Any, Final

from moorage import cinder, keystone, pocketid
from moorage.delegation import controller as delegation
from moorage.runtime.system import System

if TYPE_CHECKING:
    from moorage.runtime.install import Access
    from moorage.runtime.spec import ControllerSpec
    from moorage.schema.kind import Kind
    from moorage.schema.review import Admission

    KINDS: tuple[Kind[Any], ...]
    ADMISSIONS: tuple[Admission, ...]
    CONTROLLERS: tuple[ControllerSpec[Any, Any], ...]
    RULES: tuple[Access, ...]

SYSTEMS: Final[tuple[System, ...]] = (keystone.SYSTEM, cinder.SYSTEM, pocketid.SYSTEM, delegation.SYSTEM)


def __getattr__(name: str) -> Any:
    if name not in ("ADMISSIONS", "CONTROLLERS", "KINDS", "RULES"):
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    found = tuple(chain.from_iterable(getattr(system, name.lower()) for system in SYSTEMS))
    globals()[name] = found
    return found


def admissions_of(kinds: Collection[str]) -> tuple[Admission, ...]:
    """Load only these kinds' admission rules, or all if a name is unknown, so that errors can suggest a kind."""
    ours = {kind for system in SYSTEMS for kind in system.folders}
    selected = kinds if ours.issuperset(kinds) else ours
    return tuple(chain.from_iterable(system.admissions_of(selected) for system in SYSTEMS))


def reasons_of(kind: str) -> Mapping[str, Collection[str]]:
    return next(system.reasons(kind) for system in SYSTEMS if kind in system.folders)
