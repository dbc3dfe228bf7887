"""Judge whether an account is disabled, locked or expired, from the attributes that each product uses for it."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Final, NamedTuple

from moorage.core.timestamps import format_timestamp
from moorage.keystone.backend.clients.ldap.products import Product
from moorage.keystone.backend_settings.ldap.disabled_accounts import ACCOUNT_CONTROL, ACCOUNT_LOCK
from moorage.keystone.inspection.reader import Entry

from .steps import Reason, Step, failed, passed, unknown, warning

ENABLED: Final = "enabled"
LOCKOUT: Final = "lockout"
EXPIRY: Final = "expiry"

_COMPUTED: Final = "msDS-User-Account-Control-Computed"
_UF_ACCOUNTDISABLE: Final = 0x2
_UF_LOCKOUT: Final = 0x10
_UF_DONT_EXPIRE_PASSWD: Final = 0x10000
_UF_PASSWORD_EXPIRED: Final = 0x800000
_WINDOWS_EPOCH: Final = datetime(1601, 1, 1, tzinfo=UTC)
_UNIX_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
"""389 Directory Server stores this time for a lock without an end, and for a password that was reset."""

_ENABLE: Final = "Enable the account in the directory"
_UNLOCK: Final = "Unlock the account in the directory, and correct each client that still sends an old password"
_EXTEND: Final = "Extend the account in the directory"
_CHANGE: Final = "Have the user change the password in the directory. Keystone cannot change it"


@dataclass(frozen=True, slots=True)
class Account:
    entry: Entry
    now: datetime

    def is_true(self, attribute: str) -> bool:
        return self.entry.text(attribute).lower() == "true"

    def number(self, attribute: str) -> int | None:
        try:
            return int(self.entry.text(attribute))
        except ValueError:
            return None

    def has_bit(self, attribute: str, bit: int) -> bool:
        return bool((self.number(attribute) or 0) & bit)

    def time(self, attribute: str) -> datetime | None:
        """Read a GeneralizedTime, which these servers store in UTC."""
        try:
            return datetime.strptime(self.entry.text(attribute)[:14], "%Y%m%d%H%M%S").replace(tzinfo=UTC)
        except ValueError:
            return None

    def past_time(self, attribute: str) -> str:
        """The formatted time if it has passed, or else ""."""
        time = self.time(attribute)
        return format_timestamp(time) if time and time <= self.now else ""


def _windows_disabled(account: Account) -> Step | None:
    if account.has_bit(ACCOUNT_CONTROL.attribute, _UF_ACCOUNTDISABLE):
        return failed(ENABLED, Reason.ACCOUNT_DISABLED, "the account is disabled (userAccountControl)", _ENABLE)
    return None


def _windows_locked(account: Account) -> Step | None:
    if account.has_bit(_COMPUTED, _UF_LOCKOUT):
        return failed(LOCKOUT, Reason.ACCOUNT_LOCKED, "the account is locked after too many wrong passwords", _UNLOCK)
    return None


def _windows_expired(account: Account) -> Step | None:
    # The unit is 100 nanoseconds. Zero and the largest integer mean never.
    expires = (account.number("accountExpires") or 0) // 10
    if 0 < expires <= (account.now - _WINDOWS_EPOCH) // timedelta(microseconds=1):
        when = format_timestamp(_WINDOWS_EPOCH + timedelta(microseconds=expires))
        return failed(EXPIRY, Reason.ACCOUNT_EXPIRED, f"the account expired at {when} (accountExpires)", _EXTEND)

    if account.number("pwdLastSet") == 0 and not account.has_bit(ACCOUNT_CONTROL.attribute, _UF_DONT_EXPIRE_PASSWD):
        return failed(EXPIRY, Reason.PASSWORD_MUST_CHANGE, "the password must be changed first (pwdLastSet)", _CHANGE)
    if account.has_bit(_COMPUTED, _UF_PASSWORD_EXPIRED):
        return failed(EXPIRY, Reason.PASSWORD_EXPIRED, "the password has expired", _CHANGE)
    return None


def _inactivated(account: Account) -> Step | None:
    if account.is_true(ACCOUNT_LOCK.attribute):
        return failed(ENABLED, Reason.ACCOUNT_DISABLED, "the account is disabled (nsAccountLock)", _ENABLE)
    return None


def _dirsrv_locked(account: Account) -> Step | None:
    until = account.time("accountUnlockTime")
    if until is None or account.number("passwordRetryCount") == 0:  # an administrator may reset only the counter
        return None
    if until != _UNIX_EPOCH and until <= account.now:
        return None

    end = "an administrator unlocks it" if until == _UNIX_EPOCH else format_timestamp(until)
    return failed(LOCKOUT, Reason.ACCOUNT_LOCKED, f"the account is locked until {end} (accountUnlockTime)", _UNLOCK)


def _dirsrv_expired(account: Account) -> Step | None:
    if account.time("passwordExpirationTime") == _UNIX_EPOCH:
        message = "the password was reset and must be changed, but the directory still accepts it for a login"
        return warning(EXPIRY, Reason.PASSWORD_MUST_CHANGE, message, _CHANGE)
    if when := account.past_time("passwordExpirationTime"):
        message = f"the password expired at {when} (passwordExpirationTime), so only grace logins can succeed"
        return failed(EXPIRY, Reason.PASSWORD_EXPIRED, message, _CHANGE)
    return None


def _freeipa_locked(account: Account) -> Step | None:
    if count := account.number("krbLoginFailedCount"):
        message = f"krbLoginFailedCount is {count}, and the account is locked if that reaches its policy's limit"
        fix = "Compare it with `ipa pwpolicy-show --user`, and run `ipa user-unlock` if needed"
        return unknown(LOCKOUT, Reason.LOCKOUT_POSSIBLE, message, fix)
    return None


def _freeipa_expired(account: Account) -> Step | None:
    if when := account.past_time("krbPrincipalExpiration"):
        message = f"the account expired at {when} (krbPrincipalExpiration)"
        return failed(EXPIRY, Reason.ACCOUNT_EXPIRED, message, _EXTEND)
    if when := account.past_time("krbPasswordExpiration"):
        message = f"the password expired at {when}. FreeIPA accepts it for a login unless its policy has a grace limit"
        return warning(EXPIRY, Reason.PASSWORD_EXPIRED, message, _CHANGE)
    return None


def _ppolicy_locked(account: Account) -> Step | None:
    if not account.entry.text("pwdAccountLockedTime"):
        return None

    message = "the account is locked (pwdAccountLockedTime)"
    if since := account.past_time("pwdAccountLockedTime"):
        message = f"the account was locked at {since}, for as long as its policy's pwdLockoutDuration"
    return failed(LOCKOUT, Reason.ACCOUNT_LOCKED, message, _UNLOCK)


def _ppolicy_expired(account: Account) -> Step | None:
    if when := account.past_time("pwdEndTime"):
        return failed(EXPIRY, Reason.ACCOUNT_EXPIRED, f"the account expired at {when} (pwdEndTime)", _EXTEND)
    if account.is_true("pwdReset"):
        message = "the password was reset and must be changed, but the directory still accepts it for a login"
        return warning(EXPIRY, Reason.PASSWORD_MUST_CHANGE, message, _CHANGE)
    return _shadow_expired(account)


def _shadow_expired(account: Account) -> Step | None:
    """Return a warning if the account has expired according to `shadowExpire`.

    The attribute counts days, and only Unix hosts enforce it.
    """
    if 0 < (account.number("shadowExpire") or 0) <= (account.now - _UNIX_EPOCH).days:
        message = "the account has expired (shadowExpire), but the directory still accepts it for a login"
        fix = "To end the user's access, exclude the account with spec.ldap.users.filter, or delete it"
        return warning(EXPIRY, Reason.ACCOUNT_EXPIRED, message, fix)
    return None


class AccountCheck(NamedTuple):
    """`find` returns a problem. Without one, the step passes with the message `fine` if `attributes` are readable."""

    step: str
    attributes: tuple[str, ...]
    find: Callable[[Account], Step | None]
    fine: str


_IS_ENABLED: Final = "the account is enabled"
_NOT_LOCKED: Final = "the account is not locked"
_NOT_EXPIRED: Final = "neither the account nor its password has expired"
_CHECKS: Final[Mapping[Product, tuple[AccountCheck, ...]]] = {
    Product.ACTIVE_DIRECTORY: (
        AccountCheck(ENABLED, (ACCOUNT_CONTROL.attribute,), _windows_disabled, _IS_ENABLED),
        AccountCheck(LOCKOUT, (_COMPUTED,), _windows_locked, _NOT_LOCKED),
        AccountCheck(EXPIRY, ("accountExpires", "pwdLastSet", _COMPUTED), _windows_expired, _NOT_EXPIRED),
    ),
    Product.DIRECTORY_SERVER: (
        AccountCheck(ENABLED, (ACCOUNT_LOCK.attribute,), _inactivated, _IS_ENABLED),
        AccountCheck(LOCKOUT, ("accountUnlockTime", "passwordRetryCount"), _dirsrv_locked, _NOT_LOCKED),
        AccountCheck(EXPIRY, ("passwordExpirationTime",), _dirsrv_expired, "the password has not expired"),
    ),
    Product.FREEIPA: (
        AccountCheck(ENABLED, (ACCOUNT_LOCK.attribute,), _inactivated, _IS_ENABLED),
        AccountCheck(LOCKOUT, ("krbLoginFailedCount",), _freeipa_locked, _NOT_LOCKED),
        AccountCheck(EXPIRY, ("krbPrincipalExpiration", "krbPasswordExpiration"), _freeipa_expired, _NOT_EXPIRED),
    ),
    Product.OTHER: (
        AccountCheck(LOCKOUT, ("pwdAccountLockedTime",), _ppolicy_locked, "no password policy has locked the account"),
        AccountCheck(
            EXPIRY,
            ("pwdEndTime", "pwdReset", "shadowExpire"),
            _ppolicy_expired,
            "no password policy has ended the account. The password's age is not checked",
        ),
    ),
}


def account_attributes(product: Product) -> list[str]:
    return sorted({name for check in _CHECKS[product] for name in check.attributes})


def account_steps(product: Product, account: Account, unreadable: frozenset[str]) -> Iterator[Step]:
    for check in _CHECKS[product]:
        hidden = ", ".join(name for name in check.attributes if name in unreadable)
        if problem := check.find(account):
            yield problem
        elif hidden:
            fix = "Check this in the directory, or give the bind account read access"
            yield unknown(check.step, Reason.ATTRIBUTE_UNREADABLE, f"the bind account may not read {hidden}", fix)
        else:
            yield passed(check.step, check.fine)
