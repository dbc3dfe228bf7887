"""Fill in an imported OIDC backend from the cloud's mod_auth_openidc settings."""

from typing import Final

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.core.unfilled import MARKER, placeholder
from moorage.keystone.delivery.apache import claim_values, token_age
from moorage.keystone.types.federation import OidcEndpoints

from . import kept_logins
from .ldap import ReadFile, certificates_in
from .oidc_settings import DEFAULTS, ENDPOINTS, INTROSPECTION, JWKS, OidcConfig, ProviderSettings
from .result import Imported

_SESSION_SECONDS: Final = range(15, 86401)
_FIXED: Final = {"OIDCClaimPrefix": "OIDC-", "OIDCClaimDelimiter": ";", "OIDCXForwardedHeaders": "X-Forwarded-Proto"}
"""A backend has no field for these."""
_TOKEN_AUTH: Final = "OIDCProviderTokenEndpointAuth"  # noqa: S105  a directive's name


def audience_warning(client_id: str, field: str) -> str:
    return (
        f"Apache accepts bearer tokens of any audience, and Moorage's settings only those for {client_id};"
        f" list any other aud of your users' tokens in spec.oidc.{field}.audiences"
    )


def fill_in(result: Imported, config: OidcConfig, read_file: ReadFile) -> None:
    """Complete a converted mapping from Apache's files, if there are any, so that the cloud's logins stay the same."""
    if "oidc" in result.spec and config.directives:
        _convert(result, config, read_file)
    if "saml" in result.spec:
        kept_logins.of_mellon(result, config)
    kept_logins.of_rules(result)


def _convert(result: Imported, config: OidcConfig, read_file: ReadFile) -> None:
    block = result.spec["oidc"]
    provider = block.get("identityProviderName", result.key.name)
    settings = config.settings(block["issuer"], provider)
    if settings is None:
        result.notes.append("Apache's files do not configure this issuer; give --current any OIDCMetadataDir too")
        return

    if config.provider_ids and provider not in config.provider_ids:
        named = ", ".join(config.provider_ids)
        result.notes.append(f"Apache has login paths for {named}, but not for {provider}; check the provider's name")

    conversion = _Conversion(settings, result)
    conversion.client()
    conversion.discovery()
    conversion.session()
    conversion.bearer()
    if settings.get("OIDCClaimDelimiter") == ";" and not config.runs_script(claim_values.SCRIPT_FILE):
        kept_logins.joined_values(result, block)
    if not config.runs_script(token_age.SCRIPT_FILE):
        kept_logins.old_tokens(result, block)
    conversion.trust(read_file)
    conversion.report_losses()


def prefer_discovery(result: Imported, config: OidcConfig) -> None:
    """Leave out endpoints that come from a saved discovery document. A file written by hand lacks its other members."""
    block = result.spec["oidc"]
    saved = config.metadata.get(block["issuer"])
    if saved is None or not saved.provider.keys() >= {"response_types_supported", "subject_types_supported"}:
        return

    if all(url in saved.provider.values() for url in block.get("endpoints", {}).values()):
        block.pop("endpoints", None)
        result.documents[f"{block['issuer'].rstrip('/')}/.well-known/openid-configuration"] = saved.provider


class _Conversion:
    """Records the directives that the backend reproduces, so that all others can be reported."""

    def __init__(self, settings: ProviderSettings, result: Imported) -> None:
        self._settings = settings
        self._result = result
        self._block: JsonObject = result.spec["oidc"]
        self._carried = dict(_FIXED)

    def client(self) -> None:
        if MARKER.fullmatch(self._block["clientID"]) or self._block["clientID"] == self._settings.get("OIDCClientID"):
            self._block["clientID"] = self._take("OIDCClientID")
            self._result.secrets[0]["stringData"]["clientSecret"] = self._take("OIDCClientSecret")

        scopes = self._take("OIDCScope")
        self._block["scopes"] = [scopes] if MARKER.fullmatch(scopes) else scopes.split()
        self._block["responseType"] = self._take("OIDCResponseType")
        if self._settings.get("OIDCPKCEMethod") == "none":
            self._block["pkceMethod"] = self._take("OIDCPKCEMethod")

    def discovery(self) -> None:
        if self._settings.get("OIDCProviderMetadataURL"):
            self._block["providerMetadataURL"] = self._take("OIDCProviderMetadataURL")
            return

        endpoints = {key: self._take(name) for key, name in ENDPOINTS.items() if self._settings.get(name)}
        is_complete = endpoints.keys() >= {"authorization_endpoint", "token_endpoint", "jwks_uri"}
        # Only a discovery document can select another way to authenticate the client.
        if is_complete and self._settings.get(_TOKEN_AUTH) == DEFAULTS[_TOKEN_AUTH]:
            self._block["endpoints"] = {OidcEndpoints.alias_of(key): url for key, url in endpoints.items()}

    def session(self) -> None:
        seconds = self._settings.get("OIDCSessionMaxDuration")
        if seconds in map(str, _SESSION_SECONDS if seconds else ()):
            self._block["sessionSeconds"] = int(seconds)
        elif seconds:
            limits = f"{_SESSION_SECONDS[0]} to {_SESSION_SECONDS[-1]}"
            self._result.notes.append(f"OIDCSessionMaxDuration is omitted, because sessionSeconds must be {limits}")

    def bearer(self) -> None:
        """Import the settings for bearer tokens, preferring introspection as the module does.

        JWT verification is imported only with the provider's own keys, because other keys would admit other tokens.
        """
        keys = self._settings.get(JWKS)
        if self._settings.get(INTROSPECTION):
            field = "oauth2Introspection"
            self._block[field] = self._introspection()
        elif keys and self._settings.get("OIDCProviderJwksUri") in ("", keys):
            field = "oauth2JWT"
            self._block[field] = {"enabled": True}
            self._take(JWKS)
        else:
            return

        if self._settings.accepts_any_audience:
            self._result.notes.append(audience_warning(self._block["clientID"], field))

    def _introspection(self) -> JsonObject:
        endpoint = self._take(INTROSPECTION)
        if "endpoints" in self._block:
            self._block["endpoints"]["introspectionEndpoint"] = endpoint
        self._carried["OIDCOAuthClientID"] = self._settings.get("OIDCClientID")
        self._carried["OIDCOAuthClientSecret"] = self._settings.get("OIDCClientSecret")

        claim = self._settings.get("OIDCOAuthRemoteUserClaim")
        if claim == "sub" or " " in claim:  # a second argument is a pattern
            return {"enabled": True}
        return {"enabled": True, "subjectClaim": self._take("OIDCOAuthRemoteUserClaim")}

    def trust(self, read_file: ReadFile) -> None:
        if not self._settings.ca_file:
            return

        try:
            bundle = certificates_in(read_file(self._take("OIDCCABundlePath")))
        except InputError:
            bundle = ""
        content = {"ca.crt": bundle or placeholder("the PEM certificates in OIDCCABundlePath")}
        self._block["caBundleSecretRef"] = self._result.add_secret("ca", content)

    def report_losses(self) -> None:
        imported = ProviderSettings(self._carried, frozenset())
        for name in self._settings.differences(imported, self._result.spec["mappings"]):
            why = f"Moorage always uses {_FIXED[name]!r}" if name in _FIXED else "a backend cannot express its value"
            self._result.left_out.append(f"{name}: {why}")

        implied = {f"claim iss:{self._block['issuer']}", f"claim aud:{self._block['clientID']}", "claim sub~."}
        for rule in sorted(self._settings.requirements - implied):
            self._result.left_out.append(f"Require {rule}: add this restriction to spec.mappings")

    def _take(self, name: str) -> str:
        self._carried[name] = self._settings.get(name)
        return self._settings.literal(name) or placeholder(f"the value of {name}")
