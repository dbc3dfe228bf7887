"""Describe edits that give users new IDs or strand data, and the annotation that forces one that is held back."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from .digest import content_hash
from .invisible import escaped

FORCE_ROLLOUT: Final = "moorage.internal/force-rollout"
"""Annotation whose value names the held change to roll out."""
CHANGE_HELD_BACK: Final = "ChangeHeldBack"


class Edit(NamedTuple):
    """A changed field. The values appear in messages, so they must not be secret."""

    path: str
    before: str
    after: str
    effect: str

    def __str__(self) -> str:
        before, after = (escaped(value) or "unset" for value in (self.before, self.after))
        return f"{self.path}: changes from {before} to {after}: {self.effect}"


def revision_of(edits: Sequence[Edit]) -> str:
    """Identify exactly these edits, so that an annotation left from them forces no later one."""
    values = repr([(edit.path, edit.before, edit.after) for edit in edits])
    return f"ids-{content_hash({'edits': values.encode()})[:8]}"


def held_warnings(edits: Sequence[Edit], annotations: Mapping[str, str] | None = None) -> list[str]:
    """Build the admission warnings for edits that the controller holds back, unless the annotations force them.

    Admission compares with the stored object, not with the running pods, so it may take a revert for an edit.
    """
    revision = revision_of(edits)
    outcome = (
        f"unless it is a revert, the change is held back until forced with the annotation {FORCE_ROLLOUT}={revision}"
    )
    if annotations and annotations.get(FORCE_ROLLOUT) == revision:
        outcome = "the change is forced, and will be rolled out"
    return [f"{edit}; {outcome}" for edit in edits]


def held_message(service: str, edits: Sequence[Edit]) -> str:
    """Build the condition message for edits that the controller holds back."""
    return (
        f"{service} keeps the previous configuration. {'. '.join(map(str, edits))}."
        f" Revert the change, or force it with the annotation {FORCE_ROLLOUT}={revision_of(edits)}"
    )
