"""Read claims from JSON, YAML, `NAME: value` lines or `NAME=VALUE` arguments. Errors never include values."""

import json
import re
from collections.abc import Iterable
from typing import Any

import yaml

from moorage.core.errors import InputError
from moorage.runtime.manifests.files import text_of

_SHAPE = "Give a JSON object of claims, or lines such as `preferred_username: alice`"
_YAML_SYNTAX = re.compile(r"""^(---|\s*- |[^#\n]*?:[ \t]+["'\[{|>]|[^#\n]*:[ \t]*\n[ \t]+\S)""", re.MULTILINE)
"""Lists, objects and quotes, which mark a file as YAML whatever its name."""
_JSON_SCALAR = re.compile(r"true|false|null|0|-?[1-9][0-9]{0,17}")


def claims_of(path: str | None, words: Iterable[str]) -> dict[str, Any]:
    """Merge claims. Arguments override the file, and repeating a name gives it several values."""
    values_by_claim: dict[str, list[str]] = {}
    for word in words:
        name, equals, value = word.partition("=")
        if not equals or not name:
            raise InputError("--claim", f"{name or 'it'} has no value", "Write --claim NAME=VALUE")
        values_by_claim.setdefault(name, []).append(value)
    return (_file(path) if path else {}) | {name: _split(";".join(values)) for name, values in values_by_claim.items()}


def _split(text: str) -> str | list[str]:
    """Read the notation for several values. JSON and YAML have lists, so there a semicolon is part of a value."""
    return text.split(";") if ";" in text else text


def _file(path: str) -> dict[str, Any]:
    text = text_of(path).strip()
    if path.lower().endswith((".yaml", ".yml")) and not text.startswith(('{"', "{\n")):
        return _yaml(path, text)
    if text.startswith(("{", "[")):
        return parse_json(path, text)
    return _yaml(path, text) if _YAML_SYNTAX.search(text) else dict(_lines(path, text))


def _yaml(path: str, text: str) -> dict[str, Any]:
    try:
        if any(isinstance(event, yaml.AliasEvent) for event in yaml.parse(text, yaml.BaseLoader)):
            raise InputError(path, "contains a YAML alias", "Write the value out, or quote it if it starts with *")
        node = yaml.compose(text, yaml.BaseLoader)
        found = _value(node) if node else {}
    except (yaml.YAMLError, RecursionError) as error:
        mark = getattr(error, "problem_mark", None)
        raise InputError(f"{path}:{mark.line + 1}" if mark else path, "is not valid YAML", _SHAPE) from None
    if not isinstance(found, dict):
        raise InputError(path, "is YAML but not a mapping", _SHAPE)
    return _payload(found)


def _value(node: yaml.Node) -> Any:
    """Convert only the scalars that JSON spells the same way, so that `0123` and `no` stay text."""
    if isinstance(node, yaml.MappingNode):
        return {str(_value(key)): _value(item) for key, item in node.value}
    if isinstance(node, yaml.SequenceNode):
        return [_value(item) for item in node.value]
    plain = isinstance(node, yaml.ScalarNode) and not node.style
    return json.loads(node.value) if plain and _JSON_SCALAR.fullmatch(node.value) else node.value


def _payload(found: dict[str, Any]) -> dict[str, Any]:
    """Unwrap a decoded token, or the page of a test login."""
    if isinstance(found.get("claims"), dict) and "help" in found:
        return dict(found["claims"])
    if isinstance(found.get("id_token"), dict) and isinstance(userinfo := found.get("userinfo", {}), dict):
        user = {"REMOTE_USER": found["remote_user"]} if "remote_user" in found else {}
        return {**found["id_token"], **userinfo, **user}  # the order in which mod_auth_openidc sets its variables
    return found["payload"] if isinstance(found.get("payload"), dict) and "header" in found else found


def parse_json(path: str, text: str) -> dict[str, Any]:
    """Read a JSON object of claims, or the `payload` of a decoded token."""
    try:
        found = json.loads(text)
    except (ValueError, RecursionError) as error:
        place = (
            f"line {error.lineno}, column {error.colno}"
            if isinstance(error, json.JSONDecodeError)
            else "a value that is too large or deep"
        )
        raise InputError(path, f"is not valid JSON at {place}", _SHAPE) from error
    if not isinstance(found, dict):
        raise InputError(path, "is JSON but not an object", _SHAPE)
    return _payload(found)


def _lines(path: str, text: str) -> Iterable[tuple[str, str | list[str]]]:
    for number, line in enumerate(text.splitlines(), 1):
        name, colon, value = line.partition(":")
        if not line.strip() or line.lstrip().startswith("#"):
            continue
        if not colon or not name.strip():
            raise InputError(f"{path}:{number}", "is not a `NAME: value` line", _SHAPE)
        yield name.strip(), _split(value.strip())
