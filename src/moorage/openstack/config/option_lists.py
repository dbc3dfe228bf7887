"""Warn about a list in `extraConfig` that drops entries of the list that it replaces.

oslo.config cannot add to a list, and users never see the one that they replace.
"""

from collections.abc import Collection, Iterator, Sequence
from typing import Final, NamedTuple

from .options import Sections, normalized

LOUDER_LOG: Final = "those libraries flood the log"
UNUSED_CACHE: Final = "the service does not use those servers of spec.cache"


class OwnList(NamedTuple):
    """A list that is in effect unless `extraConfig` sets the option."""

    section: str
    key: str
    entries: Sequence[str]
    effect: str
    """What the loss of an entry causes."""
    optional: Collection[str] = ()
    """The entries that a cloud may drop on purpose."""


def dropped_entries(config: Sections, lists: Sequence[OwnList]) -> Iterator[str]:
    """Yield a warning for each list, with the whole value to use. That keeps the order, and has new entries last."""
    for own in lists:
        value = normalized(config).get(own.section, {}).get(own.key)
        if value is None:
            continue

        declared = _by_name(entries_of(value))
        dropped = [name for name in _by_name(own.entries) if name not in declared and name not in own.optional]
        if dropped:
            whole = ",".join((_by_name(own.entries) | declared).values())
            yield (
                f"spec.extraConfig[{own.section}][{own.key}]: replaces the whole list and drops {', '.join(dropped)},"
                f' so {own.effect}; write "{whole}"'
            )


def rendered_list(own: Sections, section: str, key: str, effect: str) -> OwnList:
    """Describe a list among the options that Moorage renders. It is empty if Moorage does not set it."""
    return OwnList(section, key, entries_of(own.get(section, {}).get(key, "")), effect)


def entries_of(value: str) -> list[str]:
    return [entry.strip() for entry in value.split(",") if entry.strip()]


def _by_name(entries: Sequence[str]) -> dict[str, str]:
    """Index entries by name, so that one such as `amqp=INFO` replaces an earlier one of the same name."""
    return {entry.partition("=")[0]: entry for entry in entries}
