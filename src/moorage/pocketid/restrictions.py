"""Keep a restriction in Pocket-ID that only a default of the spec would lift, such as an emergency disable.

A stored default lifts no restriction either, because the API server of an earlier release may have filled it
in. It counts once, when it is written. `status.statedDefaults` records the ones that have had their effect.
"""

import json
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import Final, NamedTuple

from .types.references import ALLOW_WEAKER

RESTRICTION_KEPT: Final = "RestrictionKept"


class Restriction(NamedTuple):
    """A setting that is stricter in Pocket-ID than the spec, which has the default.

    Args:
        name: identifies the setting in `status.statedDefaults`.
        path: its field, below `spec`.
        current, default: the values that keep and lift it, as a message shows them.
        lifting_path: the field that lifts it, if that is another one.
    """

    name: str
    path: str
    current: str
    default: str
    lifting_path: str = ""

    @classmethod
    def of(cls, path: str, current: object, default: object, name: str = "") -> Restriction:
        return cls(name or path, path, json.dumps(current), json.dumps(default))

    @property
    def keeping_line(self) -> str:
        return f"spec.{self.path}: {self.current}"


@dataclass(frozen=True, slots=True)
class Consent:
    """The restrictions that a resource asks to lift.

    Args:
        stated: the settings whose default the spec states.
        recorded: those that it stated before, or None if that is unknown.
    """

    stated: Collection[str]
    recorded: Collection[str] | None
    annotations: Mapping[str, str]

    def lifts(self, name: str) -> bool:
        return self.annotations.get(ALLOW_WEAKER) == "true" or self._is_newly_stated(name)

    def _is_newly_stated(self, name: str) -> bool:
        return self.recorded is not None and name in self.stated and name not in self.recorded

    def kept(self, restrictions: Iterable[Restriction]) -> list[Restriction]:
        return [item for item in restrictions if not self.lifts(item.name)]

    def to_record(self, restrictions: Iterable[Restriction], *, expects_late_request: bool) -> list[str]:
        """Build `status.statedDefaults`. A new default is left out until it has lifted its restriction for good."""
        unsettled = self.stated if expects_late_request else [item.name for item in restrictions]
        pending = {name for name in unsettled if self._is_newly_stated(name)}
        return sorted(set(self.stated) - pending)

    def message(self, kept: Collection[Restriction]) -> str:
        """Explain both ways to settle the difference."""
        lifting = "; ".join(f"spec.{item.lifting_path or item.path}: {item.default}" for item in kept)
        how_to_lift = f"declare {lifting}"
        if any(item.name in self.stated for item in kept):
            how_to_lift = (
                f'change it in Pocket-ID, or set annotation {ALLOW_WEAKER}: "true" until the resource is Ready'
            )

        keeping = "; ".join(item.keeping_line for item in kept)
        return (
            f"Pocket-ID is stricter than the spec, and a default lifts no restriction. To keep it, declare {keeping}."
            f" To lift it, {how_to_lift}"
        )
