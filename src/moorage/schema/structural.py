"""Prune, default and validate objects with a compiled structural schema. CEL is loaded only when a rule runs."""

from collections.abc import Mapping
from typing import Final

from moorage.core.meta import JsonObject

from .defaulting import apply_defaults
from .embedded import check_embedded, has_embedded
from .fielderror import ErrorType, FieldError, invalid
from .listtypes import check_lists, has_lists
from .node import MISSING, Compiler, Node, has_rules
from .prune import unknown_fields
from .validate import Findings, validate
from .validation_result import Verdict

_NO_DEFINITIONS: Final[Mapping[str, JsonObject]] = {}


class Structural:
    """A compiled schema. Immutable and thread-safe."""

    def __init__(self, root: Node) -> None:
        self.root = root

    @classmethod
    def compile(cls, schema: JsonObject, definitions: Mapping[str, JsonObject] = _NO_DEFINITIONS) -> Structural:
        """Compile a schema, resolving each `$ref` in `definitions` by its last path segment. Raises KeyError."""
        return cls.by(Compiler(definitions), schema)

    @classmethod
    def by(cls, compiler: Compiler, schema: JsonObject) -> Structural:
        """Compile a schema with a compiler that several schemas share."""
        return cls(compiler.compile(schema))

    def prune(self, obj: JsonObject) -> list[str]:
        """Remove unknown fields in place, and return their paths."""
        return unknown_fields(self.root, obj, drop=True)

    def unknown(self, obj: JsonObject) -> list[str]:
        """Return the paths of unknown fields."""
        return unknown_fields(self.root, obj, drop=False)

    def default(self, obj: JsonObject) -> None:
        """Fill in defaults and drop nulls of fields that are not nullable, in place."""
        apply_defaults(self.root, obj, resource=True)

    def validate(self, obj: JsonObject, old: JsonObject | None = None) -> Verdict:
        """Check types, bounds, formats, enums and list types. Unchanged values are allowed (ratcheting).

        Args:
            obj: the new object, pruned and defaulted.
            old: the stored object on an update.
        """
        found = Findings()
        validate(self.root, obj, MISSING if old is None else old, None, found)
        if has_embedded(self.root):
            check_embedded(self.root, obj, None, found.errors)
        found.errors += self._list_errors(obj, old)
        return Verdict(tuple(found.errors), kept=tuple(found.ratcheted))

    def duplicates(self, obj: JsonObject) -> list[FieldError]:
        """Report the repeated items of sets and keyed lists. `validate` includes this check."""
        return self._list_errors(obj, None)

    def _list_errors(self, obj: JsonObject, old: JsonObject | None) -> list[FieldError]:
        if not has_lists(self.root):
            return []
        out: list[FieldError] = []
        check_lists(self.root, obj, None, out)
        if out and old is not None:
            stored: list[FieldError] = []
            check_lists(self.root, old, None, stored)
            return [] if stored else out
        return out

    @property
    def has_rules(self) -> bool:
        return has_rules(self.root)

    def validate_rules(self, obj: JsonObject, old: JsonObject | None = None) -> Verdict:
        """Run the CEL rules. Transition rules need `old`."""
        if not self.has_rules:
            return Verdict()
        from .cel.evaluation import check_rules

        return check_rules(self.root, obj, old)


_BLOCKING: Final = frozenset(
    {ErrorType.REQUIRED, ErrorType.NOT_SUPPORTED, ErrorType.TOO_LONG, ErrorType.TOO_MANY, ErrorType.TYPE_INVALID}
)
_UNCHECKED: Final = (
    "some validation rules were not checked because the object was invalid; "
    "correct the existing errors to complete validation"
)


def blocks_rules(structure: Verdict) -> bool:
    """Whether an object's structure is too broken to evaluate CEL rules on it."""
    return any(error.type in _BLOCKING for error in structure.errors)


def check(structural: Structural, obj: JsonObject, old: JsonObject | None = None) -> Verdict:
    """Validate a pruned and defaulted object. As in kube-apiserver, some structural errors skip the CEL rules."""
    found = structural.validate(obj, old)
    if not structural.has_rules:
        return found
    if blocks_rules(found):
        return Verdict((*found.errors, invalid("", None, _UNCHECKED)), found.warnings, found.kept)
    return found + structural.validate_rules(obj, old)
