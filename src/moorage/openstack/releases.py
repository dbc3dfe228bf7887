"""Compare OpenStack release names such as 2026.2, and relate them to the versions of a service."""

import re
from typing import Final

from .profile import ServiceProfile

FORCE_TAG: Final = "moorage.internal/force-image-tag"
"""Annotation that skips the release check for one tag, so that a forgotten annotation does not disable it for good."""
DOWNGRADE: Final = "DowngradeNotSupported"
_RELEASE: Final = re.compile(r"(\d{4})\.([12])(?![0-9])")
_VERSION: Final = re.compile(r"v?(\d{2})(\.|$)")
_EXACT_VERSION: Final = re.compile(r"v?(\d{2})\.(\d+)\.(\d+)")
_FIRST_YEAR: Final = 2023
"""Since 2023.1, each of the two releases per year raises a service's major version by one."""

type Version = tuple[int, int, int]


def version_of_tag(tag: str) -> Version | None:
    """Return the exact version that a tag such as `29.0.1-r1` names, if it names one."""
    return (int(found[1]), int(found[2]), int(found[3])) if (found := _EXACT_VERSION.match(tag)) else None


def release_of_tag(profile: ServiceProfile, tag: str | None) -> str | None:
    """Return the release that an image tag such as `29.0.0` or `2026.2-r1` stands for, if it names one."""
    if found := _RELEASE.match(tag or ""):
        return found[0]
    major = major_of_tag(profile, tag)
    if major is None or major < profile.major_of_2023_1:
        return None
    return _release_of_major(profile, major)


def major_of_tag(profile: ServiceProfile, tag: str | None) -> int | None:
    """Return the service's major version for either style of tag, if it names one."""
    if found := _RELEASE.match(tag or ""):
        return profile.major_of_2023_1 + 2 * (int(found[1]) - _FIRST_YEAR) + int(found[2]) - 1
    return int(found[1]) if (found := _VERSION.match(tag or "")) else None


def upgrade_fault(installed: str, target: str) -> tuple[str, str] | None:
    """Return the reason and message if a service cannot move between two releases."""
    start = _RELEASE.fullmatch(installed)
    end = _RELEASE.fullmatch(target)
    if start is None or end is None:
        return (
            "VersionParseError",
            f'cannot compare the releases "{installed}" and "{target}"; expected YYYY.1 or YYYY.2',
        )
    steps = 2 * (int(end[1]) - int(start[1])) + int(end[2]) - int(start[2])
    if steps < 0:
        return DOWNGRADE, f"the database is at {installed} and cannot be downgraded to {target}"
    # Only the first release of a year may skip its successor.
    if steps > (2 if start[2] == "1" else 1):
        return (
            "UpgradePathInvalid",
            f"{installed} cannot be upgraded directly to {target}; upgrade to {int(start[1]) + 1}.1 first",
        )
    return None


def tag_upgrade_fault(profile: ServiceProfile, installed: str | None, target: str | None) -> tuple[str, str] | None:
    """Return the `upgrade_fault` between two image tags of either style, or None.

    Tags that name no version cannot be checked, and pass.
    """
    start = major_of_tag(profile, installed)
    end = major_of_tag(profile, target)
    if start is None or end is None:
        return None
    return upgrade_fault(_release_of_major(profile, start), _release_of_major(profile, end))


def _release_of_major(profile: ServiceProfile, major: int) -> str:
    years, half = divmod(major - profile.major_of_2023_1, 2)
    return f"{_FIRST_YEAR + years}.{half + 1}"
