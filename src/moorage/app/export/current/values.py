"""Look into a deployment's YAML files, and name the file and field of anything with an unexpected type."""

import re
from dataclasses import dataclass, field
from typing import Final

from moorage.core.errors import InputError
from moorage.runtime.manifests.files import Note

UNRESOLVED: Final = re.compile(r"\{[{%]|^\$ANSIBLE_VAULT")
JINJA_OPENING: Final = re.compile(r"\{(?=[{%#])")


class Rendered(str):
    """Text that is no template, even if it looks like one."""

    __slots__ = ()


def is_ansible_template(text: str) -> bool:
    return text.startswith("#jinja2:") or bool(JINJA_OPENING.search(text))


def changes_in_ansible(data: object) -> bool:
    """Whether a variable's text is not yet its value, because Ansible renders or decrypts it."""
    if not isinstance(data, str) or isinstance(data, Rendered):
        return False
    return is_ansible_template(data) or bool(UNRESOLVED.search(data))


@dataclass(frozen=True, slots=True)
class Value:
    """A value and its place. A missing value is empty.

    Args:
        unchecked: receives a note whenever a template or encrypted text is read, since only Ansible knows its value.
        template: a variable or an INI value as it is written, before its references were resolved.
    """

    data: object = field(default=None, repr=False)
    file: str = ""
    path: str = ""
    unchecked: set[Note] = field(default_factory=set)
    template: object = field(default=None, repr=False)

    @property
    def place(self) -> str:
        return f"{self.file}: {self.path}" if self.path else self.file

    @property
    def is_set(self) -> bool:
        return self.data is not None

    @property
    def is_reference(self) -> bool:
        """Whether it is written as a template. An escaped brace does not count."""
        return isinstance(self.template, str) and bool(UNRESOLVED.search(self.template.replace("{{ '{' }}", "_")))

    def get(self, *keys: str) -> Value:
        if not keys:
            return self
        return self.fields().get(keys[0], self._field(keys[0], None)).get(*keys[1:])

    def fields(self) -> dict[str, Value]:
        if isinstance(self.data, dict):
            return {key: self._field(key, data) for key, data in self.data.items()}
        self._require_unknown("a mapping")
        return {}

    def entries(self) -> list[Value]:
        if isinstance(self.data, list):
            return [Value(data, self.file, f"{self.path}[{i}]", self.unchecked) for i, data in enumerate(self.data)]
        self._require_unknown("a list")
        return []

    def text(self, default: str = "") -> str:
        if isinstance(self.data, dict | list):
            raise self._wrong_type("text")
        self.is_unresolved()
        return str(self.data) if self.is_set else default

    def is_true(self) -> bool:
        return self.text().lower() in ("true", "yes", "on", "1")

    def is_unresolved(self) -> bool:
        if isinstance(self.data, str) and not isinstance(self.data, Rendered) and UNRESOLVED.search(self.data):
            self.unchecked.add(Note(self.place, "is a template or encrypted, so check it for conflicts yourself"))
            return True
        return False

    def _field(self, key: str, data: object) -> Value:
        return Value(data, self.file, f"{self.path}.{key}" if self.path else key, self.unchecked)

    def _require_unknown(self, expected: str) -> None:
        if self.is_set and not self.is_unresolved():
            raise self._wrong_type(expected)

    def _wrong_type(self, expected: str) -> InputError:
        return InputError(self.place, f"must be {expected}", "Correct it, or leave the file out of --current")
