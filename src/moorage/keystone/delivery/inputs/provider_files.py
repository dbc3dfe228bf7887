"""Find a federated backend's files in the Secret that a Keystone mounts or an ExternalKeystone publishes."""

from collections.abc import Iterable
from typing import Final

from moorage.core.digest import json_digest
from moorage.core.meta import JsonObject, text_at
from moorage.core.secret_data import secret_data
from moorage.keystone.backend_settings.federation.sidecar import data_key, federated, provider_name
from moorage.keystone.backend_settings.render_inputs import FilesInEffect
from moorage.keystone.backend_settings.saml.variant import IDP_METADATA, SP_CERTIFICATE, SP_KEY
from moorage.keystone.delivery.records.accepted import accepted_backend
from moorage.keystone.types.backend import KeystoneIdentityBackend

CA_BUNDLE_KEY: Final = "ca-bundle.pem"
CA_FILE: Final = "oidc-ca-bundle.pem"
SERVED_BACKENDS: Final = "moorage.internal/backends"
"""Annotation of the published Secret: the backends that its files serve."""
_REVISIONS: Final = "moorage.internal/backend-revisions"
"""Annotation of the published Secret: identifies the specs that its files were rendered from."""


def mounted_files(backend: KeystoneIdentityBackend, secret: JsonObject | None) -> FilesInEffect | None:
    if backend.spec.oidc:
        return _read(secret, data_key(backend, "provider"), data_key(backend, "client"), CA_BUNDLE_KEY)
    return _read(secret, data_key(backend, "idp-metadata.xml"), "sp-key.pem", "sp-cert.pem")


def published_files(backend: KeystoneIdentityBackend, secret: JsonObject | None) -> FilesInEffect | None:
    if backend.metadata.name not in served_by(secret):
        return None
    if backend.spec.saml:
        return _read(secret, IDP_METADATA, SP_KEY, SP_CERTIFICATE)

    provider = provider_name(accepted_backend(backend) or backend)
    return _read(secret, published_key(provider, "provider"), published_key(provider, "client"), CA_FILE)


def _read(secret: JsonObject | None, document: str, credential: str, certificates: str) -> FilesInEffect | None:
    data = secret_data(secret, (document, credential, certificates)) if secret else {}
    if document not in data:
        return None
    return FilesInEffect(data[document], data.get(credential, b""), data.get(certificates, b""))


def published_key(provider: str, kind: str) -> str:
    """Return the data key of one of mod_auth_openidc's documents."""
    return f"oidc-{provider}.{kind}{'.secret' if kind == 'client' else ''}"


def served_by(secret: JsonObject | None) -> frozenset[str]:
    return frozenset(text_at(secret, "metadata", "annotations", SERVED_BACKENDS).split(","))


def revisions(backends: Iterable[KeystoneIdentityBackend]) -> dict[str, str]:
    """Return the annotation that `is_published` reads."""
    return {_REVISIONS: ",".join(sorted(map(_revision, backends)))}


def is_published(backend: KeystoneIdentityBackend, secret: JsonObject | None) -> bool:
    return _revision(backend) in text_at(secret, "metadata", "annotations", _REVISIONS).split(",")


def _revision(backend: KeystoneIdentityBackend) -> str:
    block = federated(backend)
    return json_digest([backend.metadata.name, block.model_dump(mode="json", exclude_none=True) if block else None])
