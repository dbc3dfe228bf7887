"""The DelegatableService kind, which keeps one client registered with a delegation service."""

from typing import Final

from moorage.runtime.system import System

SYSTEM: Final = System(
    "moorage.delegation", {"DelegatableService": "controller"}, access="controller.rbac", types="controller.types"
)
