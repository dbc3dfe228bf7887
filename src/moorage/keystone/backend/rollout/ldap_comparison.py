"""Judge an LDAP edit by its tests, through `core.gate`. The probe goes first, and a Job may overrule it."""

from dataclasses import dataclass
from typing import NamedTuple

from moorage.core.gate import Decision, decide
from moorage.core.health import Result
from moorage.keystone.backend.clients.ldap.probe import PENDING
from moorage.keystone.backend.clients.ldap.result import Impact, ProbeResult
from moorage.keystone.backend.clients.ldap.target import Target, adds_any
from moorage.openstack.trial.results import Outcome

from .ldap_trial import TrialReport


class Probed(NamedTuple):
    """The latest probe of the declared settings, and the directory's last rejection, which outlasts an outage."""

    latest: ProbeResult
    rejection: ProbeResult | None


class JobEvidence(NamedTuple):
    """The Job's report once it has one, and an earlier refusal of its credentials, which keeps it from running."""

    report: TrialReport | None
    refusal: ProbeResult | None


class Evidence(NamedTuple):
    """The tests of an edit. `in_effect` is None if that address must not be probed, and `job` if none is needed."""

    declared: Probed
    in_effect: ProbeResult | None
    was_rejected: bool
    job: JobEvidence | None = None


class Comparison(NamedTuple):
    """The gate's inputs, and the fault of the declared settings."""

    in_effect: Result
    declared: Result
    cause: ProbeResult | None = None
    is_rotation: bool = False


@dataclass(frozen=True, slots=True)
class LdapEdit:
    """The settings in effect of a directory, and the declared ones that are to replace them."""

    in_effect: Target
    declared: Target
    url_in_effect: str
    is_external: bool

    def judge(self, evidence: Evidence, *, must_pass: bool) -> tuple[Decision, ProbeResult | None]:
        """Return the decision, and the fault of the declared settings. With `must_pass`, no outage excuses them."""
        found = self.by_probes(evidence.declared, evidence.in_effect)
        if evidence.job and evidence.job.refusal:
            found = Comparison(Result.UNTESTABLE, Result.FAILED, evidence.job.refusal)
        elif evidence.job:
            found = self.by_job(evidence.job.report, found)

        if must_pass and found.declared in (Result.FAILED, Result.UNTESTABLE):
            found = Comparison(Result.PASSED, Result.FAILED, found.cause)

        was_rejected = evidence.was_rejected
        decision = decide(found.in_effect, found.declared, was_rejected=was_rejected, is_rotation=found.is_rotation)
        return decision, found.cause

    def by_probes(self, declared: Probed, in_effect: ProbeResult | None) -> Comparison:
        """Compare the declared settings and those in effect by the operator's own probes.

        `in_effect` is None if the operator must not probe that address.
        """
        cause = self._cause(declared)
        are_both_refused = cause.bind_refused and in_effect is not None and in_effect.bind_refused
        is_rotation = self._has_new_login and are_both_refused
        return Comparison(self._result_in_effect(in_effect, cause), self.declared_result(declared), cause, is_rotation)

    def needs_job(self, declared: Probed) -> bool:
        """Whether the edit should also be tested by a Job.

        A Job would repeat a refused bind, and would never get to a silent standby.
        """
        return not self._cause(declared).bind_refused and not self._adds_silent_server(declared.latest)

    def by_job(self, report: TrialReport | None, by_probes: Comparison) -> Comparison:
        """Compare the declared settings and those in effect by the Job's report and the result of the probes.

        Keystone's driver outranks the operator's probe, whose messages are more precise where both find a fault.
        """
        if report is None:
            cause = None if by_probes.declared is Result.PASSED else by_probes.cause
            return Comparison(Result.PENDING, Result.PENDING, cause)

        fault = by_probes.cause if by_probes.declared is Result.FAILED else None
        if report.passed:
            if by_probes.declared is Result.PENDING or (fault and _is_unseen_by_job(fault)):
                return by_probes
            return Comparison(Result.PASSED, Result.PASSED)

        is_unreachable = report.declared is Outcome.UNREACHABLE
        cause = fault if fault and (fault.impact or is_unreachable) else report.cause
        if report.in_effect in (Outcome.PASSED, Outcome.INCOMPLETE):
            return Comparison(Result.PASSED, Result.FAILED, cause)
        if cause.impact:
            return by_probes  # only the probe can tell which settings are more broken

        are_both_refused = report.declared is report.in_effect is Outcome.CREDENTIAL_REFUSED
        return Comparison(Result.FAILED, Result.FAILED, cause, self._has_new_login and are_both_refused)

    def declared_result(self, declared: Probed) -> Result:
        """Judge the declared settings by their probe.

        A fault counts only if the edit can have caused it, so that it delays no other edit.
        """
        latest, rejection = declared
        if self._adds_silent_server(latest):
            return Result.FAILED

        if rejection is not None:
            adds_empty_tree = self.in_effect.groups is None and _only_lacks_members(rejection)
            return Result.PASSED if adds_empty_tree or self.in_effect == self.declared else Result.FAILED

        if latest.responds:
            return Result.PASSED
        if latest == PENDING:
            return Result.PENDING

        is_outage = latest.is_not_connected and _connection_of(self.in_effect) == _connection_of(self.declared)
        return Result.FAILED if latest.is_inconclusive and not is_outage else Result.UNTESTABLE

    def _result_in_effect(self, in_effect: ProbeResult | None, cause: ProbeResult) -> Result:
        """Judge the settings in effect by their probe.

        They fail only if they are at least as broken as the declared ones, whose fault is `cause`.
        """
        if self._adds_silent_server(cause):
            return Result.PASSED  # a silent server would also block the logins of other domains
        if in_effect == PENDING:
            return Result.PENDING
        if not cause.impact:
            return Result.PASSED if in_effect is not None and in_effect.responds else Result.UNREACHABLE

        # The operator cannot see which CAs the hosts of an ExternalKeystone trust.
        if in_effect is None or (in_effect.reason == "TLSFailed" and self.is_external):
            return Result.UNTESTABLE
        return Result.PASSED if in_effect.impact < cause.impact else Result.FAILED

    def _cause(self, declared: Probed) -> ProbeResult:
        if self._adds_silent_server(declared.latest):
            return declared.latest
        return declared.rejection or declared.latest

    def _adds_silent_server(self, probed: ProbeResult) -> bool:
        return adds_any(probed.silent, self.url_in_effect)

    @property
    def _has_new_login(self) -> bool:
        return (self.in_effect.user, self.in_effect.password) != (self.declared.user, self.declared.password)


def _is_unseen_by_job(fault: ProbeResult) -> bool:
    """Whether the probe found a fault that the Job cannot detect.

    The Job sees neither undeclared groups, nor that the enabled users are the wrong ones.
    """
    return fault.impact is Impact.NO_GROUPS and fault.reason != "ReferralsFollowed"


def _only_lacks_members(rejection: ProbeResult) -> bool:
    return rejection.impact is Impact.NO_GROUPS and rejection.responds and not rejection.may_fail_logins


def _connection_of(target: Target) -> tuple[object, ...]:
    return target.urls, target.start_tls, target.verify, target.ca
