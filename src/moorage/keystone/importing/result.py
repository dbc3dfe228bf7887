"""The manifests of one imported file, and what the user must know about them."""

import re
from dataclasses import dataclass, field

from moorage.core.meta import JsonObject, Key
from moorage.keystone.types.backend import KIND


def resource_name(title: str) -> str:
    """Reduce any text to a DNS label, which is also safe as a file name."""
    return re.sub(r"[^a-z0-9]+", "-", title.lower())[:63].strip("-") or "imported"


@dataclass(slots=True)
class Imported:
    """`left_out` lists the settings that were not carried over, and `notes` the harmless changes."""

    key: Key
    keystone: str
    domain: str
    is_external: bool = False
    """Whether `keystone` is an ExternalKeystone."""
    spec: JsonObject = field(default_factory=dict)
    secrets: list[JsonObject] = field(default_factory=list, repr=False)
    left_out: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    ldap_ca_file: str | None = None
    """The CA bundle on the Keystone hosts: "" if it is unknown, and None without TLS."""
    documents: dict[str, JsonObject] = field(default_factory=dict)
    """Discovery documents that an export needs, by URL."""

    def add_secret(self, suffix: str, values: dict[str, str]) -> JsonObject:
        name = f"{self.key.name}-{suffix}"
        metadata = {"name": name, "namespace": self.key.namespace}
        self.secrets.append({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": values})
        return {"name": name}

    @property
    def backend(self) -> JsonObject:
        return {
            "apiVersion": KIND.resource.api_version,
            "kind": KIND.kind,
            "metadata": {"name": self.key.name, "namespace": self.key.namespace},
            "spec": {
                "keystoneRef": {"name": self.keystone} | ({"kind": "ExternalKeystone"} if self.is_external else {}),
                "domain": {"name": self.domain, "mode": "Adopt"},
                **self.spec,
            },
        }
