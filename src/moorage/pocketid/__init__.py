"""Controllers for Pocket-ID instances, OIDC clients, users, groups and APIs."""

from typing import Final

from moorage.runtime.system import System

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
