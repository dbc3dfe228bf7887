"""Describe a change that is held back, and edits that give users new IDs or strand data."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from .digest import content_hash
from .invisible import escaped

FORCE_ROLLOUT: Final = "moorage.internal/force-rollout"
"""Annotation whose value names the held change to roll out."""
CHANGE_HELD_BACK: Final = "ChangeHeldBack"
ID_REVISION_PREFIX: Final = "ids-"
REVISION_SEPARATOR: Final = "_"
_UNTESTED: Final = ("UnsafeEdit", "AdoptionDiffers", "TestInconclusive")
"""Causes that do not come from a failed test."""


class HeldChange(NamedTuple):
    """A change that is not rolled out, as `status.heldChange` reports it.

    Args:
        cause: one CamelCase word.
        revision: the value of the annotation that forces the change; empty if it cannot be forced.
        fields: the paths of the fields to check.
        in_effect: the running values by field path, where admission must recognize a revert. Never secret.
        rejects: identifies the settings that failed a test. Unlike a revision, it ignores edits of other fields.
        objections: the separate causes, if there are several.
        also_forced_by: other revisions that force it too, because the annotation has room for only one decision.
        needs_job: a force only reaches a Job, so the objection stays in the status until that Job has passed.
    """

    cause: str
    revision: str
    message: str
    fields: tuple[str, ...] = ()
    in_effect: Mapping[str, str] | None = None
    rejects: str = ""
    objections: tuple[HeldChange, ...] = ()
    also_forced_by: tuple[str, ...] = ()
    needs_job: bool = False

    @property
    def each(self) -> tuple[HeldChange, ...]:
        return self.objections or (self,)

    def advice(self, how_to_force: str) -> list[str]:
        """Return the sentences that follow `message`. Only these mention forcing, so that it comes once and last."""
        fields = [f"the Secret in {path}" if _names_secret(path) else path for path in self.fields]
        steps = [f"Check {', '.join(fields)}"] if fields else []

        if self.revision and not any(map(_is_mistake, self.each)):
            steps.append(f"To roll out the change anyway, {how_to_force}")
        return steps

    def to_wire(self) -> dict[str, Any]:
        wire = {
            "cause": self.cause,
            "message": self.message,
            "fields": list(self.fields),
            "revision": self.revision,
            "inEffect": dict(self.in_effect or {}),
            "objections": [item.to_wire() for item in self.objections],
        }
        return {name: value for name, value in wire.items() if value}


def _is_mistake(held: HeldChange) -> bool:
    """Whether a held change is probably a mistake that should be fixed instead of forced.

    Forcing a refused password or a misspelt group is possible, but would only lock users out.
    """
    is_about_secrets = bool(held.fields) and all(map(_names_secret, held.fields))
    return held.cause == "SuspectedTypo" or (is_about_secrets and held.cause not in _UNTESTED)


def _names_secret(path: str) -> bool:
    return path.lower().endswith("secretref")


def combined(changes: Iterable[HeldChange | None]) -> HeldChange | None:
    """Join all objections to an edit. The first gives the cause, and the revision forces each that can be forced."""
    distinct = {(item.cause, item.message): item for change in changes if change for item in change.each}
    objections = tuple(distinct.values())
    if len(objections) < 2:
        return next(iter(objections), None)

    first = objections[0]
    return HeldChange(
        cause=first.cause,
        revision=joined_revision(*(item.revision for item in objections)) if first.revision else "",
        message=". Also: ".join(item.message for item in objections),
        fields=tuple(dict.fromkeys(path for item in objections for path in item.fields)),
        in_effect={path: value for item in objections for path, value in (item.in_effect or {}).items()},
        objections=objections,
    )


def joined_revision(*revisions: str) -> str:
    return REVISION_SEPARATOR.join(dict.fromkeys(filter(None, revisions)))


def held_change_of(obj: Mapping[str, Any]) -> HeldChange | None:
    stored = (obj.get("status") or {}).get("heldChange")
    return _from_wire(stored) if stored else None


def _from_wire(stored: Mapping[str, Any]) -> HeldChange:
    return HeldChange(
        cause=stored["cause"],
        revision=stored.get("revision", ""),
        message=stored["message"],
        fields=tuple(stored.get("fields", ())),
        in_effect=stored.get("inEffect"),
        objections=tuple(map(_from_wire, stored.get("objections", ()))),
    )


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


def held_message(service: str, edits: Sequence[Edit]) -> str:
    """Build the condition message for edits that the controller holds back."""
    return f"{service} keeps the previous configuration. {'. '.join(map(str, edits))}. Revert the change"


def held_edits(service: str, edits: Sequence[Edit]) -> HeldChange:
    fields = tuple(dict.fromkeys(edit.path for edit in edits))
    return HeldChange("UnsafeEdit", revision_of(edits), held_message(service, edits), fields)
