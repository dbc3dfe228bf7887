"""Find every Secret and ConfigMap that an instance's spec names, also in free-form fields such as `podTemplate`."""

from collections.abc import Iterator
from typing import Any, Final, NamedTuple

_KIND_BY_FIELD: Final = {
    **dict.fromkeys(("secret", "secretRef", "secretKeyRef", "apiKeySecretRef", "nodePublishSecretRef"), "Secret"),
    **dict.fromkeys(("configMap", "configMapRef", "configMapKeyRef"), "ConfigMap"),
}


class NamedObject(NamedTuple):
    """`key` is empty if the field refers to the whole object."""

    path: str
    kind: str
    name: str
    key: str
    optional: bool


def named_objects(value: Any, path: str = "spec") -> Iterator[NamedObject]:
    if isinstance(value, list | tuple):
        for index, item in enumerate(value):
            yield from named_objects(item, f"{path}[{index}]")

    if not isinstance(value, dict):
        return

    for field, child in value.items():
        kind = _KIND_BY_FIELD.get(field)
        if kind is None or not isinstance(child, dict):
            yield from named_objects(child, f"{path}.{field}")
        elif name := child.get("name") or child.get("secretName"):
            key = str(child.get("key") or "")
            yield NamedObject(f"{path}.{field}", kind, str(name), key, bool(child.get("optional")))
