"""Run objects of the Pocket-ID kinds through defaulting and admission, without an API server."""

import copy
from datetime import UTC, datetime
from typing import Any

from moorage.pocketid import SYSTEM
from moorage.schema.fielderror import FieldError
from moorage.schema.review import Admission, Review

NOW = datetime(2026, 11, 30, tzinfo=UTC)
CASE_FOLDERS = {
    "pocketid-client": "PocketIDOIDCClient",
    "pocketid-instance": "PocketIDInstance",
    "pocketid-usergroup": "PocketIDUserGroup",
    "pocketid-user": "PocketIDUser",
    "pocketid-api": "PocketIDAPI",
}
BY_KIND = {item.kind.kind: item for item in SYSTEM.admissions}


def complete(admission: Admission, obj: dict[str, Any]) -> dict[str, Any]:
    """Prune and default an object, as the API server does before validation."""
    whole = copy.deepcopy(obj)
    admission.kind.structural.prune(whole)
    return admission.default(whole)


def admit(
    admission: Admission, obj: Any, old: Any = None, siblings: Any = ()
) -> tuple[str, list[FieldError], list[str]]:
    """Return the layer that rejected the object ("" if none did), its errors and the warnings."""
    structure = admission.kind.structural.validate(obj, old)
    if structure.errors:
        return "schema", list(structure.errors), list(structure.warnings)
    rules = admission.kind.structural.validate_rules(obj, old)
    if rules.errors:
        return "rules", list(rules.errors), list(rules.warnings)
    verdict = admission.judge(Review("UPDATE" if old else "CREATE", obj, old, tuple(siblings), NOW))
    return "webhook" if verdict.errors else "", list(verdict.errors), list(verdict.warnings)
