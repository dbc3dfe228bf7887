"""Describe how directories mark a disabled account, and the `[ldap]` options with which Keystone reads each mark.

Keystone reads one attribute. A manifest that has no `user_enabled_*` option gets the one that the probe has detected,
or else the one that suits its other settings.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Final, NamedTuple

from moorage.core.invisible import escaped
from moorage.keystone.types.backend import DisabledAccounts, LdapUsers

from .options import TRUE_WORDS

ENABLED_PREFIX: Final = "user_enabled_"
EVERYONE_ENABLED: Final = {"user_enabled_invert": "true", "user_enabled_default": "false"}
"""With these options, Keystone reads no flag, and still returns the field `enabled` that its own schema requires."""
LOCK_TIME: Final = "pwdAccountLockedTime"
FOREVER: Final = "000001010000Z"
NOT_LOCKED: Final = f"(!({LOCK_TIME}={FOREVER}))"
"""OpenLDAP's permanent lock is a time, which Keystone cannot read as a flag.

Any other time is a lockout after wrong passwords. Anybody can cause that, so it must not stop credentials.
"""
KNOWS_LOCK: Final = f"(|{NOT_LOCKED}({LOCK_TIME}=*))"
"""Matches every entry, unless the server lacks or hides the attribute. `NOT_LOCKED` would then match nobody either."""
_ACTIVE_DIRECTORY_NAMES: Final = frozenset({"user", "samaccountname", "userprincipalname", "objectguid"})
_LOCK_ATTRIBUTES: Final = ("nsaccountlock", "logindisabled")


@dataclass(frozen=True, slots=True)
class DisabledFlag:
    """The attribute that marks a disabled account, and the `[ldap]` options with which Keystone reads it."""

    attribute: str
    options: Mapping[str, str]


ACCOUNT_CONTROL: Final = DisabledFlag(
    "userAccountControl",
    {"user_enabled_attribute": "userAccountControl", "user_enabled_mask": "2", "user_enabled_default": "512"},
)
ACCOUNT_LOCK: Final = DisabledFlag("nsAccountLock", {"user_enabled_attribute": "nsAccountLock", **EVERYONE_ENABLED})
ENABLED: Final = DisabledFlag("enabled", {"user_enabled_invert": "false", "user_enabled_default": "true"})
FLAGS: Final = {flag.attribute: flag for flag in (ACCOUNT_CONTROL, ACCOUNT_LOCK, ENABLED)}


def uses_enabled_defaults(extra: Mapping[str, str]) -> bool:
    """Whether these options leave it to Moorage how to recognize a disabled account."""
    return not enabled_options(extra)


def enabled_options(options: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in options.items() if name.lower().startswith(ENABLED_PREFIX)}


def assumed_flag(*names: str | None) -> DisabledFlag:
    """Choose a flag from the users' object class and attributes alone. It is harmless where no entry has it."""
    is_active_directory = not _ACTIVE_DIRECTORY_NAMES.isdisjoint(name.lower() for name in names if name)
    return ACCOUNT_CONTROL if is_active_directory else ACCOUNT_LOCK


def default_options(users: LdapUsers, detected: DisabledAccounts | None) -> dict[str, str]:
    """Return the options of a backend that has no `user_enabled_*` option."""
    detected = detected or DisabledAccounts()
    if detected.would_exclude:
        return dict(EVERYONE_ENABLED)

    assumed = assumed_flag(users.object_class, users.id_attribute, users.name_attribute)
    options = dict(FLAGS.get(detected.attribute or "", assumed).options)
    if detected.permanent_lock:
        options["user_filter"] = without_locked(users.filter or "")
    return options


def without_locked(query: str) -> str:
    """Extend a user filter, so that it excludes the accounts that OpenLDAP has locked permanently."""
    if NOT_LOCKED in query:
        return query
    return f"(&{query}{NOT_LOCKED})" if query else NOT_LOCKED


def stated_filter(query: str) -> str:
    """Remove the condition that `without_locked` adds."""
    if query.startswith("(&") and query.endswith(f"{NOT_LOCKED})"):
        return query.removeprefix("(&").removesuffix(f"{NOT_LOCKED})")
    return "" if query == NOT_LOCKED else query


def as_lines(options: Mapping[str, str]) -> str:
    """Show options as they are written in `spec.extraOptions`."""
    return ", ".join(f'{name}: "{value}"' for name, value in options.items())


class FlagProblem(NamedTuple):
    """A combination of options with which Keystone misreads who is enabled. Admission and the audit both report it.

    `is_certain` means that it is wrong for every directory, so admission refuses it.
    """

    option: str
    message: str
    is_certain: bool = False


def flag_problems(options: Mapping[str, str]) -> Iterator[FlagProblem]:
    if "enabled" in map(str.strip, options.get("user_attribute_ignore", "").split(",")):
        why = "user_attribute_ignore lists enabled, so users who are disabled in the directory can log in"
        yield FlagProblem("user_attribute_ignore", f"{why}; remove it there")

    has_mask = bool(options.get("user_enabled_mask", "").strip().strip("0"))
    if has_mask and "user_enabled_attribute" not in options:
        why = "user_enabled_mask needs the attribute that it applies to"
        yield FlagProblem("user_enabled_mask", f'{why}; add user_enabled_attribute: "userAccountControl"', True)
    elif options.get("user_enabled_emulation", "").lower() not in TRUE_WORDS:
        yield from _mask_problems(options) if has_mask else _boolean_problems(options)


def _mask_problems(options: Mapping[str, str]) -> Iterator[FlagProblem]:
    if not re.fullmatch(r"[0-9]+", options.get("user_enabled_default", "").strip()):
        yield FlagProblem(
            "user_enabled_mask",
            f"with user_enabled_mask, Keystone fails on entries without {escaped(options['user_enabled_attribute'])}; "
            'set user_enabled_default to a number ("512" for Active Directory)',
        )


def _boolean_problems(options: Mapping[str, str]) -> Iterator[FlagProblem]:
    attribute = options.get("user_enabled_attribute", "enabled")
    default = options.get("user_enabled_default")
    is_inverted = options.get("user_enabled_invert", "").lower() in TRUE_WORDS
    is_lock = attribute.lower() in _LOCK_ATTRIBUTES

    if attribute.lower() == ACCOUNT_CONTROL.attribute.lower():
        fix = 'add user_enabled_mask: "2" and user_enabled_default: "512"'
        yield FlagProblem("user_enabled_attribute", f"userAccountControl is a bit field; {fix}", True)
    elif is_lock and not is_inverted:
        why = f"{attribute} is true for locked users, whom Keystone would read as enabled"
        yield FlagProblem("user_enabled_attribute", f"{why}; add {as_lines(EVERYONE_ENABLED)}", True)
    elif is_inverted and default is None:
        why = f"user_enabled_invert also inverts the default, so users without {escaped(attribute)} are disabled"
        yield FlagProblem("user_enabled_invert", f'{why}; add user_enabled_default: "false"', is_lock)
    elif default is not None and default.lower() not in ("true", "false"):
        why = "without user_enabled_mask, Keystone reads this user_enabled_default as false"
        yield FlagProblem("user_enabled_default", f'{why}; write "true" or "false"')
