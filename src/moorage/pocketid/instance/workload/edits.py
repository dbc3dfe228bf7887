"""Find the edits of a deployed server that give users new IDs, strand data or lose a restriction."""

from collections.abc import Callable, Iterator, Mapping
from typing import Final, NamedTuple

from moorage.core.edits import Edit
from moorage.core.holds import held_warnings
from moorage.core.meta import JsonObject
from moorage.core.secret import SecretText
from moorage.core.urls import host_of
from moorage.pocketid.types.instance import PocketIDInstance
from moorage.pocketid.types.instance_deployment import TrustedProxies
from moorage.pocketid.types.references import SecretKey
from moorage.pocketid.types.value_sources import secret_of

from . import ldap, pods
from .children import SETTINGS, name_of
from .environment import CERTIFICATE_FILE, secrets, uses_admin_page, variables
from .images import is_version_2
from .merging import TemplateError
from .storage import ReadSource, Storage, storage_of
from .version_3 import DATABASE

_FILES_STAY: Final = "uploaded logos and pictures do not move, so copy them first"
_DATA_STAYS: Final = "the data does not move, so the server may start without its users and clients"


class _Protection(NamedTuple):
    """A setting whose default may protect less than a declared value. `is_stricter` judges any other value."""

    path: str
    default: str
    is_stricter: Callable[[str], bool] = bool

    @property
    def line(self) -> str:
        return (
            f"spec.{self.path}: [{self.default}]" if self.default == _PRIVATE else f"spec.{self.path}: {self.default}"
        )


_PRIVATE: Final = "private,loopback"
_PROTECTIONS: Final = {
    "LDAP_USER_SEARCH_FILTER": _Protection("ldap.userSearchFilter", "(objectClass=person)"),
    "LDAP_USER_GROUP_SEARCH_FILTER": _Protection("ldap.userGroupSearchFilter", "(objectClass=groupOfNames)"),
    "WEBAUTHN_ALLOW_SYNCED_PASSKEYS": _Protection("webauthn.allowSyncedPasskeys", "true"),
    "WEBAUTHN_AUTHENTICATOR_ATTACHMENT": _Protection("webauthn.authenticatorAttachment", "any"),
    "WEBAUTHN_ATTESTATION": _Protection("webauthn.attestation", "none"),
    "DEVICE_LOGIN_ENABLED": _Protection("deviceLoginEnabled", "true"),
    "ALLOW_OWN_ACCOUNT_EDIT": _Protection("userManagement.allowOwnAccountEdit", "true"),
    "UI_CONFIG_DISABLED": _Protection("ui.configDisabled", "true"),  # the admin page may have any restriction
    "EMAIL_VERIFICATION": _Protection(
        "emailNotifications.verificationMode", "disabled", lambda mode: mode == "required"
    ),
    "SESSION_DURATION": _Protection("userManagement.sessionDuration", "60", lambda text: 0 < _number(text) < 60),
    "AUDIT_LOG_RETENTION_DAYS": _Protection("auditLogRetentionDays", "90", lambda text: _number(text) > 90),
    "OUTBOUND_ALLOWED_HOSTS_SCIM": _Protection("outboundAllowedHosts.scim", _PRIVATE),
    "OUTBOUND_ALLOWED_HOSTS_BACKCHANNEL_LOGOUT": _Protection("outboundAllowedHosts.backchannelLogout", _PRIVATE),
    "OUTBOUND_ALLOWED_HOSTS_FEDERATED_JWKS": _Protection("outboundAllowedHosts.federatedJwks", _PRIVATE),
}


def _protections(instance: PocketIDInstance) -> dict[str, _Protection]:
    """Add the protections whose default depends on the version."""
    if is_version_2(instance.spec.image):
        return _PROTECTIONS | {"ALLOW_INSECURE_CALLBACK_URLS": _Protection("allowInsecureCallbackUrls", "true")}

    day = _Protection("userManagement.sessionDuration", "1440", lambda text: 0 < _number(text) < 1440)
    return _PROTECTIONS | {"SESSION_DURATION": day} if uses_admin_page(instance) else _PROTECTIONS


def _number(text: str) -> int:
    return int(text) if text.isdecimal() else 0


def identity_edits(old: Mapping[str, str], instance: PocketIDInstance) -> list[Edit]:
    """List the edits of IDs, given the previous environment. Pocket-ID compares attribute names exactly."""
    new = pods.desired_env(instance)
    if not ldap.is_synced(new):
        return []
    effects = {
        ldap.USER_ID: "the LDAP sync disables or deletes the imported users, and new ones have new IDs and no passkeys",
        ldap.GROUP_ID: "the LDAP sync deletes the imported groups, and new ones have new IDs and no clients",
    }
    return [
        Edit(_path(instance, name), old[name], new[name], effect)
        for name, effect in effects.items()
        if old.get(name) and new.get(name) and old[name] != new[name]
    ]


def lost_restrictions(old: Mapping[str, str], instance: PocketIDInstance) -> Iterator[Edit]:
    """Yield the restrictions of the previous environment that would end only because their line is missing."""
    new = pods.desired_env(instance, implied=False)
    if not new:
        return

    for name, protection in _protections(instance).items():
        before = old.get(name, protection.default)
        if before == protection.default or not protection.is_stricter(before) or _is_stated(instance, name, new):
            continue
        if name.startswith("LDAP_") and not ldap.is_synced(pods.desired_env(instance)):
            continue  # the server imports nobody
        effect = f"the line may have been lost; to use the default, declare {protection.line}"
        yield Edit(f"spec.{protection.path}", before, "", effect)

    proxies = instance.spec.trusted_proxies
    had_networks = old.get("TRUST_PROXY", "false") not in ("true", "false")
    if had_networks and isinstance(proxies, TrustedProxies) and new.get("TRUST_PROXY") == "true":
        effect = 'every client could forge its address, so declare spec.trustedProxies: "true" to trust all'
        yield Edit("spec.trustedProxies.cidrs", old["TRUST_PROXY"], "", effect)


def lost_tls(old: Mapping[str, str], instance: PocketIDInstance) -> Iterator[Edit]:
    """Yield the edit that makes a server with `spec.tls` serve plain HTTP."""
    new = pods.desired_env(instance, partial=True)
    has_certificate = instance.spec.tls or new.get("TLS_CERT_FILE") or new.get("TLS_CERT")
    if old.get("TLS_CERT_FILE") == CERTIFICATE_FILE and not has_certificate:
        yield Edit("spec.tls", "set", "", "the server would serve plain HTTP, so tokens would travel unencrypted")


def _is_stated(instance: PocketIDInstance, name: str, env: Mapping[str, str]) -> bool:
    """Whether the manifest chooses a variable's value. Two are also rendered from their field's default."""
    spec = instance.spec
    if name not in env:
        return False
    if env[name] != "true" or any(item.get("name") == name for item in spec.env or ()):
        return True

    if name == "ALLOW_OWN_ACCOUNT_EDIT" and spec.user_management:
        return "allow_own_account_edit" in spec.user_management.model_fields_set
    if name == "UI_CONFIG_DISABLED":
        was_inherited = "AdminPage" in (instance.status.inherited_settings or ())  # any declared setting replaces it
        return was_inherited or spec.stated_config_disabled is not None
    return True


def declared_storage(instance: PocketIDInstance, settings: Mapping[str, str], read: ReadSource) -> Storage | None:
    """Where the spec keeps the data, given its sensitive variables. None if its pod template is invalid."""

    def read_declared(source: JsonObject) -> str | None:
        if source == settings_source(instance):
            return settings[DATABASE]
        return read(source)

    try:
        template = pods.template(instance, "", pods.Keys(SecretText(""), SecretText(""), settings))
        return storage_of(template, read_declared)
    except TemplateError, AttributeError, KeyError, TypeError:  # podTemplate has no schema
        return None


def settings_source(instance: PocketIDInstance) -> JsonObject:
    """The `valueFrom` with which the pod reads `databaseUrl`."""
    return {"secretKeyRef": {"name": name_of(instance, SETTINGS), "key": DATABASE}}


def storage_edits(old: Storage | None, new: Storage | None, instance: PocketIDInstance) -> Iterator[Edit]:
    if old is None or new is None:
        return

    if old.database and new.database and old.database != new.database:
        yield Edit(_path(instance, DATABASE), old.database, new.database, f"unless it is the same one, {_DATA_STAYS}")
    if old.files != new.files:
        path = "spec.s3" if new.files.startswith("bucket") else _path(instance, "FILE_BACKEND")
        yield Edit(path, old.files, new.files, _FILES_STAY)

    if old.volume is None or new.volume is None:
        return
    if old.volume.source != new.volume.source:
        field = "existingClaim" if old.volume.source and new.volume.source else "enabled"
        before, after = (volume.source or "no volume" for volume in (old.volume, new.volume))
        yield Edit(f"spec.persistence.{field}", before, after, _DATA_STAYS)
    if old.volume.source and old.volume.sub_path != new.volume.sub_path:
        yield Edit("spec.persistence.subPath", old.volume.sub_path, new.volume.sub_path, _DATA_STAYS)


def hold_warnings(old: PocketIDInstance, new: PocketIDInstance) -> Iterator[str]:
    """Warn about an edit by comparing manifests. Only the controller can read the address in a Secret."""
    env = pods.desired_env(old)
    before = storage_in_manifest(old)
    after = storage_in_manifest(new)
    edits = [
        *identity_edits(env, new),
        *lost_restrictions(env, new),
        *lost_tls(env, new),
        *storage_edits(before, after, new),
    ]

    is_other_database = before and after and before.database != after.database
    if is_other_database and (database_secret(old) or database_secret(new)):
        yield from (f"{edit}; the change may be held back until it is forced" for edit in edits)
    else:
        yield from held_warnings(edits, new.metadata.annotations)


def storage_in_manifest(instance: PocketIDInstance) -> Storage | None:
    """Each Secret stands for a PostgreSQL server of its own."""
    settings = secrets(instance.spec, lambda name, key: f"postgres://{name}/{key}")
    return declared_storage(instance, settings, lambda _source: "")


def database_secret(instance: PocketIDInstance) -> SecretKey | None:
    return secret_of(instance.spec.database_url.value_from) if instance.spec.database_url else None


def host_edits(old: PocketIDInstance, new: PocketIDInstance) -> Iterator[Edit]:
    before, after = (_host(pods.desired_env(item, partial=True).get("APP_URL")) for item in (old, new))
    keeps_passkeys = before == _host(new.spec.previous_app_url)
    if before and after and before != after and not keeps_passkeys:
        effect = "passkeys are bound to the host name, so users cannot log in until they register new ones"
        yield Edit(_path(new, "APP_URL"), before, after, effect)


def _host(url: object) -> str:
    try:
        return host_of(url) if isinstance(url, str) else ""
    except ValueError:
        return ""


def _path(instance: PocketIDInstance, name: str) -> str:
    """Return the field that sets a variable, or that would set it."""
    declared = (f"spec.env[{at}]" for at, item in enumerate(instance.spec.env or ()) if item.get("name") == name)
    fields = [item.path for item in variables(instance.spec) if item.name == name]
    unset = {DATABASE: "spec.databaseUrl", "FILE_BACKEND": "spec.fileBackend"}
    return next(declared, fields[-1] if fields else unset.get(name, "spec.env"))
