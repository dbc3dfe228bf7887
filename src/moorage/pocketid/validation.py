"""Admission helpers shared by the Pocket-ID kinds.

The schema and CEL rules run here too, so that results are the same with an outdated or missing CRD.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from moorage.core.edits import Edit
from moorage.core.invisible import has_controls, has_invisible
from moorage.core.meta import JsonObject, is_terminating, value_at
from moorage.runtime.validation import validate_model, with_defaults
from moorage.schema.fielderror import FieldError, duplicate, invalid
from moorage.schema.kind import Kind
from moorage.schema.model import Resource
from moorage.schema.review import Admission, Finding, Review, Verdict

from .rest.claims import ALWAYS_RESERVED, is_reserved
from .tenancy.selection import same_instance, selector_errors
from .types.references import REPLACING, Claim

type Check[R] = Callable[[R, Review], Iterable[Finding]]


def admission[R: Resource](
    kind: Kind[R],
    checks: Sequence[Check[R]],
    conflict_keys: Callable[[JsonObject], Iterable[str]],
    unsupported: Mapping[str, str] | None = None,
) -> Admission:
    """Build a kind's admission. Objects that share a conflict key are checked against each other."""
    return Admission(
        kind,
        partial(with_defaults, kind),
        partial(validate, kind, checks),
        meets=conflict_keys,
        unsupported=unsupported or {},
    )


def boolean_annotations(*annotations: str) -> Check[Any]:
    """Build a check that warns about values other than "true" and "false", which would be silently ignored."""

    def words(obj: Any, _review: Review) -> Iterator[Finding]:
        for name in annotations:
            value = (obj.metadata.annotations or {}).get(name, "false")
            if value not in ("true", "false") and not value.startswith(REPLACING):
                yield f'metadata.annotations[{name}]: {value!r} has no effect; use "true"'

    return words


def validate[R: Resource](kind: Kind[R], checks: Sequence[Check[R]], review: Review) -> Verdict:
    """Return all findings. `Admission.judge` later drops errors that the stored object already had."""
    return validate_model(kind, review, lambda parsed: (item for rule in checks for item in rule(parsed, review)))


def selector(obj: Any, review: Review) -> Iterator[Finding]:
    yield from selector_errors(obj.spec.instance_selector)
    before, after = (value_at(item, "spec", "instanceSelector") for item in (review.old, review.object))
    if before and after and before != after:
        yield (
            "spec.instanceSelector: if it selects another instance, the object is recreated there,"
            " and its ID, passkeys, secrets and consents do not move; selecting the same instance is safe"
        )


def renamed(path: str, name_of: Callable[[JsonObject], str | None], review: Review) -> Iterator[str]:
    """Warn about a changed name that tokens carry."""
    before = name_of(review.old) if review.old else None
    after = name_of(review.object)
    if before and after and before != after:
        effect = "applications that go by this claim, such as Keystone's mappings, no longer recognize it"
        yield str(Edit(path, before, after, effect))


def same_instance_siblings(review: Review) -> Iterator[JsonObject]:
    return (item for item in review.siblings if not is_terminating(item) and same_instance(review.object, item))


def one_line(path: str, value: str | None) -> Iterator[FieldError]:
    if value is not None and has_invisible(value):
        yield invalid(path, value, "must not contain control characters or line breaks; remove them")


def lines(path: str, value: str | None) -> Iterator[FieldError]:
    """Reject control characters in multiline text. PostgreSQL cannot store NUL."""
    if value is not None and has_controls(value):
        yield invalid(path, value, "must not contain control characters other than tabs and line breaks; remove them")


def claims(declared: Iterable[Claim] | None) -> Iterator[Finding]:
    """Reject hidden characters in claim names, and warn about reserved ones."""
    for index, item in enumerate(declared or ()):
        yield from one_line(f"spec.customClaims[{index}].key", item.key)
        if is_reserved(item.key):
            server = "Pocket-ID" if item.key in ALWAYS_RESERVED else "Pocket-ID 3"
            yield (
                f"spec.customClaims[{index}].key: {server} reserves claim {item.key}: the server will refuse it;"
                " remove or rename it"
            )


def limit(path: str, value: str | None, most: int) -> Iterator[str]:
    """Warn about a value that exceeds Pocket-ID's length limit."""
    if value is not None and len(value) > most:
        yield f"{path}: Pocket-ID allows at most {most} characters, this has {len(value)}: the server will refuse it"


def duplicates(path: str, values: Iterable[tuple[str, Any]], what: str) -> Iterator[FieldError]:
    """Report repeated values, given as (relative path, value) pairs."""
    first_paths: dict[Any, str] = {}
    for below, value in values:
        if value in first_paths:
            yield duplicate(f"{path}{below}", value, f"{what} {first_paths[value]} already")
        first_paths.setdefault(value, below.strip("."))
