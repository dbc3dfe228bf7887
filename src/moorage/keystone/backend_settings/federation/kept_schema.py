"""Choose a mapping's schema. Keystone resets an omitted version, so edits must repeat one that is not declared."""

from moorage.keystone.backend_settings.mappings.schema_version import declared_version, defaults_to_schema_3
from moorage.keystone.mapping.rules import (
    Schema,
    grants_project_roles,
    has_user_without_domain,
    honors_domains,
    newest,
    revokes_roles,
)
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.openstack.identity.federation_models import MappingRules, Protocol

from .objects import FederationObjects, SchemaRefusal


def schema_of(backend: KeystoneIdentityBackend, objects: FederationObjects, protocol: Protocol | None) -> Schema:
    kept = _kept_schema(backend, objects, protocol)
    if objects.schema_obstacle:
        version = version_in_use(backend, objects, protocol)
        return kept._replace(version=version, withholds_projects=_withholds_projects(backend, objects))
    if backend.metadata.deletion_timestamp:  # a restore must not complete a held switch
        return kept
    return kept._replace(version=declared_version(backend.spec) or kept.version)


def _withholds_projects(backend: KeystoneIdentityBackend, objects: FederationObjects) -> bool:
    """Whether a Keystone without schema 3.0 would start to grant permanent roles that no manifest has asked for.

    A mapping that already grants such roles goes on doing so, or its users would be locked out.
    """
    if not isinstance(objects.schema_obstacle, SchemaRefusal) or not defaults_to_schema_3(backend.spec):
        return False

    existing = [*objects.mappings.values(), objects.original.rules if objects.original else ()]
    return not any(map(grants_project_roles, existing))


def version_in_use(backend: KeystoneIdentityBackend, objects: FederationObjects, protocol: Protocol | None) -> str:
    original = _adopted_mapping(backend, objects) or MappingRules("")
    return newest(*_versions_in_use(objects, protocol)) or original.version


def _kept_schema(backend: KeystoneIdentityBackend, objects: FederationObjects, protocol: Protocol | None) -> Schema:
    """Return the schema settings to keep from the existing mappings.

    An adopted mapping keeps any version. Others keep only a version that revokes roles, since the rules select 2.0.
    """
    original = _adopted_mapping(backend, objects) or MappingRules("")
    revoking = filter(revokes_roles, _versions_in_use(objects, protocol))

    return Schema(
        newest(original.version, *revoking),
        users_follow_entry=honors_domains(original.version) and has_user_without_domain(original.rules),
    )


def saved_mapping(backend: KeystoneIdentityBackend) -> MappingRules | None:
    """Return the mapping as it was at its adoption. The record may lack the schema version."""
    adoption = backend.status.adoption
    if adoption is None or adoption.original is None or adoption.provider is None or not adoption.provider.mapping:
        return None

    original = adoption.original
    return MappingRules(adoption.provider.mapping, tuple(original["rules"]), original.get("schema_version", ""))


def _adopted_mapping(backend: KeystoneIdentityBackend, objects: FederationObjects) -> MappingRules | None:
    """Follow the cloud's mapping, unless it is deleted or this backend's edits overwrite it."""
    if backend.status.adoption is None:
        return None
    if objects.original and objects.original.id not in objects.mappings:
        return objects.original
    return saved_mapping(backend)


def _versions_in_use(objects: FederationObjects, protocol: Protocol | None) -> list[str]:
    """Return the schema version of the protocol's mapping, or else the versions of all the backend's mappings.

    A renamed protocol or provider has no mapping yet, so the backend's earlier mappings count.
    """
    if protocol and protocol.mapping_id in objects.versions:
        return [objects.versions[protocol.mapping_id]]
    return list(objects.versions.values())
