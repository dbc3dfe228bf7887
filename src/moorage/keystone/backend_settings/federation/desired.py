"""Derive a backend's desired federation objects from its spec, and read its record of applied ones."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from hashlib import sha256
from typing import Any, Final

from moorage.core.meta import JsonObject
from moorage.keystone.backend_settings import markers
from moorage.keystone.backend_settings.mappings.schema_version import declared_version
from moorage.keystone.mapping.rules import Schema, keystone_rules, revokes_roles, version_for
from moorage.keystone.types.backend import AdoptedProvider, Applied, AppliedProvider, KeystoneIdentityBackend, Spec
from moorage.keystone.types.federation import FederationGroup

from . import native_claims, user_ids
from .kept_schema import schema_of, version_in_use
from .objects import FederationObjects
from .sidecar import federated, is_registrable, provider_name

NAME_LIMIT: Final = 64
"""Longest ID that Keystone's tables can store."""


@dataclass(frozen=True, slots=True)
class DesiredObjects:
    """The federation objects of one backend. `attribute` is the WSGI key of the asserted remote ID."""

    provider: str
    mapping: str
    protocol: str
    remote_id: str
    attribute: str
    rules: tuple[JsonObject, ...] = ()
    groups: tuple[FederationGroup, ...] = ()
    client_id: str = ""
    declared_rules: tuple[JsonObject, ...] = field(default=(), repr=False)
    """The rules without the conditions on the provider that Moorage adds."""
    version: str = ""
    """The mapping's schema version, or "" for Keystone's default."""
    starts_revoking: bool = False
    """Whether `version` is 3.0, and the version in use is not."""

    def has_mapping_in(self, objects: FederationObjects) -> bool:
        """Whether the backend's own mapping has these rules and this schema version."""
        version = objects.versions.get(self.mapping)
        if self.version and version and version != self.version:
            return False
        return same_rules(objects.mappings.get(self.mapping, ()), self.rules)


def desired_objects_of(
    backend: KeystoneIdentityBackend, objects: FederationObjects | None = None
) -> DesiredObjects | None:
    """Return the desired objects, or None if the backend is not federated."""
    block = federated(backend)
    provider = provider_name(backend)
    if block is None or backend.spec.type not in ("OIDC", "SAML"):
        return None

    adopted = adoption_of(backend)
    attribute = adopted.remote_id_attribute if adopted and adopted.protocol == block.protocol_id else None

    schema = declared_schema(backend.spec)
    in_use = schema.version
    if objects:
        protocol = objects.protocol(provider, block.protocol_id)
        schema = schema_of(backend, objects, protocol)
        in_use = version_in_use(backend, objects, protocol)
    rules = rules_of(backend.spec, adopted, schema)

    return DesiredObjects(
        provider=provider,
        mapping=mapping_of(f"{provider}-moorage" if adopted else provider),
        protocol=block.protocol_id,
        remote_id=block.remote_id,
        attribute=native_claims.remote_id_key(backend.spec) if attribute is None else attribute,
        rules=tuple(rules),
        version=version_for(rules, schema),
        starts_revoking=revokes_roles(schema.version) and not revokes_roles(in_use),
        declared_rules=tuple(declared_rules(backend.spec)),
        client_id=backend.spec.oidc.client_id if backend.spec.oidc else "",
        groups=backend.spec.groups or (),
    )


def declared_rules(spec: Spec) -> list[JsonObject]:
    return user_ids.with_id_conditions(spec, keystone_rules(spec.mappings))


def declared_schema(spec: Spec) -> Schema:
    return Schema(declared_version(spec))


def rules_of(spec: Spec, adopted: AdoptedProvider | None = None, schema: Schema | None = None) -> list[JsonObject]:
    """Build the mapping. If Keystone cannot register the remote ID, every rule requires it instead.

    On an ExternalKeystone every rule requires it, so that none matches without a login at this provider, whatever
    happens to the provider's remote IDs. There, one forgeable claim that bypassed admission withholds all rules.

    The added entries come last and give no value, so placeholders keep their meaning.
    """
    rules = keystone_rules(spec.mappings, spec.domain.name, schema or declared_schema(spec))
    rules = user_ids.with_id_conditions(spec, rules)

    block = spec.oidc or spec.saml
    external = spec.keystone_ref.is_external
    if external and (block is None or any(native_claims.check_rules(spec))):
        return []
    if block is None or (is_registrable(block.remote_id) and not external):
        return rules

    key = native_claims.remote_id_key(spec)
    if adopted and spec.saml and adopted.remote_id_attribute not in (None, key) and is_registrable(block.remote_id):
        return rules  # the cloud's Apache may not set that variable

    # Keystone splits every claim at semicolons before it compares.
    others = other_remote_ids(adopted)
    required: list[JsonObject] = [{"type": key, "any_one_of": [part, *others]} for part in block.remote_id.split(";")]

    def guarded(rule: JsonObject) -> JsonObject:
        proof = native_claims.proof_of_login(spec, rule) if external else []
        return {**rule, "remote": [*rule["remote"], *required, *proof]}

    return [guarded(rule) for rule in rules]


def why_no_rules(spec: Spec) -> str:
    """Explain why `rules_of` returns nothing."""
    refused = next(native_claims.check_rules(spec), None) if spec.keystone_ref.is_external else None
    return f"{refused.path} is refused" if refused else "spec.mappings is empty"


def mapping_of(provider: str) -> str:
    """Return the ID of a provider's mapping, shortened to fit Keystone's tables."""
    name = f"{provider}-mapping"
    if len(name) <= NAME_LIMIT:
        return name
    return f"{provider[:46]}-{sha256(provider.encode()).hexdigest()[:8]}-mapping"


def same_rules(one: Iterable[JsonObject], other: Iterable[JsonObject]) -> bool:
    """Compare mapping rules, ignoring members that have no effect."""
    return bool(_normalize(list(one)) == _normalize(list(other)))


def _normalize(value: Any) -> Any:
    """Drop null, false and empty members. Order and strings are preserved."""
    if isinstance(value, Mapping):
        found = {key: _normalize(item) for key, item in value.items()}
        return {key: item for key, item in found.items() if item or isinstance(item, str)}
    if isinstance(value, Sequence) and not isinstance(value, str):
        return [_normalize(item) for item in value]
    return value


# --- ownership


def marker(backend: KeystoneIdentityBackend) -> str:
    """Return a created provider's description. The UID in it proves ownership even if the status is lost."""
    origin = markers.CREATED if backend.spec.keystone_ref.is_external else markers.KEPT
    return markers.marked_description(None, backend, origin)


def adoption_of(backend: KeystoneIdentityBackend) -> AdoptedProvider | None:
    """Return the record of the declared provider, if that is adopted from an ExternalKeystone."""
    adopted = backend.status.adoption.provider if backend.status.adoption else None
    return adopted if adopted and adopted.name == provider_name(backend) else None


def other_remote_ids(adopted: AdoptedProvider | None) -> list[str]:
    return [item for item in adopted.remote_ids if item != adopted.declared_remote_id] if adopted else []


def placeholder(backend: KeystoneIdentityBackend, provider: str) -> str:
    """Return a remote ID that no provider asserts, for use during a rename."""
    return f"moorage:none:{sha256(f'{backend.metadata.uid}/{provider}'.encode()).hexdigest()[:32]}"


def applied_of(backend: KeystoneIdentityBackend) -> Applied:
    return backend.status.applied or Applied()


def recorded_provider(backend: KeystoneIdentityBackend, name: str) -> AppliedProvider | None:
    return next((item for item in applied_of(backend).identity_providers if item.name == name), None)
