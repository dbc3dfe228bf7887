"""Handlers for the application configuration, the version and the server's metadata documents."""

from __future__ import annotations

from typing import Any

from .exchange import NO_CONTENT, Call, Response, json_response
from .parsing import ApiError, FieldErrors, JsonFields
from .updates import parse_update
from .versions import V3, Level

DEFAULTS = {
    "appName": "Pocket ID",
    "sessionDuration": "60",
    "homePageUrl": "/settings/account",
    "emailsVerified": "false",
    "accentColor": "default",
    "disableAnimations": "false",
    "allowOwnAccountEdit": "true",
    "allowUserSignups": "disabled",
    "signupDefaultUserGroupIDs": "[]",
    "signupDefaultCustomClaims": "[]",
    "requireUserEmail": "true",
    "smtpHost": "",
    "smtpPort": "",
    "smtpFrom": "",
    "smtpUser": "",
    "smtpPassword": "",
    "smtpTls": "none",
    "smtpSkipCertVerify": "false",
    "emailLoginNotificationEnabled": "false",
    "emailOneTimeAccessAsUnauthenticatedEnabled": "false",
    "emailOneTimeAccessAsAdminEnabled": "false",
    "emailApiKeyExpirationEnabled": "false",
    "emailVerificationEnabled": "false",
    "ldapEnabled": "false",
    "ldapUrl": "",
    "ldapBindDn": "",
    "ldapBindPassword": "",
    "ldapBase": "",
    "ldapUserSearchFilter": "",
    "ldapUserGroupSearchFilter": "",
    "ldapSkipCertVerify": "false",
    "ldapAttributeUserUniqueIdentifier": "",
    "ldapAttributeUserUsername": "",
    "ldapAttributeUserEmail": "",
    "ldapAttributeUserFirstName": "",
    "ldapAttributeUserLastName": "",
    "ldapAttributeUserDisplayName": "",
    "ldapAttributeUserProfilePicture": "",
    "ldapAttributeGroupMember": "",
    "ldapAttributeGroupUniqueIdentifier": "",
    "ldapAttributeGroupName": "",
    "ldapAdminGroupName": "",
    "ldapSoftDeleteUsers": "true",
    "webauthnUserVerification": "preferred",
    "webauthnAllowSyncedPasskeys": "true",
    "webauthnAuthenticatorAttachment": "any",
    "cimdUrlAllowlist": "[]",
}
DEFAULTS_OF_V3 = {
    "appearance": "{}",
    "smtpEnabled": "false",
    "emailVerification": "disabled",
    "ldapAttributeUserLanguage": "preferredLanguage",
    "ldapAllowProfilePictureOverride": "false",
    "webauthnAttestation": "none",
    "emailLoginCodes": "disabled",
    "emailLoginCodesForAdmins": "false",
    "deviceLoginEnabled": "true",
    "enabledFeatures": "",
}
REMOVED_IN_V3 = (
    "accentColor", "disableAnimations", "emailLoginNotificationEnabled", "emailOneTimeAccessAsUnauthenticatedEnabled",
    "emailOneTimeAccessAsAdminEnabled", "emailApiKeyExpirationEnabled", "emailVerificationEnabled",
)  # fmt: skip
AUTO_SECRET = "autoCreateOidcClientSecret"
PUBLIC = (
    "appearance",
    "smtpEnabled",
    "emailVerification",
    "ldapAllowProfilePictureOverride",
    "emailLoginCodes",
    "emailLoginCodesForAdmins",
    "deviceLoginEnabled",
    "appName",
    "homePageUrl",
    "accentColor",
    "disableAnimations",
    "allowOwnAccountEdit",
    "allowUserSignups",
    "requireUserEmail",
    "emailOneTimeAccessAsUnauthenticatedEnabled",
    "emailOneTimeAccessAsAdminEnabled",
    "emailVerificationEnabled",
    "ldapEnabled",
)
REQUIRED = (
    "sessionDuration", "homePageUrl", "emailsVerified", "disableAnimations", "allowOwnAccountEdit", "allowUserSignups",
    "requireUserEmail", "smtpTls", "smtpSkipCertVerify", "ldapEnabled", "ldapSkipCertVerify", "ldapSoftDeleteUsers",
    "webauthnUserVerification", "webauthnAllowSyncedPasskeys", "webauthnAuthenticatorAttachment",
    "emailOneTimeAccessAsAdminEnabled", "emailOneTimeAccessAsUnauthenticatedEnabled", "emailLoginNotificationEnabled",
    "emailApiKeyExpirationEnabled", "emailVerificationEnabled",
)  # fmt: skip


def version(call: Call) -> Response:
    return json_response({"currentVersion": call.fake.version})


def health(call: Call) -> Response:
    return NO_CONTENT


def _kind(value: str) -> str:
    return "bool" if value in ("true", "false") else "number" if value.isdigit() else "string"


def _names(level: Level) -> dict[str, str]:
    """A version's keys, each with the name under which the fake stores it."""
    if level < V3:
        return {name: name for name in (*DEFAULTS, *((AUTO_SECRET,) if level >= (2, 17) else ()))}
    kept = [name for name in DEFAULTS | DEFAULTS_OF_V3 if name not in REMOVED_IN_V3]
    return {name: name for name in kept} | {"autoCreateClientSecret": AUTO_SECRET}


def _values(call: Call) -> dict[str, str]:
    return {name: call.fake.config[stored] for name, stored in _names(call.fake.level).items()}


def _serialized(call: Call) -> list[dict[str, Any]]:
    return [{"key": name, "type": _kind(value), "value": value} for name, value in _values(call).items()]


def read_public(call: Call) -> Response:
    fixed = "true" if call.fake.ui_config_disabled else "false"
    fields = [
        {"key": name, "type": "bool", "value": value}
        for name, value in (("uiConfigDisabled", fixed), ("tracingEnabled", "false"))
    ]
    return json_response([item for item in _serialized(call) if item["key"] in PUBLIC] + fields)


def read_all(call: Call) -> Response:
    items = _serialized(call)
    if call.fake.level >= V3:
        items = [item | {"isPublic": item["key"] in PUBLIC, "envOverride": False} for item in items]
    return json_response(items)


def _parse_write(call: Call, body: JsonFields, errors: FieldErrors) -> dict[str, str]:
    values = {stored: body.text(name) for name, stored in _names(call.fake.level).items()}
    for name in REQUIRED:
        if name in values and not values[name]:
            errors.add(name, "required")
    return {name: value for name, value in values.items() if value is not None}


def replace(call: Call) -> Response:
    values = parse_update(call, lambda: _values(call), _parse_write)
    if call.fake.ui_config_disabled:
        raise ApiError(403, "ui_config_disabled")
    call.fake.config |= values
    return read_all(call)


def discovery(call: Call) -> Response:
    app = call.fake.app_url
    document: dict[str, Any] = {
        "authorization_endpoint": f"{app}/authorize",
        "authorization_response_iss_parameter_supported": True,
        "claims_supported": [
            "sub",
            "given_name",
            "family_name",
            "name",
            "display_name",
            "email",
            "email_verified",
            "preferred_username",
            "picture",
            "groups",
            "auth_time",
            "amr",
        ],
        "client_id_metadata_document_supported": call.fake.config["cimdUrlAllowlist"] != "[]",
        "code_challenge_methods_supported": ["plain", "S256"],
        "device_authorization_endpoint": f"{app}/api/oidc/device/authorize",
        "end_session_endpoint": f"{app}/api/oidc/end-session",
        "grant_types_supported": [
            "authorization_code",
            "refresh_token",
            "urn:ietf:params:oauth:grant-type:device_code",
            "client_credentials",
        ],
        "id_token_signing_alg_values_supported": ["RS256"],
        "introspection_endpoint": f"{app}/api/oidc/introspect",
        "introspection_endpoint_auth_methods_supported": ["client_secret_basic", "Bearer"],
        "issuer": app,
        "jwks_uri": f"{app}/.well-known/jwks.json",
        "prompt_values_supported": ["none", "login", "consent", "select_account"],
        "pushed_authorization_request_endpoint": f"{app}/api/oidc/par",
        "request_object_signing_alg_values_supported": ["none"],
        "request_parameter_supported": True,
        "request_uri_parameter_supported": False,
        "require_pushed_authorization_requests": False,
        "response_modes_supported": ["query", "fragment", "form_post"],
        "response_types_supported": ["code"],
        "scopes_supported": ["openid", "profile", "email", "groups", "offline_access"],
        "service_documentation": "https://pocket-id.org/docs",
        "subject_types_supported": ["public"],
        "token_endpoint": f"{app}/api/oidc/token",
        "token_endpoint_auth_methods_supported": ["client_secret_basic", "client_secret_post", "none"],
        "userinfo_endpoint": f"{app}/api/oidc/userinfo",
    }
    return json_response(document)


def jwks(call: Call) -> Response:
    return json_response({"keys": [call.fake.key.jwk]})
