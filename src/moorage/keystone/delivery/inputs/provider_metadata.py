"""Get a provider's metadata from the spec, from a Secret, or by fetching it in the background.

The backend's controller starts the fetches. A Keystone's controller only reads their results.

After a failed fetch, the last good document stays in use and is marked stale. After a restart, the mounted document is
used until the first response. Expired metadata is refused, but only the process that fetched it knows its validUntil:
storing that in the mounted file would change the file with every download.
"""

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime
from typing import Final

from moorage.core.health import PROBE_AT
from moorage.core.meta import Key
from moorage.http.ssrf import unusable
from moorage.keystone.backend_settings.oidc import metadata as metadata_oidc
from moorage.keystone.backend_settings.oidc.variant import metadata_url
from moorage.keystone.backend_settings.render_inputs import Data, Document
from moorage.keystone.backend_settings.saml import metadata as metadata_saml
from moorage.keystone.connection.fault import Fault
from moorage.keystone.delivery.records.accepted import accepted_backend
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.federation import Oidc, Saml
from moorage.openstack.types import SecretRef
from moorage.runtime.context import ReconcileContext

from .metadata_cache import Source, cache_of

METADATA_KEY: Final = "idp-metadata.xml"
"""Data key of spec.saml.idpMetadata.secretRef."""
CA_KEY: Final = "ca.crt"
"""Data key of every caBundleSecretRef."""


def lookup(
    ctx: ReconcileContext,
    backend: KeystoneIdentityBackend,
    secrets: Mapping[str, Data | None],
    last_good: bytes | None,
) -> Document | Fault | None:
    """Return the current metadata without waiting. Changing the probe-at annotation triggers a fetch.

    Args:
        secrets: data of the referenced Secrets by name, or None for a missing one.
        last_good: the document in the mounted federation Secret, if any.
    """
    found = source_of(backend, secrets, ctx.now())
    if not isinstance(found, Source):
        forget(ctx, backend.key)
        return found
    accepted = accepted_backend(backend)
    edited = accepted is not None and origin(accepted) != origin(backend)
    found = replace(found, edited=edited, probe_at=(backend.metadata.annotations or {}).get(PROBE_AT, ""))
    keystone = Key(backend.metadata.namespace, backend.spec.keystone_ref.name)
    return cache_of(ctx.http).lookup(ctx, (backend.key, keystone), found, last_good)


def known(
    ctx: ReconcileContext,
    backend: KeystoneIdentityBackend,
    secrets: Mapping[str, Data | None],
    last_good: bytes | None,
) -> Document | Fault | None:
    """Return the metadata as `lookup` last found it, without starting a fetch."""
    found = source_of(backend, secrets, ctx.now())
    return cache_of(ctx.http).peek(backend.key, found, last_good, ctx.now()) if isinstance(found, Source) else found


def origin(backend: KeystoneIdentityBackend) -> tuple[object, ...]:
    """Return the fields that say where a backend's metadata comes from."""
    if oidc := backend.spec.oidc:
        url = oidc.provider_metadata_url or metadata_url(oidc.issuer)
        return oidc.issuer, oidc.endpoints or url, oidc.ca_bundle_secret_ref
    saml = backend.spec.saml
    return (saml.idp_entity_id, saml.idp_metadata) if saml else ()


def forget(ctx: ReconcileContext, key: Key) -> None:
    cache_of(ctx.http).forget(key)


def source_of(
    backend: KeystoneIdentityBackend, secrets: Mapping[str, Data | None], now: datetime
) -> Source | Document | Fault | None:
    """Return the declared document or the source to fetch it from. LDAP backends have neither."""
    if backend.spec.oidc is not None:
        return _oidc(backend.spec.oidc, secrets)
    return _saml(backend.spec.saml, secrets, now) if backend.spec.saml is not None else None


def _oidc(oidc: Oidc, secrets: Mapping[str, Data | None]) -> Source | Document | Fault:
    if oidc.endpoints is not None:
        return metadata_oidc.declared(oidc.issuer, oidc.endpoints)
    roots = _roots(oidc.ca_bundle_secret_ref, secrets)
    if isinstance(roots, Fault):
        return roots._replace(field="spec.oidc.caBundleSecretRef")
    url = oidc.provider_metadata_url or metadata_url(oidc.issuer)
    if why := unusable(url):
        field = "providerMetadataURL" if oidc.provider_metadata_url else "issuer"
        return Fault("MetadataRefused", f"spec.oidc.{field}: {why}")

    def read(content: bytes, _: datetime) -> Document | Fault:
        return metadata_oidc.parse(content, oidc.issuer, secure=url.startswith("https:"))

    return Source(url, f"OIDC {oidc.issuer}", read, metadata_oidc.is_same, roots)


def _saml(saml: Saml, secrets: Mapping[str, Data | None], now: datetime) -> Source | Document | Fault:
    source = saml.idp_metadata
    entity = saml.idp_entity_id
    if source.inline:
        return _named("spec.saml.idpMetadata.inline", metadata_saml.parse(source.inline, entity, now=now))
    if source.secret_ref is not None:
        found = _from_secret(source.secret_ref.name, secrets, entity, now)
        return found._replace(field="spec.saml.idpMetadata.secretRef") if isinstance(found, Fault) else found
    if not source.url:
        return Fault("MetadataUnavailable", "spec.saml.idpMetadata names no source")
    plain = (
        "" if source.url.startswith("https://") else "must use https://: the document carries the signing certificate"
    )
    if why := plain or unusable(source.url):
        return Fault("MetadataRefused", f"spec.saml.idpMetadata.url: {why}")
    roots = _roots(source.ca_bundle_secret_ref, secrets)
    if isinstance(roots, Fault):
        return roots._replace(field="spec.saml.idpMetadata.caBundleSecretRef")
    url = source.url

    def read(content: bytes, at: datetime) -> Document | Fault:
        return _named(f"the metadata of {url}", metadata_saml.parse(content, entity, now=at))

    return Source(url, f"SAML {entity}", read, bytes.__eq__, roots)


def _from_secret(name: str, secrets: Mapping[str, Data | None], entity: str, now: datetime) -> Document | Fault:
    data = secrets.get(name)
    if data is None:
        return Fault("MetadataUnavailable", f"metadata Secret {name} does not exist")
    if not data.get(METADATA_KEY):
        return Fault("MetadataUnavailable", f"key {METADATA_KEY} of metadata Secret {name} is missing or empty")
    where = f"key {METADATA_KEY} of metadata Secret {name}"
    return _named(where, metadata_saml.parse(data[METADATA_KEY], entity, now=now))


def _named(where: str, found: Document | Fault) -> Document | Fault:
    return found._replace(message=f"{where}: {found.message}") if isinstance(found, Fault) else found


def _roots(ref: SecretRef | None, secrets: Mapping[str, Data | None]) -> bytes | Fault | None:
    if ref is None:
        return None
    data = secrets.get(ref.name)
    if data is None:
        return Fault("CABundleUnavailable", f"CA Secret {ref.name} does not exist")
    return data.get(CA_KEY) or Fault("CABundleUnavailable", f"key {CA_KEY} of CA Secret {ref.name} is missing or empty")
