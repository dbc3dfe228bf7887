"""Read a backend's Secrets and its files in effect from the caches.

Files that are missing are rebuilt from `status.accepted`, so that a held edit is not taken for a first installation.
"""

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from moorage.core.meta import JsonObject, Key, controller_of
from moorage.core.secret_data import secret_data
from moorage.keystone.addresses import SAML_SUFFIX
from moorage.keystone.backend_settings.federation.sidecar import data_key
from moorage.keystone.backend_settings.ldap.variant import ca_key, conf_key
from moorage.keystone.backend_settings.oidc.variant import client_files
from moorage.keystone.backend_settings.render import VARIANTS, Projected, Projection, project, secret_names
from moorage.keystone.backend_settings.render_inputs import Data, Document, FilesInEffect, RenderInputs
from moorage.keystone.backend_settings.saml.variant import pair_secret
from moorage.keystone.backend_settings.variant import Skip
from moorage.keystone.delivery.records.accepted import accepted_backend, with_fields
from moorage.keystone.delivery.records.mount import Mount
from moorage.keystone.key_pair import CERTIFICATE, KEY
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.external import DOMAINS_SUFFIX, FEDERATION_SUFFIX, ExternalKeystone
from moorage.keystone.types.external import KIND as EXTERNAL
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.kube.resources import DEPLOYMENTS, SECRETS
from moorage.runtime.context import ReconcileContext
from moorage.runtime.projection import replaced, rolled_out

from . import provider_metadata
from .provider_files import is_published, mounted_files, published_files

VOLUMES: Final = {name: variant.volume for name, variant in VARIANTS.items()}
"""The pod volume that contains the projected files, by backend type."""
_NOTHING: Final = Mount(exists=False, carries=False, current=False, rolled_out=False)


def live_inputs(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> RenderInputs:
    """Read a backend's render inputs as they are now, except for a provider's metadata."""
    secrets = {name: data_of(ctx, backend.metadata.namespace, name) for name in secret_names(backend)}

    if backend.spec.keystone_ref.is_external:
        keystone = external_keystone(ctx, backend)
        return (
            RenderInputs(secrets, keystone.public_base, external=keystone.spec) if keystone else RenderInputs(secrets)
        )
    return RenderInputs(secrets) if backend.spec.type == "LDAP" else RenderInputs(secrets, _base(ctx, backend))


def secret_versions(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> list[str]:
    secrets = [ctx.cache.get(SECRETS, Key(backend.metadata.namespace, name)) for name in secret_names(backend)]
    return [secret["metadata"].get("resourceVersion", "") for secret in secrets if secret]


def external_keystone(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> ExternalKeystone | None:
    """Return the backend's ExternalKeystone, or None if that is missing or it references a Keystone."""
    reference = backend.spec.keystone_ref
    key = Key(backend.metadata.namespace, reference.name)
    obj = ctx.cache.get(EXTERNAL.resource, key) if reference.is_external else None
    return None if obj is None else EXTERNAL.parse(obj)


def domains_secret(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> str:
    """Return the name of the Secret with the domain files in effect, or ""."""
    if backend.spec.keystone_ref.is_external:
        keystone = external_keystone(ctx, backend)
        return keystone.metadata.name + DOMAINS_SUFFIX if keystone and keystone.spec.domain_config == "Files" else ""
    deployment = ctx.cache.get(DEPLOYMENTS, Key(backend.metadata.namespace, backend.spec.keystone_ref.name))
    return mounted_secret(deployment, VOLUMES["LDAP"]) if deployment else ""


def ldap_files(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> Data | None:
    """Return an LDAP backend's files as they are mounted or published, or as they last were."""
    domain = backend.spec.domain.name
    files = data_of(ctx, backend.metadata.namespace, domains_secret(ctx, backend), (conf_key(domain), ca_key(domain)))
    return files or _rebuilt_ldap_files(ctx, backend) or files


def _last_served(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> KeystoneIdentityBackend | None:
    """Return the backend with the settings of its last files. A command rebuilds those before it reconciles."""
    if backend.status.accepted is None or backend.metadata.deletion_timestamp or ctx.is_command:
        return None
    return accepted_backend(backend)


def _rebuilt_ldap_files(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> Data | None:
    accepted = _last_served(ctx, backend)
    if accepted is None or accepted.spec.ldap is None or backend.spec.ldap is None:
        return None

    status = backend.status
    is_stored_in_keystone = status.domain_config is not None and status.domain_config.revision is not None
    if is_stored_in_keystone:
        return None

    # Keystone would lock the account with a password that the directory has refused.
    bind = backend.spec.ldap.bind_credentials_secret_ref
    is_refused = status.directory_rejection is not None and bool(status.directory_rejection.failed_binds)

    secrets = {"bind_credentials_secret_ref": bind, "tls": backend.spec.ldap.tls}
    with_declared_secrets = accepted.spec.ldap.model_copy(update=secrets)
    for ldap in (accepted.spec.ldap, with_declared_secrets):  # the edit may have replaced a Secret
        settings = with_fields(accepted, ldap=ldap)
        found = project(settings, live_inputs(ctx, settings))
        if isinstance(found, Projected) and not (is_refused and ldap.bind_credentials_secret_ref == bind):
            return found.files
    return None


def _base(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> str:
    """Return the public URL without `/v3`, or "" if the Keystone does not exist."""
    obj = ctx.cache.get(KEYSTONE.resource, Key(backend.metadata.namespace, backend.spec.keystone_ref.name))
    return "" if obj is None else KEYSTONE.parse(obj).base_in_effect


def files_in_effect(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> FilesInEffect | None:
    """Return a federated backend's files as they are mounted or published, or as they last were."""
    if backend.spec.type == "LDAP":
        return None
    return _served_provider_files(ctx, backend) or _rebuilt_provider_files(ctx, backend)


def _rebuilt_provider_files(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> FilesInEffect | None:
    accepted = _last_served(ctx, backend)
    if accepted is None:
        return None

    inputs = live_inputs(ctx, accepted)
    document = provider_metadata.known(ctx, accepted, inputs.secrets, None)
    if not isinstance(document, Document):
        return None

    if accepted.spec.oidc is None:
        pair = inputs.secrets.get(pair_secret(accepted)) or {}
        return (
            FilesInEffect(document.content, pair[KEY], pair[CERTIFICATE]) if {KEY, CERTIFICATE} <= set(pair) else None
        )

    try:
        return FilesInEffect(document.content, *client_files(accepted.spec.oidc, inputs))
    except Skip:
        return None


def _served_provider_files(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> FilesInEffect | None:
    if backend.spec.keystone_ref.is_external:
        return published_files(backend, _federation_secret(ctx, backend))

    namespace = backend.metadata.namespace
    deployment = ctx.cache.get(DEPLOYMENTS, Key(namespace, backend.spec.keystone_ref.name))
    name = mounted_secret(deployment, VOLUMES[backend.spec.type]) if deployment else ""
    return mounted_files(backend, ctx.cache.get(SECRETS, Key(namespace, name))) if name else None


def _federation_secret(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> JsonObject | None:
    return ctx.cache.get(SECRETS, Key(backend.metadata.namespace, backend.spec.keystone_ref.name + FEDERATION_SUFFIX))


def mount_of(ctx: ReconcileContext, backend: KeystoneIdentityBackend, desired: Projection) -> Mount:
    """Combine the state of the API Deployment and, if there is one, the SAML Deployment (ADR 0012)."""
    if backend.spec.keystone_ref.is_external:
        return _published(ctx, backend, desired)
    keystone = backend.spec.keystone_ref.name
    namespace = backend.metadata.namespace
    deployment = ctx.cache.get(DEPLOYMENTS, Key(namespace, keystone))
    if deployment is None:
        return _NOTHING
    saml_deployment = ctx.cache.get(DEPLOYMENTS, Key(namespace, f"{keystone}{SAML_SUFFIX}"))
    if saml_deployment is not None and not _is_of(saml_deployment, keystone):
        saml_deployment = None
    found = [_mount(ctx, backend, desired, item) for item in (deployment, saml_deployment) if item is not None]
    return Mount(
        exists=True,
        carries=any(item.carries for item in found),
        current=all(item.current for item in found)
        and not _saml_deployment_is_missing(backend, deployment, saml_deployment),
        rolled_out=all(item.rolled_out for item in found),
        replaced=all(item.replaced for item in found),
    )


def _published(ctx: ReconcileContext, backend: KeystoneIdentityBackend, desired: Projection) -> Mount:
    """Return the mount state of a backend on an ExternalKeystone.

    An ExternalKeystone has no Deployment that we know of, so only the files in its Secrets count.
    """
    if backend.spec.type != "LDAP":
        current = isinstance(desired, Projected) and is_published(backend, _federation_secret(ctx, backend))
        return replace(_NOTHING, current=current)

    secret = domains_secret(ctx, backend)
    data = data_of(ctx, backend.metadata.namespace, secret, _marker_keys(backend)) if secret else None
    return replace(_NOTHING, current=data is not None and isinstance(desired, Projected) and desired.stands_in(data))


def _is_of(deployment: JsonObject, keystone: str) -> bool:
    """Whether the Deployment belongs to this Keystone.

    Its name is no proof, because another Keystone may itself be called `<keystone>-saml`.
    """
    owner = controller_of(deployment)
    return owner is not None and (owner.kind, owner.key.name) == ("Keystone", keystone)


def _saml_deployment_is_missing(
    backend: KeystoneIdentityBackend, deployment: JsonObject, saml_deployment: JsonObject | None
) -> bool:
    # With several replicas, SAML needs its own Deployment.
    replicas = int((deployment.get("spec") or {}).get("replicas", 1))
    return saml_deployment is None and backend.spec.type == "SAML" and replicas > 1


def _mount(
    ctx: ReconcileContext, backend: KeystoneIdentityBackend, desired: Projection, deployment: JsonObject
) -> Mount:
    secret = mounted_secret(deployment, VOLUMES[backend.spec.type])
    files = desired.files if isinstance(desired, Projected) else {}
    signs = _marker_keys(backend)
    data = data_of(ctx, backend.metadata.namespace, secret, {*signs, *files}) if secret else {}
    current = data is not None and isinstance(desired, Projected) and desired.stands_in(data)
    carries = data is None or any(name in data for name in signs)
    return Mount(True, carries, current, rolled_out(deployment), replaced(deployment))


def _marker_keys(backend: KeystoneIdentityBackend) -> tuple[str, ...]:
    """Return data keys of which at least one exists while the backend is projected."""
    if backend.spec.type == "LDAP":
        return (conf_key(backend.spec.domain.name),)
    return tuple(data_key(backend, name) for name in ("provider", "client", "conf", "idp-metadata.xml", "digest"))


def mounted_secret(deployment: JsonObject, volume: str) -> str:
    """Return the name of the Secret behind a pod volume, or ""."""
    return pod_secret(deployment["spec"]["template"], volume)


def pod_secret(pod: JsonObject, volume: str) -> str:
    for item in pod["spec"].get("volumes") or ():
        if item["name"] == volume:
            return str((item.get("secret") or {}).get("secretName", ""))
    return ""


def data_of(ctx: ReconcileContext, namespace: str, name: str, only: Iterable[str] | None = None) -> Data | None:
    """Decode a cached Secret, or return None if it is missing. `only` avoids decoding the files of every domain."""
    secret = ctx.cache.get(SECRETS, Key(namespace, name))
    return None if secret is None else secret_data(secret, only)
