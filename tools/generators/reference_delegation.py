"""Generate the configuration and API reference of the delegation service."""

import inspect
import json
from collections.abc import Iterator
from typing import Any, Literal, get_args, get_origin

from moorage.delegation.api.openapi import document
from moorage.delegation.api.routes import API
from moorage.delegation.config import Address, section_models


def openapi() -> str:
    return json.dumps(document(), indent=2) + "\n"


def endpoints() -> Iterator[str]:
    yield "# Delegation endpoints\n"
    yield "The [OpenAPI document](delegation-openapi.json) has the parameters and schemas."
    yield "`token` is a token in `X-Auth-Token`; `client` is a registered service's X.509-SVID or JWT-SVID.\n"
    yield "| request | authentication | purpose |\n|---|---|---|"
    for route in API:
        purpose = (inspect.getdoc(route.handler) or "").partition("\n")[0]
        yield f"| `{route.method} {route.path}` | {route.auth} | {purpose} |"


def configuration() -> Iterator[str]:
    yield "# Delegation configuration\n"
    yield "The file is in INI format. Paths are relative to it, lists are comma-separated, and an empty value means unset. Quotes around a whole value are removed."
    yield "An option that lists no default is unset."
    for section, model in section_models().items():
        yield f"\n## [{section}]"
        if model.__doc__:
            yield f"\n{model.__doc__}"
        for name, option in model.model_fields.items():
            yield f"\n### `{name}`\n"
            yield f"{' '.join(option.description.split())}\n"
            if option.is_required():
                yield "- **Required**"
            elif default := _value(option.default):
                yield f"- Default: {default}"
            if allowed := _allowed(option):
                yield f"- Allowed: {allowed}"


def _value(value: object) -> str:
    if isinstance(value, Address):
        return f"`{value.host}:{value.port}`"
    if isinstance(value, bool):
        return f"`{value}`".lower()
    return "" if value in (None, ()) else f"`{value}`"


def _allowed(option: Any) -> str:
    if get_origin(option.annotation) is Literal:
        return ", ".join(map(_value, get_args(option.annotation)))
    bounds = {"gt": "above", "ge": "at least", "le": "at most"}
    return ", ".join(
        f"{word} {getattr(rule, name)}"
        for rule in option.metadata
        for name, word in bounds.items()
        if hasattr(rule, name)
    )
