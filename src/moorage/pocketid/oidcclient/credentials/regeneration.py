"""Track a regeneration request so that it is fulfilled once, even across crashes (ADR 0023).

`REGENERATE` changes from `true` to `true, replacing <secret ID>`, and is removed once a different secret is stored.
Setting it to `true` again is a new request.

`ROTATE` is never edited. Its value is recorded in the credentials Secret, in the same write as the new secret.
"""

from collections.abc import Mapping
from typing import Final

from moorage.pocketid.types.oidcclient import REGENERATE, ROTATE
from moorage.pocketid.types.references import REPLACING

from .render import History
from .state import Mode

_IGNORED_BECAUSE: Final = {
    Mode.DECLARED: "clientSecretRef declares the client secret",
    Mode.INITIAL_ONLY: "secret.storeClientSecret is false; set it to true first",
    Mode.OFF: "secret.enabled is false",
    Mode.NONE: "a public client has no client secret",
}


def is_new(annotations: Mapping[str, str]) -> bool:
    return annotations.get(REGENERATE) == "true"


def is_present(annotations: Mapping[str, str]) -> bool:
    return is_new(annotations) or annotations.get(REGENERATE, "").startswith(REPLACING)


def accepted(history: History) -> str:
    """Return the annotation value for an accepted request."""
    return f"{REPLACING}{history.fingerprint.secret_id or 'the stored secret'}"


def is_open(annotations: Mapping[str, str], history: History) -> bool:
    """Whether a request still needs a new secret."""
    request = annotations.get(ROTATE)
    if request and request != history.rotated_for:
        return True

    return is_present(annotations) and (
        not history.fingerprint or annotations[REGENERATE] in ("true", accepted(history))
    )


def ignored_request(mode: Mode) -> str | None:
    """Explain why a request has no effect in this mode."""
    return _IGNORED_BECAUSE.get(mode)
