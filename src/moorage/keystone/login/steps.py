"""The steps of a login and their outcomes.

Names, statuses and reasons appear in the JSON output, so they are stable.
"""

from dataclasses import dataclass
from enum import StrEnum


class Status(StrEnum):
    PASSED = "passed"
    WARNING = "warning"
    """Something is wrong, but it need not stop a login."""
    UNKNOWN = "unknown"
    FAILED = "failed"


class Reason(StrEnum):
    BACKEND_NOT_READY = "BackendNotReady"
    BACKEND_FAILING = "BackendFailing"
    ID_CHANGE_FORCED = "IDChangeForced"
    MANIFEST_DIFFERS = "ManifestDiffers"
    DIRECTORY_NOT_READ = "DirectoryNotRead"
    BIND_REFUSED = "BindRefused"
    USER_NOT_FOUND = "UserNotFound"
    WRONG_LOGIN_NAME = "WrongLoginName"
    OUTSIDE_USER_TREE = "OutsideUserTree"
    OUTSIDE_QUERY_SCOPE = "OutsideQueryScope"
    AMBIGUOUS_NAME = "AmbiguousName"
    OUTSIDE_FILTER = "OutsideFilter"
    ACCOUNT_DISABLED = "AccountDisabled"
    ACCOUNT_LOCKED = "AccountLocked"
    LOCKOUT_POSSIBLE = "LockoutPossible"
    ACCOUNT_EXPIRED = "AccountExpired"
    PASSWORD_EXPIRED = "PasswordExpired"  # noqa: S105  not a password
    PASSWORD_MUST_CHANGE = "PasswordMustChange"  # noqa: S105  not a password
    ATTRIBUTE_UNREADABLE = "AttributeUnreadable"
    KEYSTONE_NOT_ASKED = "KeystoneNotAsked"
    KEYSTONE_LOOKUP_FAILED = "KeystoneLookupFailed"
    DOMAIN_NOT_FOUND = "DomainNotFound"
    DOMAIN_DISABLED = "DomainDisabled"
    UNKNOWN_TO_KEYSTONE = "UnknownToKeystone"
    DISABLED_IN_KEYSTONE = "DisabledInKeystone"
    NO_GROUP = "NoGroup"
    NESTED_GROUP_NOT_RESOLVED = "NestedGroupNotResolved"
    PROJECT_NOT_FOUND = "ProjectNotFound"
    PROJECT_DISABLED = "ProjectDisabled"
    NO_ROLE = "NoRole"
    PROVIDER_DISABLED = "IdentityProviderDisabled"
    NO_CLAIMS = "NoClaims"
    TOKEN_REFUSED = "TokenRefused"  # noqa: S105  not a token
    OTHER_PROVIDER = "OtherProvider"
    OTHER_USER = "OtherUser"
    CLAIM_MISSING = "ClaimMissing"
    NO_RULE_MATCHES = "NoRuleMatches"
    MAPPING_FAILS = "MappingFails"
    FORMER_GROUP = "FormerGroup"
    MULTI_FACTOR_RULE = "MultiFactorRule"
    GROUP_NOT_FOUND = "GroupNotFound"


@dataclass(frozen=True, slots=True)
class Step:
    """Only a step that passed has no reason."""

    name: str
    status: Status
    message: str
    reason: Reason | None = None
    fix: str = ""


def passed(name: str, message: str) -> Step:
    return Step(name, Status.PASSED, message)


def warning(name: str, reason: Reason, message: str, fix: str) -> Step:
    return Step(name, Status.WARNING, message, reason, fix)


def unknown(name: str, reason: Reason, message: str, fix: str) -> Step:
    return Step(name, Status.UNKNOWN, message, reason, fix)


def failed(name: str, reason: Reason, message: str, fix: str) -> Step:
    return Step(name, Status.FAILED, message, reason, fix)


@dataclass(frozen=True, slots=True)
class Explanation:
    """The steps up to the first one that fails.

    Args:
        application_credentials_stop: whether a disabled or expired account has lost these too. Otherwise None.
    """

    steps: tuple[Step, ...]
    application_credentials_stop: bool | None = None

    @property
    def cause(self) -> Step | None:
        """The failing step, or else the first that could not be checked."""
        by_status = {step.status: step for step in reversed(self.steps)}
        return by_status.get(Status.FAILED) or by_status.get(Status.UNKNOWN)

    @property
    def status(self) -> Status:
        return self.cause.status if self.cause else Status.PASSED
