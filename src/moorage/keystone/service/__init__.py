"""The Keystone kind: an OpenStack Identity service."""

from functools import partial
from typing import TYPE_CHECKING

from moorage.keystone import SYSTEM

if TYPE_CHECKING:
    from moorage.keystone.types.service import KIND

    from .admission import ADMISSION
    from .controller import CONTROLLER

__all__ = ["ADMISSION", "CONTROLLER", "KIND", "ROOM"]
__getattr__ = partial(SYSTEM.kind_constant, "Keystone")
