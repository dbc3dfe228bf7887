"""Admission types: the request (Review), the result (Verdict) and a kind's hooks (Admission)."""

import re
from collections.abc import Callable, Hashable, Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal, NamedTuple

from moorage.core.masked_text import MASKED, masked_fields
from moorage.core.meta import JsonObject, ResourceType

from .error_limit import limit_similar
from .fielderror import ErrorType, FieldError, forbidden
from .kind import Kind
from .validation_result import Verdict as Verdict

type Finding = FieldError | str
"""A FieldError rejects the object, and a string is a warning."""


class BlockedHostWarning(str):
    """A warning that an operator omits if its allowed networks contain `host`."""

    __slots__ = ("host",)
    host: str


class LateRefusal(str):
    """A warning about a value that the controller refuses unless another resource permits it.

    A GitOps tool tests a whole commit before it applies that other resource, so admission must let the value pass.
    `lint` sees both, and prints an error.
    """

    __slots__ = ()


class Remark(str):
    """A warning about an edit that says what it means, such as a removal of access.

    Kubernetes has only warnings. `lint` prints a remark as a note, so that the edit passes `--strict`.
    """

    __slots__ = ()


def verdict(errors: Iterable[FieldError] = (), warnings: Iterable[str] = ()) -> Verdict:
    return Verdict(tuple(errors), tuple(warnings))


def to_verdict(findings: Iterable[Finding]) -> Verdict:
    found = list(findings)
    return verdict(
        (item for item in found if isinstance(item, FieldError)), (item for item in found if isinstance(item, str))
    )


class Review(NamedTuple):
    """An admission request.

    Attributes:
        object: the new object, after defaulting.
        old: the stored object on UPDATE.
        siblings: other objects of the kind in the namespace, possibly narrowed by `Admission.meets`.
        now: the current time, with a time zone.
        parent: the object that `Admission.parent` refers to, if it is known.
    """

    operation: Literal["CREATE", "UPDATE"]
    object: JsonObject
    old: JsonObject | None
    siblings: tuple[JsonObject, ...]
    now: datetime
    parent: JsonObject | None = None

    @property
    def terminating(self) -> bool:
        """Whether the object is being deleted. Validation must not block the removal of its finalizers."""
        return bool(self.object["metadata"].get("deletionTimestamp"))


@dataclass(frozen=True, slots=True)
class Admission:
    """A kind's defaulting and validation hooks.

    Attributes:
        revise: given the new and old objects, returns a copy without defaults that were derived from fields that have
            changed. Runs before `default`.
        parent: returns the type and name of an object in the same namespace that `validate` needs.
        meets: returns index keys computed from the spec. Only siblings that share a key may affect `validate`. If None,
            any sibling may.
        agrees: returns a value for some of those keys. Siblings with an equal value do not affect each other through
            that key, so `lint` need not compare them.
        unsupported: why the schema lacks a field that users may expect, by its path without list indices.
    """

    kind: Kind[Any]
    default: Callable[[JsonObject], JsonObject]
    validate: Callable[[Review], Verdict]
    revise: Callable[[JsonObject, JsonObject], JsonObject] | None = None
    parent: Callable[[JsonObject], tuple[ResourceType, str] | None] | None = None
    meets: Callable[[JsonObject], Iterable[str]] | None = None
    agrees: Callable[[JsonObject], Mapping[str, Hashable]] | None = None
    unsupported: Mapping[str, str] | None = None

    def why_unsupported(self, path: str) -> str:
        """Explain an unknown field, or return ""."""
        return (self.unsupported or {}).get(re.sub(r"\[\d+\]", "", path), "")

    def judge(self, review: Review) -> Verdict:
        """Run `validate`, and limit repeated errors.

        A terminating object always passes. Errors that the stored object already has do not block an update.
        """
        if review.terminating:
            return Verdict()
        found = self.validate(review)
        errors: Iterable[FieldError] = found.errors
        if errors and review.old is not None:
            known = {error.identity for error in self._existing_errors(review._replace(object=review.old))}
            errors = [error for error in errors if error.type is ErrorType.INTERNAL or error.identity not in known]

        errors = (*errors, *_newly_masked(review))
        return Verdict(tuple(limit_similar(errors)), _limited(found.warnings), found.kept)

    def _existing_errors(self, review: Review) -> tuple[FieldError, ...]:
        """Return a stored object's errors, or none if it cannot be parsed."""
        try:
            return self.validate(review).errors
        except ValueError:
            return ()

    def complete(self, obj: JsonObject, old: JsonObject | None) -> JsonObject:
        """Apply defaults, as the mutating webhook does."""
        return self.default(self.revise(obj, old) if self.revise and old is not None else obj)

    @property
    def mutate_path(self) -> str:
        return f"/mutate-{self._suffix}"

    @property
    def validate_path(self) -> str:
        return f"/validate-{self._suffix}"

    @property
    def _suffix(self) -> str:
        return f"{self.kind.group.replace('.', '-')}-{self.kind.version}-{self.kind.kind.lower()}"


def _limited(warnings: Iterable[str]) -> tuple[str, ...]:
    """Limit the remarks separately, so that they hide no warning, and their count is a remark too."""
    distinct = dict.fromkeys(warnings)
    remarks = [item for item in distinct if isinstance(item, Remark)]
    others = [item for item in distinct if not isinstance(item, Remark)]
    return (*limit_similar(others), *map(Remark, limit_similar(remarks)))


def _newly_masked(review: Review) -> list[FieldError]:
    """Refuse the spec fields with masked text, unless the stored object already has such text there.

    This is not part of `validate`, because a resource that already has such text must keep being reconciled.
    """
    paths = masked_fields({"spec": review.object.get("spec")})
    stored = masked_fields(review.old) if paths and review.old else ()
    return [forbidden(path, MASKED) for path in paths if path not in stored]
