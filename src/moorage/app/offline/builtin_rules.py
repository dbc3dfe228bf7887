"""Apply the API server's rules for Secrets, ConfigMaps and metadata to manifests. Errors never show a data value."""

from collections.abc import Iterator
from functools import cache

from moorage.apiserver import builtin, metadata, strategy
from moorage.apiserver.registry import Registry
from moorage.apiserver.resource_info import ServedType
from moorage.core.jsoncopy import copied
from moorage.core.meta import JsonObject
from moorage.core.secret_data import decode_value
from moorage.schema.fielderror import NO_VALUE, ErrorType, FieldError, forbidden, invalid

_QUOTE = "must be text, but YAML reads this value as {}; put it in quotes"
_TYPES = {bool: "a boolean", int: "a number", float: "a number", dict: "an object", list: "a list"}
_DATA = ("data", "stringData", "binaryData")
_ENCODED = {"Secret": "data", "ConfigMap": "binaryData"}


def data_errors(given: JsonObject, old: JsonObject | None) -> list[FieldError]:
    """Validate a Secret or ConfigMap, as an update if `old` is given."""
    if given["apiVersion"] != "v1":
        return [invalid("apiVersion", given["apiVersion"], "use v1")]
    served = _served(given["kind"])
    obj = copied({"metadata": {}, **given})
    # A field below a data key is part of a value that YAML read as an object, which is reported without showing it.
    unknown = [path for path in served.structural.prune(obj) if path.partition(".")[0] not in _DATA]
    errors = [forbidden(path, "unknown field; correct or remove it") for path in unknown]
    if unreadable := list(_type_errors(served, obj)):
        return errors + unreadable
    strategy.default(served, obj)
    _generate_name(obj["metadata"])
    stored = copied({"metadata": {}, **old}) if old else None
    if stored is not None and not any(_type_errors(served, stored)):
        strategy.default(served, stored)
    else:
        stored = None
    return errors + metadata.validate(served, obj) + builtin.validate_builtin(served.resource, obj, stored)


def metadata_errors(obj: JsonObject) -> list[FieldError]:
    """Validate a custom resource's metadata, apart from its name and unknown fields, which admission reports."""
    served = _served("ConfigMap")
    holder = {"kind": "ConfigMap", "metadata": copied(obj["metadata"])}
    served.structural.prune(holder)
    if unreadable := list(_type_errors(served, holder)):
        return unreadable
    strategy.default(served, holder)
    # Finalizers of custom resources need no domain.
    ignored = ("metadata.name", "metadata.namespace", "metadata.finalizers")
    return [error for error in metadata.validate(served, holder) if not error.path.startswith(ignored)]


@cache
def _served(kind: str) -> ServedType:
    served = Registry().of_kind("v1", kind)
    assert served is not None
    return served


def _generate_name(meta: JsonObject) -> None:
    if not meta.get("name") and meta.get("generateName"):
        meta["name"] = f"{meta['generateName']}xxxxx"


def _type_errors(served: ServedType, obj: JsonObject) -> Iterator[FieldError]:
    """Yield the errors for which the server cannot decode the object. Null values become empty, as in Go."""
    meta = obj["metadata"]
    maps = {name: obj.get(name) for name in _DATA}
    maps |= {f"metadata.{name}": meta.get(name) for name in ("labels", "annotations")}
    errors = []
    for path, values in maps.items():
        if not isinstance(values, dict):
            continue
        for key, value in values.items():
            if value is None:
                values[key] = ""
            elif not isinstance(value, str):
                errors.append(FieldError(f"{path}[{key}]", ErrorType.TYPE_INVALID, _QUOTE.format(_TYPES[type(value)])))
            elif path == _ENCODED.get(obj["kind"]) and decode_value(value) is None:
                plain = "stringData" if obj["kind"] == "Secret" else "data"
                errors.append(FieldError(f"{path}[{key}]", ErrorType.INVALID, f"must be base64; or move it to {plain}"))

    for name in ("name", "namespace"):
        if type(meta.get(name)) in _TYPES:
            detail = _QUOTE.format(_TYPES[type(meta[name])])
            errors.append(FieldError(f"metadata.{name}", ErrorType.TYPE_INVALID, detail))

    if errors:
        yield from errors
        return

    served.structural.default(obj)
    for error in served.structural.validate(obj).errors:
        if error.type is ErrorType.TYPE_INVALID and "of type byte" not in error.detail:
            yield error._replace(value=NO_VALUE)
