"""Defaulting and validation for kinds whose admission is their schema plus checks on the parsed model."""

from collections.abc import Callable, Iterable
from typing import Any

from pydantic import ValidationError

from moorage.core.jsoncopy import copied
from moorage.core.meta import JsonObject
from moorage.schema.fielderror import forbidden
from moorage.schema.kind import Kind
from moorage.schema.model import Resource
from moorage.schema.review import Finding, Review, Verdict, to_verdict, verdict
from moorage.schema.structural import check

from .parsing import field_problems


def with_defaults(kind: Kind[Any], obj: JsonObject) -> JsonObject:
    """Return a copy with the CRD's defaults. The input may be unvalidated."""
    completed = copied(obj)
    if isinstance(completed.get("spec"), dict):
        kind.structural.default(completed)
    return completed


def validate_model[R: Resource](kind: Kind[R], review: Review, findings: Callable[[R], Iterable[Finding]]) -> Verdict:
    """Check the schema and, if the object matches it, add the findings about the parsed model."""
    structural = check(kind.structural, review.object, review.old)
    if structural.errors:
        return structural
    try:
        parsed = kind.parse(review.object)
    except ValidationError as error:  # ratcheting lets an unchanged, invalid stored value through the schema check
        return verdict(forbidden(path, rule) for path, rule in field_problems(error))
    return structural + to_verdict(findings(parsed))
