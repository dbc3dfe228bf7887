"""Derive each provider's login settings from mod_auth_openidc's directives and its OIDCMetadataDir.

The members of metadata files get the names of the equivalent directives, so that both forms can be compared.
"""

import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from moorage.core.meta import JsonObject
from moorage.keystone.backend_settings.federation.claim_names import SINGLE_VALUED
from moorage.keystone.delivery.apache.claim_values import DELIMITER_START

from .apache_file import Directive
from .templates import is_template

JWKS: Final = "OIDCOAuthVerifyJwksUri"
INTROSPECTION: Final = "OIDCOAuthIntrospectionEndpoint"
DEFAULTS: Final = {
    "OIDCClaimPrefix": "OIDC_CLAIM_",
    "OIDCClaimDelimiter": ",",
    "OIDCScope": "openid",
    "OIDCResponseType": "code",
    "OIDCPKCEMethod": "S256",
    "OIDCRemoteUserClaim": "sub@",
    "OIDCSSLValidateServer": "On",
    "OIDCProviderTokenEndpointAuth": "client_secret_basic",
    "OIDCOAuthIntrospectionEndpointAuth": "client_secret_basic",
    "OIDCOAuthIntrospectionEndpointMethod": "POST",
    "OIDCOAuthAcceptTokenAs": "header",
    "OIDCOAuthRemoteUserClaim": "sub",
    "OIDCOAuthSSLValidateServer": "On",
}
"""The module's defaults. None of these directives holds a secret."""
ENDPOINTS: Final = {
    "authorization_endpoint": "OIDCProviderAuthorizationEndpoint",
    "token_endpoint": "OIDCProviderTokenEndpoint",
    "jwks_uri": "OIDCProviderJwksUri",
    "userinfo_endpoint": "OIDCProviderUserInfoEndpoint",
    "end_session_endpoint": "OIDCProviderEndSessionEndpoint",
}
_CLIENT_MEMBERS: Final = {
    "client_id": "OIDCClientID",
    "client_secret": "OIDCClientSecret",
    "token_endpoint_auth_method": "OIDCProviderTokenEndpointAuth",
}
_CONF_MEMBERS: Final = {
    "scope": "OIDCScope",
    "response_type": "OIDCResponseType",
    "pkce_method": "OIDCPKCEMethod",
    "session_max_duration": "OIDCSessionMaxDuration",
    "token_endpoint_auth": "OIDCProviderTokenEndpointAuth",
    "client_name": "OIDCClientName",
    "client_contact": "OIDCClientContact",
}
_SPELLINGS: Final = {
    name.lower(): name
    for name in (
        *DEFAULTS,
        *(ENDPOINTS | _CLIENT_MEMBERS | _CONF_MEMBERS).values(),
        *(JWKS, INTROSPECTION, "OIDCOAuthClientID", "OIDCOAuthClientSecret", "OIDCCABundlePath"),
        *("OIDCMetadataDir", "OIDCProviderIssuer", "OIDCProviderMetadataURL", "AuthType", "Require"),
    )
}
_NO_EFFECT_ON_LOGINS: Final = re.compile(
    r"(?i)OIDC(CryptoPassphrase|RedirectURI|RedirectURLsAllowed|DiscoverURL|Default\w*URL|HTMLErrorTemplate"
    r"|MetadataDir|ProviderIssuer|ProviderMetadataURL|ClientName|ClientContact|Pass(Claims|IDToken|UserInfo)As"
    r"|(Mem|Redis)?Cache\w+|Cookie\w*|Session\w+|State\w+|HTTPTimeout\w+|Metrics\w+|\w+Interval)"
)
"""Sessions, caches and the like, for which an export has its own working values. Any other directive may matter."""
SYSTEM_CAS: Final = ("/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt")
_BEARER_TYPES: Final = frozenset({"oauth20", "auth-openidc"})
_AUTH_TYPES: Final = _BEARER_TYPES | {"openid-connect"}
_LOGIN_PATH: Final = re.compile(r"/identity_providers/([\w-]+(?:\.[\w-]+)*)/")
_PROTOCOL_PATH: Final = re.compile(rf"{_LOGIN_PATH.pattern}protocols/([\w-]+)/")
_OTHER_ACCESS_CONTROL: Final = re.compile(r"(?i)Deny|Allow|SSLRequire|SSLVerifyClient")
_SINGLE_VALUED: Final = {f"OIDC-{name}" for name in SINGLE_VALUED}


class Metadata(NamedTuple):
    """One issuer's three files in an OIDCMetadataDir."""

    provider: JsonObject
    client: JsonObject
    conf: JsonObject


@dataclass(frozen=True, slots=True)
class ProviderSettings:
    """`values` is keyed by directive. A directive that has different values in several places has a line for each."""

    values: Mapping[str, str] = field(repr=False)
    requirements: frozenset[str]
    """The arguments of each `Require` that restricts the provider's login paths."""

    def get(self, name: str) -> str:
        return self.values.get(name, DEFAULTS.get(name, ""))

    def literal(self, name: str) -> str:
        """Return "" for a value that is ambiguous, or that only Apache or a deployment tool can resolve."""
        value = self.get(name)
        return "" if is_template(value) or re.search(r"\n|\$\{|^exec:", value) else value

    @property
    def accepts_any_audience(self) -> bool:
        is_restricted = any(rule.startswith("claim aud") for rule in self.requirements)
        return bool(self.get(JWKS) or self.get(INTROSPECTION)) and not is_restricted

    def differences(self, other: ProviderSettings, rules: Sequence[JsonObject]) -> list[str]:
        """Name the directives that `other` loses or changes, and that matter to logins with these mapping rules."""
        names = {*self.values, "OIDCClaimPrefix", "OIDCClaimDelimiter", "OIDCScope", "OIDCResponseType"}
        changed = (name for name in names if self._canonical(name) != other._canonical(name))
        return sorted(name for name in changed if self._matters(name, other, rules))

    def _canonical(self, name: str) -> object:
        value = self.get(name)
        if name.endswith("ValidateServer"):
            return value.lower()
        return set(value.split()) if name in ("OIDCScope", "OIDCResponseType") else value

    def _matters(self, name: str, other: ProviderSettings, rules: Sequence[JsonObject]) -> bool:
        match name:
            case "OIDCClaimDelimiter":
                return not all(item["type"] in _SINGLE_VALUED for rule in rules for item in rule["remote"])
            case "OIDCRemoteUserClaim":  # Keystone falls back to REMOTE_USER
                return not all(any("name" in item.get("user", ()) for item in rule["local"]) for rule in rules)
            case "OIDCCABundlePath":
                return bool(self.ca_file) and not other.ca_file
            case "OIDCOAuthClientID" | "OIDCOAuthClientSecret":
                return bool(self.get(INTROSPECTION))
        return not _NO_EFFECT_ON_LOGINS.fullmatch(name)

    @property
    def ca_file(self) -> str:
        """The path of a private CA bundle, or ""."""
        path = self.get("OIDCCABundlePath")
        return "" if path in SYSTEM_CAS else path


@dataclass(slots=True, repr=False)
class OidcConfig:
    """The configuration of one Apache. `metadata` is keyed by issuer."""

    directives: list[Directive] = field(default_factory=list)
    metadata: dict[str, Metadata] = field(default_factory=dict)

    def add(self, directives: Iterable[Directive]) -> None:
        # An export's secret delimiter must not appear in messages, and its script turns it into a semicolon.
        visible = (item for item in directives if not item.value.startswith(DELIMITER_START))
        self.directives += [item._replace(name=_SPELLINGS.get(item.name.lower(), item.name)) for item in visible]

    def runs_script(self, file: str) -> bool:
        return any(file in value for value in self.values_of("LuaHookFixups"))

    def values_of(self, name: str) -> list[str]:
        return list(dict.fromkeys(item.value for item in self.directives if item.name == name))

    @property
    def issuers(self) -> list[str]:
        """The issuers of all configured providers. One that is derived from a discovery URL lacks any final slash."""
        if self.values_of("OIDCMetadataDir"):
            return list(self.metadata)
        derived = [url.partition("/.well-known/")[0] for url in self.values_of("OIDCProviderMetadataURL")]
        return self.values_of("OIDCProviderIssuer") or derived

    @property
    def provider_ids(self) -> list[str]:
        """The providers that have login paths of their own."""
        return sorted({id for item in self.directives for id in _LOGIN_PATH.findall(item.location)})

    @property
    def protected_logins(self) -> dict[tuple[str, str], str]:
        """The file that protects each provider and protocol whose login path is spelled out."""
        types = (item for item in self.directives if item.name == "AuthType" and item.value.lower() in _AUTH_TYPES)
        return {login: item.file for item in types for login in _PROTOCOL_PATH.findall(item.location)}

    def find(self, issuer: str) -> str | None:
        """Return the entry of `issuers` for a declared issuer."""
        return next((known for known in self.issuers if known.rstrip("/") == issuer.rstrip("/")), None)

    def settings(self, issuer: str, provider: str) -> ProviderSettings | None:
        """Return the settings of an issuer that has the ID `provider` in Keystone, or None if it is not configured."""
        if (known := self.find(issuer)) is None:
            return None

        own = OidcConfig(self._directives_of(provider))
        names = {item.name for item in own.directives if item.name.upper().startswith("OIDC")}
        names |= {item.name for item in own.directives if item.location and _OTHER_ACCESS_CONTROL.fullmatch(item.name)}
        values = {name: "\n".join(own.values_of(name)) for name in names}
        if "OIDCMetadataDir" in values:
            values |= _as_directives(self.metadata[known])

        has_bearer_path = not _BEARER_TYPES.isdisjoint(map(str.lower, own.values_of("AuthType")))
        if not has_bearer_path or known not in self._bearer_issuers():
            values = {name: value for name, value in values.items() if not name.upper().startswith("OIDCOAUTH")}

        requirements = {rule for rule in own.values_of("Require") if rule.lower() not in ("valid-user", "all granted")}
        return ProviderSettings(values, frozenset(requirements))

    def _directives_of(self, provider: str) -> list[Directive]:
        """Return a provider's directives, without the sections of other providers, other modules and other paths."""
        types = {item.location: item.value.lower() for item in self.directives if item.name == "AuthType"}

        # A renamed provider must not lose its restrictions unnoticed.
        has_own_paths = provider in self.provider_ids

        def applies(location: str) -> bool:
            if has_own_paths and (named := _LOGIN_PATH.search(location)) and named[1] != provider:
                return False
            if location in types:
                return types[location] in _AUTH_TYPES
            return not location or "OS-FEDERATION" in location or "/protocols/" in location

        return [item for item in self.directives if applies(item.location)]

    def _bearer_issuers(self) -> list[str]:
        """Return the issuers whose endpoints the bearer settings name, or else all issuers.

        Bearer settings are server-wide, but verify only the tokens of the provider whose endpoint they name.
        """
        urls = [*self.values_of(JWKS), *self.values_of(INTROSPECTION)]
        named = [
            issuer for issuer, files in self.metadata.items() if any(url in urls for url in files.provider.values())
        ]
        return named or self.issuers


def _as_directives(files: Metadata) -> dict[str, str]:
    return {name: value if isinstance(value, str) else json.dumps(value) for name, value in _members(files)}


def _members(files: Metadata) -> Iterator[tuple[str, object]]:
    """Yield the settings in a provider's metadata files, under the names of the equivalent directives.

    Later entries override earlier ones.
    """
    methods = files.provider.get("token_endpoint_auth_methods_supported")
    if isinstance(methods, list) and methods and "client_secret_basic" not in methods:
        yield "OIDCProviderTokenEndpointAuth", methods[0]

    yield from ((name, files.provider[key]) for key, name in ENDPOINTS.items() if files.provider.get(key))
    yield from ((_CONF_MEMBERS.get(key, key), value) for key, value in files.conf.items() if value is not None)
    yield from ((name, files.client[key]) for key, name in _CLIENT_MEMBERS.items() if files.client.get(key))
