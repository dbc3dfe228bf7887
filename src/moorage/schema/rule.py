"""Declarations of CEL validation rules and printer columns for CRDs."""

from typing import Literal, NamedTuple

from moorage.core.meta import JsonObject

ColumnType = Literal["string", "integer", "number", "boolean", "date"]


class Rule(NamedTuple):
    """One `x-kubernetes-validations` entry.

    Attributes:
        expression: CEL over `self`, and optionally `oldSelf`, that must be true.
        message: the error message.
        field_path: the field to report, relative to this node, such as `.name`.
    """

    expression: str
    message: str = ""
    field_path: str = ""

    def to_wire(self) -> JsonObject:
        wire: JsonObject = {"rule": self.expression}
        if self.message:
            wire["message"] = self.message
        if self.field_path:
            wire["fieldPath"] = self.field_path
        return wire


class Column(NamedTuple):
    """A printer column. A priority above 0 shows it only with `-o wide`."""

    name: str
    type: ColumnType
    json_path: str
    priority: int = 0

    def to_wire(self) -> JsonObject:
        wire: JsonObject = {"name": self.name, "type": self.type, "jsonPath": self.json_path}
        if self.priority:
            wire["priority"] = self.priority
        return wire
