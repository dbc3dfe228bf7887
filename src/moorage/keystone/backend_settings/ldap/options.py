"""The `[ldap]` options of Keystone 30 and the values they accept.

Keystone loads all domain files together, so one unreadable value breaks logins in every domain, including Default.
These types therefore match oslo.config and the LDAP driver exactly, which a test verifies. Keystone ignores unknown
options, so they only cause a warning.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Final

from .syntax import is_dn

TRUE_WORDS: Final = frozenset({"true", "1", "on", "yes"})
_WORDS: Final = TRUE_WORDS | {"false", "0", "off", "no"}


@dataclass(frozen=True, slots=True)
class OptionType:
    """The type of an option.

    Args:
        what: a description that follows "it expects".
        reads: whether Keystone can parse a value.
        is_number: a blank value parses, but breaks the domain when Keystone uses it.
    """

    what: str
    reads: Callable[[str], bool]
    is_number: bool = False


def _number(kind: Callable[[str], float], value: str, least: float | None = None) -> bool:
    """Whether the value is a number of this kind, and not below `least`.

    A blank value passes, because Keystone parses it as None.
    """
    if not value.strip():
        return True
    try:
        found = kind(value)
    except ValueError:
        return False
    return least is None or found >= least


def _at_least(least: int) -> OptionType:
    return OptionType(f"an integer of at least {least}", partial(_number, int, least=least), is_number=True)


def _one_of(*words: str) -> OptionType:
    return OptionType("one of " + ", ".join(words), frozenset(words).__contains__)


_TEXT: Final = OptionType("text", lambda _value: True)
_BOOLEAN: Final = OptionType("true or false", lambda value: value.lower() in _WORDS)
_DN: Final = OptionType(
    "a DN such as cn=enabled_users,ou=groups,dc=example,dc=org", lambda value: not value or is_dn(value)
)

_BY_TYPE: Final[tuple[tuple[OptionType, str], ...]] = (
    (_TEXT, """url user password suffix user_tree_dn user_filter user_objectclass user_id_attribute user_name_attribute
        user_description_attribute user_mail_attribute user_pass_attribute user_enabled_attribute user_enabled_default
        user_attribute_ignore user_default_project_id_attribute
        user_additional_attribute_mapping group_tree_dn group_filter group_objectclass group_id_attribute
        group_name_attribute group_member_attribute group_desc_attribute group_attribute_ignore
        group_additional_attribute_mapping tls_cacertfile tls_cacertdir"""),
    (_at_least(-1), "debug_level connection_timeout pool_connection_timeout"),
    (_at_least(0), "page_size user_enabled_mask"),
    (_at_least(1), "pool_size pool_retry_max pool_connection_lifetime auth_pool_size auth_pool_connection_lifetime"),
    (OptionType("a number", partial(_number, float), is_number=True), "pool_retry_delay"),
    (_BOOLEAN, """randomize_urls chase_referrals user_enabled_invert user_enabled_emulation
        user_enabled_emulation_use_group_config group_members_are_ids group_ad_nesting
        use_tls use_pool use_auth_pool"""),
    (_one_of("one", "sub"), "query_scope"),
    (_one_of("never", "searching", "always", "finding", "default"), "alias_dereferencing"),
    (_one_of("demand", "never", "allow"), "tls_req_cert"),
    (_DN, "user_enabled_emulation_dn"),
)  # fmt: skip

KNOWN: Final[Mapping[str, OptionType]] = {name: form for form, names in _BY_TYPE for name in names.split()}

WRITABLE: Final = frozenset(
    f"{what}_allow_{verb}" for what in ("user", "group") for verb in ("create", "update", "delete")
)
"""Legacy options that made a directory writable. Current Keystone ignores them."""


def is_boolean(name: str) -> bool:
    return KNOWN.get(name) is _BOOLEAN


def unreadable(values: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Yield each unreadable option with its expected type, but never its value."""
    return ((name, form.what) for name in sorted(values) if (form := KNOWN.get(name)) and not form.reads(values[name]))
