"""The versions that the fake plays, and the paths that differ between the major versions."""

from __future__ import annotations

import os
import re

Level = tuple[int, int]
V3: Level = (3, 0)
NEWEST: Level = (3, 6)

LAST_2X = "2.19.3"
LATEST = "3.6.0"
COMPARED = (LAST_2X, "3.0.0", LATEST)
"""The versions for a test whose subject depends on the version."""

SETTING = "MOORAGE_TEST_POCKETID_VERSION"
default = os.environ.get(SETTING) or LATEST
"""The version of a fake for which a test names none."""

ALL_SETTINGS = "application-configuration/all"
"""This target keeps its 2.x name, which distinguishes it from the public settings."""

_VERSION = re.compile(r"v?(\d+)\.(\d+)")


def level_of(version: str) -> Level | None:
    """The major and minor number, or None for a build that is no release."""
    found = _VERSION.match(version)
    return (int(found[1]), int(found[2])) if found else None


def admin_path(level: Level, target: str) -> str:
    """The path of an administrative target, such as `clients/wiki` or `users`."""
    if level >= V3:
        return f"/api/admin/{target}".replace(ALL_SETTINGS, "application-configuration")
    return f"/api/oidc/{target}" if target.partition("/")[0] == "clients" else f"/api/{target}"


def target_of(path: str) -> str:
    """A path without the prefix that depends on the version: `clients/wiki` on every server."""
    if path == "/api/admin/application-configuration":
        return ALL_SETTINGS
    return re.sub(r"^/api/(admin/|oidc/(?=clients\b))?", "", path)
