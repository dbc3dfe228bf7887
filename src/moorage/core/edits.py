"""Describe a change that is held back, edits that give users new IDs or strand data, and how to force them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

from .digest import content_hash
from .invisible import escaped

FORCE_ROLLOUT: Final = "moorage.internal/force-rollout"
"""Annotation whose value names the held change to roll out."""
CHANGE_HELD_BACK: Final = "ChangeHeldBack"
ID_REVISION_PREFIX: Final = "ids-"


class HeldChange(NamedTuple):
    """A change that is not rolled out, as `status.heldChange` reports it.

    Args:
        cause: one CamelCase word.
        revision: the value of the annotation that forces the change; empty if it cannot be forced.
        fields: the paths of the fields to check.
        in_effect: the running values by field path, where admission must recognize a revert. Never secret.
    """

    cause: str
    revision: str
    message: str
    fields: tuple[str, ...] = ()
    in_effect: Mapping[str, str] | None = None

    def to_wire(self) -> dict[str, Any]:
        wire = {
            "cause": self.cause,
            "message": self.message,
            "fields": list(self.fields),
            "revision": self.revision,
            "inEffect": dict(self.in_effect or {}),
        }
        return {name: value for name, value in wire.items() if value}


def held_change_of(obj: Mapping[str, Any]) -> HeldChange | None:
    stored = (obj.get("status") or {}).get("heldChange")
    if not stored:
        return None

    fields = tuple(stored.get("fields", ()))
    return HeldChange(stored["cause"], stored.get("revision", ""), stored["message"], fields, stored.get("inEffect"))


def is_forced(annotations: Mapping[str, str] | None, *revisions: str, accepts_true: bool = False) -> bool:
    """Whether the annotation forces the change that one of `revisions` identifies.

    The value `true` names no change, so it would go on forcing later mistakes. It always forces LDAP settings that
    fail their probe, and forces an edit of a backend's IDs once. No other hold accepts it.
    """
    value = (annotations or {}).get(FORCE_ROLLOUT)
    if value == "true":
        return accepts_true
    return bool(value) and value in revisions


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
    return f"{ID_REVISION_PREFIX}{content_hash({'edits': values.encode()})[:8]}"


def held_warnings(edits: Sequence[Edit], annotations: Mapping[str, str] | None = None) -> list[str]:
    """Build the admission warnings for edits that the controller holds back, unless the annotations force them.

    Admission compares with the stored object, not with the running pods, so it may take a revert for an edit.
    """
    revision = revision_of(edits)
    outcome = (
        f"unless it is a revert, the change is held back until forced with the annotation {FORCE_ROLLOUT}={revision}"
    )
    if is_forced(annotations, revision):
        outcome = "the change is forced, and will be rolled out"
    return [f"{edit}; {outcome}" for edit in edits]


def held_message(service: str, edits: Sequence[Edit]) -> str:
    """Build the condition message for edits that the controller holds back."""
    return (
        f"{service} keeps the previous configuration. {'. '.join(map(str, edits))}."
        f" Revert the change, or force it with the annotation {FORCE_ROLLOUT}={revision_of(edits)}"
    )


def held_edits(service: str, edits: Sequence[Edit]) -> HeldChange:
    fields = tuple(dict.fromkeys(edit.path for edit in edits))
    return HeldChange("UnsafeEdit", revision_of(edits), held_message(service, edits), fields)
