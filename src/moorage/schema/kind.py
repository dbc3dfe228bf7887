"""A custom resource kind: its names, model and CRD."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

from moorage.core.meta import JsonObject, ResourceType

from .crd.generate import published_schema, resource_schema
from .model import Resource
from .rule import Column

if TYPE_CHECKING:
    from .structural import Structural


@dataclass(frozen=True)
class Kind[R: Resource]:
    """A namespaced custom resource kind. `doc` is its description, and `columns` appear in `kubectl get`."""

    group: str
    version: str
    kind: str
    plural: str
    model: type[R]
    doc: str
    columns: Sequence[Column] = ()
    short_names: Sequence[str] = ()
    categories: Sequence[str] = ()

    @cached_property
    def resource(self) -> ResourceType:
        return ResourceType(self.group, self.version, self.kind, self.plural)

    def schema(self) -> JsonObject:
        """Build a new copy of the OpenAPI v3 schema."""
        return {**resource_schema(self.model), "description": self.doc}

    @cached_property
    def structural(self) -> Structural:
        from .structural import Structural

        return Structural.compile(self.schema())

    def crd(self) -> JsonObject:
        """Build the CustomResourceDefinition."""
        version: JsonObject = {
            "name": self.version,
            "served": True,
            "storage": True,
            "schema": {"openAPIV3Schema": published_schema(self.schema())},
        }
        if "status" in self.model.model_fields:
            version["subresources"] = {"status": {}}
        if self.columns:
            version["additionalPrinterColumns"] = [column.to_wire() for column in self.columns]
        return {
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": {"name": self.resource.group_resource},
            "spec": {
                "group": self.group,
                "names": self._names(),
                "scope": "Namespaced",
                "versions": [version],
            },
        }

    def _names(self) -> JsonObject:
        names: JsonObject = {
            "kind": self.kind,
            "listKind": f"{self.kind}List",
            "plural": self.plural,
            "singular": self.kind.lower(),
        }
        if self.short_names:
            names["shortNames"] = list(self.short_names)
        if self.categories:
            names["categories"] = list(self.categories)
        return names

    def parse(self, obj: JsonObject) -> R:
        """Parse a stored object, treating a missing status as empty. Raises pydantic's ValidationError."""
        if obj.get("status") is None and "status" in self.model.model_fields:
            obj = {**obj, "status": {}}
        return self.model.model_validate(obj)

    def to_wire(self, resource: R) -> JsonObject:
        """Serialize a resource, omitting unset fields and an empty status."""
        wire: JsonObject = {"apiVersion": self.resource.api_version, "kind": self.kind}
        wire.update(resource.to_wire())
        wire |= {"apiVersion": self.resource.api_version, "kind": self.kind}
        if not wire.get("status"):
            wire.pop("status", None)
        return wire
