"""PATCH: JSON patch, merge patch, strategic merge patch, server-side apply; of an object or of its status."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from moorage.apiserver import metadata, responses, strategy
from moorage.apiserver.api import Api
from moorage.apiserver.apply import ApplyConflict, ApplyInvalid, apply_object
from moorage.apiserver.codec import Duplicates, decode, go_json_error, negotiate, parse_json
from moorage.apiserver.errors import StatusError, bad_request, conflict, invalid, too_large, unsupported_media_type
from moorage.apiserver.gotypes import first_mismatch, go_print
from moorage.apiserver.options import check_write_options
from moorage.apiserver.patch import json_patch, merge_patch
from moorage.apiserver.registry import check_patched_version, key_of_target
from moorage.apiserver.request import Request, Response
from moorage.apiserver.resource_info import ServedType
from moorage.apiserver.write import Edit, Written, type_map, write_object
from moorage.core.meta import JsonObject, Key, ResourceType
from moorage.schema.fielderror import forbidden, required
from moorage.schema.fielderror import invalid as invalid_value
from moorage.schema.patch.errors import PatchError
from moorage.schema.patch.strategic import strategic_merge

JSON_PATCH = "application/json-patch+json"
MERGE = "application/merge-patch+json"
STRATEGIC = "application/strategic-merge-patch+json"
APPLY = "application/apply-patch+yaml"
_PATCH_OPTIONS = ResourceType("meta.k8s.io", "v1", "PatchOptions", "patchoptions")
_TOO_MANY_OPS = 10_000


async def patch(api: Api, request: Request, served: ServedType) -> Response:
    negotiate(request.headers, request.query)
    media = request.headers.get("content-type", "").partition(";")[0].strip().lower()
    accepted = [JSON_PATCH, MERGE, *([] if served.custom else [STRATEGIC]), APPLY, "application/apply-patch+cbor"]
    if media == STRATEGIC and served.custom:
        raise unsupported_media_type(accepted[:-1])
    if media not in accepted[:-1]:
        raise StatusError(415, "UnsupportedMediaType", "415: Unsupported Media Type")
    _check_options(request, media)
    key = key_of_target(served, request.target)
    if media == APPLY:
        written = await apply(api, request, served, key)
    else:
        edit = await api.offload.run(len(request.body), lambda: patch_edit(api, request, served, media))
        written = await write_object(api, edit)
    return await responses.one(api, request, served, written.entry, 201 if written.created else 200)


def _check_options(request: Request, media: str) -> None:
    check_write_options(request)
    errors = []
    if media == APPLY:
        if not request.query.get("fieldManager"):
            errors.append(required("fieldManager", "is required for apply patch"))
    elif "force" in request.query:
        errors.append(forbidden("force", "may not be specified for non-apply patch"))
    if errors:
        raise invalid(_PATCH_OPTIONS, "", errors)


def patch_edit(api: Api, request: Request, served: ServedType, media: str) -> Edit:
    """The edit of a JSON, merge or strategic merge patch."""
    change = _changer(request, served, media)
    key = key_of_target(served, request.target)

    def desired(current: JsonObject | None) -> JsonObject:
        assert current is not None
        try:
            result = change(current)
        except PatchError as error:
            raise StatusError(error.code, error.reason, error.message) from error
        return checked(api, request, served, result, key)

    return Edit(served, key, request, desired, request.target.subresource)


@dataclass(frozen=True, slots=True)
class Patched:
    """A patched object. `shown` is its text in errors, and `restored` marks a strategic merge."""

    obj: Any
    shown: str
    restored: bool = False


Change = Callable[[JsonObject], Patched]


def checked(api: Api, request: Request, served: ServedType, result: Patched, key: Key) -> JsonObject:
    """Check a patched object's kind, fields and name, like a request body."""
    obj = result.obj
    if not isinstance(obj, dict):
        raise bad_request(f"the object provided is unrecognized (must be of type {served.resource.kind})")
    check_patched_version(served, obj)
    try:
        found = strategy.decode_object(api.registry, served, request, (obj, []))
    except StatusError as error:
        raise _undecodable(api, served, result, error) from error
    metadata.require_name(found["metadata"], key)
    metadata.check_name(found, key)
    return found


def _undecodable(api: Api, served: ServedType, result: Patched, error: StatusError) -> StatusError:
    """Convert a decoding error into the error for a patch, and return any other error unchanged.

    A patch result that cannot be decoded gets 422, whereas a body would get 400.
    """
    _, mark, why = error.message.partition(" cannot be handled as a ")
    if error.code != 400 or not mark or (served.custom and "strict decoding error: " not in why):
        return error
    why = why.partition(": ")[2]
    if result.restored and (wrong := first_mismatch(served.schema, served.definitions, result.obj, restored=True)):
        why = wrong
    elif why.startswith("converting ("):
        other = api.registry.of_kind(str(result.obj.get("apiVersion")), str(result.obj.get("kind")))
        why = (other and first_mismatch(other.schema, other.definitions, result.obj)) or why
    nameless = ResourceType("", "", "", "")
    return invalid(nameless, "", [invalid_value("patch", result.shown, why)])


def _changer(request: Request, served: ServedType, media: str) -> Change:
    body = _body(request, served)
    if media == JSON_PATCH:
        if isinstance(body, list) and len(body) > _TOO_MANY_OPS:
            why = f"The allowed maximum operations in a JSON patch is {_TOO_MANY_OPS}, got {len(body)}"
            raise too_large(why)
        return lambda current: _whole(json_patch(current, body))
    if not isinstance(body, dict):
        raise bad_request("error decoding patch: the patch must be an object")
    if media == MERGE:
        return lambda current: _whole(merge_patch(current, body))
    return lambda current: _strategic(served, current, body)


def _whole(obj: Any) -> Patched:
    return Patched(obj, json.dumps(obj, sort_keys=True, separators=(",", ":"), ensure_ascii=False))


def _strategic(served: ServedType, current: JsonObject, body: JsonObject) -> Patched:
    """Apply a strategic merge patch, which cannot change the kind."""
    result = strategic_merge(current, body, served.schema, served.definitions)
    return Patched(
        {**result, "apiVersion": current["apiVersion"], "kind": current["kind"]}, go_print(body), restored=True
    )


def _body(request: Request, served: ServedType) -> Any:
    duplicates = Duplicates()
    try:
        body = parse_json(request.body, duplicates)
    except ValueError as error:
        raise bad_request(f"error decoding patch: {go_json_error(error)}") from error
    strategy.report_fields(request, served, duplicates.problems(body))
    return body


async def apply(api: Api, request: Request, served: ServedType, key: Key) -> Written:
    """Handle server-side apply. Raises 409 on field manager conflicts."""
    applied = await api.offload.run(len(request.body), lambda: _configuration(request, served, key))
    force = request.flag("force")

    def desired(current: JsonObject | None) -> JsonObject:
        try:
            result = apply_object(
                current,
                applied,
                manager=request.query["fieldManager"],
                force=force,
                types=type_map(api, served),
                now=api.now(),
                subresource=request.target.subresource,
            )
            return _named(served.resource, result, key, created=current is None)
        except ApplyConflict as error:
            raise _conflict(error) from error
        except ApplyInvalid as error:
            raise bad_request(str(error)) from error

    may_create = not request.target.subresource
    edit = Edit(served, key, request, desired, request.target.subresource, tracked=False, may_create=may_create)
    return await write_object(api, edit)


def _configuration(request: Request, served: ServedType, key: Key) -> JsonObject:
    """The applied configuration of a body."""
    applied, repeated = decode(request.body, "application/yaml", served.resource.kind)
    _check_applied(served, applied, key)
    strategy.report_fields(request, served, repeated)
    if applied["metadata"].get("managedFields"):
        raise bad_request("metadata.managedFields must be nil")
    return applied


def _named(rt: ResourceType, result: JsonObject, key: Key, *, created: bool) -> JsonObject:
    """Check the result's name against the path. On create, any resourceVersion is ignored."""
    meta = result["metadata"]
    metadata.check_name(result, key)
    if created:
        meta.pop("resourceVersion", None)
        if meta.get("uid"):
            why = f"uid mismatch: the provided object specified uid {meta['uid']}, and no existing object was found"
            raise conflict(rt, key.name, why)
    return result


def _check_applied(served: ServedType, applied: JsonObject, key: Key) -> None:
    """Raise 400 if the configuration's kind or name differs from the path."""
    rt = served.resource
    version = applied.get("apiVersion") or ""
    kind = applied.get("kind") or ""
    if (version, kind) != (rt.api_version, rt.kind):
        group, _, number = str(version).rpartition("/")
        raise bad_request(f"invalid object type: {group}/{number}, Kind={kind}")
    metadata.require_metadata(applied, rt.kind)
    metadata.check_name({"metadata": dict(applied["metadata"])}, key)


def _conflict(error: ApplyConflict) -> StatusError:
    causes = [{"reason": "FieldManagerConflict", "message": message, "field": path} for path, message in error.causes]
    return StatusError(409, "Conflict", error.message, {"causes": causes})
