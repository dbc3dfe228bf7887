"""Read and check a clouds.yaml or secure.yaml. Errors name the key, and never show a value."""

import json
import math
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

import yaml

from moorage.core import yamltext
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.process.files import SMALL_FILE, read_failure, read_limited

_TEXT_KEY: Final = re.compile(r"\w*(password|passcode|secret|token|name|_id|_url)|auth_type|cacert|cert|key|profile")
_SENT_AS_NONE: Final = re.compile(r"((user_|project_)?domain|project|tenant)_(id|name)")
"""openstacksdk turns an empty value of these keys into the text `None`."""
_INDENT: Final = "Indent its settings below it as `key: value`, without dashes"
_SafeLoader: Any = getattr(yaml, "CSafeLoader", yaml.SafeLoader)


class _TextLoader(_SafeLoader):  # type: ignore[misc]
    """Reads numbers, booleans and dates as they are written."""


for _tag in ("int", "float", "bool", "timestamp"):
    _TextLoader.add_constructor(f"tag:yaml.org,2002:{_tag}", _SafeLoader.construct_yaml_str)


@dataclass(frozen=True, slots=True)
class CloudsFile:
    """`content` is the file as openstacksdk reads it, and `written` has the same values as text."""

    path: str
    content: JsonObject = field(repr=False)
    written: JsonObject = field(repr=False)

    def check(self, name: str) -> None:
        """Raise InputError for the first mistake in this entry. Mistakes in other entries do no harm."""
        if name in self.content.get("clouds", ()):
            for why, fix in _faults(f"clouds.{name}", self.content["clouds"][name], self.written["clouds"][name]):
                raise InputError(self.path, why, fix)


def read(path: str) -> CloudsFile:
    content, written = _parse(path, _text_of(path))
    if content is None:
        return CloudsFile(path, {}, {})
    if not isinstance(content, dict):
        raise InputError(path, "is not a mapping", "Start the file with `clouds:`")

    for key in ("clouds", "cache", "client", "metrics"):
        if not isinstance(content.get(key, {}), dict):
            raise InputError(path, f"{key} {_not_a_mapping(content[key])}", _INDENT)
    return CloudsFile(path, content, written)


def _text_of(path: str) -> str:
    try:
        return yamltext.decode(read_limited(Path(path), SMALL_FILE))
    except UnicodeDecodeError:
        raise InputError(path, "is not UTF-8 text", "Save the file as UTF-8") from None
    except OSError as error:
        raise InputError(path, read_failure(error), "Check the path") from None


def _parse(path: str, text: str) -> tuple[Any, Any]:
    fix = "Correct the syntax there"
    try:
        if path.endswith(".json"):
            return json.loads(text), json.loads(text, parse_int=str, parse_float=str)
        yamltext.load(text, [])  # refuses deep nesting and alias bombs, but reads scalars differently
        return yaml.load(text, _SafeLoader), yaml.load(text, _TextLoader)  # noqa: S506 - both are safe loaders
    except json.JSONDecodeError as error:
        raise InputError(f"{path}:{error.lineno}", "is not valid JSON", fix) from None
    except RecursionError:
        raise InputError(path, "is nested too deeply", "Check that it is the right file") from None
    except yamltext.Unreadable as error:
        where = f"{path}:{error.line}" if error.line else path
        if re.match(r" *\t", "".join(text.splitlines()[error.line - 1 : error.line])):
            raise InputError(where, "is not valid YAML: it has a tab", "Indent with spaces") from None
        cause = re.sub(
            r"""['"].{2,}['"]""", "...", yamltext.explained(error, text).why
        )  # quoted text may be a password
        raise InputError(where, f"is not valid YAML: {cause}", fix) from None
    except yaml.YAMLError, ValueError:
        raise InputError(path, "has a value that YAML cannot read, such as an invalid date", "Quote it") from None


def _faults(path: str, settings: Any, written: Any) -> Iterator[tuple[str, str]]:
    if not isinstance(settings, dict):
        yield f"{path} {_not_a_mapping(settings)}", _INDENT
        return

    for key, value in settings.items():
        if not isinstance(key, str):
            yield f"{path} has a key that is not text", "Remove it"
        elif space := yamltext.false_space(key, prose=False):
            yield f"{path} has a key with {space}", "Replace it with a plain space"
        elif key == "auth":
            yield from _faults(f"{path}.auth", value, written[key])
        else:
            yield from _value_faults(f"{path}.{key}", key.replace("-", "_"), value, written[key])


def _value_faults(path: str, key: str, value: Any, written: Any) -> Iterator[tuple[str, str]]:
    if value is None:
        if _SENT_AS_NONE.fullmatch(key) or key == "auth_url":
            yield f"{path} is empty", "Give it a value, or remove the line"
    elif key in ("api_timeout", "timeout") and not _is_seconds(value):
        yield f"{path} is not a number of seconds", "Write it without a unit, like 30"
    elif key == "regions" and not isinstance(value, list):
        yield f"{path} is not a list", "Use region_name for a single region"
    elif _TEXT_KEY.fullmatch(key) and (type(value) not in (str, int, float) or str(value) != written):
        yield f"{path} is not read as the text that is written", "Put the value in quotes"


def _is_seconds(value: Any) -> bool:
    try:
        return 0 < float(str(value)) < math.inf
    except ValueError:
        return False


def _not_a_mapping(value: Any) -> str:
    return "is empty" if value is None else "is not a mapping"
