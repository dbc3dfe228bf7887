"""The probe on Samba's Active Directory and 389 Directory Server."""

from dataclasses import replace

import pytest
from tests.keystone.backend.manifests import with_field
from tests.real.corporate import PASSWORD
from tests.real.dirsrv import Dirsrv, dirsrv
from tests.real.samba import samba

from moorage.apiserver.patch import merge_patch
from moorage.core.secret import SecretText
from moorage.keystone.backend.clients.ldap.probe import probe
from moorage.keystone.backend.clients.ldap.target import target_of
from moorage.keystone.backend_settings.ldap.variant import BindCredentials
from moorage.keystone.types.backend import KIND

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance]


@pytest.fixture(scope="module", params=[samba, dirsrv], ids=["samba", "389"])
def directory(request, tmp_path_factory):
    with request.param(tmp_path_factory.mktemp("directory")) as running:
        yield running


def target(directory, **patch):
    obj = with_field("extraOptions", {})
    obj["spec"] |= merge_patch(directory.backend_spec(), patch)
    spec = KIND.parse(obj).spec

    bind = BindCredentials(directory.bind_dn, directory.bind_password)
    return target_of(spec.ldap, spec.extra_options, bind, directory.authority.pem)


def test_right_settings_have_no_fault(directory):
    assert probe(target(directory)).reason == "DirectoryAnswers"


def test_ignored_disabled_flag(directory):
    unset = {name: None for name in directory.backend_spec()["extraOptions"] if name.startswith("user_enabled")}

    assert probe(target(directory, extraOptions=unset)).reason == "DisabledFlagIgnored"


def test_wrong_member_attribute(directory):
    wrong = target(directory, ldap={"groups": {"memberAttribute": "uniqueMember"}})

    assert probe(wrong).reason == "MemberAttributeMissing"


def test_only_active_directory_resolves_nesting(directory):
    found = probe(target(directory, extraOptions={"group_ad_nesting": "true"}))

    assert found.reason == ("NestingNotSupported" if isinstance(directory, Dirsrv) else "DirectoryAnswers")


@pytest.mark.parametrize("kind", ["users", "groups"])
def test_only_active_directory_adds_referrals_at_its_root(directory, kind):
    at_root = target(directory, ldap={kind: {"treeDN": directory.base_dn}}, extraOptions={"chase_referrals": None})

    assert probe(at_root).reason == ("DirectoryAnswers" if isinstance(directory, Dirsrv) else "ReferralsFollowed")
    assert probe(replace(at_root, chase_referrals=False)).reason == "DirectoryAnswers"


@pytest.mark.parametrize(
    ("account", "password", "cause"),
    [
        ("plain", "never-valid", "the name or the password"),
        ("locked", PASSWORD, "is locked"),
        ("disabled", PASSWORD, "is disabled"),
        ("expired", PASSWORD, "has expired"),
    ],
)
def test_refused_bind_names_its_cause(directory, account, password, cause):
    found = probe(replace(target(directory), user=directory.user_dn(account), password=SecretText(password)))

    assert found.bind_refused
    assert cause in found.message
    assert found.account_locked == (account == "locked")


def test_only_active_directory_needs_tls(directory):
    found = probe(target(directory, ldap={"url": directory.url}))

    assert ("needs TLS" in found.message) != isinstance(directory, Dirsrv)
