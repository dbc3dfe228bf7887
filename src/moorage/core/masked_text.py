"""Find the placeholders that redaction leaves, so that a copy of masked output never replaces the real values."""

import json
import re
from typing import Final

from .errors import InputError
from .meta import JsonObject
from .redaction import HIDDEN, without_secrets
from .unfilled import texts_in

_PROBLEM: Final = "has a placeholder, such as *** or <token>, that stands for hidden text"
_FIX: Final = "Write the real value, which `moorage get --show-secrets` prints"
MASKED: Final = f"{_PROBLEM}. {_FIX}"

_NAMED: Final = re.compile(r"<(?:private key|token|cephx key|\d{3,} characters|digest \w+)>")
_PROBE: Final = "Probe0For0Masked0Text"
"""Replaces the asterisks, because some patterns match only text that resembles a credential."""
_FOUND: Final = "Found0Masked0Text"


def masked_fields(obj: JsonObject) -> list[str]:
    """Return the paths of the values with a placeholder. Asterisks count only where redaction would write them."""
    text = json.dumps({name: part for name, part in obj.items() if name != "status"}, default=str)
    if HIDDEN not in text and not _NAMED.search(text):
        return []

    probed = without_secrets(json.loads(text.replace(HIDDEN, _PROBE)), mask=_mark_probe)
    is_secret = obj.get("kind") == "Secret"
    return [path for path, value in texts_in(probed) if _is_masked(path, value, in_secret=is_secret)]


def refuse_masked(obj: JsonObject) -> None:
    """Raise InputError if an object, or a patch with its kind, has a placeholder."""
    if paths := masked_fields(obj):
        raise InputError(paths[0], _PROBLEM, _FIX)


def _mark_probe(secret: str) -> str:
    """Return a marker if a secret consisted of the asterisks that the probe text stands for, or else the secret.

    A real password may contain asterisks, so they must be all that precedes a separator.
    """
    return _FOUND if re.match(rf"""{_PROBE}($|[\s,;&)}}\]"'])""", secret) else secret


def _is_masked(path: str, value: str, *, in_secret: bool) -> bool:
    if _FOUND in value:
        return True
    if in_secret:  # its values are hidden whole, and may be files with any text
        return value.strip() == _PROBE or _NAMED.fullmatch(value.strip()) is not None

    is_prose = path.endswith("description")
    return not is_prose and _NAMED.search(value) is not None
