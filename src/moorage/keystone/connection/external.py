"""Build the Identity client of an ExternalKeystone. Its controller and the backend controller share one token."""

import ssl
from collections.abc import Callable, Iterable
from functools import lru_cache
from typing import Final

from moorage.core.health import PROBE_AT
from moorage.core.meta import JsonObject, Key
from moorage.core.secret import SecretText
from moorage.core.secret_data import SecretFault, secret_bytes, secret_text
from moorage.http.ssrf import UnusableRoots, trust
from moorage.keystone.connection.fault import Fault
from moorage.keystone.types.external import API_READY, KIND, ExternalKeystone
from moorage.kube.resources import SECRETS
from moorage.openstack.identity.client import Identity, Login
from moorage.openstack.types import SecretRef
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Index

from .address import auth_url_fault
from .caches import tokens_of

BY_CREDENTIAL: Final = "external-keystone-by-secret"
_trust: Final = lru_cache(maxsize=64)(trust)  # each context has its own connection pool


def _secrets_of(obj: JsonObject) -> Iterable[str]:
    keystone = KIND.parse(obj)
    references = (keystone.spec.admin_credential.secret_ref, keystone.spec.ca_bundle_secret_ref)
    return [str(Key(keystone.metadata.namespace, reference.name)) for reference in references if reference]


CREDENTIAL_INDEX: Final = Index(KIND.resource, BY_CREDENTIAL, _secrets_of, declared=True)


def identity_of(
    ctx: ReconcileContext, keystone: ExternalKeystone, counted: Callable[[str], None] = lambda _method: None
) -> Identity | Fault:
    """Return a client that connects only to permitted addresses, or the reason why there is none."""
    if why := auth_url_fault(keystone.spec.auth_url, allow_cleartext=keystone.spec.allow_cleartext):
        return Fault("EndpointUnreachable", f"spec.authURL {why}")
    try:
        login = login_of(keystone, _secret(ctx, keystone, keystone.spec.admin_credential.secret_ref))
    except SecretFault as fault:
        return Fault("AdminSecretUnavailable", f"spec.adminCredential: {fault}")
    tls = tls_of(ctx, keystone)
    return tls if isinstance(tls, Fault) else Identity(ctx.http.guarded, login, tokens_of(ctx), counted, tls)


def api_fault(keystone: ExternalKeystone) -> str:
    """Explain why the ExternalKeystone's API must not be used yet, or return "".

    The first login is left to the ExternalKeystone controller, which records a rejection.
    """
    api = next((item for item in keystone.status.conditions if item.type == API_READY), None)
    if api is None:
        return "its credential has not been checked yet"
    return "" if api.status == "True" else api.message


def tls_of(ctx: ReconcileContext, keystone: ExternalKeystone) -> ssl.SSLContext | Fault | None:
    """Return the context for the declared CA bundle, or None for the system's CAs."""
    reference = keystone.spec.ca_bundle_secret_ref
    return bundle_context(reference, _secret(ctx, keystone, reference)) if reference else None


def bundle_context(reference: SecretRef, secret: JsonObject | None) -> ssl.SSLContext | Fault:
    if secret is None:
        return Fault("CABundleUnavailable", f"spec.caBundleSecretRef: Secret {reference.name} does not exist")

    key = reference.key or "ca.crt"
    try:
        return _trust(secret_bytes(secret, key))
    except UnusableRoots:
        why = f"spec.caBundleSecretRef: key {key} of Secret {reference.name} has no PEM certificate"
        return Fault("CABundleUnavailable", why)


def login_of(keystone: ExternalKeystone, secret: JsonObject | None) -> Login:
    """Build the administrator's login from its Secret. Raises SecretFault."""
    declared = keystone.spec.admin_credential
    reference = declared.secret_ref
    probe_at = (keystone.metadata.annotations or {}).get(PROBE_AT, "")

    if declared.application_credential_secret_ref:
        id, text = (secret_text(secret, reference.name, key) for key in ("id", "secret"))
        return Login(keystone.api_url, id, SecretText(text), probe_at, is_application_credential=True)
    return Login(
        keystone.api_url,
        declared.user_name,
        SecretText(secret_text(secret, reference.name, reference.key or "password")),
        since=probe_at,
        user_domain=declared.domain_name,
        project=None if declared.system_scope else declared.project_name,
        project_domain=declared.project_domain_name or declared.domain_name,
        retry_rejected=False,
    )


def _secret(ctx: ReconcileContext, keystone: ExternalKeystone, reference: SecretRef) -> JsonObject | None:
    return ctx.cache.get(SECRETS, Key(keystone.metadata.namespace, reference.name))
