"""Validate raw JSON against Keystone's attribute mapping schema 1.0, 2.0 or 3.0.

Tests compare this with Keystone's validator.
"""

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from moorage.keystone.mapping.rules import LISTS, PROJECTS_JSON

_Check = Callable[[Any, str], Iterator[str]]


def fault(rules: Any, *, schema_2: bool = False, schema_3: bool = False) -> str:
    """Return the first error with its path, or "" if the rules are valid."""
    projects = {"projects": _list(_PROJECT_2 if schema_2 or schema_3 else _PROJECT)}
    if schema_3:
        projects[PROJECTS_JSON] = _text
    return next(_list(_rule(projects), least=1)(rules, "rules"), "")


def projects_fault(projects: Any) -> str:
    """Return the first fault in the value of the claim that `projects_json` refers to, or ""."""
    return next(_list(_PROJECT_2)(projects, "projects"), "")


def _text(value: Any, path: str) -> Iterator[str]:
    if not isinstance(value, str):
        yield f"{path} is not text"


def _list(check: _Check, least: int = 0) -> _Check:
    def checked(value: Any, path: str) -> Iterator[str]:
        if not isinstance(value, list):
            yield f"{path} is not a list"
        elif len(value) < least:
            yield f"{path} is empty"
        else:
            for index, item in enumerate(value):
                yield from check(item, f"{path}[{index}]")

    return checked


def _object(fields: Mapping[str, _Check], *required: str) -> _Check:
    def checked(value: Any, path: str) -> Iterator[str]:
        if not isinstance(value, dict):
            yield f"{path} is not an object"
            return
        for name in required:
            if name not in value:
                yield f"{path}.{name} is missing"
        for name, item in value.items():
            if name not in fields:
                yield f"{path} has no field {name}"
            else:
                yield from fields[name](item, f"{path}.{name}")

    return checked


def _user_type(value: Any, path: str) -> Iterator[str]:
    if value not in ("ephemeral", "local"):
        yield f"{path} is neither ephemeral nor local"


def _boolean(value: Any, path: str) -> Iterator[str]:
    if not isinstance(value, bool):
        yield f"{path} is neither true nor false"


def _anything(_value: Any, _path: str) -> Iterator[str]:
    return iter(())


def _group(value: Any, path: str) -> Iterator[str]:
    by_id = isinstance(value, dict) and "id" in value
    yield from (_GROUP_BY_ID if by_id else _GROUP_BY_NAME)(value, path)


def _remote(value: Any, path: str) -> Iterator[str]:
    yield from _REMOTE(value, path)
    if isinstance(value, dict):
        filled = [name for name in LISTS if name in value]
        if len(filled) > 1:
            yield f"{path} has more than one of {', '.join(LISTS)}"
        if "regex" in value and not filled:
            yield f"{path}.regex is set without a list"


_DOMAIN: Final = _object({"id": _text, "name": _text})
_GROUP_BY_ID: Final = _object({"id": _text}, "id")
_GROUP_BY_NAME: Final = _object({"name": _text, "domain": _DOMAIN}, "name", "domain")
_USER: Final = _object({"id": _text, "name": _text, "email": _text, "domain": _DOMAIN, "type": _user_type})
_ROLE: Final = _object({"name": _text}, "name")
_PROJECT: Final = _object({"name": _text, "roles": _list(_ROLE)}, "name", "roles")
_PROJECT_2: Final = _object({"name": _text, "roles": _list(_ROLE), "domain": _DOMAIN}, "name", "roles")
_REMOTE: Final = _object({"type": _text, "regex": _boolean, **dict.fromkeys(LISTS, _list(_anything))}, "type")


def _rule(projects: Mapping[str, _Check]) -> _Check:
    local = _object(
        {
            "user": _USER,
            "group": _group,
            "groups": _text,
            "group_ids": _text,
            "domain": _DOMAIN,
            **projects,
        }
    )
    return _object({"local": _list(local), "remote": _list(_remote, least=1)}, "local", "remote")
