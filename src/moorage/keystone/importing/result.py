"""The manifests of one imported file, and what the user must know about them."""

import re
import unicodedata
from dataclasses import dataclass, field
from typing import Final

from moorage.core.meta import JsonObject, Key
from moorage.keystone.types.backend import KIND

_LATIN: Final = str.maketrans(
    {"æ": "ae", "œ": "oe", "ø": "o", "ł": "l", "đ": "d", "ð": "d", "þ": "th", "\N{LATIN SMALL LETTER DOTLESS I}": "i"}
)
"""The common letters that Unicode does not split into a base letter and an accent."""


def ascii_name(title: str) -> str:
    """Reduce any text to a DNS label, or to "" if it has no Latin letter or digit. Letters lose only their accents."""
    letters = unicodedata.normalize("NFKD", title).casefold().translate(_LATIN)
    plain = "".join(letter for letter in letters if not unicodedata.combining(letter))
    return re.sub(r"[^a-z0-9]+", "-", plain)[:63].strip("-")


def resource_name(title: str) -> str:
    """Return a valid name for a resource, which is also safe as a file name."""
    return ascii_name(title) or "imported"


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
