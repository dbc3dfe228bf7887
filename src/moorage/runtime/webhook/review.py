"""Default and validate objects for AdmissionReview v1.

All violations are reported at once, in kube-apiserver's wording. Terminating objects always pass, and a violation that
the stored object already has does not block an update. This module sends no requests and never logs an object.
"""

import base64
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal, Protocol

import structlog
from jsonpatch import JsonPatch

from moorage.core import json as wire
from moorage.core.addresses import Network, is_allowed
from moorage.core.meta import JsonObject, ResourceType
from moorage.core.timestamps import utc_now
from moorage.runtime.overrides import override_warnings
from moorage.schema.fielderror import FieldError
from moorage.schema.nulls import with_emptied_blocks
from moorage.schema.review import Admission, BlockedHostWarning, Review, Verdict

Handler = Callable[[JsonObject], Awaitable[JsonObject]]

_log = structlog.get_logger("moorage.admission")


class Malformed(Exception):
    """The body is not a valid AdmissionReview v1."""


class Siblings(Protocol):
    """Returns the cached objects of a kind in a namespace, or () if they are unknown.

    `shared` restricts the result to objects with one of these index values.
    """

    def __call__(
        self, rt: ResourceType, namespace: str, shared: Collection[str] | None = None, /
    ) -> Sequence[JsonObject]: ...


def no_siblings(_rt: ResourceType, _namespace: str, _shared: Collection[str] | None = None, /) -> Sequence[JsonObject]:
    return ()


@dataclass(frozen=True)
class Webhooks:
    """The webhooks of all kinds by URL path."""

    admissions: Sequence[Admission]
    siblings: Siblings = no_siblings
    now: Callable[[], datetime] = utc_now
    allowed: Sequence[Network] = ()

    def handlers(self) -> Mapping[str, Handler]:
        """Return an async handler per path, for an in-process API server."""
        return {path: _async(respond) for path, respond in self.responders().items()}

    def responders(self) -> Mapping[str, Callable[[JsonObject], JsonObject]]:
        """Return a function per path that maps a review to its response, or raises Malformed."""
        found: dict[str, Callable[[JsonObject], JsonObject]] = {}
        for item in self.admissions:
            found[item.mutate_path] = self._responder("mutate", item)
            found[item.validate_path] = self._responder("validate", item)
        return found

    def _responder(
        self, mode: Literal["mutate", "validate"], admission: Admission
    ) -> Callable[[JsonObject], JsonObject]:
        def respond(body: JsonObject) -> JsonObject:
            request = _request_of(body)
            try:
                decided = (
                    mutate(request, admission)
                    if mode == "mutate"
                    else validate(request, admission, self.siblings, self.now(), self.allowed)
                )
            except Exception:  # noqa: BLE001  report a bug in a rule as a denial
                _log.exception("bug in admission", kind=admission.kind.kind, mode=mode)
                decided = _denied(500, "InternalError", "a rule failed unexpectedly; see the log of moorage")
            return {
                "apiVersion": "admission.k8s.io/v1",
                "kind": "AdmissionReview",
                "response": {"uid": request["uid"], **decided},
            }

        return respond


def _async(respond: Callable[[JsonObject], JsonObject]) -> Handler:
    async def handle(body: JsonObject) -> JsonObject:
        return respond(body)

    return handle


def _request_of(body: Any) -> JsonObject:
    if not isinstance(body, dict) or body.get("kind") != "AdmissionReview":
        raise Malformed("the body is not an AdmissionReview")
    if body.get("apiVersion") != "admission.k8s.io/v1":
        raise Malformed("apiVersion must be admission.k8s.io/v1")
    request = body.get("request")
    if not isinstance(request, dict) or not isinstance(request.get("uid"), str) or not request["uid"]:
        raise Malformed("request.uid is missing")
    if request.get("operation") in ("CREATE", "UPDATE") and not _is_object(request.get("object")):
        raise Malformed("request.object is missing or has no metadata")
    if request.get("operation") == "UPDATE" and not _is_object(request.get("oldObject")):
        raise Malformed("request.oldObject is missing or has no metadata")
    return request


def _is_object(value: Any) -> bool:
    return isinstance(value, dict) and isinstance(value.get("metadata"), dict)


def _is_exempt(request: JsonObject) -> bool:
    # Deletions, connections, subresources and terminating objects are always allowed.
    if request.get("operation") not in ("CREATE", "UPDATE") or request.get("subResource"):
        return True
    return bool(request["object"]["metadata"].get("deletionTimestamp"))


def mutate(request: JsonObject, admission: Admission) -> JsonObject:
    """Build the mutating webhook's response (without uid), with a JSON patch if defaults were added."""
    if _is_exempt(request):
        return {"allowed": True}
    before = request["object"]
    old = request.get("oldObject")
    after = admission.complete(with_emptied_blocks(admission.kind.structural.root, before, old), old)
    operations = JsonPatch.from_diff(before, after, optimization=False).patch
    if not operations:
        return {"allowed": True}

    patch = base64.b64encode(wire.dumps(operations)).decode()
    response: JsonObject = {"allowed": True, "patchType": "JSONPatch", "patch": patch}
    if warnings := override_warnings(admission.kind, before, after):
        response["warnings"] = warnings
    return response


def validate(
    request: JsonObject, admission: Admission, siblings: Siblings, now: datetime, allowed: Sequence[Network] = ()
) -> JsonObject:
    """Build the validating webhook's response (without uid), with all violations and warnings."""
    if _is_exempt(request):
        return {"allowed": True}
    verdict = _run_rules(request, admission, siblings, now)
    response: JsonObject = {"allowed": True}
    if verdict.errors:
        response = _invalid(request, admission, verdict.errors)
    if warnings := [str(item) for item in verdict.warnings if _applies(item, allowed)]:
        response["warnings"] = warnings
    return response


def _applies(warning: str, allowed: Sequence[Network]) -> bool:
    return not (isinstance(warning, BlockedHostWarning) and is_allowed(warning.host, allowed))


def _run_rules(request: JsonObject, admission: Admission, siblings: Siblings, now: datetime) -> Verdict:
    obj = request["object"]
    operation = request["operation"]
    old = request["oldObject"] if operation == "UPDATE" else None
    others = _others(obj, request, admission, siblings)
    return admission.judge(Review(operation, obj, old, others, now, _parent(obj, request, admission, siblings)))


def _others(obj: JsonObject, request: JsonObject, admission: Admission, siblings: Siblings) -> tuple[JsonObject, ...]:
    namespace = request.get("namespace", "")
    name = request.get("name") or obj["metadata"].get("name", "")
    shared = _shared(request, admission) if admission.meets else None
    found = siblings(admission.kind.resource, namespace, shared)
    return tuple([item for item in found if item["metadata"].get("name") != name])


def _shared(request: JsonObject, admission: Admission) -> frozenset[str]:
    """Collect the index values of both the new and the stored object, since both are validated."""
    assert admission.meets is not None
    shared: set[str] = set()
    for obj in filter(None, (request["object"], request.get("oldObject"))):
        # Either may violate the schema. A malformed stored object must not hide conflicts with its replacement.
        with suppress(KeyError, TypeError, AttributeError):
            shared.update(admission.meets(obj))
    return frozenset(shared)


def _parent(obj: JsonObject, request: JsonObject, admission: Admission, siblings: Siblings) -> JsonObject | None:
    named = admission.parent(obj) if admission.parent else None
    if named is None:
        return None
    found = siblings(named[0], request.get("namespace", ""))
    return next((item for item in found if item["metadata"].get("name") == named[1]), None)


def _invalid(request: JsonObject, admission: Admission, errors: Sequence[FieldError]) -> JsonObject:
    kind = admission.kind
    name = str(request.get("name") or request["object"]["metadata"].get("name", ""))
    messages = list(dict.fromkeys(error.message for error in errors))
    joined = messages[0] if len(messages) == 1 else f"[{', '.join(messages)}]"
    denied = _denied(422, "Invalid", f'{kind.kind}.{kind.group} "{name}" is invalid: {joined}')
    causes = [error.cause() for error in errors]
    denied["status"]["details"] = {"name": name, "group": kind.group, "kind": kind.kind, "causes": causes}
    return denied


def _denied(code: int, reason: str, message: str) -> JsonObject:
    return {"allowed": False, "status": failure_status(code, reason, message)}


def failure_status(code: int, reason: str, message: str) -> JsonObject:
    status = {"apiVersion": "v1", "kind": "Status", "metadata": {}, "status": "Failure"}
    return {**status, "code": code, "reason": reason, "message": message}
