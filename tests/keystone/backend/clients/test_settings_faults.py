"""The probe finds settings with which Keystone would misread a real slapd."""

import pytest
from tests.keystone.backend.manifests import with_field
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, corp

from moorage.keystone.backend.clients.ldap.probe import probe
from moorage.keystone.backend.clients.ldap.result import Impact
from moorage.keystone.backend.clients.ldap.target import target_of
from moorage.keystone.backend_settings.ldap.disabled_accounts import ACCOUNT_CONTROL, ACCOUNT_LOCK
from moorage.keystone.backend_settings.ldap.variant import BindCredentials
from moorage.keystone.types.backend import KIND

pytestmark = pytest.mark.e2e
FLAGS = [ACCOUNT_CONTROL, ACCOUNT_LOCK]


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    """A directory with a group, a referral below its root, and a unit of users for each disabled flag."""
    folder = tmp_path_factory.mktemp("slapd")
    with corp(folder) as directory:
        directory.stop()
        conf = folder / "slapd.conf"
        schema = [
            f"attributetype ( 1.3.6.1.4.1.32473.{number} NAME '{flag.attribute}' SYNTAX 1.3.6.1.4.1.1466.115.121.1.15 )"
            for number, flag in enumerate(FLAGS)
        ]
        conf.write_text("\n".join([*schema, conf.read_text()]))
        directory.start()

        with directory.connection() as connection:
            connection.add(f"ou=groups,{CORP}", "organizationalUnit")
            connection.add(f"cn=staff,ou=groups,{CORP}", "groupOfNames", {"member": f"uid=u0,ou=people,{CORP}"})
            connection.add(f"ou=away,{CORP}", ["referral", "extensibleObject"], {"ref": "ldap://127.0.0.1:1/ou=away"})
            for flag in FLAGS:
                unit = f"ou={flag.attribute},{CORP}"
                person = {"cn": "x", "sn": "x", flag.attribute: "2"}
                connection.add(unit, "organizationalUnit")
                connection.add(f"uid=(*),{unit}", ["inetOrgPerson", "extensibleObject"], person)

        yield directory


def probed(served, users=None, groups=None, **extra):
    obj = with_field("ldap.users", {"treeDN": f"ou=people,{CORP}", "nameAttribute": "uid"} | (users or {}))
    obj["spec"]["ldap"]["url"] = served.url
    obj["spec"]["ldap"]["groups"] = {"treeDN": f"ou=groups,{CORP}", "nameAttribute": "cn"} | (groups or {})
    return probe(target_of(KIND.parse(obj).spec.ldap, extra, BindCredentials(CORP_READER, CORP_PASSWORD), None))


def test_right_settings_have_no_fault(served):
    assert probed(served).reason == "DirectoryAnswers"


def test_wrong_member_attribute(served):
    found = probed(served, groups={"memberAttribute": "uniqueMember"})

    assert (found.reason, found.impact, found.user) == ("MemberAttributeMissing", Impact.NO_GROUPS, "u0")


def test_nesting_without_the_matching_rule(served):
    assert probed(served, group_ad_nesting="true").reason == "NestingNotSupported"


@pytest.mark.parametrize("kind", ["users", "groups"])
def test_referrals_beside_the_entries(served, kind):
    trees = {"users": {"filter": "(uid=u*)"}}
    trees[kind] = trees.get(kind, {}) | {"treeDN": CORP}

    found = probed(served, **trees, query_scope="sub")
    assert found.reason == "ReferralsFollowed"
    assert "chase_referrals" in found.message

    assert probed(served, **trees, query_scope="sub", chase_referrals="false").reason == "DirectoryAnswers"


@pytest.mark.parametrize("flag", FLAGS, ids=lambda flag: flag.attribute)
def test_ignored_disabled_flag(served, flag):
    users = {"treeDN": f"ou={flag.attribute},{CORP}"}

    found = probed(served, users)
    assert (found.status, found.reason, found.impact) == ("False", "DisabledFlagIgnored", Impact.NONE)
    assert flag.attribute in found.message
    assert probed(served, users, **flag.options, user_attribute_ignore="enabled").reason == "DisabledFlagIgnored"

    assert probed(served, users, **flag.options).reason == "DirectoryAnswers"
    assert probed(served, users | {"filter": f"(|(cn=x)(!({flag.attribute}=2)))"}).reason == "DirectoryAnswers"
