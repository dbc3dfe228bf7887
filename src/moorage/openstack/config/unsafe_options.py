"""The options of Keystone, Cinder and their libraries that turn a protection off or run a command.

Names are matched in any section and letter case, because options such as `auth_section` make a library read its options
from another section.
"""

import re
from collections.abc import Callable
from typing import Final, NamedTuple

from .option_types import FALSE_WORDS, TRUE_WORDS


class Unsafe(NamedTuple):
    """Option names as a regular expression, the values that are unsafe, and their effect with the fix."""

    names: str
    applies: Callable[[str], object]
    why: str


def _is_true(value: str) -> bool:
    return value.lower() in TRUE_WORDS


def _is_false(value: str) -> bool:
    return value.lower() in FALSE_WORDS


def _is_empty(value: str) -> bool:
    return not value


def _is_not(*safe: str) -> Callable[[str], bool]:
    return lambda value: value not in safe


def _lists(*unsafe: str) -> Callable[[str], bool]:
    return lambda value: any(item.strip().lower() in unsafe for item in value.split(","))


def _lacks(pattern: str) -> Callable[[str], bool]:
    return lambda value: not re.fullmatch(pattern, value)


_RUNS: Final = "names a command that the service runs; remove it"
_UNVERIFIED: Final = "turns off a certificate check, so the server can be impersonated; remove it, and provide its CA"
_POLICY: Final = "replaces policy rules that Moorage cannot see; use spec.policyOverrides"

_REFUSED: Final = (
    Unsafe("auth_strategy", _is_not("keystone"), "must be keystone, because any other value lets everyone use the API"),
    Unsafe("admin_token", bool, "makes anyone who knows it an administrator without a login; use spec.bootstrap"),
    Unsafe("api_paste_config", bool, "replaces the pipeline that authenticates requests; remove it"),
    Unsafe("backdoor_(port|socket)", bool, "opens a Python shell without authentication; remove it"),
    Unsafe("config_source", bool, "loads options that bypass these checks; set them here instead"),
    Unsafe("helper_command|(navisec|infortrend_)cli_path|java_path|netapp_copyoffload_tool_path", bool, _RUNS),
    Unsafe(
        "rootwrap_config", _is_not("/etc/cinder/rootwrap.conf"), "decides which commands the service runs; remove it"
    ),
    Unsafe("xmlsec1_binary", _lacks(r"(/usr(/local)?/bin/)?xmlsec1"), _RUNS),
    Unsafe(
        "volume_clear_ionice", _lacks(r"(-.*)?"), "must be an option of ionice such as -c3, or it runs as a command"
    ),
    Unsafe(
        "log_config(_append)?",
        re.compile(r"(^|/)((keystone|cinder|backend)\.conf|api-paste\.ini)$").search,
        "would run the values of other options as Python code; use spec.logging",
    ),
)
_WARNED: Final = (
    Unsafe(
        "(.*_)?insecure", _is_true, "turns off TLS or its certificate check; remove it, and provide the server's CA"
    ),
    Unsafe(r".*(verify_(ssl|cert|certificate|server_crt)|ssl_(cert_)?verify|host_validation)", _is_false, _UNVERIFIED),
    Unsafe("ssl_enforce_hostname_verification", _is_false, _UNVERIFIED),
    Unsafe("(kombu_)?ssl_ca_(file|certs)", _is_empty, _UNVERIFIED),
    Unsafe("tls_req_cert", _lists("never", "allow"), _UNVERIFIED),
    Unsafe(
        "connection_parameters", re.compile("(?i)ssl").search, "overrides the database's TLS; use spec.database.tls"
    ),
    Unsafe("(gpfs_)?strict_(ssh_)?host_key_policy", _is_false, "accepts any SSH host key; set it to true"),
    Unsafe("verify_glance_signatures", _lists("disabled"), "accepts images with a forged signature; remove it"),
    Unsafe(
        "vmdk_allowed_types",
        lambda value: "flat" in value.lower(),
        "lets an image read the pod's files (OSSA-2023-002); remove the flat types",
    ),
    Unsafe("fixed_key", bool, "encrypts every volume with one key that is stored in a ConfigMap; use Barbican"),
    Unsafe(
        "auth_(type|plugin)",
        _lists("none", "noauth", "admin_token"),
        "calls another service without a Keystone login; use password",
    ),
    Unsafe("delay_auth_decision", _is_true, "passes requests without a valid token on to the service; remove it"),
    Unsafe("service_token_roles_required", _is_false, "lets any user's token count as a service token; remove it"),
    Unsafe(
        "service_token_roles",
        _lists("member", "_member_", "reader", "manager"),
        "lets ordinary users act as services; list only service roles",
    ),
    Unsafe("enforce_token_bind", _lists("disabled"), "accepts a bound token from any client; remove it"),
    Unsafe("enforce_scope", _is_false, "accepts tokens of any scope for every operation; remove it"),
    Unsafe("enforce_new_defaults", _is_false, "also applies the old, wider policy rules; remove it"),
    Unsafe("policy_file", _is_not("policy.yaml"), _POLICY),
    Unsafe("policy_dirs", _is_not("policy.d", ""), _POLICY),
    Unsafe("policy_default_rule", _is_not("default"), "decides who may use operations without a rule; remove it"),
    Unsafe("allow_insecure_.*", _is_true, "lets delegated tokens exceed their delegation; remove it"),
    Unsafe("revoke_by_id", _is_false, "keeps revoked tokens valid; remove it"),
    Unsafe(
        "trusted_issuer", bool, "accepts client certificates instead of tokens; make sure that a proxy verifies them"
    ),
    Unsafe(
        "issuer_attribute",
        re.compile("HTTP_").match,
        "trusts a header that clients can send; make sure that a proxy replaces it",
    ),
    Unsafe(
        "additional_primary_auth_methods",
        bool,
        "exempts these methods from the limits on delegated tokens; list only real logins",
    ),
    Unsafe(
        "user_attribute_ignore",
        _lists("enabled"),
        "lets users log in who are disabled in the directory; remove enabled",
    ),
    Unsafe("insecure_debug", _is_true, "tells unauthenticated clients why a login failed; remove it"),
    Unsafe("debug_middleware", _is_true, "logs passwords and tokens; remove it"),
    Unsafe("detailed", _is_true, "shows stack traces to unauthenticated clients of the health check; remove it"),
    Unsafe("hmac_keys", _lists("secret_key"), "lets anyone trace requests with the default key; choose another key"),
    Unsafe("allowed_origin", _lists("*"), "lets every website call the API from a browser; list the origins"),
    Unsafe("config_(file|dir)", bool, "names more configuration, which bypasses these checks; set the options here"),
    Unsafe("log_config(_append)?", bool, "names a file that can run Python code; use spec.logging"),
    Unsafe(
        "(volume|backup|group|transfer|consistencygroup|compute)_api_class|(volume|backup|scheduler|scheduler_host)_manager"
        "|(scheduler|backup|quota)_driver|osapi_volume_extension",
        _lacks(r"cinder\.[\w.]+"),
        "loads code from outside Cinder, which may skip its policy checks; use a class of Cinder",
    ),
    Unsafe("proxies", bool, "loads code that sees every cached token; remove it"),
)


def refusal(key: str, value: str) -> str | None:
    """Explain why an option opens access outright or runs a command, or return None."""
    return _first(_REFUSED, key, value)


def warning(key: str, value: str) -> str | None:
    """Explain which protection an option weakens, or return None. Some clouds need these options."""
    return _first(_WARNED, key, value)


def _first(rules: tuple[Unsafe, ...], key: str, value: str) -> str | None:
    name = key.lower().replace("-", "_")
    return next((rule.why for rule in rules if re.fullmatch(rule.names, name) and rule.applies(value)), None)
