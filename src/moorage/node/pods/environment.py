"""Resolve a container's environment, command and arguments as the kubelet does."""

import base64
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from decimal import ROUND_CEILING
from typing import Any

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.core.quantity import parse_quantity

LISTEN_ENV = "moorage.internal/listen-env"
"""A pod annotation that lists variables in which `0.0.0.0` means the pod's address, because pods share the host's."""
_REFERENCE = re.compile(r"\$(\$)|\$\(([-._a-zA-Z][-._a-zA-Z0-9]*)\)")
_SUBSCRIPT = re.compile(r"metadata\.(labels|annotations)\['([^']+)'\]")


class Missing(InputError):
    """The pod refers to something that does not exist."""


Lookup = Callable[[str, str], JsonObject | None]
"""Looks up an object by kind and name in the pod's namespace."""


@dataclass(frozen=True, slots=True)
class PodContext:
    """The values that a container can refer to. `pod_ip` is empty until it is allocated."""

    pod: JsonObject
    lookup: Lookup
    pod_ip: str = ""
    host_ip: str = "127.0.0.1"
    node_name: str = "local"


def expand(text: str, values: Mapping[str, str]) -> str:
    """Replace each `$(NAME)` with its value.

    An unknown name stays as it is, and `$$(NAME)` is the literal `$(NAME)`.
    """

    def one(found: re.Match[str]) -> str:
        return "$" if found[1] else values.get(found[2], found[0])

    return _REFERENCE.sub(one, text)


def environment(container: JsonObject, facts: PodContext) -> dict[str, str]:
    """Build the environment, `envFrom` first. Raises Missing for an absent required ConfigMap, Secret or key."""
    values: dict[str, str] = {}
    for source in container.get("envFrom") or ():
        values.update(_from_source(source, facts))
    for item in container.get("env") or ():
        value = _value(item, container, facts, values)
        if value is not None:
            values[item["name"]] = value
    for name in (facts.pod["metadata"].get("annotations") or {}).get(LISTEN_ENV, "").split(","):
        if values.get(name) == "0.0.0.0":  # noqa: S104 - replaced here
            values[name] = facts.pod_ip
    return values


def command(container: JsonObject, entrypoint: tuple[str, ...], values: Mapping[str, str]) -> list[str]:
    """Build the expanded argument vector. Raises Missing if neither the container nor the image has a command."""
    head = list(container.get("command") or entrypoint)
    words = [expand(word, values) for word in [*head, *(container.get("args") or ())]]
    if not words:
        raise Missing(f"container {container['name']}", "no command specified")
    return words


def field_value(path: str, facts: PodContext) -> str:
    """Resolve a downward API field path. Raises Missing if it is unsupported."""
    meta, spec = facts.pod["metadata"], facts.pod["spec"]
    plain = {
        "metadata.name": meta["name"],
        "metadata.namespace": meta.get("namespace", ""),
        "metadata.uid": meta.get("uid", ""),
        "spec.nodeName": facts.node_name,
        "spec.serviceAccountName": spec.get("serviceAccountName", "default"),
        "status.podIP": facts.pod_ip,
        "status.podIPs": facts.pod_ip,
        "status.hostIP": facts.host_ip,
        "status.hostIPs": facts.host_ip,
    }
    if path in plain:
        return str(plain[path])
    if path in ("metadata.labels", "metadata.annotations"):
        pairs = meta.get(path.rpartition(".")[2]) or {}
        return "\n".join(f'{key}="{_quoted(value)}"' for key, value in sorted(pairs.items()))
    if found := _SUBSCRIPT.fullmatch(path):
        return str((meta.get(found[1]) or {}).get(found[2], ""))
    raise Missing(f"field path {path!r}", "is not served by the downward API")


def resource_value(reference: JsonObject, container: JsonObject) -> str:
    """The value of a resourceFieldRef in units of its divisor, rounded up; 0 where no limit is set."""
    kind, _, name = reference["resource"].partition(".")
    amount = ((container.get("resources") or {}).get(kind) or {}).get(name, "0")
    divisor = parse_quantity(reference.get("divisor") or "1") or parse_quantity("1")
    return str(int((parse_quantity(amount) / divisor).to_integral_value(ROUND_CEILING)))


def decoded(obj: JsonObject) -> dict[str, bytes]:
    """All keys of a ConfigMap or Secret with their bytes."""
    if obj.get("kind") == "Secret":
        return {key: base64.b64decode(value) for key, value in (obj.get("data") or {}).items()}
    texts = {key: value.encode() for key, value in (obj.get("data") or {}).items()}
    return texts | {key: base64.b64decode(value) for key, value in (obj.get("binaryData") or {}).items()}


def named_data(kind: str, name: str, facts: PodContext, *, optional: bool) -> dict[str, bytes] | None:
    """Return a ConfigMap's or Secret's data. If it is absent, return None when optional, or raise Missing."""
    obj = facts.lookup(kind, name)
    if obj is not None:
        return decoded(obj)
    if optional:
        return None
    raise Missing(f'{kind.lower()} "{name}" not found')


def _from_source(source: JsonObject, facts: PodContext) -> dict[str, str]:
    prefix = source.get("prefix", "")
    for field, kind in (("configMapRef", "ConfigMap"), ("secretRef", "Secret")):
        if reference := source.get(field):
            data = named_data(kind, reference["name"], facts, optional=bool(reference.get("optional")))
            return {prefix + key: value.decode(errors="surrogateescape") for key, value in (data or {}).items()}
    return {}


def _value(item: JsonObject, container: JsonObject, facts: PodContext, before: Mapping[str, str]) -> str | None:
    source: dict[str, Any] = item.get("valueFrom") or {}
    if not source:
        return expand(item.get("value", ""), before)
    if reference := source.get("fieldRef"):
        return field_value(reference["fieldPath"], facts)
    if reference := source.get("resourceFieldRef"):
        return resource_value(reference, container)
    for field, kind in (("configMapKeyRef", "ConfigMap"), ("secretKeyRef", "Secret")):
        if reference := source.get(field):
            return _key_value(kind, reference, facts)
    raise Missing(f"env {item['name']}", "valueFrom names no source that is served here")


def _key_value(kind: str, reference: JsonObject, facts: PodContext) -> str | None:
    optional = bool(reference.get("optional"))
    data = named_data(kind, reference["name"], facts, optional=optional)
    if data is None:
        return None
    if reference["key"] in data:
        return data[reference["key"]].decode(errors="surrogateescape")
    if optional:
        return None
    where = f"{facts.pod['metadata'].get('namespace', '')}/{reference['name']}"
    raise Missing(f"couldn't find key {reference['key']} in {kind} {where}")


def _quoted(value: str) -> str:
    return value.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
