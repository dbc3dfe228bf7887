"""Build the OpenAPI document from the route table and the pydantic models."""

import inspect
from functools import cache
from http import HTTPStatus
from typing import Any, Final

from pydantic import TypeAdapter
from pydantic.json_schema import JsonSchemaMode

from moorage import __version__
from moorage.core.meta import JsonObject
from moorage.delegation.clients.models import SERVICE_GRANT, TOKEN_EXCHANGE
from moorage.delegation.tokens.request import ACCESS_TOKEN, JWT_BEARER, KEYSTONE_TOKEN

from .requests import ASSERTION_HEADER, FORM
from .routes import API, PATH_PARAMETERS, Route


def _object(required: JsonObject, **optional: JsonObject) -> JsonObject:
    return {"type": "object", "required": list(required), "properties": required | optional}


_TEXT: Final[JsonObject] = {"type": "string"}
_INTEGER: Final[JsonObject] = {"type": "integer"}
_CLIENT_FIELDS: Final[JsonObject] = {
    "client_id": _TEXT,
    "client_assertion": _TEXT,
    "client_assertion_type": {"enum": [JWT_BEARER]},
}
_FORMS: Final = {
    "issue_token": _object(
        {"grant_type": {"enum": [SERVICE_GRANT, TOKEN_EXCHANGE]}},
        grant_id=_TEXT,
        subject_token=_TEXT,
        subject_token_type={"enum": [KEYSTONE_TOKEN, ACCESS_TOKEN]},
        scope=_TEXT,
        roles=_TEXT,
        audience={"type": "array", "items": _TEXT},
        **_CLIENT_FIELDS,
    ),
    "introspect": _object({"token": _TEXT}, **_CLIENT_FIELDS),
}
_RESULTS: Final = {
    "issue_token": _object(
        {"access_token": _TEXT, "token_type": _TEXT, "issued_token_type": _TEXT, "expires_in": _INTEGER, "scope": _TEXT}
    ),
    "introspect": _object({"active": {"type": "boolean"}}),
    "jwks": _object({"keys": {"type": "array", "items": {"type": "object"}}}),
    "revoked_tokens": _object({"revoked_jtis": {"type": "array", "items": _TEXT}}),
}
_ERRORS: Final = {
    "OAuthError": _object({"error": _TEXT, "error_description": _TEXT}),
    "Error": _object({"error": _object({"code": _INTEGER, "title": _TEXT, "message": _TEXT}, error=_TEXT)}),
}
_SECURITY: Final[JsonObject] = {
    "none": [],
    "token": [{"token": []}],
    "token or SVID": [{"token": []}, {"svid": []}, {"jwt_svid": []}],
    "SVID": [{"svid": []}, {"jwt_svid": []}],
    "client": [{"svid": []}, {}],  # a JWT-SVID is a form field, which OpenAPI cannot express as a scheme
}
_REFERENCE: Final = "#/components/schemas/{model}"


@cache
def document() -> JsonObject:
    paths: JsonObject = {}
    schemas = dict(_ERRORS)
    for route in API:
        paths.setdefault(route.path, {})[route.method.lower()] = _operation(route, schemas)
    schemes = {
        "token": {"type": "apiKey", "in": "header", "name": "X-Auth-Token"},
        "svid": {"type": "mutualTLS"},
        "jwt_svid": {"type": "apiKey", "in": "header", "name": ASSERTION_HEADER},
    }
    return {
        "openapi": "3.1.0",
        "info": {"title": "Moorage service delegation", "version": __version__},
        "paths": paths,
        "components": {"schemas": schemas, "securitySchemes": schemes},
    }


def _operation(route: Route, schemas: JsonObject) -> JsonObject:
    def schema(model: Any, mode: JsonSchemaMode = "validation") -> JsonObject:
        generated = TypeAdapter(model).json_schema(ref_template=_REFERENCE, mode=mode)
        schemas.update(generated.pop("$defs", {}))
        return generated

    name = route.handler.__name__
    parameters = [
        {"name": parameter, "in": "path", "required": True, "schema": {"type": "string", "pattern": f"^{pattern}$"}}
        for parameter, pattern in PATH_PARAMETERS.items()
        if f"{{{parameter}}}" in route.path
    ]
    if route.query:
        fields = schema(route.query)["properties"]
        parameters += [{"name": field, "in": "query", "schema": value} for field, value in fields.items()]
    result = _RESULTS.get(name, {"type": "object"})
    if route.result:
        result = _object({route.result[0]: schema(route.result[1], "serialization")})
    error = {"$ref": _REFERENCE.format(model="OAuthError" if route.auth == "client" else "Error")}
    success = {"description": HTTPStatus(route.status).phrase, **({} if route.status == 204 else _content(result))}
    operation: JsonObject = {
        "operationId": f"{name}_for_service" if "{service_type}" in route.path else name,
        "description": inspect.getdoc(route.handler),
        "security": _SECURITY[route.auth],
        "parameters": parameters,
        "responses": {str(route.status): success, "default": {"description": "Error", **_content(error)}},
    }
    if route.body:
        operation["requestBody"] = _content(schema(route.body))
    elif name in _FORMS:
        operation["requestBody"] = _content(_FORMS[name], FORM)
    return operation


def _content(schema: JsonObject, media_type: str = "application/json") -> JsonObject:
    return {"content": {media_type: {"schema": schema}}}
