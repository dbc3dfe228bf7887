"""Validate an OIDC backend and render its mod_auth_openidc documents and directives."""

import json
import re
from collections.abc import Iterator
from itertools import chain
from typing import Final
from urllib.parse import quote

from moorage.core.urls import url_fault
from moorage.keystone.backend_settings.ca_bundles import UnusableBundle, certificates
from moorage.keystone.backend_settings.federation import native_claims, remote_id_variables
from moorage.keystone.backend_settings.federation import sidecar as federation
from moorage.keystone.backend_settings.federation.admission import (
    check_called,
    check_embedded,
    check_fetched,
    check_protocol,
    check_provider_name,
    check_url,
)
from moorage.keystone.backend_settings.federation.sidecar import PublicUrl, SidecarPart
from moorage.keystone.backend_settings.field_checks import fixed_keys
from moorage.keystone.backend_settings.render_inputs import Document, RenderInputs
from moorage.keystone.backend_settings.variant import (
    Rendered,
    RequiredSecret,
    Skip,
    Variant,
    document,
    require_public_url,
    require_safe_names,
)
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.federation import Oidc, OidcEndpoints
from moorage.render import apache
from moorage.schema.fielderror import FieldError, forbidden, invalid, required
from moorage.schema.review import Finding

from . import bearer
from .metadata import CALLED

URL_LIMIT: Final = 512
_ENVIRON_KEY: Final = re.compile(r"[A-Za-z0-9_-]+")
_EXPRESSION: Final = re.compile(r"%\{|\$[0-9]")
_EMBEDDED: Final = (
    "issuer",
    "provider_metadata_url",
    "client_id",
    "protocol_id",
    "identity_provider_name",
    "remote_id_attribute",
    "response_type",
)
_MULTI_TENANT: Final = re.compile(r"https://login\.microsoftonline\.\w+/(common|organizations|consumers)(/|$)")


def metadata_url(issuer: str) -> str:
    return f"{issuer.rstrip('/')}/.well-known/openid-configuration"


def check(backend: KeystoneIdentityBackend, *, creating: bool) -> Iterator[Finding]:
    oidc = backend.spec.oidc
    if oidc is None:
        return

    sidecar = not backend.spec.keystone_ref.is_external
    yield from _check_text(oidc)
    yield from _check_urls(oidc, federation.server_of(backend.spec))
    yield from fixed_keys("spec.oidc.clientSecretRef", oidc.client_secret_ref, "clientSecret")
    yield from fixed_keys("spec.oidc.caBundleSecretRef", oidc.ca_bundle_secret_ref, "ca.crt")
    yield from _check_discovery(oidc, creating=creating)
    yield from bearer.check(backend.spec, oidc)
    yield from check_provider_name("spec.oidc", backend.metadata.name, oidc.identity_provider_name, sidecar=sidecar)
    yield from check_protocol("spec.oidc.protocolID", oidc.protocol_id, allowed="openid")

    if sidecar:
        yield from _check_remote_id(oidc.remote_id_attribute)
    if "openid" not in chain.from_iterable(map(str.split, oidc.scopes)):
        detail = "without the scope openid the provider gives no ID token, so nobody can log in: add `- openid`"
        yield required("spec.oidc.scopes", detail)


def check_deployed(oidc: Oidc | None, deployed_by: str) -> Iterator[FieldError]:
    """Refuse the checks that need a script if a deployment tool configures Apache, because it installs none."""
    if oidc is None or not deployed_by:
        return

    other_layout = "or use an export's own Apache settings, without spec.deployedBy"
    if oidc.max_token_age is not None:
        detail = (
            f"{deployed_by} cannot enforce a limit, so an old token restores removed groups: shorten the lifetime of"
            f" tokens at the provider and write `maxTokenAgeSeconds: 0`, {other_layout}"
        )
        yield forbidden(bearer.age_path(oidc), detail)
    if oidc.value_delimiter != ";":
        detail = (
            f"with {deployed_by}, members of a group named x;ops get the roles of ops: make sure that users cannot"
            f' name groups at the provider and write `valueDelimiter: ";"`, {other_layout}'
        )
        yield required("spec.oidc.valueDelimiter", detail)


def _check_remote_id(key: str) -> Iterator[Finding]:
    path = "spec.oidc.remoteIDAttribute"
    if not _ENVIRON_KEY.fullmatch(key):
        yield invalid(path, key, "must match ^[A-Za-z0-9_-]+$: it is the name of a request header")


def issuer_fault(issuer: str) -> str:
    """Explain why an issuer is unusable, or return "".

    mod_auth_openidc treats an issuer containing @ as an account and runs WebFinger against its host, regardless of the
    metadata.
    """
    if "@" in issuer:
        return "must not contain @: write the issuer without a user, as the provider's discovery document has it"
    if "#" in issuer:
        return "must not have a fragment (#): write it as the provider's discovery document has it"
    return url_fault(issuer)


def _check_text(oidc: Oidc) -> Iterator[FieldError]:
    for name in _EMBEDDED:
        yield from check_embedded(f"spec.oidc.{_alias(oidc, name)}", getattr(oidc, name))
    for index, scope in enumerate(oidc.scopes):
        yield from check_embedded(f"spec.oidc.scopes[{index}]", scope)
    for path, value in bearer.declared_values(oidc):
        yield from check_embedded(path, value)
    if why := issuer_fault(oidc.issuer):
        yield invalid("spec.oidc.issuer", oidc.issuer, why)
    yield from _check_required_claims(oidc)
    for name in OidcEndpoints.model_fields if oidc.endpoints else ():
        yield from check_embedded(f"spec.oidc.endpoints.{_alias(oidc.endpoints, name)}", getattr(oidc.endpoints, name))


def _check_required_claims(oidc: Oidc) -> Iterator[FieldError]:
    """Refuse an issuer, client ID or other required claim value that contains Apache's expression syntax.

    Apache reads the values of `Require claim` as expressions, and does not start if one is malformed.
    """
    own = (("spec.oidc.issuer", oidc.issuer), ("spec.oidc.clientID", oidc.client_id))
    for path, value in (*own, *bearer.declared_values(oidc)):
        if found := _EXPRESSION.search(value):
            detail = f"must not contain {found[0]}, which Apache would expand: choose another value at the provider"
            yield invalid(path, value, detail)


def _check_urls(oidc: Oidc, server: str) -> Iterator[Finding]:
    """Reject malformed URLs and warn about internal addresses."""
    derived = oidc.provider_metadata_url in (None, metadata_url(oidc.issuer))
    for path, url in _urls(oidc):
        if not (derived and path.endswith("providerMetadataURL")):
            yield from check_url(path, url)

    if oidc.response_type not in federation.FLOWS:
        known = ", ".join(federation.FLOWS)
        yield (
            f"spec.oidc.responseType: mod_auth_openidc supports {known}; it uses code instead of {oidc.response_type!r}"
        )

    if _MULTI_TENANT.match(oidc.issuer):
        detail = "Entra ID issues no token under this name: write https://login.microsoftonline.com/<tenant ID>/v2.0"
        yield invalid("spec.oidc.issuer", oidc.issuer, detail)
    if "?" in oidc.issuer:
        yield (
            "spec.oidc.issuer: has a query (?), which no OpenID Connect issuer has;"
            " logins work only if the provider asserts just that"
        )

    if oidc.endpoints is None:
        name = "issuer" if derived else "providerMetadataURL"
        yield from check_fetched(f"spec.oidc.{name}", oidc.provider_metadata_url or oidc.issuer)
    else:
        called = {_alias(oidc.endpoints, name): getattr(oidc.endpoints, name) for name in CALLED}
        yield from check_called("spec.oidc.endpoints", called, server)


def _urls(oidc: Oidc) -> Iterator[tuple[str, str | None]]:
    yield "spec.oidc.providerMetadataURL", oidc.provider_metadata_url
    for name in OidcEndpoints.model_fields if oidc.endpoints else ():
        yield f"spec.oidc.endpoints.{_alias(oidc.endpoints, name)}", getattr(oidc.endpoints, name)


def _alias(model: Oidc | OidcEndpoints | None, name: str) -> str:
    return model.alias_of(name) if model else name


def _check_discovery(oidc: Oidc, *, creating: bool) -> Iterator[FieldError]:
    if oidc.provider_metadata_url and oidc.endpoints:
        yield forbidden("spec.oidc.endpoints", "providerMetadataURL and endpoints are mutually exclusive")
    too_long = len(metadata_url(oidc.issuer)) > URL_LIMIT
    if creating and too_long and not oidc.provider_metadata_url and not oidc.endpoints:
        detail = (
            f"the URL derived from issuer has more than {URL_LIMIT} characters: set providerMetadataURL or endpoints"
        )
        yield required("spec.oidc.providerMetadataURL", detail)


# --- rendering

_CLIENT: Final = "client Secret"
_FILE_NAME: Final = 255
"""Longest file name, in bytes."""


def secrets(backend: KeystoneIdentityBackend) -> tuple[str, ...]:
    oidc = backend.spec.oidc
    if oidc is None:
        return ()
    bundle = oidc.ca_bundle_secret_ref
    return tuple(dict.fromkeys([oidc.client_secret_ref.name, *([bundle.name] if bundle else [])]))


def render(backend: KeystoneIdentityBackend, inputs: RenderInputs) -> Rendered:
    oidc = backend.spec.oidc
    if oidc is None:
        raise Skip("UnsupportedType", "spec.oidc is missing")
    require_safe_names(backend, _check_text(oidc))
    base = require_public_url(backend, inputs)
    found = document(inputs)
    _check_issuer(oidc, found)
    secret = _client_secret(oidc, inputs)
    ca_bundle = _ca_bundle(oidc, inputs)
    files = _documents(backend, oidc, found, secret)
    verification = tuple(bearer.verification(oidc, found, secret))
    locations = _locations(backend, oidc, base)
    external = backend.spec.keystone_ref.is_external
    attribute = native_claims.remote_id_key(backend.spec)
    return Rendered(
        files,
        SidecarPart(
            type="OIDC",
            provider=federation.provider_name(backend),
            protocol=oidc.protocol_id,
            remote_id=oidc.issuer,
            remote_id_attribute=attribute,
            fragment="\n".join(locations if external else (*verification, *locations)),
            secret_fragment="\n".join(verification) if external else "",
            alone="" if external else "\n".join(_global_websso(backend, oidc, base)),
            documents=_file_names(backend, oidc),
            authorities=ca_bundle,
            max_token_age=oidc.max_token_age,
            has_joined_values=oidc.value_delimiter == ";",
            shared={
                "remoteIDAttribute": attribute,
                "sessionType": oidc.session_type,
                "stateInputHeaders": oidc.state_input_headers,
            },
        ),
        {federation.data_key(backend, what): f"spec.oidc.{field}" for what, field in _FIELDS.items()},
    )


_FIELDS: Final = {"provider": "providerMetadataURL", "client": "clientSecretRef", "conf": "scopes"}
"""The spec field behind each document."""
VARIANT: Final = Variant(
    secrets,
    render,
    volume=federation.METADATA_VOLUME,
    main_file=lambda backend: federation.data_key(backend, "client"),
)


def _check_issuer(oidc: Oidc, found: Document) -> None:
    """Check the issuer again, because nothing else ties the document to this backend."""
    try:
        members = json.loads(found.content)
    except ValueError:
        members = None
    if not isinstance(members, dict) or members.get("issuer") != oidc.issuer:
        raise Skip("MetadataMismatch", f"the issuer of the discovery document is not {oidc.issuer!r}")


def _client_secret(oidc: Oidc, inputs: RenderInputs) -> str:
    """Read the client secret, without trailing newlines."""
    desired = RequiredSecret(
        _CLIENT, oidc.client_secret_ref.name, "ClientSecretUnavailable", "spec.oidc.clientSecretRef"
    )
    secret = desired.line(inputs, "clientSecret")
    # Recent versions of mod_auth_openidc also run a secret that they read from the client metadata file.
    if apache.is_command(secret):
        raise Skip(
            "UnsafeValue",
            f"key clientSecret of {_CLIENT} {desired.name} starts with exec:, which the module would run",
            field=desired.field,
        )
    return secret


def _ca_bundle(oidc: Oidc, inputs: RenderInputs) -> bytes:
    if oidc.ca_bundle_secret_ref is None:
        return b""
    desired = RequiredSecret(
        "CA Secret", oidc.ca_bundle_secret_ref.name, "CABundleUnavailable", "spec.oidc.caBundleSecretRef"
    )
    try:
        return b"".join(certificates(desired.content(inputs, "ca.crt")))
    except UnusableBundle as unusable:
        where = f"spec.oidc.caBundleSecretRef: key ca.crt of {desired.what} {desired.name}"
        raise Skip("CABundleUnusable", f"{where} {unusable}", field=desired.field) from None


def _documents(backend: KeystoneIdentityBackend, oidc: Oidc, found: Document, secret: str) -> dict[str, bytes]:
    conf = {
        "scope": " ".join(oidc.scopes),
        "response_type": oidc.response_type,
        "session_max_duration": oidc.session_lifetime,
    }
    if oidc.pkce_method != "none":
        conf["pkce_method"] = "S256"
    return {
        federation.data_key(backend, "provider"): found.content,
        federation.data_key(backend, "client"): _client_document(oidc, secret),
        federation.data_key(backend, "conf"): _json({name: value for name, value in conf.items() if value}),
    }


def client_files(oidc: Oidc, inputs: RenderInputs) -> tuple[bytes, bytes]:
    """Return the client document and the CA bundle as `render` does, or raise Skip."""
    return _client_document(oidc, _client_secret(oidc, inputs)), _ca_bundle(oidc, inputs)


def _client_document(oidc: Oidc, secret: str) -> bytes:
    return _json({"client_id": oidc.client_id, "client_secret": secret})


def _json(members: dict[str, object]) -> bytes:
    return f"{json.dumps(members)}\n".encode()


def _file_names(backend: KeystoneIdentityBackend, oidc: Oidc) -> dict[str, str]:
    stem = federation.issuer_basename(oidc.issuer)
    if not stem.strip(".") or len(stem) + len(".provider") > _FILE_NAME:
        raise Skip("UnsafeValue", "spec.oidc.issuer cannot be the name of a file: it has no host, or is too long")
    return {federation.data_key(backend, what): f"{stem}.{what}" for what in ("provider", "client", "conf")}


def _locations(backend: KeystoneIdentityBackend, oidc: Oidc, base: PublicUrl) -> apache.Lines:
    provider = federation.provider_name(backend)
    kind = "auth-openidc" if oidc.accepts_bearer_tokens else "openid-connect"
    auth = (
        apache.directive("AuthType", kind),
        *(bearer.access_rules(backend.spec, oidc) if oidc.accepts_bearer_tokens else _require_issuer_and_client(oidc)),
        _discovery(oidc, base),
        *_forward_claims(backend),
    )
    return (
        *_location(base, federation.websso_path(provider, oidc.protocol_id), _websso(backend, oidc, base)),
        *_location(base, federation.auth_path(provider, oidc.protocol_id), auth),
    )


def _global_websso(backend: KeystoneIdentityBackend, oidc: Oidc, base: PublicUrl) -> apache.Lines:
    if not federation.is_registrable(oidc.issuer):
        return federation.websso_redirect(base, federation.provider_name(backend), oidc.protocol_id)
    return _location(base, federation.global_websso_path(oidc.protocol_id), _websso(backend, oidc, base))


def _location(base: PublicUrl, path: str, lines: apache.Lines) -> apache.Lines:
    return apache.section("Location", base.prefix + path, lines)


def _websso(backend: KeystoneIdentityBackend, oidc: Oidc, base: PublicUrl) -> apache.Lines:
    """Build the directives that protect the browser login path.

    A browser with another provider's session is sent to log in again, since a refusal would be a dead end.
    """
    again = apache.directive("OIDCUnAutzAction", "auth")
    kind = apache.directive("AuthType", "openid-connect")
    return (kind, *_require_issuer_and_client(oidc), again, _discovery(oidc, base), *_forward_claims(backend))


def _forward_claims(backend: KeystoneIdentityBackend) -> apache.Lines:
    """Forward the mapped claims to Keystone, but not the access token.

    Header names use dashes, because some servers drop names with underscores. Values with control characters are
    dropped, because the module keeps carriage returns, which would let a provider inject headers. The cloud's own
    Apache passes environment variables instead.
    """
    if backend.spec.keystone_ref.is_external:
        return (*pass_claims_as("environment"), *_withhold_credentials(), *remote_id_variables.directives(backend.spec))
    lines = [apache.directive("RequestHeader", "unset", name) for name in _TOKENS]
    for header in sorted(federation.stripped(backend)):
        if not header.startswith(_PREFIX):
            continue
        sent = _PREFIX + header.removeprefix(_PREFIX).replace("-", "_")
        if sent != header:
            claim = f"expr=%{{req_novary:{sent}}}"
            lines.append(apache.directive("RequestHeader", "set", header, claim, f"expr=-n req_novary('{sent}')"))
            lines.append(apache.directive("RequestHeader", "unset", sent))
        lines.append(
            apache.directive("RequestHeader", "unset", header, f"expr=req_novary('{header}') =~ /[[:cntrl:]]/")
        )
    return tuple(lines)


def pass_claims_as(place: str) -> apache.Lines:
    """Build the directives that pass claims in `place` without changing their encoding.

    From version 2.4.15, the module turns characters outside Latin-1 into `?`, which would merge users. Earlier versions
    reject the encoding `none`, so it is set only if OIDCTraceParent, which was added in the same version, exists.
    """
    unencoded = apache.directive("OIDCPassClaimsAs", place, "none")
    return (
        apache.directive("OIDCPassClaimsAs", place),
        *apache.section("IfDirective", "OIDCTraceParent", (unencoded,)),
    )


def _withhold_credentials() -> apache.Lines:
    """Build the directives that keep the Authorization header, cookies and the access token from Keystone.

    Keystone logs its whole environment at DEBUG. Apache can overwrite the module's variable, but not unset it.
    """
    headers = (apache.directive("RequestHeader", "unset", name) for name in ("Authorization", "Cookie"))
    variable = apache.directive("SetEnv", "OIDC_access_token", "withheld")
    return (
        *apache.section("IfModule", "headers_module", headers),
        *apache.section("IfModule", "env_module", (variable,)),
    )


_PREFIX: Final = "OIDC-"
"""mod_auth_openidc's claim prefix."""
_TOKENS: Final = ("Authorization", "OIDC_access_token", "OIDC_access_token_expires", "OIDC_access_token_type")


def _require_issuer_and_client(oidc: Oidc) -> apache.Lines:
    """Require this issuer and client. The module alone would accept a session or token from any provider."""
    issuer = apache.directive("Require", "claim", f"iss:{oidc.issuer}")
    audience = apache.directive("Require", "claim", f"aud:{oidc.client_id}")
    return ("<RequireAll>", f"    {issuer}", f"    {audience}", f"    {bearer.HAS_SUBJECT}", "</RequireAll>")


def _discovery(oidc: Oidc, base: PublicUrl) -> str:
    """Redirect to this provider without showing a selection page."""
    issuer = quote(oidc.issuer, safe="")
    return apache.directive("OIDCDiscoverURL", f"{base.url}{federation.REDIRECT_PATH}?iss={issuer}")
