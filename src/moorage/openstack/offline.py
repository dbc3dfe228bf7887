"""The inputs and results of rendering a service from files, for `moorage render` and `moorage diff`."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from moorage.core.meta import JsonObject, Key, namespaced_key
from moorage.core.secret_data import as_stored
from moorage.render.bundle import Bundle


@dataclass(frozen=True, slots=True)
class Skipped:
    kind: str
    key: Key
    why: str


@dataclass(frozen=True, slots=True)
class Rendered:
    """Child manifests, bundle files by (namespace, base name, key), and the skipped resources."""

    children: tuple[JsonObject, ...] = field(repr=False)
    files: Mapping[tuple[str, str, str], bytes] = field(repr=False)
    skipped: tuple[Skipped, ...]

    def __add__(self, other: Rendered) -> Rendered:
        return Rendered(self.children + other.children, {**self.files, **other.files}, self.skipped + other.skipped)


@dataclass
class Output:
    """Collects a `Rendered`."""

    children: list[JsonObject] = field(default_factory=list, repr=False)
    _files: dict[tuple[str, str, str], bytes] = field(default_factory=dict, repr=False)
    _skipped: list[Skipped] = field(default_factory=list)

    def add_files(self, namespace: str, bundle: Bundle) -> None:
        self._files |= {(namespace, bundle.base, name): content for name, content in bundle.data.items()}

    def skip(self, kind: str, key: Key, why: str) -> None:
        self._skipped.append(Skipped(kind, key, why))

    def result(self) -> Rendered:
        return Rendered(tuple(self.children), self._files, tuple(self._skipped))


class References:
    """The Secrets and ConfigMaps among the files. Of two with the same name, the later one is used."""

    def __init__(self, objects: Iterable[JsonObject]) -> None:
        self._objects = {(obj["kind"], namespaced_key(obj)): as_stored(obj) for obj in objects}

    def secret(self, namespace: str, name: str | None) -> JsonObject | None:
        return self._objects.get(("Secret", Key(namespace, name))) if name else None

    def config_map(self, namespace: str, name: str | None) -> JsonObject | None:
        return self._objects.get(("ConfigMap", Key(namespace, name))) if name else None


def identified(obj: JsonObject) -> JsonObject:
    """Add the default namespace, and a placeholder UID for owner references."""
    meta = {"uid": "00000000-0000-0000-0000-000000000000", **obj["metadata"]}
    return {**obj, "metadata": {**meta, "namespace": namespaced_key(obj).namespace}}
