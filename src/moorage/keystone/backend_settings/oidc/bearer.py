"""Decide which of a provider's bearer tokens Apache accepts, by introspection or by the provider's keys."""

from collections.abc import Iterator
from typing import Final

from moorage.keystone.backend_settings.federation import claim_names, native_claims
from moorage.keystone.backend_settings.mappings.schema_version import declared_version
from moorage.keystone.backend_settings.render_inputs import Document
from moorage.keystone.backend_settings.variant import Skip
from moorage.keystone.mapping.rules import revokes_roles
from moorage.keystone.types.backend import Spec
from moorage.keystone.types.federation import MappingLocal, MappingRule, Oidc, OidcEndpoints, OidcIntrospection
from moorage.render import apache
from moorage.schema.fielderror import FieldError, invalid, required
from moorage.schema.review import Finding

_TOKEN_CLAIMS: Final = frozenset({"iss", "sub", "aud", "azp", "client_id", "scope"})
"""The claims that providers put in access tokens without being configured to."""
BROWSER_CLAIM: Final = "nonce"
"""The ID token of every browser login has this claim, and Apache refuses a bearer JWT that has it."""
_NO_BEARER: Final = "(-z req_novary('Authorization') && %{AUTH_TYPE} != 'oauth20')"
"""A cloud's own Apache may also take a token from a URL, a form or a cookie, which only AUTH_TYPE shows."""
_SHORTEST_AGE: Final = 15
HAS_SUBJECT: Final = apache.directive("Require", "claim", "sub~.")
"""The module accepts an empty subject, in whose place Keystone would take the user's name as the ID."""


def declared_values(oidc: Oidc) -> Iterator[tuple[str, str]]:
    """Yield the path and the value of each declared audience and client."""
    for name, block in (("oauth2Introspection", oidc.oauth2_introspection), ("oauth2JWT", oidc.oauth2_jwt)):
        if block is None:
            continue
        for field, values in (("audiences", block.audiences), ("clientIDs", block.client_ids)):
            yield from ((f"spec.oidc.{name}.{field}[{index}]", value) for index, value in enumerate(values or ()))


def user_claims(*rules: MappingRule) -> list[str]:
    """Return the claims that these rules read and that an access token may lack."""
    return sorted(_claims(*rules) - _TOKEN_CLAIMS - {BROWSER_CLAIM})


def _claims(*rules: MappingRule) -> set[str]:
    return {claim_names.bare_name(remote.type).lower() for rule in rules for remote in rule.remote}


def check(spec: Spec, oidc: Oidc) -> Iterator[Finding]:
    if not oidc.accepts_bearer_tokens:
        return

    if oidc.introspects and oidc.verifies_jwts:
        detail = "Apache verifies bearer tokens in one way only: disable either this or oauth2Introspection"
        yield invalid("spec.oidc.oauth2JWT.enabled", True, detail)
    if oidc.endpoints:
        yield from _check_endpoints(oidc, oidc.endpoints)

    if isinstance(oidc.bearer, OidcIntrospection) and oidc.bearer.tls_verify is False:
        yield (
            "spec.oidc.oauth2Introspection.tlsVerify: lets an attacker impersonate the provider and approve any token:"
            " remove it, and provide the CA in spec.oidc.caBundleSecretRef"
        )
    yield from _check_age(oidc)
    if oidc.bearer and not oidc.bearer.allow_missing_claims:
        yield from partial_logins(spec, oidc.bearer_field)


def _check_age(oidc: Oidc) -> Iterator[FieldError]:
    """Refuse a limit that no token can meet."""
    age = oidc.max_token_age
    if age is None or age >= oidc.token_backdating + _SHORTEST_AGE:
        return

    if oidc.token_backdating:
        why = f"Entra ID's tokens are already {oidc.token_backdating} seconds old when they are issued"
    else:
        why = f"must be at least {_SHORTEST_AGE}, or 0 for no limit"
    yield invalid(age_path(oidc), age, f"{why}: write `maxTokenAgeSeconds: {oidc.default_token_age}`")


def age_path(oidc: Oidc) -> str:
    return f"spec.oidc.{oidc.bearer_field}.maxTokenAgeSeconds"


def _check_endpoints(oidc: Oidc, endpoints: OidcEndpoints) -> Iterator[FieldError]:
    if oidc.verifies_jwts and not endpoints.jwks_uri.startswith("https://"):
        yield invalid("spec.oidc.endpoints.jwksURI", endpoints.jwks_uri, "must use https:// when oauth2JWT is enabled")
    if not oidc.introspects:
        return

    path = "spec.oidc.endpoints.introspectionEndpoint"
    if not endpoints.introspection_endpoint:
        yield required(path, "introspectionEndpoint is required when oauth2Introspection is enabled with endpoints")
    elif not endpoints.introspection_endpoint.startswith("https://"):
        yield invalid(path, endpoints.introspection_endpoint, "introspectionEndpoint must use https://")


def partial_logins(spec: Spec, bearer_field: str) -> Iterator[FieldError]:
    """Refuse rules that let a bearer token log in without the claims that the other rules read.

    Keystone stores the name and the groups of every login, including one that only some rules match. The error names
    no condition and no other rule, so that a stored rule keeps its error, and blocks no removal of access.
    """
    rules = spec.mappings or ()
    granting = [rule for rule in rules if any(_lasts_until_next_login(spec, local) for local in rule.local)]

    for index, rule in enumerate(rules):
        if BROWSER_CLAIM in _claims(rule) or not any(local.user for local in rule.local):
            continue

        required = user_claims(rule)
        expected = user_claims(*granting) if required else user_claims(*rules)
        if set(expected) <= set(required):
            continue

        groups, browser = (_remote_entry(spec, claim) for claim in ("groups", BROWSER_CLAIM))
        detail = (
            "also matches a bearer token that lacks a claim of the other rules, and that login would rename or demote"
            f" the user, which stops their application credentials: append each such claim, as in {groups}, and for"
            f" browsers keep a copy of the rule with {browser} in their place."
            f" To accept such tokens, write `allowMissingClaims: true` in spec.oidc.{bearer_field}"
        )
        sources = (remote.type for remote in rule.remote if not (remote.any_one_of or remote.not_any_of))
        yield invalid(f"spec.mappings[{index}].remote", ", ".join(sources), detail)


def _remote_entry(spec: Spec, claim: str) -> str:
    is_native = spec.keystone_ref.is_external
    return f"`- type: {native_claims.OIDC + claim if is_native else claim_names.environ_key(claim, claim_names.OIDC)}`"


def _lasts_until_next_login(spec: Spec, local: MappingLocal) -> bool:
    if local.group or local.groups or local.group_ids:
        return True
    return bool(local.projects or local.projects_json) and revokes_roles(declared_version(spec))


def verification(oidc: Oidc, found: Document, secret: str) -> Iterator[str]:
    """Yield the directives that verify tokens. They are server-wide, so only one backend may have them."""
    if isinstance(oidc.bearer, OidcIntrospection):
        yield from _introspection(oidc.bearer, found.introspection_endpoint, oidc.client_id, secret)
    elif oidc.verifies_jwts:
        if not found.jwks_uri.startswith("https://"):  # Apache would not start
            raise Skip("UnsafeValue", "the provider's jwks_uri is not https", field="spec.oidc.oauth2JWT")
        yield apache.directive("OIDCOAuthVerifyJwksUri", found.jwks_uri)


def _introspection(settings: OidcIntrospection, endpoint: str, client_id: str, secret: str) -> Iterator[str]:
    if not endpoint.startswith("https://"):
        what = "is not https" if endpoint else "is missing"
        raise Skip(
            "IntrospectionEndpointUnusable", f"the provider's introspection endpoint {what}: bearer tokens need one"
        )

    yield apache.directive("OIDCOAuthIntrospectionEndpoint", endpoint)
    yield apache.directive("OIDCOAuthClientID", client_id)
    yield apache.exact("OIDCOAuthClientSecret", secret)
    if settings.subject_claim:
        yield apache.directive("OIDCOAuthRemoteUserClaim", settings.subject_claim)
    if settings.tls_verify is False:
        yield apache.directive("OIDCOAuthSSLValidateServer", "Off")


def access_rules(spec: Spec, oidc: Oidc) -> apache.Lines:
    """Require this issuer, and an accepted audience or, without any audience, an accepted client.

    An introspection response may omit `iss` and `aud` (RFC 7662). A browser's session always has both, so another
    provider's session is refused.
    """
    issuer = _claim("iss", oidc.issuer)
    own_client = _all(_expression(_lacks("aud")), _claim("client_id", *oidc.client_ids))
    recipient = _any(_claim("aud", *oidc.audiences), own_client)

    # Version 2.4.17 accepts an empty subject. Before authentication, there is neither a user nor a recipient.
    subject = _expression(f"-n %{{REMOTE_USER}} || ({_lacks('aud')} && {_lacks('client_id')})")
    if oidc.requires_sub:
        subject = (*subject, HAS_SUBJECT)

    if not oidc.introspects:
        return _all(subject, *_jwt_rules(), *_age_rules(oidc), issuer, recipient)

    rules = _all(subject, *_age_rules(oidc), _any(_expression(_lacks("iss")), issuer), recipient)
    return (*rules, *_default_issuer(spec, oidc.issuer))


def _jwt_rules() -> Iterator[apache.Lines]:
    """Yield the Apache rules that refuse JWTs that lack an expiry or are not meant as bearer tokens.

    The module itself accepts anything that the provider has signed, unless it has expired.
    """
    # Apache also evaluates the rules before authentication, where a refusal would be final.
    yield _expression(f"-z %{{REMOTE_USER}} || ! {_lacks('exp')}")

    refused = (
        "events",  # a logout token
        BROWSER_CLAIM,  # the ID token of a browser login, which appears in logout URLs
        "cnf",  # a token that is bound to a key, whose proof nobody checks here
    )
    yield _expression(f"{_NO_BEARER} || ({' && '.join(map(_lacks, refused))})")


def _age_rules(oidc: Oidc) -> Iterator[apache.Lines]:
    """Yield the Apache rules that refuse all bearer tokens if their age is limited and mod_lua is missing.

    The script that checks the age is added to the whole configuration. Without it, no token may pass.
    """
    if oidc.max_token_age is not None:
        yield (f"# A script refuses tokens that are older than {oidc.max_token_age} seconds.",)
        yield apache.section("IfModule", "!lua_module", _expression(_NO_BEARER))


def _default_issuer(spec: Spec, issuer: str) -> apache.Lines:
    """Build the directives that supply the issuer, which an introspection response may lack.

    Keystone needs an issuer, and the response came from this provider's own endpoint.
    """
    if spec.keystone_ref.is_external:
        return apache.section("IfModule", "env_module", (apache.directive("SetEnv", native_claims.ISSUER, issuer),))

    literal = issuer.replace("\\", "\\\\").replace("%", "%%")  # mod_headers reads a format string
    return (apache.directive("RequestHeader", "set", "OIDC-ISS", literal, f"expr={_lacks('iss')}"),)


def _lacks(claim: str) -> str:
    """Read the module's variable, which unlike a header cannot come from the client."""
    return f"-z reqenv('{native_claims.OIDC}{claim}')"


def _claim(name: str, *values: str) -> apache.Lines:
    return (apache.directive("Require", "claim", *(f"{name}:{value}" for value in values)),)


def _expression(condition: str) -> apache.Lines:
    return (apache.directive("Require", "expr", condition),)


def _all(*rules: apache.Lines) -> apache.Lines:
    return ("<RequireAll>", *(f"    {line}" for rule in rules for line in rule), "</RequireAll>")


def _any(*rules: apache.Lines) -> apache.Lines:
    return ("<RequireAny>", *(f"    {line}" for rule in rules for line in rule), "</RequireAny>")
