"""Identity providers, mappings and protocols. Offline commands import these without loading the HTTP client."""

from collections.abc import Sequence
from dataclasses import dataclass, field

from moorage.core.meta import JsonObject


@dataclass(frozen=True, slots=True)
class IdentityProvider:
    """An identity provider. `remote_ids` are unordered, and unique across the Keystone."""

    id: str
    domain_id: str
    enabled: bool
    remote_ids: tuple[str, ...] = ()
    description: str = ""
    description_is_null: bool = field(default=False, compare=False, repr=False)
    authorization_ttl: int | None = None
    """The minutes for which a login's group memberships last. With 0 or None, Keystone's own setting applies."""


@dataclass(frozen=True, slots=True)
class MappingRules:
    """A mapping, with its rules in Keystone's JSON format. `version` is its schema's, if Keystone reports one."""

    id: str
    rules: Sequence[JsonObject] = field(default=(), repr=False)
    version: str = ""


@dataclass(frozen=True, slots=True)
class Protocol:
    id: str
    mapping_id: str
    remote_id_attribute: str = ""
