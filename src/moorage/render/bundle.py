"""Immutable Secrets and ConfigMaps whose names contain a hash of their content."""

import base64
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Final

from moorage.core.digest import content_hash
from moorage.core.meta import JsonObject, Ref, owner_reference

BASE_LABEL: Final = "moorage.internal/bundle"
"""Label with the base name, shared by all generations of a bundle."""


@dataclass(frozen=True)
class Bundle:
    """Files that are mounted together. `base` is the name without the hash."""

    base: str
    data: Mapping[str, bytes]

    @cached_property
    def hash(self) -> str:
        return content_hash(self.data)

    @property
    def name(self) -> str:
        return f"{self.base}-{self.hash}"

    def secret(self, namespace: str, owner: Ref, labels: Mapping[str, str]) -> JsonObject:
        data = {key: _base64(self.data[key]) for key in sorted(self.data)}
        return {**self._manifest("Secret", namespace, owner, labels), "type": "Opaque", "data": data}

    def config_map(self, namespace: str, owner: Ref, labels: Mapping[str, str]) -> JsonObject:
        """Build the ConfigMap of these files. Those that are not UTF-8 go into binaryData."""
        fields = {name: dict(files) for name, files in self._config_map_fields.items() if files}
        return self._manifest("ConfigMap", namespace, owner, labels) | fields

    @cached_property
    def _config_map_fields(self) -> Mapping[str, Mapping[str, str]]:
        text: dict[str, str] = {}
        binary: dict[str, str] = {}
        for key in sorted(self.data):
            try:
                text[key] = self.data[key].decode()
            except UnicodeDecodeError:
                binary[key] = _base64(self.data[key])
        return {"data": text, "binaryData": binary}

    def _manifest(self, kind: str, namespace: str, owner: Ref, labels: Mapping[str, str]) -> JsonObject:
        return {
            "apiVersion": "v1",
            "kind": kind,
            "metadata": {
                "name": self.name,
                "namespace": namespace,
                "labels": {**labels, BASE_LABEL: self.base},
                "ownerReferences": [owner_reference(owner)],
            },
            "immutable": True,
        }


def _base64(data: bytes) -> str:
    return base64.b64encode(data).decode()
