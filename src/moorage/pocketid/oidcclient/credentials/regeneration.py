"""Track a regeneration request so that it is fulfilled once, even across crashes (ADR 0023).

The annotation changes from `true` to `true, replacing <secret ID>`, and is removed once a different secret is stored.
Setting it to `true` again is a new request.
"""

from __future__ import annotations

from collections.abc import Mapping

from moorage.pocketid.types.oidcclient import REGENERATE
from moorage.pocketid.types.references import REPLACING

from .render import History


def is_new(annotations: Mapping[str, str]) -> bool:
    return annotations.get(REGENERATE) == "true"


def is_present(annotations: Mapping[str, str]) -> bool:
    return is_new(annotations) or annotations.get(REGENERATE, "").startswith(REPLACING)


def accepted(history: History) -> str:
    """Return the annotation value for an accepted request."""
    return f"{REPLACING}{history.mark.partition(' ')[0] or 'the stored secret'}"


def is_open(annotations: Mapping[str, str], history: History) -> bool:
    """Whether the request still needs a new secret."""
    return is_present(annotations) and (not history.mark or annotations[REGENERATE] in ("true", accepted(history)))
