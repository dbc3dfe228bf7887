"""Decide what is secret, and hide it in objects, files and text.

In objects and files, anything that looks like a secret is hidden, including every inline `value`. Losing a harmless
value is better than leaking a key. Messages and live logs must stay readable, so they lose only clear credentials.
"""

import json
import re
from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache
from typing import Any, Final, NamedTuple

from .meta import JsonObject

HIDDEN: Final = "***"
REDACTED: Final = "moorage.internal/redacted"
"""Marks printed objects with hidden values, so that applying them cannot store the placeholders."""

type Mask = Callable[[str], str] | None
"""Returns the text to show in place of a secret. None shows a fixed placeholder."""


class _Rule(NamedTuple):
    """A pattern whose only group is the secret. It is compiled on first use, to keep commands quick to start."""

    pattern: str
    placeholder: str = HIDDEN
    needs: str = ""
    """Text that every match contains. Looking for it first spares most log lines a slow pattern."""


class _Span(NamedTuple):
    start: int
    end: int
    placeholder: str


_WORDS: Final = (
    r"passw(?:or)?d|pwd|passphrase|passcode|secret|token|credentials?|authorization|cookie|otp|verifier"
    r"|(?:\b|_|bind|root|admin|user)(?:pw|psk)\b"
    r"|(?:private|encryption|access|secret|signing|license|api|fernet|user|fixed|hmac|customer|swift)[_.-]?key"
)
_NAME_END: Final = (
    rf"(?:(?:{_WORDS})s?\d*(?:_value|_hash)?|(?:secret|token)_id|(?:\b|_)pass|_jwt|transport_url|connection)"
)
"""The end of a name whose value is secret. References such as `secretName` do not match."""
_INLINE_VALUE: Final = "value"
"""The alternative to `valueFrom`, in our kinds and in container environments."""
_SECRET_FILES: Final = (".client", ".digest", "sp-key.pem", "keyring", ".secret", ".secret.conf", ".secret.pem")

_FLAG: Final = rf"--?[\w.-]*(?:{_WORDS}|key)"
_QUOTED: Final = r""" "(?:\\.|[^"\\])*"? | '(?:\\.|[^'\\])*'? """
_SCHEME: Final = r"(?:bearer|basic|digest|token)\s+"

_PEM: Final = _Rule(
    r"(-----BEGIN [A-Z ]{0,40}PRIVATE KEY-----(?:[\w\s+/=\\:,]|-(?!-))*(?:-+END [A-Z ]+-+)?)",
    "<private key>",
    needs="-----BEGIN",
)
_CREDENTIALS: Final = (
    _Rule(rf"(?i){_NAME_END} += +(?!(?:true|false)\b)(.+)", needs=" = "),  # an INI option, whose value may have spaces
    _Rule(rf"(?ix){_NAME_END} = (?!(?:true|false)\b) ({_QUOTED}|\S+)", needs="="),
    _Rule(rf"""(?i)(?:{_WORDS})": ?"((?:\\.|[^"\\])+)""", needs='":'),
    _Rule(rf"""(?i)(?:{_WORDS})': ?'((?:\\.|[^'\\])+)""", needs="':"),
    _Rule(r"(?i)\bOIDC\w*(?:secret|passphrase|password)[ \t]+(.+)"),  # a directive of Apache
    _Rule(r"://(?!USER:PASSWORD@)[^/\s:]*:([^/\s]*)@", needs="@"),  # but not the form that an error asks for
    # A password with a slash, unlike a port and a path.
    _Rule(r"""://(?!USER:PASSWORD@)[^/\s:\["]*:(?!\d+[/,"'])([^\s"]{1,256})@""", needs="@"),
    _Rule(r"(?<![\w-])(eyJ[\w-]+\.[\w-]+\.[\w-]*)", "<token>", needs="eyJ"),
    _Rule(r"\b(gAAAA[\w-]{60,}={0,2})", "<token>", needs="gAAAA"),
    # A cephx key of either type, or one that is encoded again as in a Secret's data.
    _Rule(r"(A[Qg][A-Za-z0-9+/]{36}==|Ag[A-Za-z0-9+/]{57}=|\bQ(?:VF|Wd)[A-Za-z0-9+/]{51,}=*)", "<cephx key>"),
    _Rule(rf"(?i)\bauthorization: *{_SCHEME}(\S+)", needs=":"),
    _Rule(r"(?i)\b(?:bearer|basic)\s+(?=[a-z._~+/=-]*[\d=]|\S{16})([\w.~+/=-]{8,})"),
)
_SUSPECTS: Final = (
    *_CREDENTIALS,
    _Rule(r"(?i)[?&](?:code|state|session_state|id_token_hint|samlrequest|samlresponse)=([^&\s\"']+)"),
    _Rule(
        rf"""(?ix)
        (?: (?:^|(?<=[\s"'])) {_FLAG} ["']? [=\s,]\s*                       # --password x, "--password", "x"
        | (?!pwdAccountLockedTime\b)                                        # an attribute in LDAP filters
          (?:{_WORDS}) (?!\w*(?:ref|name)s?\b) [\w.-]* ["']? \s*[=:]\s*     # password: x, password_of_admin = x
        )
        ( {_QUOTED} | \{{[^}}]*\}}? | \[[^\]]*\]? | (?:{_SCHEME})?\S+ )"""
    ),
)
_LONG: Final = _Rule(r"(\S{400,})", "<{length} characters>")
"""A long word may be a key."""


@lru_cache(maxsize=1024)
def is_secret_name(name: str) -> bool:
    """Whether a field, option or directive has a secret value. A policy rule, such as `identity:get_token`, has not."""
    return ":" not in name and re.search(rf"(?i){_NAME_END}$", name) is not None


def holds_secret(name: str, value: str) -> bool:
    """Whether an option's value is a secret, or contains one."""
    return _is_secret(name, value) or any(_spans(value, (_PEM,))) or any(_suspects(value))


def quotable(name: str, value: str) -> str:
    """An option's value as an error may quote it."""
    return HIDDEN if is_secret_name(name) else value


def without_credentials(message: str) -> str:
    """Hide the clear credentials in a message or a log line."""
    return _replaced(message, _spans(message, (_PEM, *_CREDENTIALS)), None)


def redacted(text: str, mask: Mask = None) -> str:
    """Hide whatever looks like a secret. JSON lines are redacted by structure."""
    return "\n".join(_line(line, mask) for line in _lines(text, mask))


def redacted_file(name: str, text: str, mask: Mask = None) -> str:
    """Redact a rendered file. An INI option is treated like the field of the resource that declares it."""
    if name.endswith(_SECRET_FILES):
        return f"{_hidden(text, mask)}\n"

    shown = []
    for line in _lines(text, mask):
        if option := re.fullmatch(r"([\w.-]+) = (.*)", line):
            shown.append(f"{option[1]} = {without_secrets(option[2], option[1], mask)}")
        else:
            shown.append(_line(line, mask))

    return "\n".join(shown)


def redacted_object(obj: JsonObject, mask: Mask = None) -> JsonObject:
    """Redact a Kubernetes object in its stored form, except for the metadata that identifies it."""
    meta = dict(obj["metadata"])
    if (obj["apiVersion"], obj["kind"]) != ("v1", "Secret"):
        if "annotations" in meta:
            meta["annotations"] = without_secrets(meta["annotations"], mask=mask)
        return {**without_secrets(obj, mask=mask), "metadata": meta}

    # Tools copy a Secret's current and earlier values into annotations, some of them compressed.
    secret = {**obj, "metadata": meta}
    for parent, field in ((meta, "annotations"), (secret, "data")):
        if parent.get(field):
            parent[field] = {key: _hidden(str(value), mask) for key, value in parent[field].items()}

    return secret


def without_secrets(node: Any, name: str = "", mask: Mask = None) -> Any:
    """Redact a JSON value. `name` is the field that contains it."""
    if isinstance(node, dict):
        return {key: without_secrets(item, key, mask) for key, item in node.items()}
    if isinstance(node, list):
        return _list(node, name, mask)
    if isinstance(node, str) and node and name == _INLINE_VALUE:
        return _hidden(node, mask)
    if isinstance(node, str | int | float) and _is_secret(name, str(node)):
        return _hidden(str(node), mask)
    return redacted(node, mask) if isinstance(node, str) else node


def _is_secret(name: str, value: str) -> bool:
    return is_secret_name(name) and value.lower() not in ("", "true", "false")


def _list(items: list[Any], name: str, mask: Mask) -> list[Any]:
    """Redact a list, including an item that follows a flag such as `--password`."""
    found = []
    hides = False
    for item in items:
        found.append(_hidden(item, mask) if hides and isinstance(item, str) else without_secrets(item, name, mask))
        hides = isinstance(item, str) and re.search(rf"(?i)(?:^|\s){_FLAG}$", item) is not None
    return found


def _lines(text: str, mask: Mask) -> list[str]:
    """Split the text after hiding its private keys, which span lines."""
    return _replaced(text, _spans(text, (_PEM,)), mask).split("\n")


def _line(line: str, mask: Mask) -> str:
    if line.lstrip().startswith(("{", "[")):
        try:
            return json.dumps(without_secrets(json.loads(line), mask=mask), ensure_ascii=False)
        except ValueError, RecursionError:
            return _plain(line, mask)
    return _plain(line, mask)


def _plain(line: str, mask: Mask) -> str:
    return _replaced(line, (*_spans(line, (_LONG,)), *_suspects(line)), mask)


def _suspects(text: str) -> Iterator[_Span]:
    """Skip the content of long words, on which the patterns take quadratic time."""
    return _spans(re.sub(_LONG.pattern, lambda word: "*" * len(word[0]), text), _SUSPECTS)


def _spans(text: str, rules: Iterable[_Rule]) -> Iterator[_Span]:
    for rule in rules:
        if rule.needs not in text:
            continue

        for found in re.finditer(rule.pattern, text):
            yield _Span(*found.span(1), rule.placeholder.format(length=len(found[1])))


def _replaced(text: str, spans: Iterable[_Span], mask: Mask) -> str:
    """Replace overlapping secrets as one, so that no part of either is left."""
    merged: list[_Span] = []
    for span in sorted(spans):
        if merged and span.start <= merged[-1].end:
            merged[-1] = merged[-1]._replace(end=max(merged[-1].end, span.end))
        else:
            merged.append(span)

    parts = []
    position = 0
    for start, end, placeholder in merged:
        parts += [text[position:start], _hidden(text[start:end], mask, placeholder)]
        position = end

    return "".join(parts) + text[position:]


def _hidden(secret: str, mask: Mask, placeholder: str = HIDDEN) -> str:
    return mask(secret) if mask else placeholder
