"""Find the fields of a schema and of a manifest, and build the manifests that omit each."""

import re
from copy import deepcopy
from functools import reduce
from operator import getitem

_REFERENCE = re.compile(r"\w+Refs?|valueFrom")


def declared_fields(schema, prefix=""):
    """Yield the path of each innermost field. A reference to another object counts as one field."""
    for name, child in _properties(schema).items():
        if _properties(child) and not _REFERENCE.fullmatch(name):
            yield from declared_fields(child, f"{prefix}{name}.")
        else:
            yield prefix + name


def _properties(schema):
    return schema.get("items", schema).get("properties", {})


def written_steps(value, steps=()):
    """Yield the keys and indexes that lead to each field, block and list entry of a manifest."""
    if isinstance(value, dict):
        children = value.items()
    elif isinstance(value, list):
        children = enumerate(value)
    else:
        return

    for step, child in children:
        yield (*steps, step)
        yield from written_steps(child, (*steps, step))


def written_fields(spec):
    return {".".join(step for step in steps if isinstance(step, str)) for steps in written_steps(spec)}


def omissions(spec):
    """Yield each path with the manifest that lacks it. Required fields are included, and should be refused."""
    for steps in written_steps(spec):
        omitted = deepcopy(spec)
        del reduce(getitem, steps[:-1], omitted)[steps[-1]]
        yield ".".join(map(str, steps)), omitted


def covers(listed, path):
    block = listed.removesuffix(".**")
    return path == listed or (block != listed and path.startswith(f"{block}."))
