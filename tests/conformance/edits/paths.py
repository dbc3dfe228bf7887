"""Find the lists, maps and blocks of a schema or a manifest, and build the edits that empty or remove each."""

from functools import reduce
from operator import getitem

from moorage.core.jsoncopy import copied

ANY = "*"
"""Stands for any index of a list, or any key of a map."""


def is_atomic(schema):
    default = "atomic" if schema.get("type") == "array" else "granular"
    return schema.get("x-kubernetes-list-type", schema.get("x-kubernetes-map-type", default)) == "atomic"


def spec_schema(crd):
    return crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]


def declared(schema, path=("spec",)):
    """Yield the path and the schema of every list, map and block, including `schema` itself."""
    if schema.get("type") not in ("array", "object") and "properties" not in schema:
        return

    yield path, schema
    for name, child in schema.get("properties", {}).items():
        yield from declared(child, (*path, name))
    for key in ("items", "additionalProperties"):
        yield from declared(schema.get(key, {}), (*path, ANY))


def filled(value, path=("spec",)):
    """Yield the path of every list, map and block that has content, including `value` itself."""
    if not value or not isinstance(value, dict | list):
        return

    yield path
    for step in value if isinstance(value, dict) else range(len(value)):
        yield from filled(value[step], (*path, step))


def matches(pattern, path):
    return len(pattern) == len(path) and all(step in (ANY, other) for step, other in zip(pattern, path, strict=True))


def dotted(path):
    return ".".join(map(str, path))


def at(manifest, path):
    return reduce(getitem, path, manifest)


def replaced(manifest, path, value):
    edited = copied(manifest)
    at(edited, path[:-1])[path[-1]] = value
    return edited


def emptied(manifest, path):
    return replaced(manifest, path, type(at(manifest, path))())


def removed(manifest, path):
    edited = copied(manifest)
    del at(edited, path[:-1])[path[-1]]
    return edited
