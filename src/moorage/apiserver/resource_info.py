"""A served kind's schema, verbs, names and columns."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property, lru_cache

from moorage.core.meta import JsonObject, ResourceType
from moorage.schema.node import Compiler
from moorage.schema.structural import Structural


@dataclass(frozen=True, eq=False)
class ServedType:
    """A built-in or custom kind that the server serves.

    Attributes:
        schema: the object's OpenAPI v3 schema, whose `$ref`s point into `definitions`.
        columns: rows of `data/tables.json`, or a CRD's additionalPrinterColumns.
        definitions: component schemas by name, without the `#/components/schemas/` prefix.
        compiler: shared by all kinds with the same definitions.
        storage: the storage name, which both Event APIs share.
        since: objects up to this revision may predate the schema, so reads prune and default them.
        crd: the CustomResourceDefinition, or None for a built-in kind.
    """

    resource: ResourceType
    schema: JsonObject
    subresources: frozenset[str] = frozenset()
    verbs: tuple[str, ...] = ("delete", "deletecollection", "get", "list", "patch", "create", "update", "watch")
    list_kind: str = ""
    singular: str = ""
    short_names: tuple[str, ...] = ()
    categories: tuple[str, ...] = ()
    columns: tuple[JsonObject, ...] = ()
    definitions: Mapping[str, JsonObject] = field(default_factory=dict)
    storage: str = ""
    compiler: Compiler | None = None
    crd: JsonObject | None = None
    since: int = 0

    @property
    def custom(self) -> bool:
        return self.crd is not None

    @property
    def version(self) -> JsonObject:
        """The served entry of `spec.versions`; empty for built-ins."""
        versions: list[JsonObject] = self.crd["spec"]["versions"] if self.crd else [{}]
        return versions[0]

    @cached_property
    def structural(self) -> Structural:
        """The schema, compiled on first use."""
        return _of_crd(json.dumps(self.schema)) if self.compiler is None else Structural.by(self.compiler, self.schema)

    @cached_property
    def selectable_fields(self) -> frozenset[str]:
        """Field paths (without the leading dot) that field selectors may name, besides metadata.name and namespace."""
        fields = self.version.get("selectableFields") or ()
        return frozenset(item["jsonPath"].removeprefix(".") for item in fields)


@lru_cache(maxsize=64)
def _of_crd(schema: str) -> Structural:
    """Compile a CRD's schema. The result is cached, because most changes to a CRD leave its schema unchanged."""
    return Structural.compile(json.loads(schema))
