"""Choose a backend's settings from an OpenID provider's discovery document."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final
from urllib.parse import urlsplit

from moorage.app.starters.blocks import header
from moorage.app.starters.parents import Destination
from moorage.app.starters.scalars import scalar
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, text_at
from moorage.core.unfilled import placeholder
from moorage.keystone.backend.federation.endpoints import json_object
from moorage.keystone.backend.oidc import metadata
from moorage.keystone.backend.oidc.variant import metadata_url
from moorage.keystone.backend.render_inputs import Fault
from moorage.keystone.backend.sign_on import claim_names, native_claims
from moorage.keystone.backend.sign_on.sidecar import REDIRECT_PATH
from moorage.keystone.types.federation import DEFAULT_SCOPES

from .download import download, network_notes
from .flags import Claims, ProviderFlags

_NAME_CLAIMS: Final = ("preferred_username", "email")
_ENTRA_ID: Final = ("login.microsoftonline.com", "login.microsoftonline.us")


def discover(flags: ProviderFlags, certificates: str) -> JsonObject:
    """Return the discovery document. The option may also be its address, or differ from the issuer by a slash."""
    given = flags.issuer.removesuffix(metadata_url("")).rstrip("/")
    is_secure = given.lower().startswith("https://")
    if not is_secure and not flags.allow_cleartext:
        raise InputError("--issuer", "must start with https://", "Use HTTPS, or accept http:// with --allow-cleartext")

    content = download("--issuer", metadata_url(given), certificates)
    issuer = text_at(json_object(content), "issuer") or given
    if issuer.rstrip("/") != given:
        raise InputError("--issuer", f"the provider calls itself {issuer[:512]}", "If you trust it, give that address")

    found = metadata.parse(content, issuer, secure=is_secure)
    if isinstance(found, Fault):
        raise InputError("--issuer", found.message, "Check that it is the address of an OpenID provider")
    return dict(json.loads(found.content))


@dataclass(frozen=True, slots=True)
class OidcStarter:
    flags: ProviderFlags
    destination: Destination
    certificates: str
    document: JsonObject

    @property
    def issuer(self) -> str:
        return str(self.document["issuer"])

    def _offered(self, member: str) -> list[object]:
        values = self.document.get(member)
        return values if isinstance(values, list) else []

    @property
    def claims(self) -> Claims:
        """Entra ID's `sub` differs for each client, whereas its `oid` does not."""
        id = "oid" if urlsplit(self.issuer).hostname in _ENTRA_ID else "sub"
        name = next((item for item in _NAME_CLAIMS if item in self._offered("claims_supported")), _NAME_CLAIMS[0])
        return self.flags.claims(Claims(id, name, "groups"))

    @property
    def keys(self) -> Claims:
        if self.destination.parent.is_external:
            return Claims(*(native_claims.OIDC + claim_names.variable_name(name) for name in self.claims))
        return Claims(*(claim_names.environ_key(name, claim_names.OIDC) for name in self.claims))

    @property
    def scopes(self) -> list[str]:
        """Some providers refuse a scope that they do not know, and others send a claim only for its own scope."""
        offered = self._offered("scopes_supported") or list(DEFAULT_SCOPES)
        return list(dict.fromkeys(["openid", *(item for item in (*DEFAULT_SCOPES, *self.claims) if item in offered)]))

    @property
    def _introspects(self) -> bool:
        return text_at(self.document, "introspection_endpoint").startswith("https://")

    def secrets(self, *, hidden: bool) -> Iterator[str]:
        secret = None if hidden else self.flags.client_secret()

        yield "# The secret of Keystone's client at the provider."
        yield from header(self.destination, "v1", "Secret", "-client")
        yield "stringData:"
        yield f"  clientSecret: {scalar(secret.reveal()) if secret else placeholder('the client secret')}"

    def settings(self) -> Iterator[str]:
        name = self.destination.name

        yield f"issuer: {scalar(self.issuer)}"
        yield f"clientID: {scalar(self.flags.client_id)}"
        yield "clientSecretRef:"
        yield f"  name: {scalar(name + '-client')}"
        if self.certificates:
            yield "caBundleSecretRef:"
            yield f"  name: {scalar(name + '-ca')}"

        yield "scopes:"
        yield from (f"  - {scalar(scope)}" for scope in self.scopes)

        if self.flags.cli_client_id:
            yield "# Accept the tokens of the openstack command. Only one backend of a Keystone can."
            yield "oauth2Introspection:" if self._introspects else "oauth2JWT:"
            yield "  enabled: true"
            yield "  clientIDs:"
            yield f"    - {scalar(self.flags.cli_client_id)}"

    def registration(self, base: str) -> Iterator[str]:
        claims = self.claims

        yield f"Register Keystone at {self.issuer}:"
        yield f"  Client ID     {self.flags.client_id}"
        yield "  Type          confidential, with the authorization code flow"
        yield f"  Redirect URI  {base}{REDIRECT_PATH}"
        yield f"  Scopes        {' '.join(self.scopes)}"
        yield f"  Claims        {claims.id} (permanent ID), {claims.name} (name), {claims.groups} (groups)"

        if self.flags.cli_client_id:
            place = (
                "introspection responses"
                if self._introspects
                else "JWT access tokens, or else use `credentials --id-token`"
            )
            yield ""
            yield "Register the openstack command there too:"
            yield f"  Client ID     {self.flags.cli_client_id}"
            yield "  Type          public, with the device authorization grant"
            yield f"  Claims        the same, in {place}"
            yield f"  Audience      {self.flags.client_id}, if its tokens have any"

    def notes(self) -> Iterator[str]:
        yield from network_notes(self.issuer, self.certificates)

        if self.claims.groups not in (*self._offered("claims_supported"), *self.scopes):
            yield f"The provider does not list the claim {self.claims.groups}. Add it there, or use --groups-claim."

        has_device_flow = "device_authorization_endpoint" in self.document
        if has_device_flow and not self.flags.cli_client_id:
            yield "To let the openstack command log in through the provider, use --cli-client-id."
        if self.flags.cli_client_id and not has_device_flow:
            yield "The provider offers no device flow. Enable it, or have users create application credentials."

        is_pairwise = self.claims.id == "sub" and self._offered("subject_types_supported") == ["pairwise"]
        if self.flags.cli_client_id and is_pairwise:
            yield "The provider gives each client another sub, so a person would have two accounts. Use --id-claim."
