"""The result of checking one advisory, or one item of the OpenStack Security Guide."""

from typing import NamedTuple

from moorage.openstack.audit.findings import Finding, Result


class CheckVerdict(NamedTuple):
    result: Result
    reason: str
    findings: tuple[Finding, ...] = ()
    needs: str = ""
    """The command's option that would decide the check."""


def affected(*findings: Finding) -> CheckVerdict:
    return CheckVerdict(Result.AFFECTED, f"see {findings[0].id}", findings)


def not_affected(reason: str) -> CheckVerdict:
    return CheckVerdict(Result.NOT_AFFECTED, reason)


def cannot_tell(reason: str, *findings: Finding, needs: str = "") -> CheckVerdict:
    return CheckVerdict(Result.CANNOT_TELL, reason, findings, needs)
