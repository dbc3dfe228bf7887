"""Dynamic admission control: call mutating webhooks in order, then validating webhooks concurrently."""

import asyncio
import base64
import json
import uuid
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from moorage.apiserver import strategy
from moorage.apiserver.errors import StatusError, bad_request, forbidden, internal
from moorage.apiserver.patch import json_patch
from moorage.apiserver.registry import Registry
from moorage.apiserver.request import Request, user_wire
from moorage.apiserver.resource_info import ServedType
from moorage.apiserver.storage.watch_cache import Change, WatchCache
from moorage.apiserver.views import ordered
from moorage.apiserver.webhook import Caller, CallFailed, ConditionFailed, Webhook
from moorage.core.meta import JsonObject
from moorage.schema.patch.errors import PatchError

_GROUP = "admissionregistration.k8s.io"
_MUTATING = f"mutatingwebhookconfigurations.{_GROUP}"
_VALIDATING = f"validatingwebhookconfigurations.{_GROUP}"
_OPTIONS = {"CREATE": "CreateOptions", "UPDATE": "UpdateOptions", "DELETE": "DeleteOptions"}


@dataclass(slots=True)
class Attributes:
    """The request being admitted."""

    request: Request
    served: ServedType
    obj: JsonObject | None
    old: JsonObject | None
    subresource: str

    @property
    def operation(self) -> str:
        return "DELETE" if self.obj is None else "UPDATE" if self.old is not None else "CREATE"

    @property
    def meta(self) -> JsonObject:
        found: JsonObject = (self.obj or self.old or {})["metadata"]
        return found

    def review(self) -> JsonObject:
        """The AdmissionReview to send."""
        rt = self.served.resource
        kind = {"group": rt.group, "version": rt.version, "kind": rt.kind}
        resource = {"group": rt.group, "version": rt.version, "resource": rt.plural}
        dry_run = bool(self.request.query.get("dryRun"))
        body: JsonObject = {
            "uid": str(uuid.uuid4()),
            "kind": kind,
            "resource": resource,
            "requestKind": kind,
            "requestResource": resource,
            "name": self.meta.get("name") or "",
            "operation": self.operation,
            "userInfo": user_wire(self.request.user),
            "object": self._shown(self.obj),
            "oldObject": self._shown(self.old),
            "dryRun": dry_run,
            "options": self._options(dry_run=dry_run),
        }
        if self.meta.get("namespace"):
            body["namespace"] = self.meta["namespace"]
        if self.subresource:
            body["subResource"] = body["requestSubResource"] = self.subresource
        return {"kind": "AdmissionReview", "apiVersion": "admission.k8s.io/v1", "request": body}

    def _options(self, *, dry_run: bool) -> JsonObject:
        options: JsonObject = {"kind": _OPTIONS[self.operation], "apiVersion": "meta.k8s.io/v1"}
        if dry_run:
            options["dryRun"] = ["All"]
        if self.operation != "DELETE":
            known = ("fieldManager", "fieldValidation")
            options |= {name: self.request.query[name] for name in known if self.request.query.get(name)}
        return options

    def _shown(self, obj: JsonObject | None) -> JsonObject | None:
        return None if obj is None else ordered(self.served, obj)


class Webhooks:
    """The registered webhooks of one server."""

    def __init__(self, watch_cache: WatchCache, registry: Registry, caller: Caller) -> None:
        self._watch_cache = watch_cache
        self._registry = registry
        self._caller = caller
        self._hooks = {storage: self._read(storage) for storage in (_MUTATING, _VALIDATING)}
        watch_cache.listeners.append(self._on_change)

    def _on_change(self, change: Change) -> None:
        if change.storage in (_MUTATING, _VALIDATING):
            self._hooks[change.storage] = self._read(change.storage)

    def _read(self, storage: str) -> list[Webhook]:
        stored = self._watch_cache.collections[storage].select("")
        return [Webhook(wire) for entry in stored for wire in entry.parse().get("webhooks") or ()]

    def _matching(self, storage: str, attributes: Attributes) -> list[Webhook]:
        hooks = self._hooks[storage]
        if not hooks or attributes.served.resource.group == _GROUP:
            return []
        return [
            hook
            for hook in hooks
            if hook.registered_for(attributes.operation, attributes.served, attributes.subresource)
            and self._selected(hook, attributes)
        ]

    def _selected(self, hook: Webhook, attributes: Attributes) -> bool:
        if hook.namespaces.requirements and not hook.namespaces.matches(self._namespace_labels(attributes)):
            return False
        if not hook.objects.requirements:
            return True
        sides = [side for side in (attributes.obj, attributes.old) if side is not None]
        return any(hook.objects.matches(side["metadata"].get("labels")) for side in sides)

    def _namespace_labels(self, attributes: Attributes) -> dict[str, str] | None:
        """Return the labels for `namespaceSelector`. A Namespace is matched by its own labels."""
        if attributes.served.storage == "namespaces":
            found: dict[str, str] = attributes.meta.get("labels") or {}
            return found
        entry = self._watch_cache.get("namespaces", attributes.meta.get("namespace", ""))
        return entry.labels if entry else {}

    async def mutate(
        self, request: Request, served: ServedType, obj: JsonObject, old: JsonObject | None, subresource: str
    ) -> JsonObject:
        """Return the mutated object. Raises StatusError if a webhook denies it or fails closed."""
        attributes = Attributes(request, served, obj, old, subresource)
        hooks = self._matching(_MUTATING, attributes)
        if not hooks:
            return obj
        again: list[Webhook] = []
        called: list[Webhook] = []
        for hook in hooks:
            if await self._mutate_by(hook, attributes):
                again += [earlier for earlier in called if earlier.reinvoked and earlier not in again]
            called.append(hook)
        for hook in again:
            await self._mutate_by(hook, attributes)
        assert attributes.obj is not None
        return attributes.obj

    async def _mutate_by(self, hook: Webhook, attributes: Attributes) -> bool:
        """Call one webhook, and return whether it changed the object."""
        response = await self._call(hook, attributes)
        if response is None or not response.get("patch"):
            return False
        try:
            operations = json.loads(base64.b64decode(response["patch"]))
            if not operations:
                return False
            if response.get("patchType") != "JSONPatch":
                raise ValueError(f'unsupported patch type "{response["patchType"]}"')
            changed = json_patch(ordered(attributes.served, attributes.obj or {}), operations)
        except PatchError as error:
            if hook.fails_closed:
                raise internal(str(error.__cause__ or error)) from error
            return False
        except ValueError as error:
            if hook.fails_closed:
                raise internal(f'failed calling webhook "{hook.name}": {error}') from error
            return False
        strategy.prune(self._registry, attributes.served, changed)
        strategy.default(attributes.served, changed)
        different: bool = changed != attributes.obj
        attributes.obj = changed
        return different

    async def validate(
        self, request: Request, served: ServedType, obj: JsonObject | None, old: JsonObject | None, subresource: str
    ) -> None:
        """Raise StatusError if a validating webhook denies the request or fails closed."""
        attributes = Attributes(request, served, obj, old, subresource)
        hooks = self._matching(_VALIDATING, attributes)
        if not hooks:
            return
        responses: Sequence[Any] = await asyncio.gather(
            *(self._call(hook, attributes) for hook in hooks), return_exceptions=True
        )
        for response in responses:
            if isinstance(response, BaseException):
                raise response

    async def _call(self, hook: Webhook, attributes: Attributes) -> JsonObject | None:
        """Return the webhook's response, or None if it was skipped or failed open."""
        review = attributes.review()
        try:
            if hook.conditions and not hook.condition_holds(review["request"]):
                return None
        except ConditionFailed as error:
            if hook.fails_closed:
                raise forbidden(attributes.served.resource, attributes.meta.get("name") or "", str(error)) from error
            return None
        if review["request"]["dryRun"] and not hook.allows_dry_run:
            raise bad_request(f'admission webhook "{hook.name}" does not support dry run')
        try:
            response = await self._caller.call(hook, review)
        except CallFailed as error:
            if hook.fails_closed:
                raise internal(f'failed calling webhook "{hook.name}": {error}') from error
            return None
        attributes.request.warnings.extend(response.get("warnings") or ())
        if not response.get("allowed"):
            raise denied(hook.name, response.get("status") or {})
        return response


def denied(name: str, status: JsonObject) -> StatusError:
    """Build the error for a denial, keeping the webhook's code, reason and details."""
    head = f'admission webhook "{name}" denied the request'
    why = status.get("message") or status.get("reason")
    code = status.get("code") or 400
    message = f"{head}: {why}" if why else f"{head} without explanation"
    return StatusError(max(code, 400), status.get("reason") or "", message, status.get("details"))
