"""Generate OpenAPI schemas from models, with properties in declaration order."""

import types
import typing
from collections.abc import Mapping, Sequence
from typing import Any, Final, get_args, get_origin

from pydantic.fields import FieldInfo

from moorage.core.conditions import NOT_OBSERVED
from moorage.core.jsoncopy import copied
from moorage.core.meta import JsonObject
from moorage.schema.model import Marks, Model, Resource

_SCALARS: Final[Mapping[Any, JsonObject]] = {
    str: {"type": "string"},
    bool: {"type": "boolean"},
    int: {"type": "integer", "format": "int64"},
    float: {"type": "number"},
    bytes: {"type": "string", "format": "byte"},
}
_KIND_DOC: Final = "The kind of this resource, in CamelCase."
_VERSION_DOC: Final = "Group and version of this representation."


def schema_of(model: type[Model]) -> JsonObject:
    """Build a model's structural schema. Raises TypeError for an annotation that OpenAPI cannot express."""
    properties: JsonObject = {}
    required: list[str] = []
    for name, info in model.model_fields.items():
        properties[model.alias_of(name)] = _field_schema(info)
        if info.is_required() and _marks(info).required_in_schema:
            required.append(model.alias_of(name))
    return _object(model, properties, required)


def resource_schema(model: type[Resource]) -> JsonObject:
    """Build the schema of a whole resource, including apiVersion, kind and metadata."""
    properties: JsonObject = {
        "apiVersion": {"type": "string", "description": _VERSION_DOC},
        "kind": {"type": "string", "description": _KIND_DOC},
        "metadata": {"type": "object"},
    }
    required = []
    for name, info in model.model_fields.items():
        wire_name = model.alias_of(name)
        if wire_name in properties:
            continue
        properties[wire_name] = _field_schema(info)
        if info.is_required() and wire_name != "status":
            required.append(wire_name)
        if wire_name == "status":
            _default_to_not_observed(properties[wire_name])
    return _object(model, properties, required)


def published_schema(schema: JsonObject) -> JsonObject:
    """Return a resource's schema for its CRD, in which server-side apply replaces lists and free-form blocks whole.

    When it removes the last item of a set or a keyed list, it removes the list too, so `[]` would be stored as unset.
    In a free-form block it turns a nested `{}` into null, which deletes a field in a template.

    Admission refuses duplicates in these lists instead. A CEL rule would exceed its cost limit on a long, valid list.
    """
    published = copied(schema)
    _mark_atomic(published["properties"].get("spec", {}))
    return published


def _mark_atomic(schema: JsonObject) -> None:
    if schema.get("x-kubernetes-list-type") in ("set", "map"):
        schema["x-kubernetes-list-type"] = "atomic"
        schema.pop("x-kubernetes-list-map-keys", None)

    if schema.get("type") == "object" and schema.get("x-kubernetes-preserve-unknown-fields"):
        schema.setdefault("x-kubernetes-map-type", "atomic")

    for child in (*schema.get("properties", {}).values(), schema.get("additionalProperties")):
        if child:
            _mark_atomic(child)


def _default_to_not_observed(status: JsonObject) -> None:
    """Give `status.observedGeneration` a default that means "not observed yet".

    kstatus, which Helm and Flux use, takes a resource without `status.observedGeneration` for a healthy one.

    The field has its own default, because the status that a previous operator wrote may lack it.
    """
    status.pop("default", None)

    if observed := status.get("properties", {}).get("observedGeneration"):
        observed["default"] = NOT_OBSERVED
        status["default"] = {"observedGeneration": NOT_OBSERVED}


def _object(model: type[Model], properties: JsonObject, required: Sequence[str]) -> JsonObject:
    schema: JsonObject = {"type": "object"}
    if model.__doc__ and "__doc__" in vars(model):
        schema["description"] = _clean(model.__doc__)
    if properties:
        schema["properties"] = properties
    if required:
        schema["required"] = list(required)
    if model.rules:
        schema["x-kubernetes-validations"] = [rule.to_wire() for rule in model.rules]
    return schema


def _clean(text: str) -> str:
    return " ".join(text.split())


def _marks(info: FieldInfo) -> Marks:
    return next((mark for mark in info.metadata if isinstance(mark, Marks)), Marks())


def _field_schema(info: FieldInfo) -> JsonObject:
    marks = _marks(info)
    schema = _annotation_schema(info.annotation)
    rules = schema.pop("x-kubernetes-validations", [])
    if info.description:
        schema["description"] = _clean(info.description)
    for name, value in marks.bounds:
        schema[name] = value
    rules = [*rules, *(rule.to_wire() for rule in marks.rules)]
    if rules:
        schema["x-kubernetes-validations"] = rules
    if marks.default_in_schema and not info.is_required() and (default := _default(info)) is not None:
        schema["default"] = default
    if marks.example is not None:
        schema["example"] = marks.example
    return schema


def _default(info: FieldInfo) -> Any:
    return _plain(info.get_default(call_default_factory=True))


def _plain(value: Any) -> Any:
    if isinstance(value, Model):
        return value.to_wire()
    if isinstance(value, list | tuple):
        return [_plain(item) for item in value]
    if isinstance(value, dict):
        return {key: _plain(item) for key, item in value.items()}
    return value


def _annotation_schema(annotation: Any) -> JsonObject:
    if get_origin(annotation) is typing.Annotated:
        return _item_schema(*get_args(annotation))

    annotation = _unwrap(annotation)
    if annotation in _SCALARS:
        return dict(_SCALARS[annotation])
    if _is_model(annotation):
        return schema_of(annotation)
    if annotation == int | str:
        return {"x-kubernetes-int-or-string": True}
    if annotation is Any:
        return {"x-kubernetes-preserve-unknown-fields": True}

    origin = get_origin(annotation)
    args = get_args(annotation)
    if origin is typing.Union and str in args and all(map(_is_alternative, args)):
        return _alternatives_schema(args)
    if origin is typing.Literal:
        return {"type": "string", "enum": list(args)}
    if origin in (list, tuple, frozenset):
        return {"type": "array", "items": _annotation_schema(args[0])}
    if origin is dict:
        return _map_schema(args[1])

    raise TypeError(f"{annotation!r} has no form in a CRD")


def _is_model(annotation: Any) -> bool:
    return isinstance(annotation, type) and issubclass(annotation, Model)


def _is_alternative(annotation: Any) -> bool:
    return annotation in (str, bool) or _is_model(annotation) or get_origin(annotation) is tuple


def _alternatives_schema(members: Sequence[Any]) -> JsonObject:
    """Build the schema of a field that accepts several types.

    A structural schema has no unions, so the field is untyped. Admission must check its rules and unknown keys.
    """
    schema: JsonObject = {"x-kubernetes-preserve-unknown-fields": True}
    for model in filter(_is_model, members):
        schema["properties"] = _without_rules(schema_of(model)["properties"])
    return schema


def _without_rules(node: Any) -> Any:
    """Return a schema without its CEL rules, because CEL cannot see below an untyped field."""
    if not isinstance(node, dict):
        return node
    return {key: _without_rules(value) for key, value in node.items() if key != "x-kubernetes-validations"}


def _item_schema(annotation: Any, *marks: Any) -> JsonObject:
    """Build the schema of a constrained item, as in `tuple[Annotated[str, field(doc=..., pattern=...)], ...]`."""
    schema = _annotation_schema(annotation)
    for info in marks:
        if isinstance(info, FieldInfo):
            schema.update(_marks(info).bounds)
    return schema


def _map_schema(values: Any) -> JsonObject:
    if values is Any:
        return {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    return {"type": "object", "additionalProperties": _annotation_schema(values)}


def _unwrap(annotation: Any) -> Any:
    """Strip Optional and Annotated from an annotation."""
    origin = get_origin(annotation)
    if origin is typing.Annotated:
        return _unwrap(get_args(annotation)[0])
    if origin in (typing.Union, types.UnionType):
        members = [member for member in get_args(annotation) if member is not type(None)]
        if len(members) == 1:
            return _unwrap(members[0])
        return typing.Union[tuple(members)]  # noqa: UP007 - the members are known at run time only
    return annotation
