"""The options of Keystone and Cinder with which users restrict access or place data, and what their absence means."""

import re
from collections.abc import Callable
from typing import Final, NamedTuple

from .option_types import FALSE_WORDS, TRUE_WORDS


class Restriction(NamedTuple):
    """Sections and options as regular expressions. Only a manifest gives one of them a value that `restricts`.

    Args:
        default: the value that states the default, or None if there is none.
        restricts: whether a value may be stricter than the default, which is its second argument.
    """

    sections: str
    names: str
    default: str | None
    restricts: Callable[[str, str], bool]


def _differs(value: str, default: str) -> bool:
    words = next((words for words in (TRUE_WORDS, FALSE_WORDS) if default in words), {default})
    return value.lower() not in words


def _is_lower(value: str, default: str) -> bool:
    """Whether a limit is below its default. A negative one means no limit."""
    return value.isdecimal() and (int(default) < 0 or int(value) < int(default))


def _is_shorter_or_off(value: str, default: str) -> bool:
    return value == "-1" or _is_lower(value, default)


def _is_not_disabled(value: str, default: str) -> bool:
    return value.lower() not in (default, "disabled")


def _is_higher(value: str, default: str) -> bool:
    return value.isdecimal() and int(value) > int(default)


def _may_be_lower(value: str, default: str) -> bool:
    """Whether a ratio is below its default, or is left to Cinder with `auto`."""
    try:
        return float(value) < float(default)
    except ValueError:
        return True


def _lacks_an_entry(value: str, default: str) -> bool:
    return not set(default.split(",")) <= {entry.strip() for entry in value.split(",")}


_RESTRICTIONS: Final = (
    # Policy and certificates
    Restriction("oslo_policy", "policy_default_rule", "default", _differs),
    Restriction("oslo_policy", "policy_dirs", "policy.d", _differs),
    Restriction(
        "nova|glance|service_user|barbican|ldap", "cafile|tls_cacert(file|dir)|verify_ssl_path", None, _differs
    ),
    # Keystone's logins and tokens
    Restriction("auth", "methods", "external,password,token,oauth1,mapped,application_credential", _lacks_an_entry),
    Restriction("security_compliance", "change_password_upon_first_use", "false", _differs),
    Restriction("security_compliance", "minimum_password_age|unique_last_password_count", "0", _differs),
    Restriction("security_compliance", "lockout_duration", "1800", _is_higher),
    Restriction(
        "security_compliance",
        "disable_user_account_days_inactive|lockout_failure_attempts|password_expires_days|password_regex",
        None,
        _differs,
    ),
    Restriction("token", "expiration", "3600", _is_lower),
    Restriction("token", "allow_expired_window", "172800", _is_lower),
    Restriction("token", "allow_rescope_scoped_token", "true", _differs),
    Restriction("receipt", "expiration", "300", _is_lower),
    Restriction("totp", "included_previous_windows", "1", _is_lower),
    Restriction("oauth1", "access_token_duration", "86400", _is_lower),
    Restriction("oauth1", "request_token_duration", "28800", _is_lower),
    Restriction("credential", "auth_ttl", "15", _is_lower),
    Restriction("application_credential|credential", "user_limit", "-1", _is_lower),
    Restriction("trust", "max_redelegation_count", "3", _is_lower),
    Restriction("federation", "default_authorization_ttl", "720", _is_lower),
    Restriction("federation", "assertion_prefix", "", _differs),
    Restriction("resource", "admin_project_name|admin_project_domain_name", None, _differs),
    Restriction("identity", "password_hash_rounds", "12", _is_higher),
    Restriction("ldap", "use_tls|user_enabled_emulation|user_enabled_invert", "false", _differs),
    Restriction("ldap", "user_enabled_mask", "0", _differs),
    Restriction("ldap", "user_enabled_attribute", "enabled", _differs),
    Restriction(
        "ldap", "(user|group)_(filter|tree_dn|objectclass)|user_enabled_(default|emulation_dn)", None, _differs
    ),
    # Cinder's tokens, quotas and images
    Restriction("keystone_authtoken", "token_cache_time", "300", _is_shorter_or_off),
    Restriction("keystone_authtoken", "enforce_token_bind", "permissive", _is_not_disabled),
    Restriction("keystone_authtoken", "memcache_security_strategy", "none", _differs),
    # The next three apply only while this is false. Otherwise Cinder reads the copies that its migrations stored.
    Restriction("DEFAULT", "use_default_quota_class", "true", _differs),
    Restriction("DEFAULT", "quota_(volumes|snapshots|backups|groups|consistencygroups)", "10", _is_lower),
    Restriction("DEFAULT", "quota_(backup_)?gigabytes", "1000", _is_lower),
    Restriction("DEFAULT", "per_volume_size_limit", "-1", _is_lower),
    Restriction("DEFAULT", "image_conversion_disable", "false", _differs),
    Restriction("DEFAULT", "vmdk_allowed_types", "streamOptimized,monolithicSparse", _lacks_an_entry),
    # The capacity of Cinder's backends
    Restriction("backend_defaults", "reserved_percentage", "0", _is_higher),
    Restriction("backend_defaults", "max_over_subscription_ratio", "20.0", _may_be_lower),
    Restriction("backend_defaults", "filter_function", "", _differs),
    # Cinder's keys
    Restriction("key_manager|keymgr", "backend", "barbican", _differs),
)


def restriction_of(section: str, key: str, value: str) -> Restriction | None:
    """Return the entry of an option whose removal could lift a restriction or hide data, or else None."""
    for item in _RESTRICTIONS:
        if re.fullmatch(item.sections, section) and re.fullmatch(item.names, key):
            return item if item.restricts(value, item.default or "") else None
    return None
