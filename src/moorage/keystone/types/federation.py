"""Models of OIDC and SAML providers, mapping rules and federation groups."""

import re
from typing import Annotated, Any, Final, Literal

from moorage.openstack.types import SecretRef
from moorage.schema.model import Model, field
from moorage.schema.rule import Rule

from .expiry import expires_at_field

_HTTP: Final = r"^https?://"
_NAME: Final = r"^[A-Za-z0-9_-]+$"
_PROVIDER_NAME: Final = r"^[A-Za-z0-9_-][A-Za-z0-9_.-]*$"
_AUDIENCE: Final[Any] = field(doc="A value of the aud claim.", min_length=1, max_length=256)
_CLIENT_ID: Final[Any] = field(doc="ID of a client at the provider.", min_length=1, max_length=256)
_ATTRIBUTE: Final[Any] = field(doc="Name of an assertion attribute.", pattern=r"^[A-Za-z0-9_]+$", max_length=128)
_SHARED: Final = " All OIDC backends of a Keystone share it: a change is held back until they agree."
MAX_GROUPS: Final = 3000
MAX_ROLE_ASSIGNMENTS: Final = 256
MAX_VALUES: Final = 10_000
"""Most values in one condition of a mapping rule."""
DEFAULT_SCOPES: Final = ("openid", "email", "profile")
SESSION_SECONDS: Final = 300
TOKEN_AGE_SECONDS: Final = 300
LONGEST_SECONDS: Final = 86400
NO_AGE_LIMIT: Final = 0
_ENTRA_ID: Final = re.compile(r"(?i)https?://login\.microsoftonline\.(com|us)([:/]|$)")
_ENTRA_ID_BACKDATING: Final = 300


def is_entra_id(issuer: str) -> bool:
    return bool(_ENTRA_ID.match(issuer))


def _endpoint(doc: str, *, required: bool = False) -> Any:
    if required:
        return field(doc=doc, pattern=_HTTP, max_length=512)
    return field(None, doc=doc, pattern=_HTTP, max_length=512)


def _session_seconds() -> Any:
    doc = (
        f"Longest life of a browser's session at Apache; {SESSION_SECONDS} when unset. Until it expires, the browser"
        " gets new Keystone tokens without the provider, and a logout at Apache also logs out of the provider."
    )
    return field(None, doc=doc, minimum=15, maximum=LONGEST_SECONDS, example=300)


def _max_token_age_seconds() -> Any:
    doc = (
        "Refuses a token that was issued longer ago than this, or whose `iat` is missing or in the future;"
        f" {TOKEN_AGE_SECONDS} when unset, and {TOKEN_AGE_SECONDS + _ENTRA_ID_BACKDATING} for Entra ID. It needs"
        " Apache's mod_lua. With 0, a token logs in with the groups that it had for as long as it is valid."
    )
    return field(None, doc=doc, minimum=NO_AGE_LIMIT, maximum=LONGEST_SECONDS, example=300)


def _allow_missing_claims() -> Any:
    doc = (
        "Admits rules that match a token which lacks the claims of other rules, such as groups. Such a login removes"
        " the user from the groups of those rules."
    )
    return field(None, doc=doc)


def _value_delimiter() -> Any:
    doc = (
        "Set it to ; if the provider joins several values in one string. Whoever can name a group at the provider can"
        " then join any mapped group. With none, the default, a value that contains ; or looks like a list is dropped."
    )
    return field(None, doc=doc)


def _empty_user_id() -> Any:
    doc = (
        "Whether a rule matches if a claim in its user's ID is empty; Refuse when unset. With Allow, Keystone takes the"
        " name in place of an empty ID, so a user who is named like another's ID gets that account."
    )
    return field(None, alias="emptyUserID", doc=doc)


def _audiences() -> Any:
    doc = "Audiences (aud) of bearer tokens that are accepted besides clientID."
    return field(None, doc=doc, max_items=64, list_type="atomic")


def _client_ids() -> Any:
    doc = (
        "Clients whose tokens are accepted besides those of clientID: a token must name one in aud or, if it has no"
        " aud, in client_id. The first is the public client of the openstack command."
    )
    return field(None, alias="clientIDs", doc=doc, max_items=64, list_type="atomic")


class OidcEndpoints(Model):
    """Endpoints of a provider whose discovery document the operator cannot fetch."""

    authorization_endpoint: str = _endpoint("OAuth2 authorization endpoint.", required=True)
    token_endpoint: str = _endpoint("OAuth2 token endpoint.", required=True)
    jwks_uri: str = field(alias="jwksURI", doc="JSON Web Key Set of the provider.", pattern=_HTTP, max_length=512)
    userinfo_endpoint: str | None = _endpoint("Userinfo endpoint.")
    end_session_endpoint: str | None = _endpoint("Logout endpoint.")
    introspection_endpoint: str | None = _endpoint(
        "Token introspection endpoint; required, and https, when oauth2Introspection is enabled."
    )


class OidcIntrospection(Model):
    """Introspection of the provider's bearer tokens, for command-line clients."""

    enabled: bool = field(
        doc="Whether bearer tokens are introspected; at most one backend per Keystone may accept bearer tokens."
    )
    tls_verify: bool | None = field(
        None, doc="Whether the endpoint's certificate is verified, which is the default; use false only for testing."
    )
    subject_claim: str | None = field(
        None,
        doc="Text member that every introspection response has; sub when unset. Set it if the provider omits sub.",
        pattern=r"^[A-Za-z0-9_:.-]+$",
        max_length=128,
    )
    audiences: tuple[Annotated[str, _AUDIENCE], ...] | None = _audiences()
    client_ids: tuple[Annotated[str, _CLIENT_ID], ...] | None = _client_ids()
    max_token_age_seconds: int | None = _max_token_age_seconds()
    allow_missing_claims: bool | None = _allow_missing_claims()


class OidcJwt(Model):
    """Verification of JWT bearer tokens by the provider's keys. A revoked token works until it is too old."""

    enabled: bool = field(
        doc="Whether JWT bearer tokens are accepted; at most one backend per Keystone may accept bearer tokens."
    )
    audiences: tuple[Annotated[str, _AUDIENCE], ...] | None = _audiences()
    client_ids: tuple[Annotated[str, _CLIENT_ID], ...] | None = _client_ids()
    use_id_token: bool | None = field(
        None,
        alias="useIDToken",
        doc="Whether `moorage keystone credentials` configures clients to send the ID token instead of the access"
        " token. It does not change which tokens are accepted.",
    )
    max_token_age_seconds: int | None = _max_token_age_seconds()
    allow_missing_claims: bool | None = _allow_missing_claims()


class Oidc(Model):
    """An OpenID Connect provider and Keystone's client registration."""

    rules = (
        Rule(
            "!(has(self.providerMetadataURL) && has(self.endpoints))",
            "providerMetadataURL and endpoints are mutually exclusive",
        ),
    )

    issuer: str = field(
        doc="Issuer exactly as the provider asserts it (the iss claim).",
        pattern=_HTTP,
        max_length=512,
        example="https://idp.example.org/realms/corp",
    )
    provider_metadata_url: str | None = field(
        None,
        alias="providerMetadataURL",
        doc="Discovery document; derived from the issuer when neither it nor endpoints is given.",
        pattern=_HTTP,
        max_length=512,
    )
    endpoints: OidcEndpoints | None = field(None, doc="Explicit endpoints in place of discovery.")
    ca_bundle_secret_ref: SecretRef | None = field(
        None,
        doc="Secret with the CA bundle of the provider under the fixed data key ca.crt."
        " Only these CAs are trusted when fetching its discovery document."
        " Apache trusts them for all OIDC backends of the Keystone; the sidecar also trusts its system CAs.",
    )
    client_id: str = field(alias="clientID", doc="Client ID registered at the provider.", min_length=1, max_length=256)
    client_secret_ref: SecretRef = field(doc="Secret with the client secret under the fixed data key clientSecret.")
    protocol_id: str = field(
        "openid", alias="protocolID", doc="Id of the Keystone federation protocol.", pattern=_NAME, max_length=64
    )
    identity_provider_name: str | None = field(
        None,
        doc="Id of the Keystone identity provider; the name of this resource when unset.",
        pattern=_PROVIDER_NAME,
        max_length=64,
    )
    remote_id_attribute: str = field(
        "HTTP_OIDC_ISS",
        alias="remoteIDAttribute",
        doc="WSGI key of the asserted issuer; starts with HTTP_, the same in all OIDC backends of a Keystone."
        " Leave it unset for an ExternalKeystone, which always uses OIDC-iss.",
        max_length=128,
    )
    scopes: tuple[str, ...] = field(DEFAULT_SCOPES, doc="Scopes requested at login.", max_items=64, list_type="atomic")
    response_type: str = field("code", doc="OIDC response type.", max_length=64)
    pkce_method: Literal["S256", "none"] | None = field(
        None, doc="PKCE method of browser logins; S256 when unset. Use none only if the provider rejects PKCE."
    )
    oauth2_introspection: OidcIntrospection | None = field(
        None, alias="oauth2Introspection", doc="Accepts the provider's bearer tokens directly."
    )
    oauth2_jwt: OidcJwt | None = field(
        None, alias="oauth2JWT", doc="Accepts the provider's JWTs as bearer tokens, in place of oauth2Introspection."
    )
    session_seconds: int | None = _session_seconds()
    value_delimiter: Literal["none", ";"] | None = _value_delimiter()
    empty_user_id: Literal["Refuse", "Allow"] | None = _empty_user_id()
    session_type: Literal["client-cookie", "client-cookie-persistent"] = field(
        "client-cookie", doc="Where Apache keeps browser sessions." + _SHARED
    )
    state_input_headers: Literal["none", "user-agent", "x-forwarded-for", "both"] = field(
        "none", doc="Request headers that go into the state cookie." + _SHARED
    )

    @property
    def remote_id(self) -> str:
        return self.issuer

    @property
    def introspects(self) -> bool:
        return self.oauth2_introspection is not None and self.oauth2_introspection.enabled

    @property
    def verifies_jwts(self) -> bool:
        return self.oauth2_jwt is not None and self.oauth2_jwt.enabled

    @property
    def uses_id_token(self) -> bool:
        return isinstance(self.bearer, OidcJwt) and bool(self.bearer.use_id_token)

    @property
    def bearer(self) -> OidcIntrospection | OidcJwt | None:
        """The enabled way to verify bearer tokens."""
        return next((block for block in (self.oauth2_introspection, self.oauth2_jwt) if block and block.enabled), None)

    @property
    def bearer_field(self) -> str:
        """The name of `bearer` in a manifest, or ""."""
        if self.introspects:
            return "oauth2Introspection"
        return "oauth2JWT" if self.verifies_jwts else ""

    @property
    def accepts_bearer_tokens(self) -> bool:
        return self.bearer is not None

    @property
    def requires_sub(self) -> bool:
        """Whether Apache refuses every login whose `sub` is missing or empty."""
        return not (isinstance(self.bearer, OidcIntrospection) and self.bearer.subject_claim)

    @property
    def command_line_client(self) -> str:
        """The public client of the `openstack` command, or ""."""
        return self.bearer.client_ids[0] if self.bearer and self.bearer.client_ids else ""

    @property
    def client_ids(self) -> tuple[str, ...]:
        """The clients whose bearer tokens need no audience."""
        declared = self.bearer.client_ids if self.bearer else None
        return tuple(dict.fromkeys([self.client_id, *(declared or ())]))

    @property
    def audiences(self) -> tuple[str, ...]:
        """The accepted audiences of bearer tokens."""
        declared = self.bearer.audiences if self.bearer else None
        return tuple(dict.fromkeys([*self.client_ids, *(declared or ())]))

    @property
    def token_backdating(self) -> int:
        """The seconds by which the provider sets `iat` back."""
        return _ENTRA_ID_BACKDATING if is_entra_id(self.issuer) else 0

    @property
    def default_token_age(self) -> int:
        return TOKEN_AGE_SECONDS + self.token_backdating

    @property
    def max_token_age(self) -> int | None:
        """The seconds for which a bearer token logs in, or None if nothing limits them."""
        if self.bearer is None or self.bearer.max_token_age_seconds == NO_AGE_LIMIT:
            return None
        return self.bearer.max_token_age_seconds or self.default_token_age

    @property
    def session_lifetime(self) -> int:
        return self.session_seconds or SESSION_SECONDS


class SamlIdpMetadata(Model):
    """Source of the identity provider's EntityDescriptor. Set exactly one."""

    rules = (
        Rule(
            "[has(self.inline), has(self.secretRef), has(self.url)].filter(x, x).size() == 1",
            "exactly one of inline, secretRef, or url must be set",
        ),
    )

    inline: str | None = field(None, doc="The EntityDescriptor itself.", max_length=65536)
    secret_ref: SecretRef | None = field(None, doc="Secret with the document under the key idp-metadata.xml.")
    url: str | None = field(None, doc="Address of the document; https only.", pattern=r"^https://", max_length=512)
    ca_bundle_secret_ref: SecretRef | None = field(
        None,
        doc=(
            "Secret with the CA bundle for url under the fixed data key ca.crt."
            " Only these CAs are trusted when fetching it."
        ),
    )


class SamlSp(Model):
    """Key and certificate of the service provider."""

    certificate_secret_ref: SecretRef | None = field(
        None,
        doc=(
            "Secret with tls.crt and tls.key; without it a pair is generated once and kept."
            " Required for an ExternalKeystone."
        ),
    )


class Saml(Model):
    """A SAML 2.0 identity provider. Each Keystone supports at most one."""

    idp_entity_id: str = field(
        alias="idpEntityID", doc="entityID exactly as the provider asserts it.", min_length=1, max_length=512
    )
    idp_metadata: SamlIdpMetadata = field(doc="Metadata of the identity provider.")
    sp: SamlSp | None = field(None, doc="Key and certificate of the service provider.")
    protocol_id: str = field(
        "mapped", alias="protocolID", doc="Id of the Keystone federation protocol.", pattern=_NAME, max_length=64
    )
    identity_provider_name: str | None = field(
        None,
        doc="Id of the Keystone identity provider; the name of this resource when unset.",
        pattern=_PROVIDER_NAME,
        max_length=64,
    )
    remote_id_attribute: str = field(
        "HTTP_MELLON_IDP",
        alias="remoteIDAttribute",
        doc="WSGI key of the asserted entityID; starts with HTTP_. Leave it unset for an ExternalKeystone, which always"
        " uses MELLON_IDP.",
        max_length=128,
    )
    forward_attributes: tuple[Annotated[str, _ATTRIBUTE], ...] | None = field(
        None,
        doc="Assertion attributes passed on to Keystone as MELLON-<attribute>. An ExternalKeystone receives every"
        " attribute as MELLON_<attribute>, and a list here limits the ones that rules may use.",
        max_items=128,
        list_type="atomic",
        rules=(
            Rule(
                "self.all(name, !name.matches('[:/.]'))",
                "an attribute that is named by a URI needs a plain name: move it to attributeAliases, as in"
                " {username: 'urn:oid:0.9.2342.19200300.100.1.1'}, and map HTTP_MELLON_USERNAME",
            ),
        ),
    )
    attribute_aliases: dict[str, str] | None = field(
        None,
        doc="Further attributes to pass on. Each key is a plain name, which arrives as MELLON-<name>; its value is the"
        " attribute's Name in the assertion, such as a URI. An ExternalKeystone receives it as MELLON_<name>.",
        max_properties=128,
        example={"username": "urn:oid:0.9.2342.19200300.100.1.1"},
    )
    session_seconds: int | None = _session_seconds()
    value_delimiter: Literal["none", ";"] | None = _value_delimiter()
    empty_user_id: Literal["Refuse", "Allow"] | None = _empty_user_id()

    @property
    def session_lifetime(self) -> int:
        return self.session_seconds or SESSION_SECONDS

    @property
    def forwarded(self) -> tuple[str, ...]:
        """The plain names of all attributes that are passed on."""
        return tuple(dict.fromkeys([*(self.forward_attributes or ()), *sorted(self.attribute_aliases or {})]))

    @property
    def remote_id(self) -> str:
        return self.idp_entity_id


class MappingDomain(Model):
    """A domain, by id or by name."""

    id: str | None = field(None, doc="Id of the domain.", max_length=64)
    name: str | None = field(None, doc="Name of the domain.", max_length=64)


class MappingUser(Model):
    """The local user that a remote user maps to."""

    id: str | None = field(None, doc="Id of the user.", max_length=64)
    name: str | None = field(
        None, doc="Name of the user; {0} is the first value of the remote entries.", max_length=256
    )
    email: str | None = field(None, doc="Mail address of the user.", max_length=256)
    domain: MappingDomain | None = field(None, doc="Domain of the user.")
    type: Literal["ephemeral", "local"] | None = field(
        None,
        doc="Whether the user is shadowed or must exist. A rule for local users of the Default domain must list them.",
    )


class MappingGroup(Model):
    """A local group, by id or by name and domain."""

    id: str | None = field(None, doc="Id of the group.", max_length=64)
    name: str | None = field(None, doc="Name of the group.", max_length=128)
    domain: MappingDomain | None = field(None, doc="Domain of the group.")


class MappingRole(Model):
    """A role in a mapped project."""

    name: str = field(doc="Name of the role.", min_length=1, max_length=64)


class MappingProject(Model):
    """A project that is created for the user at login."""

    name: str = field(doc="Name of the project.", min_length=1, max_length=64)
    domain: MappingDomain | None = field(
        None, doc="Domain of the project. It needs mapping schema 2.0 or later, which is then the default."
    )
    roles: tuple[MappingRole, ...] | None = field(
        None, doc="Roles of the user there.", max_items=64, list_type="atomic"
    )


class MappingLocal(Model):
    """The local identity that a matched user maps to."""

    user: MappingUser | None = field(None, doc="The local user.")
    group: MappingGroup | None = field(None, doc="One local group.")
    group_ids: str | None = field(
        None, doc="Group ids from a remote value, which Keystone splits at ;.", max_length=256
    )
    groups: str | None = field(None, doc="Group names from a remote value; needs domain.", max_length=256)
    projects: tuple[MappingProject, ...] | None = field(
        None,
        doc="Projects of the user. With roles here, mappingSchemaVersion defaults to 3.0, so that a login removes"
        " the roles that it no longer grants.",
        max_items=1000,
        list_type="atomic",
    )
    projects_json: str | None = field(
        None,
        alias="projectsJSON",
        doc="A placeholder, such as {1}, for a claim whose text is a JSON list of further projects. The provider can"
        " then grant any role on any project. Needs mappingSchemaVersion 3.0.",
        pattern=r"^\{[0-9]+\}$",
        max_length=8,
    )
    domain: MappingDomain | None = field(
        None, doc="Domain of groups and, with mapping schema 2.0, of projects that name none."
    )


class MappingRemote(Model):
    """A condition on the assertion."""

    type: str = field(
        doc="WSGI key of the claim, such as HTTP_OIDC_ISS; starts with HTTP_. For an ExternalKeystone it starts"
        " with OIDC- or MELLON_ instead, as in OIDC-email.",
        min_length=1,
        max_length=256,
    )
    regex: bool | None = field(
        None, doc="Whether the values of anyOneOf, notAnyOf, blacklist or whitelist are regular expressions."
    )
    any_one_of: tuple[str, ...] | None = field(
        None, doc="Matches when one of these is asserted.", max_items=MAX_VALUES, list_type="atomic"
    )
    not_any_of: tuple[str, ...] | None = field(
        None, doc="Matches when none of these is asserted.", max_items=MAX_VALUES, list_type="atomic"
    )
    blacklist: tuple[str, ...] | None = field(None, doc="Values to remove.", max_items=MAX_VALUES, list_type="atomic")
    whitelist: tuple[str, ...] | None = field(
        None, doc="The only values to keep.", max_items=MAX_VALUES, list_type="atomic"
    )


class MappingRule(Model):
    """A Keystone mapping rule."""

    local: tuple[MappingLocal, ...] = field(
        doc="What a matched user maps to.", min_items=1, max_items=1000, list_type="atomic"
    )
    remote: tuple[MappingRemote, ...] = field(
        doc="Conditions, all of which must hold.", min_items=1, max_items=64, list_type="atomic"
    )


class ProjectScope(Model):
    """A project, in this backend's domain unless another is named."""

    name: str = field(doc="Name of the project.", min_length=1, max_length=64)
    domain_name: str | None = field(None, doc="Domain of the project.", max_length=64)


class RoleAssignment(Model):
    """A role for a group, on a project or on this backend's domain."""

    rules = (
        Rule("has(self.project) != (has(self.domain) && self.domain)", "exactly one of project or domain must be set"),
    )

    role: str = field(doc="Name of the role.", min_length=1, max_length=64)
    project: ProjectScope | None = field(None, doc="The project that the role is for.")
    domain: bool | None = field(None, doc="Whether the role is for this backend's domain.")
    expires_at: str | None = expires_at_field()


class ExtraRoleAssignment(Model):
    """A role for a group, on exactly one of a project, a domain and the system."""

    role: str = field(doc="Name of the role.", min_length=1, max_length=255)
    role_domain: str | None = field(None, doc="Domain of a domain-specific role.", min_length=1, max_length=64)
    project: ProjectScope | None = field(None, doc="The project that the role is for.")
    domain_name: str | None = field(None, doc="The domain that the role is for.", min_length=1, max_length=64)
    system: bool | None = field(None, doc="Whether the role is for the whole system.")
    inherited: bool | None = field(
        None, doc="Whether the role is for all projects below the project or domain instead."
    )
    expires_at: str | None = expires_at_field()

    @property
    def has_one_scope(self) -> bool:
        return sum(map(bool, (self.project, self.domain_name, self.system))) == 1


class FederationGroup(Model):
    """A group in this backend's domain, and its roles. The group itself is never changed or deleted."""

    name: str = field(doc="Name of the group.", min_length=1, max_length=128)
    description: str | None = field(None, doc="Description, set at creation. Not allowed for LDAP.", max_length=1024)
    role_assignments: tuple[RoleAssignment, ...] | None = field(
        None, doc="Roles of the group's members.", max_items=MAX_ROLE_ASSIGNMENTS, list_type="atomic"
    )
    extra_role_assignments: tuple[ExtraRoleAssignment, ...] | None = field(
        None,
        doc="Further roles, which may be inherited, domain-specific, or on another domain or the system.",
        max_items=3000,
        list_type="atomic",
    )
