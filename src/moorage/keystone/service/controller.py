"""The Keystone controller."""

from __future__ import annotations

from functools import partial
from typing import Final

from moorage.keystone.types.service import KIND
from moorage.runtime.spec import ControllerSpec

from .apply import apply
from .decide import decide
from .observe import INDICES, WATCHES, Memory, observe
from .plan import Plan
from .report import report
from .state import KeystoneState


def room() -> ControllerSpec[KeystoneState, Plan]:
    """Build a controller with its own health cache. Children are garbage collected, so it needs no finalizer."""
    memory = Memory()
    return ControllerSpec(
        name="keystone",
        kind=KIND,
        finalizer=None,
        observe=partial(observe, memory),
        decide=decide,
        apply=partial(apply, memory),
        report=report,
        watches=WATCHES,
        indices=INDICES,
    )


CONTROLLER: Final[ControllerSpec[KeystoneState, Plan]] = room()
