"""Interpret an LDAP configuration as Keystone does. Settings are equal if their `effective_options` are."""

import re
from collections.abc import Mapping
from typing import Any, Final

from moorage.core.meta import JsonObject

from .options import KNOWN, TRUE_WORDS, is_boolean

_DEFAULTS: Final = {
    "url": "ldap://localhost",
    "suffix": "cn=example,cn=com",
    "query_scope": "one",
    "page_size": 0,
    "alias_dereferencing": "default",
    "user_objectclass": "inetOrgPerson",
    "user_id_attribute": "cn",
    "user_name_attribute": "sn",
    "user_description_attribute": "description",
    "user_mail_attribute": "mail",
    "user_pass_attribute": "userPassword",
    "user_enabled_attribute": "enabled",
    "user_enabled_invert": False,
    "user_enabled_mask": 0,
    "user_enabled_default": "True",
    "user_enabled_emulation": False,
    "user_enabled_emulation_use_group_config": False,
    "user_attribute_ignore": "default_project_id",
    "group_objectclass": "groupOfNames",
    "group_id_attribute": "cn",
    "group_name_attribute": "ou",
    "group_member_attribute": "member",
    "group_members_are_ids": False,
    "group_desc_attribute": "description",
    "group_ad_nesting": False,
    "use_tls": False,
    "tls_req_cert": "demand",
    "use_pool": True,
    "pool_size": 10,
    "pool_retry_max": 3,
    "pool_retry_delay": 0.1,
    "pool_connection_timeout": -1,
    "pool_connection_lifetime": 600,
    "use_auth_pool": True,
    "auth_pool_size": 100,
    "auth_pool_connection_lifetime": 60,
}
EMPTY_IS_HARMLESS: Final = ("user_pass_attribute", "user_default_project_id_attribute", "debug_level", "page_size")
"""An empty value acts like the default. Keystone checks passwords with a bind, and never returns the attribute."""
_IGNORES_CASE: Final = re.compile(r"user|suffix|user_enabled_default|.*_(dn|attribute|objectclass)")
_DEFAULT_PORT: Final = re.compile(r"^(ldap://.*):389$|^(ldaps://.*):636$")


def effective_options(config: JsonObject) -> dict[str, str]:
    """Return the driver and the `[ldap]` options with Keystone's defaults, in one spelling and without the password."""
    stored = {name: value for name, value in (config.get("ldap") or {}).items() if value is not None}
    ignored = {"password", *_without_effect(stored)}
    values = _DEFAULTS | {name: value for name, value in stored.items() if name in KNOWN and name not in ignored}
    for name, unit in (("user_tree_dn", "Users"), ("group_tree_dn", "UserGroups")):
        values[name] = values.get(name) or f"ou={unit},{values['suffix']}"

    driver = str((config.get("identity") or {}).get("driver") or "sql")
    return {"driver": driver} | {name: _canonical(name, value) for name, value in values.items()}


def is_encrypted(options: Mapping[str, Any]) -> bool:
    return "ldaps://" in str(options.get("url")).lower() or str(options.get("use_tls")).lower() in TRUE_WORDS


def addresses(url: str) -> list[str]:
    """Split a comma-separated list of LDAP URLs, skipping empty entries as libldap does."""
    return [address for address in map(str.strip, url.split(",")) if address]


def _without_effect(options: Mapping[str, Any]) -> set[str]:
    empty = {name for name in EMPTY_IS_HARMLESS if options.get(name) == ""}
    if not is_encrypted(options):
        return empty | {"tls_cacertfile", "tls_cacertdir"}
    return empty | {"tls_cacertdir"} if options.get("tls_cacertfile") else empty


def _canonical(name: str, value: Any) -> str:
    text = (",".join(map(str, value)) if isinstance(value, list) else str(value)).strip().replace("%%", "%")
    parts = [part.strip() for part in text.split(",")]
    if is_boolean(name):
        return str(text.lower() in TRUE_WORDS).lower()
    if KNOWN[name].is_number:
        return text.removesuffix(".0")
    if name == "url":
        return ",".join(_DEFAULT_PORT.sub(r"\1\2", part.lower().rstrip("/")) for part in addresses(text))
    if name.endswith(("_ignore", "_mapping")):
        return ",".join(sorted(parts))
    return ",".join(parts).lower() if _IGNORES_CASE.fullmatch(name) else text
