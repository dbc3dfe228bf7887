"""A person's request for a new secret, which is followed once however often its pass is cut short.

    true  ->  true, replacing <id of the stored secret>  ->  another one is stored  ->  the annotation is removed

Enters: annotations of the resource, the history of its Secret. Leaves: how far the request has come. Pure. Whoever writes `true` again
meanwhile has asked anew. Source: seed 004, Regenerating the Client Secret; ADR 0023.
"""

from __future__ import annotations

from collections.abc import Mapping

from moorage.pocketid.types.oidcclient import REGENERATE
from moorage.pocketid.types.references import REPLACING

from .render import History


def is_new(annotations: Mapping[str, str]) -> bool:
    """Whether there is one that no pass has accepted yet."""
    return annotations.get(REGENERATE) == "true"


def is_present(annotations: Mapping[str, str]) -> bool:
    """Whether there is one, followed or not."""
    return is_new(annotations) or annotations.get(REGENERATE, "").startswith(REPLACING)


def accepted(history: History) -> str:
    """What the annotation says while the secret that is stored now is being replaced."""
    return f"{REPLACING}{history.mark.partition(' ')[0] or 'the stored secret'}"


def is_open(annotations: Mapping[str, str], history: History) -> bool:
    """Whether a secret is still to be made for it; every one that we store has a mark."""
    return is_present(annotations) and (not history.mark or annotations[REGENERATE] in ("true", accepted(history)))
