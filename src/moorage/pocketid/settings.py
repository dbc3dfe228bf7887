"""Read the Pocket-ID settings from the environment. Invalid values use defaults, so a typo cannot stop all clients."""

import os
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, tzinfo
from typing import Final

from moorage.core.cron import time_zone
from moorage.core.durations import parse_duration
from moorage.core.errors import InputError

RESYNC: Final = 120.0
"""Seconds between polls. Pocket-ID has no change notifications."""


@dataclass(frozen=True, slots=True)
class Settings:
    resync: float = RESYNC
    autogenerate_logos: bool = True
    light_logo: str = ""
    dark_logo: str = ""
    zone: tzinfo = UTC
    image: str = ""


def settings(env: Mapping[str, str] | None = None) -> Settings:
    found = os.environ if env is None else env
    return Settings(
        resync=_resync(found.get("RESYNC_INTERVAL", "")),
        autogenerate_logos=found.get("AUTOGENERATE_LOGOS", "true").lower() != "false",
        light_logo=found.get("DEFAULT_LOGO_URL", ""),
        dark_logo=found.get("DEFAULT_DARK_LOGO_URL", ""),
        zone=_zone(found.get("TZ", "")),
        image=found.get("POCKET_ID_IMAGE", ""),
    )


def _resync(text: str) -> float:
    try:
        found = parse_duration(text)
    except ValueError:
        return RESYNC
    return found if found > 0 else RESYNC


def _zone(name: str) -> tzinfo:
    try:
        return time_zone(name.removeprefix(":")) if name else UTC
    except InputError:
        return UTC
