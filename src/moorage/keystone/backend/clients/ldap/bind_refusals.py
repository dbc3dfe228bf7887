"""Tell why a directory refused a bind.

Result codes do not say it. Active Directory adds a Windows error number to its message, and 389 Directory Server and
FreeIPA use fixed English texts. OpenLDAP reports a locked account as a wrong password.
"""

import re
from enum import Enum
from typing import Final


class Refusal(Enum):
    """A cause other than a wrong name or password. The value explains it and gives the fix."""

    LOCKED = (
        "the bind account is locked after too many wrong passwords: correct each client that still uses an old one,"
        " and unlock the account"
    )
    DISABLED = "the bind account is disabled: enable it in the directory"
    EXPIRED = "the bind account has expired: extend it in the directory"
    PASSWORD_EXPIRED = "the bind account's password has expired or must be changed: set one that does not expire"  # noqa: S105
    RESTRICTED = "the bind account may not log in at this time or from this host: lift that restriction"
    NEEDS_TLS = "needs TLS for a bind: use an ldaps:// address, or STARTTLS"


_PATTERNS: Final = {
    Refusal.LOCKED: r"\bdata 775\b|exceed password retry limit|too many failed logins|entry permanently locked",
    Refusal.DISABLED: r"\bdata 533\b|account inactivated|account inactivity limit exceeded",
    Refusal.EXPIRED: r"\bdata 701\b|account \(kerberos principal\) is expired",
    Refusal.PASSWORD_EXPIRED: r"\bdata (532|773)\b|password expired",
    Refusal.RESTRICTED: r"\bdata 53[01]\b",
    Refusal.NEEDS_TLS: r"^(strongerAuthRequired|confidentialityRequired)\b|minimum ssf not met",
}


def refusal_of(description: str, message: str) -> Refusal | None:
    """Classify a result by ldap3's name for its code, and the server's diagnostic message."""
    text = f"{description} {message}"
    return next((refusal for refusal, pattern in _PATTERNS.items() if re.search(pattern, text, re.IGNORECASE)), None)
