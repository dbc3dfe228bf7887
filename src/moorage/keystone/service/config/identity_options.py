"""Find the edits of a Keystone that give users or groups new IDs, or strand their data."""

from collections.abc import Iterator
from typing import Final

from moorage.core.edits import Edit
from moorage.openstack.config.edits import option_edits
from moorage.openstack.config.options import Sections

_IDENTITY: Final = {
    ("identity", "driver"): "sql",
    ("identity", "default_domain_id"): "default",
    ("identity", "domain_configurations_from_database"): "false",
    ("identity_mapping", "driver"): "sql",
    ("identity_mapping", "generator"): "sha256",
    ("identity_mapping", "backward_compatible_ids"): "true",
    ("shadow_users", "driver"): "sql",
    ("ldap", "user_id_attribute"): "cn",
    ("ldap", "group_id_attribute"): "cn",
}
"""The options that decide which users and groups exist and what their IDs are, with their defaults."""
_STORES: Final = (
    "application_credential", "assignment", "catalog", "credential", "domain_config", "endpoint_filter",
    "endpoint_policy", "federation", "oauth1", "policy", "resource", "revoke", "role", "trust", "unified_limit",
)  # fmt: skip
_DATA: Final = {
    **{(section, "driver"): "sql" for section in _STORES},
    ("credential", "provider"): "fernet",
    ("credential", "key_repository"): "/etc/keystone/credential-keys",
    ("identity", "domain_specific_drivers_enabled"): "true",
    ("identity", "domain_config_dir"): "/etc/keystone/domains",
}


def identity_edits(old: Sections, new: Sections) -> list[Edit]:
    """List the edits that are held back."""
    effect = "users and groups disappear or get new IDs, and lose their role assignments and resources"
    return option_edits(old, new, _IDENTITY, effect)


def risky_edits(old: Sections, new: Sections) -> Iterator[str]:
    effect = "Keystone no longer finds the data that it stored or read with the previous value; move the data first"
    return map(str, option_edits(old, new, _DATA, effect))
