"""TokenReview, SelfSubjectReview and the access reviews, which are evaluated but never stored."""

from moorage.apiserver.api import Api
from moorage.apiserver.apply import track_update
from moorage.apiserver.auth.authorization import Access
from moorage.apiserver.auth.tokens import ISSUER, Tokens
from moorage.apiserver.codec import decode, negotiate
from moorage.apiserver.errors import bad_request, invalid
from moorage.apiserver.registry import check_gvk
from moorage.apiserver.request import Request, Response, Target, User, user_wire
from moorage.apiserver.resource_info import ServedType
from moorage.apiserver.storage.watch_cache import encode
from moorage.apiserver.write import type_map
from moorage.core.meta import JsonObject, ResourceType
from moorage.schema.fielderror import FieldError, Verbatim, go_json
from moorage.schema.fielderror import invalid as invalid_value


class Reviews:
    def __init__(self, tokens: Tokens, access: Access) -> None:
        self._tokens = tokens
        self._access = access

    async def create(self, api: Api, request: Request, served: ServedType) -> Response:
        """Evaluate a review, and return it with its status."""
        negotiate(request.headers, request.query)
        body, _ = decode(request.body, request.headers.get("content-type", ""), served.resource.kind)
        check_gvk(served, body)
        spec = body.get("spec") or {}
        if not isinstance(spec, dict):
            raise bad_request("spec must be an object")
        handlers = {
            "TokenReview": self._token,
            "SelfSubjectReview": self._self,
            "SubjectAccessReview": self._subject,
            "LocalSubjectAccessReview": self._subject,
            "SelfSubjectAccessReview": self._self_access,
            "SelfSubjectRulesReview": self._rules,
        }
        status = handlers[served.resource.kind](request, served, spec)
        meta = body.get("metadata") or {}
        response: JsonObject = {
            "kind": served.resource.kind,
            "apiVersion": served.resource.api_version,
            "metadata": meta,
        }
        if served.resource.kind != "SelfSubjectReview":
            response["spec"] = spec
            types = type_map(api, served)
            response = track_update(None, response, manager=request.manager, types=types, now=api.now())
        else:
            meta["creationTimestamp"] = api.now()
        return Response(201, encode({**response, "status": status}))

    def _token(self, _request: Request, _served: ServedType, spec: JsonObject) -> JsonObject:
        token = spec.get("token") or ""
        requested = tuple(spec.get("audiences") or (ISSUER,))
        if not token:
            raise bad_request("token is required for TokenReview in authentication")
        known = self._tokens.audiences(token)
        user = self._tokens.user(token, requested) if known else self._tokens.user(token)
        if user is None:
            error = "invalid bearer token"
            if known and not set(known) & set(requested):
                lists = [" ".join(f'"{name}"' for name in names) for names in (known, requested)]
                error = f"[{error}, token audiences [{lists[0]}] is invalid for the target audiences [{lists[1]}]]"
            return {"user": {}, "error": error}
        met = [name for name in requested if name in known] if known else list(requested)
        return {"authenticated": True, "user": user_wire(user), "audiences": met}

    def _self(self, request: Request, _served: ServedType, _spec: JsonObject) -> JsonObject:
        return {"userInfo": user_wire(request.user)}

    def _subject(self, request: Request, served: ServedType, spec: JsonObject) -> JsonObject:
        errors = _attribute_errors(spec)
        if not spec.get("user") and not spec.get("groups"):
            errors.append(invalid_value("spec.user", "", "at least one of user or group must be specified"))
        if errors:
            raise invalid(_nameless(served), "", errors)
        resource = spec.get("resourceAttributes") or {}
        if served.resource.namespaced and resource.get("namespace") != request.target.namespace:
            path = "spec.resourceAttributes.namespace"
            why = "must match metadata.namespace"
            raise invalid(_nameless(served), "", [invalid_value(path, resource.get("namespace") or "", why)])
        extra = {key: tuple(values) for key, values in (spec.get("extra") or {}).items()}
        user = User(spec.get("user", ""), tuple(spec.get("groups") or ()), spec.get("uid", ""), extra)
        return self._decide(user, spec)

    def _self_access(self, request: Request, served: ServedType, spec: JsonObject) -> JsonObject:
        if errors := _attribute_errors(spec):
            raise invalid(_nameless(served), "", errors)
        return self._decide(request.user, spec)

    def _decide(self, user: User, spec: JsonObject) -> JsonObject:
        resource = spec.get("resourceAttributes")
        path = spec.get("nonResourceAttributes")
        if resource:
            names = ("verb", "group", "version", "namespace", "resource", "name", "subresource")
            target = Target("", **{name: resource.get(name, "") for name in names})
        else:
            target = Target((path or {}).get("path", ""), (path or {}).get("verb", ""))
        allowed, why = self._access.decide(user, target)
        return {"allowed": allowed, **({"reason": why} if why else {})}

    def _rules(self, request: Request, _served: ServedType, spec: JsonObject) -> JsonObject:
        namespace = spec.get("namespace") or ""
        if not namespace:
            raise bad_request("no namespace on request")
        resource, path = self._access.rules(request.user, namespace)
        return {"resourceRules": resource, "nonResourceRules": path, "incomplete": False}


def _nameless(served: ServedType) -> ResourceType:
    """The resource type without its kind. Kubernetes' errors identify a review by its group alone."""
    return ResourceType(served.resource.group, served.resource.version, "", served.resource.plural)


def _attribute_errors(spec: JsonObject) -> list[FieldError]:
    resource = spec.get("resourceAttributes")
    path = spec.get("nonResourceAttributes")
    why = "exactly one of nonResourceAttributes or resourceAttributes must be specified"
    if resource and path:
        shown = Verbatim(go_json({"Path": path.get("path", ""), "Verb": path.get("verb", "")}))
        why = "cannot be specified in combination with resourceAttributes"
        return [invalid_value("spec.nonResourceAttributes", shown, why)]
    return [] if resource or path else [invalid_value("spec.resourceAttributes", resource, why)]
