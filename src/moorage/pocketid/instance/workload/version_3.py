"""Translate a server's variables, so that version 3 gives them the meaning that they had in version 2.

Version 3 ignores the old names in silence. They stay, because its upgrade tool reads some of them once.
"""

import json
import posixpath
from collections.abc import Iterator, Mapping
from typing import Final

DATABASE: Final = "DB_CONNECTION_STRING"
SQLITE_FILE: Final = "pocket-id.db"
SQLITE_SUFFIXES: Final = (".db", ".sqlite", ".sqlite3")
"""Version 3 takes a path with one of these for a file, and does not start."""
TRUE: Final = ("1", "t", "T", "true", "True", "TRUE")
_RENAMED: Final = {
    "ACTORS_HOST": "CLUSTER_ADDRESS",
    "ACTORS_PORT": "CLUSTER_PORT",
    "AUTO_CREATE_OIDC_CLIENT_SECRET": "AUTO_CREATE_CLIENT_SECRET",
}
_MODES: Final = {
    "EMAIL_ONE_TIME_ACCESS_AS_UNAUTHENTICATED_ENABLED": ("EMAIL_LOGIN_CODES", "enabled"),
    "EMAIL_VERIFICATION_ENABLED": ("EMAIL_VERIFICATION", "optional"),
}


def is_rendered_for_version_3(env: Mapping[str, str]) -> bool:
    return "CLUSTER_ADDRESS" in env


def reads_settings(env: Mapping[str, str]) -> bool:
    """Whether the server reads the variables for which its admin page has fields. Version 3 always does."""
    return env.get("UI_CONFIG_DISABLED") in TRUE or is_rendered_for_version_3(env)


def renamed(name: str) -> str:
    return _RENAMED.get(name, name)


def implied_variables(env: Mapping[str, str], *, is_complete: bool) -> Iterator[tuple[str, str]]:
    """Yield the variables that version 3 needs, unless `env` sets them.

    Args:
        is_complete: False if `envFrom` may set more. A default would override that.
    """
    if env.get("SMTP_HOST"):
        yield "SMTP_ENABLED", "true"
    yield from (mode for flag, mode in _MODES.items() if env.get(flag) == "true")

    if env.get("ACCENT_COLOR", "").startswith("#"):
        yield "APPEARANCE", json.dumps({"primary": env["ACCENT_COLOR"]})
    if is_complete and env.get("UI_CONFIG_DISABLED") in TRUE:
        yield "SESSION_DURATION", "60"  # the server's own default grew to a day


def sqlite_folder(address: str) -> str:
    """Replace the address of `pocket-id.db` with that of its folder. Any other address is returned unchanged."""
    path, mark, query = address.removeprefix("file:").partition("?")
    folder, name = posixpath.split(path)
    if name != SQLITE_FILE or address.startswith("postgres"):
        return address
    return f"{folder or '.'}{mark}{query}"
