"""What becomes of an LDAP edit, given the results of the operator's probes and of the Job."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest
from tests.keystone.backend.probe_targets import DUMMY_TARGET

from moorage.core.gate import Decision, decide
from moorage.core.secret import SecretText
from moorage.keystone.backend.clients.ldap.probe import PENDING
from moorage.keystone.backend.clients.ldap.result import Impact, ProbeResult
from moorage.keystone.backend.clients.ldap.target import Tree
from moorage.keystone.backend.rollout.ldap_comparison import Evidence, JobEvidence, LdapEdit, Probed
from moorage.keystone.backend.rollout.ldap_trial import TrialReport
from moorage.openstack.trial.results import Outcome

ROLL_OUT, WAIT, HOLD = Decision.ROLL_OUT, Decision.WAIT, Decision.HOLD
URL, STANDBY = "ldap://x", "ldap://standby"
GROUPS = Tree("groups", "ou=groups", "(cn=*)", "cn")
SERVED = replace(DUMMY_TARGET, groups=GROUPS)


def edit(served=SERVED, *, is_external=False, **changes):
    return LdapEdit(served, replace(served, **changes), URL, is_external)


FILTER = edit(query="(b=*)")
PASSWORD = edit(password=SecretText("new"))
ADDS_STANDBY = edit(urls=(URL, STANDBY))
ADDS_GROUPS = edit(DUMMY_TARGET, groups=GROUPS)

WORKS = ProbeResult("True", "DirectoryAnswers", "")
NO_USERS = ProbeResult("True", "DirectoryAnswers", "", Impact.NO_USERS)
NO_MEMBERS = ProbeResult("True", "DirectoryAnswers", "", Impact.NO_GROUPS)
NO_GROUP_TREE = ProbeResult("False", "BaseDNNotFound", "", Impact.NO_GROUPS)
REFERRALS = ProbeResult("False", "ReferralsFollowed", "", Impact.NO_GROUPS)
REFUSED = ProbeResult("False", "BindFailed", "", Impact.REJECTED)
BAD_CERTIFICATE = ProbeResult("False", "TLSFailed", "", Impact.REJECTED)
DOWN = ProbeResult("False", "AddressUnreachable", "")
SLOW_SEARCH = ProbeResult("False", "SearchFailed", "")
NOT_POSSIBLE = ProbeResult("Unknown", "ProbeNotPossible", "")
SILENT_STANDBY = replace(WORKS, silent=(STANDBY,))


def probed(latest):
    if isinstance(latest, Probed):
        return latest
    return Probed(latest, latest if latest.impact else None)


def decision(found, was_rejected=False):
    return decide(found.in_effect, found.declared, was_rejected=was_rejected, is_rotation=found.is_rotation)


BY_PROBES = {
    "an edit that works": (FILTER, WORKS, PENDING, ROLL_OUT),
    "a probe that has not finished": (FILTER, PENDING, PENDING, WAIT),
    "a probe that is not possible": (FILTER, NOT_POSSIBLE, PENDING, ROLL_OUT),
    "a filter that finds nobody": (FILTER, NO_USERS, WORKS, HOLD),
    "a fault, until the served settings are probed": (FILTER, NO_USERS, PENDING, WAIT),
    "a fault, while the served settings must not be probed": (FILTER, NO_USERS, None, HOLD),
    "a fault, while the served address is down": (FILTER, NO_USERS, DOWN, HOLD),
    "a fault that is worse than the served one": (FILTER, NO_USERS, NO_MEMBERS, HOLD),
    "a fault that the served settings have too": (FILTER, NO_USERS, NO_USERS, ROLL_OUT),
    "a fault that is milder than the served one": (FILTER, NO_MEMBERS, NO_USERS, ROLL_OUT),
    "a fault of settings that the edit leaves alone": (edit(), NO_USERS, WORKS, ROLL_OUT),
    "a rejection, followed by an outage": (FILTER, Probed(DOWN, NO_USERS), DOWN, HOLD),
    # Groups
    "a first group tree, which is still empty": (ADDS_GROUPS, NO_MEMBERS, WORKS, ROLL_OUT),
    "a first group tree that does not exist": (ADDS_GROUPS, NO_GROUP_TREE, WORKS, HOLD),
    "a first group tree that fails logins": (ADDS_GROUPS, REFERRALS, WORKS, HOLD),
    "a first group tree, and no users": (ADDS_GROUPS, NO_USERS, WORKS, HOLD),
    "groups that lose their members": (FILTER, NO_MEMBERS, WORKS, HOLD),
    # Outages
    "an outage during an edit of the filter": (FILTER, DOWN, WORKS, ROLL_OUT),
    "a search that the edit makes time out": (FILTER, SLOW_SEARCH, WORKS, HOLD),
    "a new address that is down": (edit(urls=("ldap://y",)), DOWN, WORKS, HOLD),
    "StartTLS that does not connect": (edit(start_tls=True), DOWN, WORKS, HOLD),
    "a new CA that does not connect": (edit(ca=b"other"), DOWN, WORKS, HOLD),
    "a verification that does not connect": (edit(verify=False), DOWN, WORKS, HOLD),
    "a new address, while both are down": (edit(urls=("ldap://y",)), DOWN, DOWN, ROLL_OUT),
    "a new address, while the old one must not be probed": (edit(urls=("ldap://y",)), DOWN, None, ROLL_OUT),
    # Silent servers block the logins of every domain.
    "a silent standby": (ADDS_STANDBY, SILENT_STANDBY, WORKS, HOLD),
    "a silent standby, while the directory is down": (ADDS_STANDBY, SILENT_STANDBY, DOWN, HOLD),
    "a silent standby, after a rejection": (ADDS_STANDBY, Probed(SILENT_STANDBY, NO_USERS), NO_USERS, HOLD),
    "a silent server that is served already": (FILTER, replace(WORKS, silent=(URL,)), PENDING, ROLL_OUT),
    # The operator cannot see which CAs the hosts of an ExternalKeystone trust.
    "a certificate that fails both": (PASSWORD, BAD_CERTIFICATE, BAD_CERTIFICATE, ROLL_OUT),
    "a certificate that fails both, externally": (edit(is_external=True, ca=b"x"), REFUSED, BAD_CERTIFICATE, HOLD),
    "a fault of both, externally": (edit(is_external=True, query="(b=*)"), NO_USERS, NO_USERS, ROLL_OUT),
}


@pytest.mark.parametrize(("change", "declared", "served", "expected"), BY_PROBES.values(), ids=BY_PROBES)
def test_decision_by_probes(change, declared, served, expected):
    assert decision(change.by_probes(probed(declared), served)) is expected


ROTATIONS = {
    "a new password, while both are refused": (PASSWORD, REFUSED, REFUSED, ROLL_OUT),
    "a new account, while both are refused": (edit(user="cn=new"), REFUSED, REFUSED, ROLL_OUT),
    "the same login, which is refused": (FILTER, REFUSED, REFUSED, HOLD),
    "a new password, while the served one works": (PASSWORD, REFUSED, WORKS, HOLD),
    "a new password, while the served one must not be probed": (PASSWORD, REFUSED, None, HOLD),
    "a new password with another fault": (PASSWORD, NO_USERS, REFUSED, HOLD),
}


@pytest.mark.parametrize(("change", "declared", "served", "expected"), ROTATIONS.values(), ids=ROTATIONS)
def test_only_a_rotation_overrides_a_rejection(change, declared, served, expected):
    assert decision(change.by_probes(probed(declared), served), was_rejected=True) is expected


@pytest.mark.parametrize(
    ("change", "declared", "expected"),
    [
        (FILTER, WORKS, True),
        (FILTER, NO_USERS, True),
        (FILTER, DOWN, True),
        (PASSWORD, REFUSED, False),
        (PASSWORD, Probed(DOWN, REFUSED), False),
        (ADDS_STANDBY, SILENT_STANDBY, False),
    ],
)
def test_job_runs_unless_it_would_repeat_a_refused_bind_or_miss_a_standby(change, declared, expected):
    assert change.needs_job(probed(declared)) is expected


def report(declared, served):
    at = datetime.now(UTC)
    return TrialReport(declared=Outcome[declared], in_effect=Outcome[served], message="by the Job", at=at, trigger="")


JOB = "the Job's own message"
BY_JOB = {
    "a running Job": (WORKS, WORKS, None, WAIT, None),
    "a running Job, after a failed probe": (NO_USERS, WORKS, None, WAIT, NO_USERS),
    "both pass": (WORKS, WORKS, report("PASSED", "PASSED"), ROLL_OUT, None),
    "the driver finds users whom the probe misses": (NO_USERS, WORKS, report("PASSED", "PASSED"), ROLL_OUT, None),
    "the driver follows the referrals": (REFERRALS, WORKS, report("PASSED", "PASSED"), ROLL_OUT, None),
    "the Job cannot see groups that lose members": (NO_MEMBERS, WORKS, report("PASSED", "PASSED"), HOLD, NO_MEMBERS),
    "the Job passes before the probe ends": (PENDING, PENDING, report("PASSED", "PASSED"), WAIT, PENDING),
    "only the driver fails": (WORKS, WORKS, report("FAILED", "PASSED"), HOLD, JOB),
    "the driver fails, and the served groups are empty": (WORKS, WORKS, report("FAILED", "INCOMPLETE"), HOLD, JOB),
    "the driver fails with both settings": (WORKS, WORKS, report("FAILED", "FAILED"), ROLL_OUT, JOB),
    "the probe explains the driver's failure": (NO_USERS, WORKS, report("FAILED", "PASSED"), HOLD, NO_USERS),
    "the probe's timeout explains nothing": (SLOW_SEARCH, WORKS, report("FAILED", "PASSED"), HOLD, JOB),
    "neither gets a response": (SLOW_SEARCH, WORKS, report("UNREACHABLE", "PASSED"), HOLD, SLOW_SEARCH),
    "only the pod gets no response": (WORKS, WORKS, report("UNREACHABLE", "PASSED"), HOLD, JOB),
    "both fail, and the edit is worse": (NO_USERS, NO_MEMBERS, report("FAILED", "FAILED"), HOLD, NO_USERS),
    "both fail alike": (NO_USERS, NO_USERS, report("FAILED", "FAILED"), ROLL_OUT, NO_USERS),
    "only the probe fails the served settings": (NO_USERS, NO_USERS, report("FAILED", "PASSED"), HOLD, NO_USERS),
}


@pytest.mark.parametrize(("declared", "served", "job", "expected", "cause"), BY_JOB.values(), ids=BY_JOB)
def test_decision_by_job(declared, served, job, expected, cause):
    found = FILTER.by_job(job, FILTER.by_probes(probed(declared), served))

    assert (decision(found), found.cause) == (expected, job.cause if cause is JOB else cause)


@pytest.mark.parametrize(
    ("change", "job", "expected"),
    [
        (PASSWORD, report("CREDENTIAL_REFUSED", "CREDENTIAL_REFUSED"), ROLL_OUT),
        (PASSWORD, report("CREDENTIAL_REFUSED", "PASSED"), HOLD),
        (PASSWORD, report("CREDENTIAL_REFUSED", "UNREACHABLE"), HOLD),
        (PASSWORD, report("FAILED", "CREDENTIAL_REFUSED"), HOLD),
        (PASSWORD, report("FAILED", "FAILED"), HOLD),
        (FILTER, report("CREDENTIAL_REFUSED", "CREDENTIAL_REFUSED"), HOLD),
    ],
)
def test_only_a_rotation_overrides_a_rejection_by_the_job(change, job, expected):
    found = change.by_job(job, change.by_probes(probed(NOT_POSSIBLE), None))

    assert decision(found, was_rejected=True) is expected


JUDGED = {
    "an edit that needs no Job": (WORKS, WORKS, None, False, ROLL_OUT, WORKS),
    "a Job that has not finished": (WORKS, WORKS, JobEvidence(None, None), False, WAIT, None),
    "a Job whose credentials were refused before": (WORKS, WORKS, JobEvidence(None, REFUSED), False, HOLD, REFUSED),
    "an outage": (DOWN, DOWN, None, False, ROLL_OUT, DOWN),
    "an outage, if the edit must pass": (DOWN, DOWN, None, True, HOLD, DOWN),
    "a fault of both settings, if the edit must pass": (NO_USERS, NO_USERS, None, True, HOLD, NO_USERS),
    "an edit that must pass, and does": (WORKS, WORKS, None, True, ROLL_OUT, WORKS),
}


@pytest.mark.parametrize(("declared", "in_effect", "job", "must_pass", "want", "cause"), JUDGED.values(), ids=JUDGED)
def test_judgment_of_all_evidence(declared, in_effect, job, must_pass, want, cause):
    evidence = Evidence(probed(declared), in_effect, False, job)

    assert FILTER.judge(evidence, must_pass=must_pass) == (want, cause)
