"""Validate a SAML backend and render its mod_auth_mellon documents and directives."""

import re
from collections.abc import Iterator
from datetime import datetime
from typing import TYPE_CHECKING, Final

from moorage.core.cluster_domain import service_host
from moorage.core.invisible import escaped
from moorage.keystone.backend_settings.federation import native_claims, remote_id_variables
from moorage.keystone.backend_settings.federation import sidecar as federation
from moorage.keystone.backend_settings.federation.admission import (
    check_embedded,
    check_fetched,
    check_protocol,
    check_provider_name,
    check_url,
)
from moorage.keystone.backend_settings.federation.sidecar import FOLDER, PublicUrl, SidecarPart
from moorage.keystone.backend_settings.field_checks import fixed_keys
from moorage.keystone.backend_settings.render_inputs import Document, RenderInputs
from moorage.keystone.backend_settings.variant import (
    Rendered,
    Skip,
    Variant,
    document,
    require_public_url,
    require_safe_names,
)
from moorage.keystone.connection.fault import Fault
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.federation import Saml, SamlIdpMetadata
from moorage.render import apache
from moorage.schema.fielderror import FieldError, duplicate, invalid, required
from moorage.schema.review import Finding

from . import metadata as metadata_saml

if TYPE_CHECKING:
    from moorage.keystone.key_pair import Pair

_REMOTE_ID: Final = re.compile(r"HTTP_[A-Za-z0-9_]+")
_OWN_HEADERS: Final = frozenset({"IDP", "NAME_ID"})
_SOURCE_LIMIT: Final = 512
_ATTRIBUTE: Final = re.compile(r"[A-Za-z0-9_]+")


def check(backend: KeystoneIdentityBackend, now: datetime | None = None) -> Iterator[Finding]:
    saml = backend.spec.saml
    if saml is None:
        return
    if not saml.idp_entity_id:
        yield required("spec.saml.idpEntityID")
    yield from _check_text(saml)
    yield from _check_for_kind(backend, saml)
    yield from check_protocol("spec.saml.protocolID", saml.protocol_id)
    sidecar = not backend.spec.keystone_ref.is_external
    yield from check_provider_name("spec.saml", backend.metadata.name, saml.identity_provider_name, sidecar=sidecar)
    yield from _check_attributes(saml.forward_attributes or ())
    yield from _check_aliases(saml)
    yield from _check_metadata(saml.idp_metadata, saml.idp_entity_id, now)
    if saml.sp:
        yield from fixed_keys("spec.saml.sp.certificateSecretRef", saml.sp.certificate_secret_ref, "tls.crt", "tls.key")


def _check_text(saml: Saml) -> Iterator[FieldError]:
    yield from check_embedded("spec.saml.idpEntityID", saml.idp_entity_id)
    yield from check_embedded("spec.saml.protocolID", saml.protocol_id)
    yield from check_embedded("spec.saml.identityProviderName", saml.identity_provider_name)
    yield from check_embedded("spec.saml.idpMetadata.url", saml.idp_metadata.url)


def _check_for_kind(backend: KeystoneIdentityBackend, saml: Saml) -> Iterator[FieldError]:
    """Check the fields whose rules depend on the kind of Keystone."""
    if backend.spec.keystone_ref.is_external:
        if not (saml.sp and saml.sp.certificate_secret_ref):
            detail = "no key pair is generated for an ExternalKeystone: name a Secret with tls.crt and tls.key"
            yield required("spec.saml.sp.certificateSecretRef", detail)
    elif not _REMOTE_ID.fullmatch(saml.remote_id_attribute):
        detail = "must match ^HTTP_[A-Za-z0-9_]+$: it crosses the sidecar hop as a request header"
        yield invalid("spec.saml.remoteIDAttribute", saml.remote_id_attribute, detail)


def _check_attributes(names: tuple[str, ...]) -> Iterator[FieldError]:
    """Refuse forwarded attributes whose names are invalid or would collide.

    Attributes become request headers, whose names are case-insensitive.
    """
    headers = [name.upper() for name in names]
    for index, name in enumerate(names):
        path = f"spec.saml.forwardAttributes[{index}]"
        if not _ATTRIBUTE.fullmatch(name):
            detail = (
                "must match ^[A-Za-z0-9_]+$: it becomes a request header;"
                " give the attribute a plain name in attributeAliases"
            )
            yield invalid(path, name, detail)
        if name in names[:index]:
            yield duplicate(path, name)
        elif headers[index] in headers[:index]:
            yield duplicate(path, name, "is the same request header as another attribute: letter case is ignored")
        elif headers[index] in _OWN_HEADERS:
            yield duplicate(path, name, "is already forwarded, as the identity provider's id or the NameID")


def _check_aliases(saml: Saml) -> Iterator[FieldError]:
    """Refuse attribute aliases that are invalid or would collide.

    mod_auth_mellon renames an attribute, so each can have only one name.
    """
    aliases = saml.attribute_aliases or {}
    plain = saml.forward_attributes or ()
    headers = {name.upper() for name in plain if name not in aliases} | _OWN_HEADERS
    sources = {name for name in plain if name not in aliases} | _OWN_HEADERS

    for name, source in sorted(aliases.items()):
        path = f"spec.saml.attributeAliases[{escaped(name)}]"
        if not _ATTRIBUTE.fullmatch(name):
            yield invalid(path, name, "the key must match ^[A-Za-z0-9_]+$: write <plain name>: <name in the assertion>")
        elif name.upper() in headers:
            yield duplicate(path, name, "is the same request header as another attribute: letter case is ignored")

        if not 0 < len(source) <= _SOURCE_LIMIT:
            yield invalid(
                path, source, f"must be the attribute's name in the assertion, of 1 to {_SOURCE_LIMIT} characters"
            )
        elif source in sources:
            yield duplicate(path, source, "is already forwarded under another name")
        yield from check_embedded(path, source)

        headers.add(name.upper())
        sources.add(source)


def _check_metadata(source: SamlIdpMetadata, entity_id: str, now: datetime | None) -> Iterator[Finding]:
    path = "spec.saml.idpMetadata"
    if sum(map(bool, (source.inline, source.secret_ref, source.url))) != 1:
        yield invalid(path, _given(source), "exactly one of inline, secretRef, or url must be set")
    if source.url and not source.url.startswith("https://"):
        yield invalid(f"{path}.url", source.url, "must use https://: the document carries the signing certificate")
    else:
        yield from check_url(f"{path}.url", source.url)
    yield from check_fetched(f"{path}.url", source.url)
    yield from fixed_keys(f"{path}.secretRef", source.secret_ref, "idp-metadata.xml")
    yield from fixed_keys(f"{path}.caBundleSecretRef", source.ca_bundle_secret_ref, "ca.crt")
    if source.ca_bundle_secret_ref and not source.url:
        yield f"{path}.caBundleSecretRef: has no effect without url, because nothing else is fetched"
    if source.inline and isinstance(found := metadata_saml.parse(source.inline, entity_id, now=now), Fault):
        # Expiry only warns, so that a manifest does not turn invalid by itself.
        if isinstance(timeless := metadata_saml.parse(source.inline, entity_id, now=None), Fault):
            yield invalid(f"{path}.inline", "<document>", timeless.message)
        else:
            yield f"{path}.inline: {found.message}: the backend is not rolled out until the document is replaced"


def _given(source: SamlIdpMetadata) -> str:
    given = {"inline": source.inline, "secretRef": source.secret_ref, "url": source.url}
    return ", ".join(name for name, value in given.items() if value) or "none"


# --- rendering

HERE: Final = "SAML_HERE"
"""Apache define for the sidecar that handles SAML. The other sidecars forward to it (ADR 0012)."""
SP_KEY: Final = "saml-sp-key.secret.pem"
SP_CERTIFICATE: Final = "saml-sp-cert.pem"
SP_METADATA: Final = "saml-sp-metadata.xml"
IDP_METADATA: Final = "saml-idp-metadata.xml"
"""The four files of mod_auth_mellon on the hosts of an ExternalKeystone."""


def secrets(backend: KeystoneIdentityBackend) -> tuple[str, ...]:
    saml = backend.spec.saml
    if saml is None:
        return ()
    named = (saml.idp_metadata.secret_ref, saml.idp_metadata.ca_bundle_secret_ref)
    return tuple(dict.fromkeys([*(ref.name for ref in named if ref), pair_secret(backend)]))


def pair_secret(backend: KeystoneIdentityBackend) -> str:
    """Return the name of the declared key pair Secret, or else the generated one."""
    saml = backend.spec.saml
    own = saml.sp.certificate_secret_ref if saml and saml.sp else None
    return own.name if own else f"{backend.spec.keystone_ref.name}{federation.PAIR_SUFFIX}"


def pair_of(backend: KeystoneIdentityBackend, inputs: RenderInputs) -> Pair | Fault:
    from moorage.keystone.key_pair import read_pair  # importing cryptography would slow down `lint`

    name = pair_secret(backend)
    data = inputs.secrets.get(name)
    generated = not (backend.spec.saml and backend.spec.saml.sp and backend.spec.saml.sp.certificate_secret_ref)
    if data is None:
        return Fault("KeyPairUnavailable", f"key pair Secret {name} does not exist", pending=generated)
    found = read_pair(data)
    if not isinstance(found, str):
        return found
    regenerate = (
        "restore it from a backup, or save a copy and delete the Secret to generate a new pair,"
        " then register the new SP metadata at the identity provider"
    )
    fix = regenerate if generated else "put a PEM certificate and its RSA key there"
    return Fault("KeyPairUnavailable", f"key pair Secret {name}: {found}; {fix}")


def render(backend: KeystoneIdentityBackend, inputs: RenderInputs) -> Rendered:
    saml = backend.spec.saml
    if saml is None:
        raise Skip("UnsupportedType", "spec.saml is missing")

    names = (*_check_attributes(saml.forward_attributes or ()), *_check_aliases(saml))
    require_safe_names(backend, (*_check_text(saml), *_check_for_kind(backend, saml), *names))

    base = require_public_url(backend, inputs)
    found = document(inputs)
    _check_entity(saml, found)
    pair = pair_of(backend, inputs)
    if isinstance(pair, Fault):
        raise Skip(pair.reason, pair.message, pending=pair.pending, field="spec.saml.sp.certificateSecretRef")

    key = federation.data_key(backend, "idp-metadata.xml")
    if backend.spec.keystone_ref.is_external:
        document_name = IDP_METADATA
        fragment = _native_directives(backend, saml, base, inputs.directory)
        alone: apache.Lines = ()
    else:
        document_name = key
        fragment = _directives(backend, saml, base, key)
        alone = _global_websso(backend, saml, base)

    part = SidecarPart(
        type="SAML",
        provider=federation.provider_name(backend),
        protocol=saml.protocol_id,
        remote_id=saml.idp_entity_id,
        remote_id_attribute=native_claims.remote_id_key(backend.spec),
        fragment="\n".join(fragment),
        alone="\n".join(alone),
        documents={key: document_name},
        pair=pair,
        has_joined_values=saml.value_delimiter == ";",
    )
    return Rendered({key: found.content}, part, {key: "spec.saml.idpMetadata"})


VARIANT: Final = Variant(
    secrets,
    render,
    volume=federation.MELLON_VOLUME,
    main_file=lambda backend: federation.data_key(backend, "idp-metadata.xml"),
)


def _check_entity(saml: Saml, found: Document) -> None:
    """Check the entityID again, because nothing else ties the document to this backend."""
    if metadata_saml.identity_fault(found.content, saml.idp_entity_id):
        raise Skip("MetadataMismatch", "the metadata is not one EntityDescriptor of spec.saml.idpEntityID")


def _directives(backend: KeystoneIdentityBackend, saml: Saml, base: PublicUrl, key: str) -> apache.Lines:
    provider = federation.provider_name(backend)
    protocol = saml.protocol_id
    endpoints = base.prefix + federation.mellon_path(provider, protocol)
    files = (f"{FOLDER}/mellon/{name}" for name in ("sp-key.pem", "sp-cert.pem", "sp-metadata.xml", key))
    module = apache.section("Location", f"{base.prefix}/v3", _module(saml, base, endpoints, *files))
    own = apache.section("Location", endpoints, (apache.directive("ProxyPass", "!"),))
    return (
        *apache.section("IfDefine", HERE, (*module, *own)),
        *_protect_or_forward(backend, saml, base.prefix + federation.websso_path(provider, protocol)),
        *_protect_or_forward(backend, saml, base.prefix + federation.auth_path(provider, protocol)),
    )


def _native_directives(backend: KeystoneIdentityBackend, saml: Saml, base: PublicUrl, folder: str) -> apache.Lines:
    """Configure only this provider's paths, with a cookie of their own, since the cloud may use the module too."""
    provider = federation.provider_name(backend)
    protocol = saml.protocol_id
    files = (f"{folder}/{name}" for name in (SP_KEY, SP_CERTIFICATE, SP_METADATA, IDP_METADATA))
    module = _module(saml, base, base.prefix + federation.mellon_path(provider, protocol), *files)
    lines = (
        *module,
        apache.directive("MellonVariable", "moorage"),
        *_require_login(),
        *_withhold_cookies(),
        *remote_id_variables.directives(backend.spec),
    )
    return (
        *apache.section("Location", base.prefix + federation.websso_path(provider, protocol), lines),
        *apache.section("Location", base.prefix + federation.auth_path(provider, protocol), lines),
    )


def _withhold_cookies() -> apache.Lines:
    """Build the directives that remove cookies from requests, because Keystone logs its whole environment at DEBUG.

    The module's own endpoints are exempt, because they read the cookie after this applies.
    """
    unset = apache.directive("RequestHeader", "unset", "Cookie", "expr=%{REQUEST_URI} !~ m#/auth/mellon/#")
    return apache.section("IfModule", "headers_module", (unset,))


def _global_websso(backend: KeystoneIdentityBackend, saml: Saml, base: PublicUrl) -> apache.Lines:
    if not federation.is_registrable(saml.idp_entity_id):
        return federation.websso_redirect(base, federation.provider_name(backend), saml.protocol_id)
    return _protect_or_forward(backend, saml, base.prefix + federation.global_websso_path(saml.protocol_id))


def _module(saml: Saml, base: PublicUrl, endpoints: str, *files: str) -> apache.Lines:
    """Configure mod_auth_mellon. Logins need MellonIdP, and browsers also need MellonSecureCookie.

    The module is enabled only on protected paths. Elsewhere it would claim every request with a SAML session and break
    OIDC logins for those users.

    Args:
        files: paths of the service provider's key, certificate and metadata, and of the identity provider's metadata.
    """
    key, certificate, metadata, idp_metadata = files
    return (
        apache.directive("MellonMergeEnvVars", "On", ";"),
        apache.directive("MellonSPPrivateKeyFile", key),
        apache.directive("MellonSPCertFile", certificate),
        apache.directive("MellonSPMetadataFile", metadata),
        apache.directive("MellonIdPMetadataFile", idp_metadata),
        apache.directive("MellonEndpointPath", endpoints),
        apache.directive("MellonSubjectConfirmationDataAddressCheck", "Off"),
        apache.directive("MellonIdP", "IDP"),
        apache.directive("MellonSecureCookie", "On"),
        apache.directive("MellonSessionLength", str(saml.session_lifetime)),
        apache.directive("MellonRedirectDomains", "[self]"),
        *([apache.directive("MellonCookiePath", f"{base.prefix}/")] if base.prefix else []),
        *(apache.directive("MellonSetEnv", *pair) for pair in sorted((saml.attribute_aliases or {}).items())),
    )


def _protect_or_forward(backend: KeystoneIdentityBackend, saml: Saml, path: str) -> apache.Lines:
    """Protect a path locally, or forward it to the sidecar that stores the sessions."""
    there = f"http://{service_host(f'{backend.spec.keystone_ref.name}-saml', backend.metadata.namespace)}:5050{path}"
    handed = (apache.directive("Require", "all", "granted"), apache.directive("ProxyPass", there, "disablereuse=on"))
    return (
        *apache.section("IfDefine", HERE, apache.section("Location", path, _protected(saml))),
        *apache.section("IfDefine", f"!{HERE}", apache.section("Location", path, handed)),
    )


def _protected(saml: Saml) -> apache.Lines:
    """Require a login, then overwrite the claim headers."""
    claims = {federation.header_of(saml.remote_id_attribute) or "": "MELLON_IDP", "MELLON-NAME-ID": "MELLON_NAME_ID"}
    claims |= {f"MELLON-{name.upper().replace('_', '-')}": f"MELLON_{name}" for name in saml.forwarded}
    return (*_require_login(), *(line for header in sorted(claims) for line in _claim(header, claims[header])))


def _require_login() -> apache.Lines:
    return (
        apache.directive("AuthType", "Mellon"),
        apache.directive("MellonEnable", "auth"),
        apache.directive("Require", "valid-user"),
    )


def _claim(header: str, variable: str) -> apache.Lines:
    """Build the directives that copy a claim into a request header, unless it has control characters.

    mod_headers writes the claim verbatim, so those would allow header injection. A missing attribute arrives empty,
    but one that lost all of its values to `claim_values` does not arrive, or it would pass `notAnyOf`.
    """
    plain = f"expr=!(reqenv('{variable}') =~ /[[:cntrl:]]/) && -z reqenv('DROPPED_{variable}')"
    return (
        apache.directive("RequestHeader", "unset", header),
        apache.directive("RequestHeader", "set", header, f"expr=%{{reqenv:{variable}}}", plain),
    )
