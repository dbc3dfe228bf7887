"""Find the settings that Pocket-ID would ignore, or that make it exit at startup.

The rules follow the validation in Pocket-ID 2.14, 2.19 and 3.6. Where a rule is only approximated, it accepts more than
the server. Version 3 checks some of them only after it has migrated the data.
"""

import ipaddress
import json
import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final, NamedTuple

from moorage.pocketid.rest.version import OLDEST, TOO_NEW, Version
from moorage.pocketid.types.instance import PocketIDInstance, Spec
from moorage.schema.fielderror import FieldError, forbidden, invalid, required

from .environment import variables
from .images import is_newer, is_version_2, series_of_image
from .pods import REFERENCE, desired_env
from .security import root_errors
from .version_3 import DATABASE, SQLITE_SUFFIXES, TRUE, reads_settings

_FALSE: Final = ("0", "f", "F", "false", "False", "FALSE")
_UNRESOLVED: Final = re.compile(r"\$[({]")
"""A variable that the kubelet or a GitOps tool substitutes later."""
_HOST_PATTERN: Final = re.compile(r"(\*\.)?[\w-]+(\.[\w-]+)*\.?", re.ASCII)


class Constraint(NamedTuple):
    accepts: Callable[[str], object]
    rule: str


def _one_of(*values: str) -> Constraint:
    return Constraint(values.__contains__, f"must be {', '.join(values[:-1])} or {values[-1]}")


def _matches(pattern: str, rule: str) -> Constraint:
    return Constraint(re.compile(pattern, re.IGNORECASE | re.DOTALL).fullmatch, rule)


def _json_list(accepts: Callable[[Any], object], rule: str) -> Constraint:
    def is_valid(text: str) -> bool:
        try:
            items = json.loads(text or "[]")
        except ValueError, RecursionError:
            return False
        return isinstance(items, list) and all(map(accepts, items))

    return Constraint(is_valid, rule)


def _ip_version(text: str) -> int | None:
    try:
        return ipaddress.ip_network(text.strip(), strict=False).version
    except ValueError:
        return None


def _are_proxies(text: str) -> bool:
    return text.strip() in (*TRUE, *_FALSE) or all(map(_ip_version, text.split(",")))


def _are_ipv6_networks(text: str) -> bool:
    return all("/" in item and _ip_version(item) == 6 for item in text.split(",") if item.strip())


def _are_outbound_hosts(text: str) -> bool:
    entries = filter(None, (item.strip() for item in text.split(",")))
    return all(_ip_version(entry) or _HOST_PATTERN.fullmatch(entry) for entry in entries)


def _is_claim(item: Any) -> bool:
    fields = {key.lower(): value for key, value in item.items()} if isinstance(item, dict) else {}
    return all(isinstance(fields.get(name), str) for name in ("key", "value"))


def _is_url_pattern(item: Any) -> bool:
    return isinstance(item, str) and bool(re.fullmatch(r"(?is)\*|(?!javascript:|data:)(\*|[a-z][-+.a-z0-9]*):.*", item))


_PROXIES: Final = Constraint(_are_proxies, "must be true, false, or IP addresses and CIDRs separated by commas")
_OUTBOUND_HOSTS: Final = Constraint(
    _are_outbound_hosts, "must list private, loopback, none, IP addresses, CIDRs or host names without a scheme or port"
)
_OUTBOUND_FEATURES: Final = (
    "APPLICATION_IMAGE",
    "BACKCHANNEL_LOGOUT",
    "CLIENT_LOGO",
    "CLIENT_METADATA",
    "FEDERATED_JWKS",
    "LDAP_PICTURE",
    "SCIM",
)
_PROCESS: Final[Mapping[str, Constraint]] = {
    **{f"OUTBOUND_ALLOWED_HOSTS_{feature}": _OUTBOUND_HOSTS for feature in _OUTBOUND_FEATURES},
    "APP_URL": _matches(r"[^/]*//[^/]*/*", "must be an origin without a path"),
    "INTERNAL_APP_URL": _matches(r"[^/]*//[^/]*", "must be an origin without a path or a trailing slash"),
    "TRUST_PROXY": _PROXIES,
    "PROXY_PROTOCOL": _PROXIES,
    "LOCAL_IPV6_RANGES": Constraint(_are_ipv6_networks, "must be IPv6 CIDRs separated by commas"),
    "AUDIT_LOG_RETENTION_DAYS": _matches(r"\+?0*[1-9][0-9]*", "must be a positive integer"),
    "FILE_BACKEND": _matches("filesystem|database|s3", "must be filesystem, database or s3"),
    "LOG_LEVEL": _matches(r"(trace|debug|info|warn|err|fatal|panic).*", "must be debug, info, warn or error"),
    **dict.fromkeys(
        (
            "ALLOW_DOWNGRADE",
            "ALLOW_INSECURE_CALLBACK_URLS",
            "ANALYTICS_DISABLED",
            "DISABLE_RATE_LIMITING",
            "LOG_JSON",
            "LOG_QUERY_ARGS",
            "S3_DISABLE_DEFAULT_INTEGRITY_CHECKS",
            "S3_FORCE_PATH_STYLE",
            "SYSTEMD_SOCKET",
            "UI_CONFIG_DISABLED",
            "VERSION_CHECK_DISABLED",
        ),
        Constraint((*TRUE, *_FALSE).__contains__, "must be true or false"),
    ),
}
"""Always read. An empty value counts as unset."""
_APPLICATION: Final[Mapping[str, Constraint]] = {
    "APP_NAME": _matches(".{1,30}", "must have 1 to 30 characters"),
    "SESSION_DURATION": _matches("[-+]?[0-9]+", "must be a number of minutes"),
    "HOME_PAGE_URL": Constraint(bool, "must not be empty"),
    "ALLOW_USER_SIGNUPS": _one_of("disabled", "withToken", "open"),
    "SIGNUP_DEFAULT_USER_GROUP_IDS": _json_list(
        lambda item: isinstance(item, str | None), "must be a JSON array of strings"
    ),
    "SIGNUP_DEFAULT_CUSTOM_CLAIMS": _json_list(
        _is_claim, "must be a JSON array of objects with the strings key and value"
    ),
    "SMTP_FROM": _matches(
        r'((".*"|[^\s@<>]+)@[^\s@<>.]+\.[^\s@<>]+)?', "must be a bare address such as id@example.org"
    ),
    "SMTP_TLS": _one_of("none", "starttls", "tls"),
    "WEBAUTHN_USER_VERIFICATION": _one_of("required", "preferred"),
    "WEBAUTHN_AUTHENTICATOR_ATTACHMENT": _one_of("any", "platform", "cross-platform"),
    "CIMD_URL_ALLOWLIST": _json_list(
        _is_url_pattern, "must list URL patterns with a scheme, such as https://*.example.org/*"
    ),
    **dict.fromkeys(
        (
            "ALLOW_OWN_ACCOUNT_EDIT",
            "DISABLE_ANIMATIONS",
            "EMAILS_VERIFIED",
            "EMAIL_API_KEY_EXPIRATION_ENABLED",
            "EMAIL_LOGIN_NOTIFICATION_ENABLED",
            "EMAIL_ONE_TIME_ACCESS_AS_ADMIN_ENABLED",
            "EMAIL_ONE_TIME_ACCESS_AS_UNAUTHENTICATED_ENABLED",
            "EMAIL_VERIFICATION_ENABLED",
            "LDAP_ENABLED",
            "LDAP_SKIP_CERT_VERIFY",
            "LDAP_SOFT_DELETE_USERS",
            "REQUIRE_USER_EMAIL",
            "SMTP_SKIP_CERT_VERIFY",
            "WEBAUTHN_ALLOW_SYNCED_PASSKEYS",
        ),
        _one_of("true", "false"),
    ),
}
"""Version 2 reads these only while the admin page settings are disabled."""
_VERSION_3: Final[Mapping[str, Constraint]] = {
    DATABASE: Constraint(
        lambda text: text.startswith("postgres") or not text.partition("?")[0].lower().endswith(SQLITE_SUFFIXES),
        "must be a PostgreSQL URL, or the folder of a file named pocket-id.db",
    ),
    "SESSION_DURATION": Constraint(lambda text: text.isdecimal() and 0 < float(text) <= 525600, "must be 1 to 525600"),
    "EMAIL_LOGIN_CODES": _one_of("disabled", "enabled", "optIn"),
    "EMAIL_VERIFICATION": _one_of("disabled", "optional", "required"),
    "WEBAUTHN_ATTESTATION": _one_of("none", "verified", "l1", "l2", "l3"),
    "ALLOWED_FRAME_ANCESTORS": _matches(r"(\s*https?://[^/;'*@?#,]+/?\s*(,|$))+", "must list origins"),
    "ENABLED_FEATURES": _json_list(lambda item: isinstance(item, str), "must be a JSON array of strings"),
    "EXPERIMENTAL_FRANCIS_HOST": _matches("embedded", "must be removed, as a standalone runtime is not supported"),
    **dict.fromkeys(
        ("FIDO_MDS_URL", "FIDO_CMDS_URL", "ICON_LIBRARY_URL"),
        _matches("disabled|https?://.+", "must be a URL or disabled"),
    ),
    **dict.fromkeys(
        ("AUTO_CREATE_CLIENT_SECRET", "DEVICE_LOGIN_ENABLED", "EMAIL_LOGIN_CODES_FOR_ADMINS", "SMTP_ENABLED"),
        _one_of("true", "false"),
    ),
}
_TLS_PAIRS: Final = (("TLS_CERT", "TLS_KEY"), ("TLS_CERT_FILE", "TLS_KEY_FILE"))


def is_admin_page_setting(name: str) -> bool:
    return name in _APPLICATION or name == "APPEARANCE" or name.startswith(("EMAIL_", "LDAP_", "SMTP_", "WEBAUTHN_"))


def unsupported_image(image: str) -> str:
    """Say why Moorage cannot manage the version that an image's tag names, or return ""."""
    version = Version.of_image(image)
    if version.is_supported:
        return ""
    oldest, too_new = (".".join(map(str, number)) for number in (OLDEST, TOO_NEW))
    return (
        f"spec.image: Pocket-ID {version.text} is not supported: the version must be at least {oldest} and"
        f" below {too_new}; set another tag"
    )


def too_new_for(spec: Spec) -> Iterator[FieldError]:
    """Yield an error for each field in use that `spec.image` would ignore, since several restrict access.

    A tag without a minor version, such as `v2`, is assumed to be the newest of its major version.
    """
    series = series_of_image(spec.image)
    for item in variables(spec):
        if is_newer(item.since, series):
            needed, running = (".".join(map(str, number)) for number in (item.since, series))
            fix = "set a newer spec.image, or remove the field"
            yield forbidden(item.path, f"needs Pocket-ID {needed}, and {running} would ignore it; {fix}")


def startup_errors(instance: PocketIDInstance) -> Iterator[FieldError]:
    """Check the final environment, so that a value which `spec.env` or `podTemplate` overrides does not count."""
    env = {name: value for name, value in desired_env(instance, partial=True).items() if isinstance(value, str)}
    constraints = {name: constraint for name, constraint in _PROCESS.items() if env.get(name)}
    if not is_version_2(instance.spec.image):
        constraints |= {
            name: constraint for name, constraint in {**_APPLICATION, **_VERSION_3}.items() if env.get(name)
        }
        yield from _version_3_conflicts(instance)
    elif reads_settings(env):
        constraints |= {name: constraint for name, constraint in _APPLICATION.items() if name in env}

    for name, constraint in constraints.items():
        value = env[name].replace("$$", "$")
        if value != REFERENCE and not _UNRESOLVED.search(value) and not constraint.accepts(value):
            yield invalid(
                _path(instance, name, value), value, f"{constraint.rule}, or Pocket-ID does not start ({name})"
            )
    yield from _tls_errors(desired_env(instance))
    yield from root_errors(instance)
    yield from _replica_errors(instance.spec)


def _version_3_conflicts(instance: PocketIDInstance) -> Iterator[FieldError]:
    """Find the settings that contradict each other. While the admin page is in use, it may supply what is missing."""
    env = desired_env(instance)
    previous = env.get("PREVIOUS_APP_URL", REFERENCE).rstrip("/").lower()
    if previous != REFERENCE and previous == env.get("APP_URL", "").rstrip("/").lower():
        yield forbidden("spec.previousAppUrl", "must differ from appUrl, or Pocket-ID does not start")
    if env.get("UI_CONFIG_DISABLED") not in TRUE:
        return

    sends_mail = env.get("SMTP_ENABLED", "false") != "false"
    if sends_mail and not (env.get("SMTP_HOST") and env.get("SMTP_FROM")):
        yield required("spec.smtp", "Pocket-ID 3 does not start unless mail has both a host and a sender")
    for name in ("EMAIL_VERIFICATION", "EMAIL_LOGIN_CODES"):
        if not sends_mail and env.get(name, "") not in ("", "disabled", REFERENCE):
            yield required("spec.smtp", f"Pocket-ID 3 does not start with {name} and no mail server")

    if env.get("EMAIL_VERIFICATION") == "required" and skips_verification(env):
        detail = "Pocket-ID 3 does not start with required, unless requireUserEmail is true and emailsVerified false"
        yield forbidden("spec.emailNotifications.verificationMode", detail)


def skips_verification(env: Mapping[str, str]) -> bool:
    return env.get("EMAILS_VERIFIED") == "true" or env.get("REQUIRE_USER_EMAIL") == "false"


def _replica_errors(spec: Spec) -> Iterator[FieldError]:
    if spec.replicas not in (None, 1):
        yield invalid("spec.replicas", spec.replicas, "Moorage runs exactly one pod; set 1, or remove the field")
    if spec.update_strategy == "RollingUpdate":
        yield forbidden("spec.updateStrategy", "RollingUpdate runs two pods, and Moorage only one; use Recreate")


def _tls_errors(env: Mapping[str, str]) -> Iterator[FieldError]:
    given = tuple(name for pair in _TLS_PAIRS for name in pair if env.get(name))
    if given and given not in _TLS_PAIRS:
        pairs = ", or ".join(" and ".join(pair) for pair in _TLS_PAIRS)
        yield required("spec.env", f"Pocket-ID does not start with {', '.join(given)}; set either {pairs}")


def _path(instance: PocketIDInstance, name: str, value: str) -> str:
    """Return the field that gives the variable this value."""
    for index, item in enumerate(instance.spec.env or ()):
        if item.get("name") == name and str(item.get("value", "")).replace("$$", "$") == value:
            return f"spec.env[{index}].value"
    paths = (item.path for item in variables(instance.spec) if (item.name, item.value) == (name, value))
    return next(paths, "spec.podTemplate.spec.containers")
