"""Released interfaces whose parameters have since been renamed. `moorage.compat` serves them at their old paths."""

from typing import Any

from .context import ReconcileContext
from .reconciler import Reconciler, RecordEvent
from .spec import ControllerSpec


def _alias(name: str) -> property:
    return property(lambda self: getattr(self, name), lambda self, value: setattr(self, name, value))


class Walk(Reconciler):
    """The former name and signature of `Reconciler`."""

    room = _alias("spec")
    world = _alias("ctx")
    tell = _alias("record_event")

    def __init__(
        self, room: ControllerSpec[Any, Any], world: ReconcileContext, tell: RecordEvent = lambda _ref, _event: None
    ) -> None:
        super().__init__(room, world, tell)
