"""Build a deployed server's environment. Most variables come from `Env` annotations on the spec's fields."""

import json
import re
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass
from typing import Any, Final

from moorage.core.expansion import literal
from moorage.core.meta import JsonObject
from moorage.pocketid.types.instance import KEY_SUFFIX, KEY_TOKEN, PORT, PocketIDInstance, Spec
from moorage.pocketid.types.instance_deployment import V3, Asset, Env, Sensitive, TrustedProxies, UserManagement
from moorage.pocketid.types.value_sources import read_by_pod, secret_of
from moorage.schema.model import Model

from .children import ENCRYPTION_KEY, SETTINGS, name_of
from .images import Series, is_version_2
from .version_3 import DATABASE, TRUE, sqlite_folder

TLS_FOLDER: Final = "/etc/pocket-id/tls"
CERTIFICATE: Final = "tls.crt"
PRIVATE_KEY: Final = "tls.key"
CERTIFICATE_FILE: Final = f"{TLS_FOLDER}/{CERTIFICATE}"
DATA: Final = "/app/data"
"""The server's default data directory."""
RESERVED_VARIABLES: Final = frozenset(
    {"ENCRYPTION_KEY", "ENCRYPTION_KEY_FILE", "STATIC_API_KEY", "STATIC_API_KEY_FILE", "PORT"}
)
ALL_ADDRESSES: Final = "0.0.0.0"  # noqa: S104 - inside the pod
"""Go listens on IPv6 too for this host. It includes localhost, to which `kubectl port-forward` connects."""
_PRIVATE_NETWORKS: Final = "10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10,127.0.0.1/32,::1/128,fd00::/8"
_CAMEL_BOUNDARY: Final = re.compile(r"(?<=[a-z0-9])(?=[A-Z])")
VERSION_3_PASSKEY_SETTINGS: Final = {
    "attestation": "WEBAUTHN_ATTESTATION",
    "allowedFrameAncestors": "ALLOWED_FRAME_ANCESTORS",
    "fidoMdsUrl": "FIDO_MDS_URL",
    "fidoCmdsUrl": "FIDO_CMDS_URL",
}

type Value = "str | Sensitive"


@dataclass(frozen=True, slots=True)
class Variable:
    name: str
    path: str
    value: Value
    since: Series = ()


@dataclass(frozen=True, slots=True)
class Reference:
    """A Secret key that the server needs, and the path of the field that references it."""

    path: str
    secret: str
    key: str
    optional: bool = False


def variables(spec: Spec) -> list[Variable]:
    return [
        *_annotated_variables("spec", spec),
        *_settings(spec),
        *_email_modes(spec),
        *_telemetry(spec),
        *_passkeys(spec),
        *_paths(spec),
    ]


def _annotated_variables(path: str, node: Model) -> Iterator[Variable]:
    for name, info in type(node).model_fields.items():
        value = getattr(node, name)
        below = f"{path}.{info.alias}"
        mark = next((item for item in info.metadata if isinstance(item, Env)), None)
        if value is None:
            continue
        if mark is not None:
            text = value if isinstance(value, Sensitive) else text_of(value, mark.separator)
            yield Variable(mark.name, below, text, mark.since)
        elif isinstance(value, Model):
            yield from _annotated_variables(below, value)


def text_of(value: Any, separator: str = "") -> str:
    if isinstance(value, TrustedProxies):
        return ",".join(value.cidrs) if value.enabled and value.cidrs else text_of(value.enabled)
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, Asset):
        return value.file_path
    if isinstance(value, tuple) and separator:
        return separator.join(value)
    return json.dumps(value, default=Model.to_wire) if isinstance(value, tuple | dict) else str(value)


def _settings(spec: Spec) -> Iterator[Variable]:
    yield Variable("UI_CONFIG_DISABLED", "spec.ui.configDisabled", text_of(spec.stated_config_disabled is not False))
    if spec.s3 is not None and spec.file_backend is None:
        yield Variable("FILE_BACKEND", "spec.fileBackend", "s3")


def _email_modes(spec: Spec) -> Iterator[Variable]:
    """Yield the mode variables that correspond to the legacy email flags, unless the spec sets a mode.

    Pocket-ID 2.19 replaced two flags with modes, which older versions ignore. These are the modes that it migrates to.
    """
    email = spec.email_notifications
    if email is not None and email.login_notification and email.login_notification_mode is None:
        yield Variable(
            "EMAIL_LOGIN_NOTIFICATION_MODE", "spec.emailNotifications.loginNotification", "browserRecognition"
        )
    if email is not None and email.verification and email.verification_mode is None:
        yield Variable("EMAIL_VERIFICATION", "spec.emailNotifications.verification", "optional")


def _telemetry(spec: Spec) -> Iterator[Variable]:
    if spec.metrics is not None and spec.metrics.enabled:
        yield Variable("OTEL_METRICS_EXPORTER", "spec.metrics.enabled", "prometheus")
        yield Variable("OTEL_EXPORTER_PROMETHEUS_PORT", "spec.metrics.port", str(spec.metrics.port))
    if spec.tracing is not None:
        yield Variable("OTEL_TRACES_EXPORTER", "spec.tracing", "otlp")
        if endpoint := spec.tracing.endpoint:
            has_path = "/" in endpoint.rpartition("://")[2].rstrip("/")
            name = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT" if has_path else "OTEL_EXPORTER_OTLP_ENDPOINT"
            yield Variable(name, "spec.tracing.endpoint", endpoint)


def passkey_variable(key: str) -> str:
    """The environment variable of a passkey setting, such as WEBAUTHN_USER_VERIFICATION for `userVerification`."""
    return VERSION_3_PASSKEY_SETTINGS.get(key) or f"WEBAUTHN_{_CAMEL_BOUNDARY.sub('_', key).upper()}"


def _passkeys(spec: Spec) -> Iterator[Variable]:
    for key, value in (spec.webauthn or {}).items():
        name = passkey_variable(key)
        since = V3 if name in VERSION_3_PASSKEY_SETTINGS.values() else ()
        yield Variable(name, f"spec.webauthn[{key}]", text_of(value, ","), since)


def _paths(spec: Spec) -> Iterator[Variable]:
    path = spec.volume.path.rstrip("/")
    if path != DATA:
        yield Variable("UPLOAD_PATH", "spec.persistence.path", f"{path}/uploads")
        if spec.database_url is None:
            yield Variable(DATABASE, "spec.persistence.path", f"{path}/pocket-id.db")

    # Version 3 would move the file to the cache, where one that was placed by hand is lost with the pod.
    would_move = not is_version_2(spec.image) and not spec.cache.enabled
    if (path != DATA or would_move) and (spec.geoip is None or spec.geoip.db_path is None):
        yield Variable("GEOLITE_DB_PATH", "spec.persistence.path", f"{path}/GeoLite2-City.mmdb")

    # The server refuses to start with both the files and the inline pair.
    if spec.tls is not None and not any(item.get("name") == "TLS_CERT" for item in spec.env or ()):
        yield Variable("TLS_CERT_FILE", "spec.tls", CERTIFICATE_FILE)
        yield Variable("TLS_KEY_FILE", "spec.tls", f"{TLS_FOLDER}/{PRIVATE_KEY}")


def references(spec: Spec) -> list[Reference]:
    found = []
    for item in variables(spec):
        if isinstance(item.value, Sensitive) and (ref := secret_of(item.value.value_from)):
            found.append(Reference(f"{item.path}.valueFrom", ref.name, ref.key, bool(ref.optional)))
    if spec.tls is not None:
        found += [Reference("spec.tls.secretRef", spec.tls.secret_ref.name, key) for key in (CERTIFICATE, PRIVATE_KEY)]
    return found


def env_secret_refs(spec: Spec) -> list[tuple[str, str]]:
    """Return the Secret keys referenced by `spec.env`. The pod reads them directly and restarts when they change."""
    refs = [(item.get("valueFrom") or {}).get("secretKeyRef") or {} for item in spec.env or ()]
    return [(str(ref["name"]), str(ref["key"])) for ref in refs if ref.get("name") and ref.get("key")]


def secrets(spec: Spec, read: Callable[[str, str], str]) -> dict[str, str]:
    """Resolve sensitive variables, inline or through `read(secret, key)`. Empty values are omitted."""
    found = {}
    for item in variables(spec):
        if isinstance(item.value, Sensitive):
            ref = secret_of(item.value.value_from)
            found[item.name] = read(ref.name, ref.key) if ref else item.value.value or ""
    if DATABASE in found and not is_version_2(spec.image):
        found[DATABASE] = sqlite_folder(found[DATABASE])
    return {name: value for name, value in found.items() if value}


def env(instance: PocketIDInstance, secret: Collection[str], *, key_is_stored: bool = True) -> list[JsonObject]:
    """Build the container's variables, with `spec.env` taking priority.

    Args:
        secret: names of the sensitive variables that have a value.
        key_is_stored: False if the pod reads the encryption key from a source other than a Secret.
    """
    name = instance.metadata.name
    spec = instance.spec
    found: list[JsonObject] = [
        {"name": "POD_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}},
        {"name": "HOST", "value": ALL_ADDRESSES},
        {"name": "PORT", "value": str(PORT)},
        {"name": "ACTORS_HOST", "value": "$(POD_IP)"},
        _of_secret("ENCRYPTION_KEY", name_of(instance, ENCRYPTION_KEY), KEY_TOKEN),
        _of_secret("STATIC_API_KEY", f"{name}{KEY_SUFFIX}", KEY_TOKEN),
    ]
    if not key_is_stored and spec.encryption_key and spec.encryption_key.value_from:
        found.append({"name": "ENCRYPTION_KEY", "valueFrom": spec.encryption_key.value_from.to_wire()})
    if spec.metrics is not None and spec.metrics.enabled:
        found.append({"name": "OTEL_EXPORTER_PROMETHEUS_HOST", "value": ALL_ADDRESSES})
    omitted = set(_left_to_admin_page(instance))
    for item in variables(spec):
        if item.name in omitted:
            continue
        if isinstance(item.value, str):
            found.append({"name": item.name, "value": literal(item.value)})
        elif source := read_by_pod(item.value.value_from):
            found.append({"name": item.name, "valueFrom": source.to_wire()})
        elif item.name in secret:
            found.append(_of_secret(item.name, name_of(instance, SETTINGS), item.name))
    return list({item["name"]: item for item in (*found, *_inherited(instance), *(spec.env or ()))}.values())


def listen_variables(spec: Spec) -> list[str]:
    """Name the variables that the operator sets to `ALL_ADDRESSES`."""
    declared = [item.get("name") for item in spec.env or ()]
    return [name for name in ("HOST", "OTEL_EXPORTER_PROMETHEUS_HOST") if name not in declared]


def uses_admin_page(instance: PocketIDInstance) -> bool:
    """Whether the settings of the admin page are in effect, because the spec says so or a takeover kept them."""
    spec = instance.spec
    inherited = instance.status.inherited_settings or ()
    declared = [item.get("value") for item in spec.env or () if item.get("name") == "UI_CONFIG_DISABLED"]
    if declared:
        return declared[0] not in TRUE
    if spec.stated_config_disabled is not None:
        return not spec.stated_config_disabled
    return "AdminPageDefaults" in inherited or ("AdminPage" in inherited and not spec.declares_settings)


def _left_to_admin_page(instance: PocketIDInstance) -> Iterator[str]:
    """Name the account settings that the spec omits. On version 3, their defaults would override the admin page."""
    users = instance.spec.user_management
    if users is None or is_version_2(instance.spec.image) or not uses_admin_page(instance):
        return
    for name, info in UserManagement.model_fields.items():
        if name not in users.model_fields_set and info.default is not None:
            yield from (mark.name for mark in info.metadata if isinstance(mark, Env))


def _inherited(instance: PocketIDInstance) -> Iterator[JsonObject]:
    inherited = instance.status.inherited_settings or ()
    if uses_admin_page(instance):
        yield {"name": "UI_CONFIG_DISABLED", "value": "false"}
    if "LDAPSoftDelete" in inherited:
        yield {"name": "LDAP_SOFT_DELETE_USERS", "value": "true"}
    if "PrivateProxies" in inherited and has_implicit_proxies(instance.spec):
        yield {"name": "TRUST_PROXY", "value": _PRIVATE_NETWORKS}


def has_implicit_proxies(spec: Spec) -> bool:
    """Whether pocket-id-operator would trust private networks without being asked to."""
    return spec.trusted_proxies is None and spec.route is not None and spec.route.enabled


def _of_secret(name: str, secret: str, key: str) -> JsonObject:
    return {"name": name, "valueFrom": {"secretKeyRef": {"name": secret, "key": key}}}
