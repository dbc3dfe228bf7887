"""Resolve plain references to Ansible variables. Jinja never runs, and any other expression stays as it is."""

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

from .values import Rendered, changes_in_ansible

_EXPRESSION: Final = re.compile(r"\{\{((?:'\{'|[^{}])*)\}\}")
ESCAPE_DOLLARS: Final = "replace('$', '$$')"
_BUDGET: Final = 16 * 1024 * 1024
"""Characters that all references may expand to. Nested ones can double a value at each level."""
_MAX_DEPTH: Final = 20


class Variables:
    def __init__(self, declared: Mapping[str, object]) -> None:
        self._declared = declared
        self._budget = _BUDGET

    def resolve(self, data: object, chain: tuple[str, ...] = ()) -> Any:
        """Resolve the texts in a variable's value. A text that is one reference keeps that variable's type."""
        if isinstance(data, dict):
            return {key: self.resolve(item, chain) for key, item in data.items()}
        if isinstance(data, list):
            return [self.resolve(item, chain) for item in data]

        if isinstance(data, str) and changes_in_ansible(data):
            with suppress(LookupError, RecursionError):
                whole = _EXPRESSION.fullmatch(data)
                return self._sum(whole[1], chain) if whole else self._text(data, chain)
        return data

    def render(self, template: str) -> str:
        """Return `Rendered` text, or else the template."""
        try:
            return self._text(template, ())
        except LookupError:
            return template

    def _text(self, template: str, chain: tuple[str, ...]) -> Rendered:
        parts = _EXPRESSION.split(template)
        if any(changes_in_ansible(str(part)) for part in parts[::2]):
            raise LookupError

        parts[1::2] = (str(_scalar(self._sum(expression, chain))) for expression in parts[1::2])
        return Rendered("".join(parts))

    def _sum(self, expression: str, chain: tuple[str, ...]) -> object:
        terms = [self._term(term, chain) for term in expression.split("+")]
        if len(terms) == 1:
            return terms[0]
        if not all(isinstance(term, list) for term in terms):
            raise LookupError
        return [entry for term in terms for entry in term]

    def _term(self, term: str, chain: tuple[str, ...]) -> Any:
        name, *filters = map(str.strip, term.split("|"))
        if filters == ["default([])"] and name.isidentifier():
            return self._variable(name, chain) if name in self._declared else []

        value = "{" if name == "'{'" else self._variable(name, chain)
        if filters in (["to_json"], ["tojson"]):
            return Rendered(json.dumps(_scalar(value)))
        if filters == [ESCAPE_DOLLARS]:
            return Rendered(str(_scalar(value)).replace("$", "$$"))
        if filters not in ([], ["bool"]):
            raise LookupError
        return str(value).lower() in ("true", "yes", "on", "1") if filters else value

    def _variable(self, name: str, chain: tuple[str, ...]) -> object:
        if name in chain or len(chain) > _MAX_DEPTH or self._budget < 0:
            raise LookupError

        value = self.resolve(self._declared[name], (*chain, name))
        self._budget -= len(repr(value)) + 100  # so that many short references count too
        if changes_in_ansible(value):
            raise LookupError
        return value


def _scalar(value: object) -> str | int:
    if not isinstance(value, str | int):
        raise LookupError
    return value
