"""Controllers for Pocket-ID instances, OIDC clients, users, groups and APIs.

Exports load on first use, so that `moorage lint` does not import the HTTP stack.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from moorage.runtime.system import System

if TYPE_CHECKING:
    from moorage.runtime.install import Access
    from moorage.runtime.spec import ControllerSpec
    from moorage.schema import Admission, Kind

    KINDS: tuple[Kind[Any], ...]
    ADMISSIONS: tuple[Admission, ...]
    CONTROLLERS: tuple[ControllerSpec[Any, Any], ...]
    RULES: tuple[Access, ...]

SYSTEM: Final = System(
    __name__,
    {
        "PocketIDInstance": "instance",
        "PocketIDUser": "user",
        "PocketIDUserGroup": "usergroup",
        "PocketIDAPI": "api",
        "PocketIDOIDCClient": "oidcclient",
    },
    access="rbac",
)
__getattr__ = SYSTEM.constant
__all__ = ["ADMISSIONS", "CONTROLLERS", "KINDS", "ROOMS", "RULES", "SYSTEM"]
