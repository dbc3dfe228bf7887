"""Check every exchange with a 3.x fake against the OpenAPI document that Pocket-ID's makers publish.

The fake's author also wrote Moorage's client, so they could share a mistake. The document is the independent judge.
It describes 3.6, and admits unknown members because the server ignores them. This module forbids them.

The checks run if MOORAGE_TEST_POCKETID_OPENAPI names the document's file.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

from .model import ADMIN_ACCESS
from .versions import Level

if TYPE_CHECKING:
    from .access import Principal
    from .exchange import Request, Response

SETTING = "MOORAGE_TEST_POCKETID_OPENAPI"

VIOLATIONS: list[str] = []
"""Found by all fakes of this process. A fixture fails the test, because a controller would only retry an error."""

UNDOCUMENTED = re.compile(
    r"POST /api/(oidc/(token|par|userinfo|device/authorize|interactions/[^/]+/complete)|webauthn/logout)"
    r"|GET /api/oidc/(end-session|interactions/[^/]+)"
)
"""The protocol's own endpoints, which the document leaves out."""

SCHEMES = {"static": "apiKey", "key": "apiKey", "client": "oauth2ClientCredentials", "session": "session"}
UNSORTED = ("sort[column]", "id")
"""Moorage asks for the stored order with a column that is not sortable, which the server's source ignores."""
LIMITS = frozenset({"enum", "maxItems", "maxLength", "minItems", "minLength", "maximum", "minimum"})
"""Keywords about values, which come from users. A request may break them, but the fake must then refuse it."""

# How the documents of earlier releases differ, in the operations that the fake serves.
ADDED_MEMBERS = [
    ((3, 2), "ScimServiceProviderCreateDTO", "skipGroups"),
    ((3, 2), "ScimServiceProviderDTO", "skipGroups"),
    ((3, 3), "apiUpdateDto", "resource"),
    ((3, 4), "UserDto", "emailUnconfirmed"),
    ((3, 6), "apiResponseDto", "clientId"),
    ((3, 6), "apiUpdateDto", "clientId"),
]
ADDED_LIMITS = [
    ((3, 4), "ClientCreateDto", "callbackURLs", "maxItems"),
    ((3, 4), "ClientCreateDto", "logoutCallbackURLs", "maxItems"),
    ((3, 4), "ClientUpdateDto", "callbackURLs", "maxItems"),
    ((3, 4), "ClientUpdateDto", "logoutCallbackURLs", "maxItems"),
    ((3, 4), "apiPermissionsUpdateDto", "permissions", "maxItems"),
    ((3, 4), "apiCimdAccessUpdateDto", "permissionIds", "maxItems"),
    ((3, 4), "apiClientGrantUpdateDto", "clientPermissionIds", "maxItems"),
    ((3, 4), "apiClientGrantUpdateDto", "userDelegatedPermissionIds", "maxItems"),
    ((3, 4), "apiKeyCreateDto", "description", "maxLength"),
    ((3, 5), "UserCreateDto", "email", "maxLength"),
    ((3, 5), "signUpDto", "email", "maxLength"),
]
ADDED_SCOPES = [
    ((3, 3), "/api/admin/scim/", {"users:read", "groups:read"}),
    ((3, 5), "/api/admin/clients/{id}/preview/", {"clients:read"}),
    ((3, 5), "/api/admin/user-groups/{id}/allowed-clients", {"clients:write"}),
]
ADDED_OPERATIONS = [
    ((3, 5), "post", "/api/admin/user-groups/{id}/users"),
    ((3, 5), "delete", "/api/admin/user-groups/{id}/users/{userId}"),
]
ADDED_PARAMETERS = [((3, 5), {"includeUsers", "inGroup", "notInGroup"})]


@cache
def document_of(level: Level) -> Document | None:
    """The document of a 3.x release, or None if the setting names no file."""
    path = os.environ.get(SETTING)
    return Document(_as_of(json.loads(Path(path).read_text()), level)) if path else None


def _as_of(raw: dict[str, Any], level: Level) -> dict[str, Any]:
    """Remove from the document what releases after `level` added."""
    schemas = raw["components"]["schemas"]

    def later(table: list[Any]) -> list[Any]:
        return [row[1:] for row in table if level < row[0]]

    for schema, member in later(ADDED_MEMBERS):
        del schemas[schema]["properties"][member]
        schemas[schema]["required"] = [name for name in schemas[schema]["required"] if name != member]
    for schema, member, keyword in later(ADDED_LIMITS):
        del schemas[schema]["properties"][member][keyword]
    for method, path in later(ADDED_OPERATIONS):
        del raw["paths"][path][method]

    for path, operations in raw["paths"].items():
        scopes = {scope for start, added in later(ADDED_SCOPES) if path.startswith(start) for scope in added}
        parameters = {name for (added,) in later(ADDED_PARAMETERS) for name in added}
        for operation in operations.values():
            operation["parameters"] = [
                item for item in operation.get("parameters", ()) if item["name"] not in parameters
            ]
            for way in operation.get("security", ()):
                way.update({scheme: [name for name in needed if name not in scopes] for scheme, needed in way.items()})
    return raw


def _closed(schema: Any) -> Any:
    """Forbid the members that a schema does not name."""
    if not isinstance(schema, dict):
        return schema

    closed = dict(schema)
    if "items" in schema:
        closed["items"] = _closed(schema["items"])
    if "properties" in schema:
        members = {name: _closed(member) for name, member in schema["properties"].items()}
        closed |= {"properties": members, "additionalProperties": schema.get("additionalProperties", False)}
    if "RS256" in schema.get("enum", ()):  # the server takes "" for its default algorithm, which the document omits
        closed["enum"] = [*schema["enum"], ""]
    return closed


class Document:
    """One release's operations."""

    def __init__(self, raw: dict[str, Any]) -> None:
        self.paths: dict[str, dict[str, Any]] = raw["paths"]
        self._schemas = {name: _closed(schema) for name, schema in raw["components"]["schemas"].items()}
        self._validators: dict[int, Any] = {}

        fixed_first = sorted(self.paths, key=lambda template: template.count("{"))
        self._patterns = [(path, re.compile(re.sub(r"\{\w+\}", "[^/]+", path))) for path in fixed_first]
        for operations in self.paths.values():
            if "patch" in operations and "put" in operations:
                self._describe_patch(operations)

    def _describe_patch(self, operations: dict[str, Any]) -> None:
        """A merge patch has the members of the PUT. Each is optional, and null resets it."""
        reference = operations["put"]["requestBody"]["content"]["application/json"]["schema"]["$ref"]
        members = self._schemas[reference.rpartition("/")[2]]["properties"]
        optional = {name: {"if": {"type": "null"}, "else": member} for name, member in members.items()}
        for content in operations["patch"]["requestBody"]["content"].values():
            content["schema"] = {"type": "object", "properties": optional}

    def operation(self, method: str, path: str) -> dict[str, Any] | None:
        """The operation for a request's path, or for a template with any names of parameters."""
        name = "get" if method == "HEAD" else method.lower()
        matches = (self.paths[template] for template, pattern in self._patterns if pattern.fullmatch(path))
        return next((operations[name] for operations in matches if name in operations), None)

    def violations(self, request: Request, caller: Principal, response: Response | None) -> Iterator[str]:
        """Describe how an exchange departs from the document. `response` is None if a fault replaced it."""
        operation = self.operation(request.method, request.path)
        if operation is None:
            if request.path.startswith("/api/") and not UNDOCUMENTED.fullmatch(f"{request.method} {request.path}"):
                yield "the document has no such operation"
            return

        accepted = response is not None and response.status < 400
        yield from _check_query(operation, request)
        yield from self._check_request_body(operation, request, accepted)
        if response is not None:
            yield from _check_scopes(operation, caller, response)
            yield from self._check_response(operation, response)

    def _check_request_body(self, operation: dict[str, Any], request: Request, accepted: bool) -> Iterator[str]:
        described = operation.get("requestBody", {})
        if not request.body:
            if described.get("required"):
                yield "the request has no body"
            return

        kind = _media_type(request.content_type)
        if kind not in described.get("content", {}):
            yield f"the operation takes no body of the type {kind!r}"
        elif kind.endswith("json"):
            for keyword, text in self._errors(described["content"][kind], json.loads(request.body)):
                if accepted or keyword not in LIMITS:
                    yield f"request{text}"

    def _check_response(self, operation: dict[str, Any], response: Response) -> Iterator[str]:
        is_oauth_error = isinstance(response.body, dict) and "error_description" in response.body
        if is_oauth_error:  # the document gives these the API's format, although the protocol has its own
            return

        described = operation["responses"].get("default" if response.status >= 400 else str(response.status))
        kind = _media_type(response.headers.get("Content-Type"))
        if described is None:
            yield f"the operation never returns {response.status}"
        elif "content" not in described:
            if response.content:
                yield "the response has a body"
        elif kind not in described["content"]:
            yield f"the operation returns no body of the type {kind!r}"
        elif kind.endswith("json"):
            yield from (f"response{text}" for _, text in self._errors(described["content"][kind], response.body))

    def _errors(self, content: dict[str, Any], value: Any) -> Iterator[tuple[str, str]]:
        """The keyword and description of each error. Values are masked, because they can be secrets."""
        if id(content) not in self._validators:
            import jsonschema_rs  # a fake in a pod has no document, and lacks this library

            schema = _closed(content["schema"]) | {"components": {"schemas": self._schemas}}
            self._validators[id(content)] = jsonschema_rs.Draft202012Validator(
                schema, mask="the value", validate_formats=True
            )

        for error in self._validators[id(content)].iter_errors(value):
            yield str(error.schema_path[-1]), "".join(f".{step}" for step in error.instance_path) + f": {error.message}"


def _media_type(header: str | None) -> str:
    return (header or "").partition(";")[0].strip()


def _check_query(operation: dict[str, Any], request: Request) -> Iterator[str]:
    schemas = {item["name"]: item["schema"] for item in operation["parameters"] if item["in"] == "query"}
    for name, value in request.query.items():
        if name not in schemas:
            yield f"the operation has no parameter {name}"
        elif value not in schemas[name].get("enum", [value]) and (name, value) != UNSORTED:
            yield f"the parameter {name} cannot be {value}"


def _check_scopes(operation: dict[str, Any], caller: Principal, response: Response) -> Iterator[str]:
    """The fake must admit a caller with the document's scopes, and no other."""
    ways = {scheme: set(scopes) for way in operation.get("security", ()) for scheme, scopes in way.items()}
    needed = ways.get(SCHEMES.get(caller.kind, ""))
    if ways and response.status < 400 and (needed is None or not needed <= caller.scopes):
        yield f"the fake admitted a caller who lacks a scope or credential of {sorted(ways.items())}"

    demanded = response.body.get("details", {}).get("required_scope") if response.status == 403 else None
    if demanded not in (None, ADMIN_ACCESS, *(needed or ())):
        yield f"the fake demanded the scope {demanded}"
