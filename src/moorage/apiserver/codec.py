"""Decode request bodies, and negotiate the response format."""

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal

from moorage.apiserver.errors import bad_request, no_such_form, not_acceptable, unsupported_media_type
from moorage.core.meta import JsonObject

_PROTOBUF = "application/vnd.kubernetes.protobuf"
MEDIA_TYPES = ("application/json", "application/yaml", _PROTOBUF)
READABLE = ("application/json", "application/yaml")


class Duplicates:
    """Collects duplicate keys while parsing. JSON ones are reported by path, and YAML ones by line."""

    def __init__(self) -> None:
        self.found: dict[int, list[str]] = {}
        self.yaml_messages: list[str] = []

    def hook(self, pairs: list[tuple[str, Any]]) -> JsonObject:
        """For `json.loads(object_pairs_hook=...)`: the last value of a repeated key counts."""
        result = dict(pairs)
        if len(result) != len(pairs):
            names = [name for name, _ in pairs]
            self.found[id(result)] = [name for name in result if names.count(name) > 1]
        return result

    def problems(self, value: Any) -> list[str]:
        return [*self.yaml_messages, *(f'duplicate field "{path}"' for path in self.paths(value))]

    def paths(self, value: Any, path: str = "") -> list[str]:
        """Dotted paths of the repeated keys below `value`."""
        if not self.found:
            return []
        if isinstance(value, list):
            return [found for at, item in enumerate(value) for found in self.paths(item, f"{path}[{at}]")]
        if not isinstance(value, dict):
            return []
        prefix = f"{path}." if path else ""
        paths = [f"{prefix}{name}" for name in self.found.get(id(value), ())]
        return paths + [found for name, item in value.items() for found in self.paths(item, prefix + name)]


def _refuse_constant(text: str) -> None:
    raise ValueError(f"invalid character {text[0]!r} looking for beginning of value")


def _number(text: str) -> float | int:
    """A number with a fraction or exponent; whole ones are kept as Go prints them, without the point."""
    value = float(text)
    return int(value) if value.is_integer() and abs(value) < 1e15 else value


_SURROGATE = re.compile(r"\\(?:\\|u[dD][89abAB]..\\u[dD][c-fC-F]..|u[dD][89a-fA-F]..)")


def _paired(found: re.Match[str]) -> str:
    """Replace a lone surrogate with U+FFFD, as Go does."""
    return "\\ufffd" if len(found[0]) == 6 else found[0]


def parse_json(body: bytes, duplicates: Duplicates | None = None) -> Any:
    """Parse a JSON body. Raises ValueError."""
    try:
        text = body.decode("utf-8-sig")
        if "\\ud" in text or "\\uD" in text:
            text = _SURROGATE.sub(_paired, text)
        hook = duplicates.hook if duplicates else None
        return json.loads(text, object_pairs_hook=hook, parse_constant=_refuse_constant, parse_float=_number)
    except RecursionError as error:
        raise ValueError("exceeded max depth") from error


def decode(body: bytes, content_type: str, what: str, *, binary: bool = True) -> tuple[JsonObject, list[str]]:
    """Return the decoded object and a message for each duplicate key.

    Args:
        what: the expected kind, for messages.
        binary: whether to accept protobuf, which custom resources do not support.

    Raises:
        StatusError: 415 for an unsupported media type, or 400 if the body is not an object.
    """
    media = content_type.partition(";")[0].strip().lower() or "application/json"
    if media not in MEDIA_TYPES or (media == _PROTOBUF and not binary):
        raise unsupported_media_type(MEDIA_TYPES if binary else READABLE)
    duplicates = Duplicates()
    try:
        found = _PARSERS[media](body, duplicates)
    except ValueError as error:
        raise bad_request(_unrecognized(what, _go_message(error), body)) from error
    if found is None:
        found = {}
    if binary and isinstance(found, dict) and str(found.get("apiVersion", "")).count("/") > 1:
        why = f"unexpected GroupVersion string: {found['apiVersion']}"
        raise bad_request(_unrecognized(what, why, body))
    if not isinstance(found, dict):
        why = (
            "couldn't get version/kind; json parse error: json:"
            f" cannot unmarshal {go_type(found)} into Go value of type "
        )
        raise bad_request(_unrecognized(what, why + _TYPE_META, body))
    return found, duplicates.problems(found)


_TYPE_META = r'struct { APIVersion string "json:\"apiVersion,omitempty\""; Kind string "json:\"kind,omitempty\"" }'
_SHOWN = 30


def _unrecognized(what: str, why: str, body: bytes) -> str:
    cut = body[:_SHOWN]
    shown = "<empty>" if not body else cut.decode("utf-8", "replace") if body[:1] == b"{" else cut.hex()
    more = " ..." if len(body) > _SHOWN else ""
    return f"the object provided is unrecognized (must be of type {what}): {why} ({shown}{more})"


def _go_message(error: ValueError) -> str:
    """A parse error as Go's decoders word it."""
    if not isinstance(error, json.JSONDecodeError | UnicodeDecodeError):
        return str(error)
    return f"couldn't get version/kind; json parse error: {go_json_error(error)}"


def go_json_error(error: ValueError) -> str:
    """Word a JSON syntax error as Go does."""
    if not isinstance(error, json.JSONDecodeError):
        return str(error)
    rest = error.doc[error.pos :].lstrip()
    if not rest or error.msg.startswith("Unterminated string"):
        return "unexpected end of JSON input"
    where = "looking for beginning of value"
    if "property name" in error.msg:
        where = "looking for beginning of object key string"
    elif "delimiter" in error.msg:
        where = "after object key:value pair" if "," in error.msg else "after object key"
    elif "Extra data" in error.msg:
        where = "after top-level value"
    sign = rest[0] if rest[0].isprintable() else f"\\u{ord(rest[0]):04x}"
    return f"invalid character '{sign}' {where}"


def go_type(value: Any) -> str:
    """How Go's JSON decoder names the type of a value."""
    names = {bool: "bool", int: "number", float: "number", str: "string", list: "array", dict: "object"}
    return names.get(type(value), "null")


def _parse_yaml(body: bytes, duplicates: Duplicates) -> Any:
    from moorage.core.yamltext import Unreadable, load

    try:
        return load(body, duplicates.yaml_messages)
    except Unreadable as error:
        line = f"line {error.line}: " if error.line else ""
        raise ValueError(f"yaml: {line}{error.why}") from error


def _parse_protobuf(body: bytes, _: Duplicates) -> Any:
    from moorage.apiserver import protobuf

    return protobuf.decode(body)


_PARSERS = {"application/json": parse_json, "application/yaml": _parse_yaml, _PROTOBUF: _parse_protobuf}


@dataclass(frozen=True, slots=True)
class Form:
    """The requested response format. `listed` means PartialObjectMetadataList."""

    shape: Literal["object", "table", "partial"] = "object"
    version: str = "v1"
    media: str = "application/json"
    pretty: bool = False
    listed: bool = False

    def encode(self, value: JsonObject) -> bytes:
        from moorage.apiserver.storage.watch_cache import encode  # `moorage lint` must not load the store

        if self.media == "application/yaml":
            import yaml

            dumper = getattr(yaml, "CSafeDumper", yaml.SafeDumper)
            return yaml.dump(value, Dumper=dumper, sort_keys=True, allow_unicode=True).encode()
        if self.pretty:
            return json.dumps(value, indent=2, ensure_ascii=False).encode()
        return encode(value)


_JSON = Form()
_SHAPES: dict[str, Literal["table", "partial"]] = {
    "Table": "table",
    "PartialObjectMetadata": "partial",
    "PartialObjectMetadataList": "partial",
}


def negotiate(headers: Mapping[str, str], query: Mapping[str, str]) -> Form:
    """Choose the first supported format in the Accept header, or raise 406."""
    accept = headers.get("accept", "")
    if accept in ("", "*/*", "application/json") and "pretty" not in query:
        return _JSON
    pretty = query.get("pretty", "") in ("true", "1")
    readable = False
    for clause in (accept or "*/*").split(","):
        media, *parameters = [part.strip() for part in clause.split(";")]
        media = {"*/*": READABLE[0], "application/*": READABLE[0], "text/yaml": ""}.get(media, media)
        if media not in READABLE:
            continue
        readable = True
        requested = dict(part.split("=", 1) for part in parameters if "=" in part)
        if "as" not in requested:
            return Form("object", "v1", media, pretty)
        known = _SHAPES.get(requested["as"])
        if known and requested.get("g") == "meta.k8s.io" and requested.get("v") in ("v1", "v1beta1"):
            return Form(known, requested["v"], media, pretty, requested["as"].endswith("List"))
    raise no_such_form(MEDIA_TYPES) if readable else not_acceptable(MEDIA_TYPES)


def quoted_warnings(warnings: Sequence[str]) -> list[tuple[str, str]]:
    """Warning headers (RFC 7234) of the given texts, each once."""
    found = []
    for text in dict.fromkeys(warnings):
        clean = text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", " ")
        found.append(("Warning", f'299 - "{clean}"'))
    return found
