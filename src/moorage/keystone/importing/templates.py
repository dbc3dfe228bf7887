"""Recognize template syntax in files that a deployment tool has not rendered yet."""

import re
from typing import Any, Final

from moorage.core.errors import InputError
from moorage.core.unfilled import placeholder

from .conf_file import Settings

_DELIMITERS: Final = (("{{", "}}"), ("{%", "%}"), ("{#", "#}"), ("<%", "%>"))
"""Those of Jinja, Go templates and ERB."""
_STRUCTURE: Final = re.compile(r"[ \t]*(\{[{%#]|<%)")
_FIX: Final = "Import the rendered file from a Keystone host"
_LITERAL: Final = "add --literal if this is the real value"


def is_template(text: str) -> bool:
    return any(closing in text.partition(opening)[2] for opening, closing in _DELIMITERS)


def refuse_statements(file: str, text: str) -> None:
    """Raise InputError for a line that starts with template syntax.

    Such a line can add or remove any option, so no placeholder can stand for it.
    """
    for number, line in enumerate(text.split("\n"), 1):
        if _STRUCTURE.match(line):
            raise InputError(f"{file}:{number}", "this line is template syntax", _FIX)


def refuse_driver(file: str, settings: Settings) -> None:
    driver = settings.get(("identity", "driver"))
    if driver is not None and is_template(driver.value):
        raise InputError(driver.place(file), "[identity] driver looks like a template", _FIX)


def without_templates(value: Any, path: str, left_out: list[str]) -> Any:
    """Replace each template in a JSON value with a placeholder, and report its path but not its text."""
    if isinstance(value, dict):
        return {key: without_templates(item, f"{path}.{key}".lstrip("."), left_out) for key, item in value.items()}
    if isinstance(value, list):
        return [without_templates(item, f"{path}[{index}]", left_out) for index, item in enumerate(value)]
    if isinstance(value, str) and is_template(value):
        left_out.append(f"{path} looks like a template. {_FIX}, fill in the placeholder, or {_LITERAL}")
        return placeholder(f"the rendered value of {path}")
    return value
