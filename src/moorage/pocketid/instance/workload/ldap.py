"""Detect LDAP settings that make Pocket-ID remove its users and groups.

The server has no default for the unique identifier attributes. Without one, the sync skips every entry and then
treats everything it imported earlier as removed from the directory.
"""

from collections.abc import Mapping
from typing import Final

from .version_3 import reads_settings

USER_ID: Final = "LDAP_ATTRIBUTE_USER_UNIQUE_IDENTIFIER"
GROUP_ID: Final = "LDAP_ATTRIBUTE_GROUP_UNIQUE_IDENTIFIER"
ADVICE: Final = {
    variable: (
        f"spec.ldap.attributes.{noun}UniqueIdentifier: without it, the LDAP sync imports no {noun}s and {effect} those"
        " it imported earlier; set it to the attribute used so far, such as entryUUID or objectGUID"
    )
    for variable, noun, effect in ((USER_ID, "user", "disables or deletes"), (GROUP_ID, "group", "deletes"))
}


def is_synced(env: Mapping[str, str]) -> bool:
    """Whether a server with this environment takes its LDAP settings from it."""
    return env.get("LDAP_ENABLED") == "true" and reads_settings(env)


def missing_identifiers(env: Mapping[str, str]) -> list[str]:
    """Return the identifier variables that a server with this environment needs and lacks."""
    return [name for name in ADVICE if is_synced(env) and not env.get(name)]
