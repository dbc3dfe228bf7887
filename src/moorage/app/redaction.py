"""Remove secrets from objects and logs for support bundles.

Anything that looks like a secret is masked, including every inline `value`. Losing a harmless value is better than
leaking a key.
"""

from __future__ import annotations

import json
import re
from typing import Any, Final

HIDDEN: Final = "***"
REDACTED: Final = "moorage.internal/redacted"
"""Marks printed objects with hidden values, so that applying them cannot store the placeholders."""
_NAMES: Final = (
    r"passw(?:or)?d|pwd|passphrase|secret|token|credentials?|authorization|cookie|otp|verifier"
    r"|(?:private|encryption|access|secret|signing|license|api|fernet|user)[_.-]?key"
)
_SECRET_FIELD: Final = re.compile(rf"(?i)(?:{_NAMES})s?\d*$")
"""Names of fields that contain a secret. References such as `secretName` do not match."""
_INLINE_VALUE: Final = "value"
"""The alternative to `valueFrom`, in our kinds and in container environments."""
_OPTION: Final = rf"--?[\w.-]*(?:{_NAMES}|key)"
_ENDS_IN_OPTION: Final = re.compile(rf"(?i)(?:^|\s){_OPTION}$")
_ASSIGNED: Final = re.compile(
    rf"""(?ix)
    ( (?:^|(?<=[\s"'])) {_OPTION} ["']? [=\s,]\s*                               # --password x, "--password", "x"
    | [\w.-]*(?:{_NAMES}) (?!\w*(?:ref|name)s?\b) [\w.-]* ["']? \s*[=:]\s*      # password = x, "password": "x"
    | \bOIDC\w*(?:secret|passphrase) \s+                                        # a directive of Apache
    )
    ( "[^"]*"? | '[^']*'? | \{{[^}}]*\}}? | \[[^\]]*\]? | (?:(?:bearer|basic|digest|token)\s+)?\S+ )"""
)
_PEM: Final = re.compile(r"-----BEGIN [A-Z ]{0,40}PRIVATE KEY-----[\w\s+/=\\-]*")
_URL_USER: Final = re.compile(r"(\w+://[^/\s:@]*:)[^/\s]*@")
_TOKEN: Final = re.compile(r"\beyJ[\w-]+\.[\w-]+\.[\w-]*|\bgAAAA[\w-]{60,}={0,2}")
_CEPHX: Final = re.compile(r"A[Qg][A-Za-z0-9+/]{36}==|Ag[A-Za-z0-9+/]{57}=|\bQ(?:VF|Wd)[A-Za-z0-9+/]{51,}=*")
"""A cephx key of either type, or one that is encoded again as in a Secret's data."""
_PARAMETER: Final = re.compile(
    r"(?i)([?&](?:code|state|session_state|id_token_hint|samlrequest|samlresponse)=)[^&\s\"']+"
)
_LONG: Final = re.compile(r"\S{400,}")
"""A long word may be a key, and the other patterns take quadratic time on it."""
_SCHEME: Final = re.compile(r"(?i)\b(bearer|basic)\s+(?=[a-zA-Z._~+/=-]*\d)[\w.~+/=-]{8,}")


def redacted(text: str) -> str:
    """Mask passwords, private keys and tokens. JSON lines are redacted by structure."""
    return "\n".join(map(_line, _PEM.sub("<private key>", text).split("\n")))


def _line(line: str) -> str:
    if line.lstrip().startswith(("{", "[")):
        try:
            return json.dumps(without_secrets(json.loads(line)), ensure_ascii=False)
        except (ValueError, RecursionError):
            return _plain(line)
    return _plain(line)


def _plain(text: str) -> str:
    text = _LONG.sub(lambda found: f"<{len(found[0])} characters>", text)
    text = _URL_USER.sub(rf"\1{HIDDEN}@", text)
    text = _TOKEN.sub("<token>", text)
    text = _CEPHX.sub("<cephx key>", text)
    text = _PARAMETER.sub(rf"\1{HIDDEN}", text)
    text = _SCHEME.sub(rf"\1 {HIDDEN}", text)
    return _ASSIGNED.sub(rf"\1{HIDDEN}", text)


def without_secrets(node: Any, name: str = "") -> Any:
    """Redact a JSON value. `name` is the field that contains it."""
    if isinstance(node, dict):
        return {key: without_secrets(item, key) for key, item in node.items()}
    if isinstance(node, list):
        return _list(node, name)
    if isinstance(node, str) and node and name == _INLINE_VALUE:
        return HIDDEN
    if isinstance(node, str | int | float) and not isinstance(node, bool) and node != "" and _SECRET_FIELD.search(name):
        return HIDDEN
    return redacted(node) if isinstance(node, str) else node


def _list(items: list[Any], name: str) -> list[Any]:
    """Redact a list, including an item that follows an option such as `--password`."""
    found = []
    hides = False
    for item in items:
        found.append(HIDDEN if hides and isinstance(item, str) else without_secrets(item, name))
        hides = isinstance(item, str) and _ENDS_IN_OPTION.search(item) is not None
    return found
