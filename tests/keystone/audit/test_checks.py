"""The checks, on snapshots."""

from pathlib import Path

import pytest
from tests.fakes.keystone.permissive import DEFAULT, rule

from moorage.cli.keystone.audit import command
from moorage.keystone.audit.checks import find_faults
from moorage.keystone.audit.findings import KINDS
from moorage.keystone.audit.snapshot import Collection, FederatedUser, GroupRef, Snapshot
from moorage.openstack.audit.findings import SEVERITIES

ACTIVE_DIRECTORY = {"user_enabled_attribute": "userAccountControl", "user_enabled_mask": 2, "user_enabled_default": 512}
ADMIN = [{"name": "{0}", "roles": [{"name": "Admin"}]}]


def ids(**state):
    snapshot = Snapshot("", domains=Collection({"default": DEFAULT, "c": {"id": "c", "name": "corp"}}, True), **state)
    return [finding.id for finding in find_faults(snapshot)]


def local_user(domain, **fields):
    return {"user": {"type": "local", "domain": domain, **(fields or {"name": "{0}"})}}


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        (rule("OIDC-sub"), None),
        (rule("OIDC-preferred_username"), "rule-identifies-by-name"),
        (rule("OIDC-sub", "OIDC-email", user={"id": "{1}", "name": "{0}"}), "rule-identifies-by-name"),
        (rule("OIDC-sub", "OIDC-email", user={"id": "{0}", "name": "{1}"}), None),
        (rule("MELLON_uid"), "rule-identifies-by-name"),
        (rule("MELLON_objectGUID"), None),
        (rule("eppn"), "rule-identifies-by-name"),
        (rule("OIDC-email", **local_user({"name": "corp"})), None),
        (rule("REMOTE_USER"), None),
        (rule("OIDC-sub", groups="{0}"), "rule-incomplete"),
        (rule("OIDC-sub", groups="{0}", domain=DEFAULT), "rule-claim-unrestricted"),
        (rule("HTTP_OIDC_SUB"), "rule-trusts-headers"),
        (rule("HTTP_OIDC_SUB", {"type": "REMOTE_ADDR", "any_one_of": ["10.0.0.1"]}), "rule-trusts-headers"),
        (rule("OIDC-sub", **local_user({"name": "Default"})), "rule-names-any-user"),
        (rule("OIDC-sub", **local_user({"id": "default"})), "rule-names-any-user"),
        (rule("OIDC-sub", "OIDC-org", **local_user({"name": "{1}"})), "rule-names-any-user"),
        (rule("OIDC-sub", **local_user({"name": "corp"}, id="{0}")), "rule-names-any-user"),
        (rule({"type": "OIDC-sub", "whitelist": [".*"], "regex": True}, **local_user(DEFAULT)), "rule-names-any-user"),
        (rule("OIDC-sub", **local_user({"name": "corp"})), None),
        (rule("OIDC-sub", **local_user(DEFAULT, name="sso-{0}")), None),
        (rule("OIDC-sub", {"type": "OIDC-sub", "any_one_of": ["amy"]}, **local_user(DEFAULT)), None),
        (rule("OIDC-sub", user={"name": "{1}"}), "rule-placeholder-without-value"),
        (rule({"type": "OIDC-sub", "any_one_of": ["a"]}), "rule-placeholder-without-value"),
        (rule("OIDC-sub", user={"name": "{name}"}), "rule-placeholder-without-value"),
        (rule("OIDC-sub", user={"name": "{} {{1}}\t"}), None),
        (rule({"type": "OIDC-sub", "whitelist": ["("], "regex": True}), "rule-regex-invalid"),
        (rule({"type": "OIDC-sub", "whitelist": ["("]}), None),
        (rule({"type": "OIDC-sub", "whitelist": ["^(a+)+$"], "regex": True}), "rule-regex-exponential"),
        (rule("OIDC-sub", groups="{0}", domain={"name": "gone"}), "rule-domain-missing"),
        (rule("OIDC-sub", groups="{0}", domain={"name": "CORP"}), None),
    ],
)
def test_rule_is_judged(given, expected):
    assert ids(mappings=Collection({"m": {"rules": [given]}})) == ([expected] if expected else [])


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({"page_size": 10.0, "use_pool": True, "pool_size": None, "user_attribute_ignore": ["a"]}, None),
        ({"page_size": "many"}, "domain-config-unreadable"),
        ({"use_pool": [True]}, "domain-config-unreadable"),
        ({"url": "ldaps://a,ldap://b"}, "ldap-without-tls"),
        ({"url": "ldap://a", "use_tls": True}, None),
        ({"tls_cacertfile": None}, "ldap-tls-unusable"),
        ({"tls_cacertfile": None, "url": "ldap://a", "use_tls": True}, "ldap-tls-unusable"),
        ({"use_tls": True}, "ldap-tls-unusable"),
        (ACTIVE_DIRECTORY, None),
        (ACTIVE_DIRECTORY | {"user_enabled_mask": None}, "ldap-enabled-flag-wrong"),
        (ACTIVE_DIRECTORY | {"user_attribute_ignore": ["enabled"]}, "ldap-enabled-flag-wrong"),
        (ACTIVE_DIRECTORY | {"user_enabled_default": None}, "ldap-setting-suspect"),
        ({"user_enabled_attribute": "nsAccountLock"}, "ldap-enabled-flag-wrong"),
        ({"user_attribute_ignore": "enabled"}, "ldap-setting-suspect"),
        ({"user_enabled_mask": 0, "user_pass_attribute": ""}, None),
        ({"user_filter": "cn=a"}, "ldap-setting-suspect"),
        ({"tls_req_cert": "allow"}, "ldap-certificate-unverified"),
        ({"user_filter": "(cn=%s)"}, "ldap-password-in-value"),
        ({"user_filter": "(cn=%99999999999s)"}, "ldap-password-in-value"),
        ({"user_filter": "(cn=%%s)", "user": "%(password)s", "suffix": "5%"}, None),
        ({"user_filter": "(cn=$x)"}, "ldap-reference-unresolved"),
        ({"user_filter": "(cn=$$x$)", "user_tree_dn": "${ldap.suffix}"}, None),
    ],
)
def test_directory_is_judged(options, expected):
    working = {"url": "ldaps://ldap.example.org", "tls_cacertfile": "/ca.pem"}
    config = {"identity": {"driver": "ldap"}, "ldap": working | options}
    assert ids(configs={"c": config}) == ([expected] if expected else [])


def federation(given, *, mapping="m", enabled=True):
    return {
        "mappings": Collection({"m": {"rules": [given]}}),
        "providers": Collection({"p": {"id": "p", "enabled": enabled, "remote_ids": ["p"], "domain_id": "c"}}, True),
        "protocols": {"p": Collection({"openid": {"id": "openid", "mapping_id": mapping}}, True)},
    }


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        (rule("OIDC-sub", projects=ADMIN), "rule-grants-admin"),
        (rule("OIDC-sub", {"type": "OIDC-iss", "any_one_of": ["p"]}, projects=ADMIN), "rule-grants-admin"),
        (rule("OIDC-sub", {"type": "OIDC-g", "not_any_of": ["guest"]}, projects=ADMIN), "rule-grants-admin"),
        (rule("OIDC-sub", {"type": "OIDC-g", "whitelist": ["ops"]}, projects=ADMIN), "rule-grants-admin"),
        (rule("OIDC-sub", {"type": "g", "any_one_of": [".*"], "regex": True}, projects=ADMIN), "rule-grants-admin"),
        (rule("OIDC-sub", {"type": "g", "any_one_of": ["^admin$"], "regex": True}, projects=ADMIN), None),
        (rule("OIDC-role", projects=[{"name": "p", "roles": [{"name": "{0}"}]}]), "rule-grants-admin"),
        (rule("OIDC-sub", group={"id": "g1"}), "rule-grants-admin"),
        (rule("OIDC-sub", group={"name": "own", "domain": {"name": "corp"}}), "rule-grants-admin"),
        (rule("OIDC-sub", group={"name": "ops", "domain": {"name": "corp"}}), None),
        (rule("OIDC-sub", **local_user(DEFAULT, name="admin")), "rule-grants-admin"),
        (rule("OIDC-g", group_ids="{0}"), "rule-grants-admin"),
        (rule("OIDC-g", groups="{0}", domain=DEFAULT), "rule-grants-admin"),
        (rule("OIDC-g", groups="{0}", domain={"name": "corp"}), "rule-claim-unrestricted"),
        (rule({"type": "OIDC-g", "blacklist": ["ops"]}, groups="{0}", domain=DEFAULT), "rule-claim-unrestricted"),
        (rule({"type": "OIDC-g", "whitelist": ["ops"]}, groups="{0}", domain=DEFAULT), None),
    ],
)
def test_paths_to_the_admin_role(given, expected):
    groups = {GroupRef("g1", "ops", "default"), GroupRef("g2", "own", "c")}
    found = ids(**federation(given), admin_groups=groups, administrators={"u": "admin@Default"})
    permanent = ["rule-roles-permanent"] if "projects" in given["local"][0] else []
    assert found == ([expected] if expected else []) + permanent


def test_faults_of_an_unused_mapping_fail_no_audit():
    faulty = rule("OIDC-sub", groups="{0}", **local_user(DEFAULT))
    assert ids(**federation(faulty)) == ["rule-names-any-user", "rule-incomplete"]
    assert set(ids(**federation(faulty, mapping="other"))) == {"unused-rule-faulty", "mapping-unused"}
    assert set(ids(**federation(faulty, enabled=False))) == {"unused-rule-faulty"}


def test_identity_section_is_judged():
    config = {"identity": {"driver": "lpad", "list_limit": "all"}}
    assert ids(configs={"c": config}) == ["domain-config-unreadable", "domain-driver-unknown"]


def test_guide_and_command_list_every_kind():
    guide = (Path(__file__).parents[3] / "docs/reference/audit.md").read_text()
    assert [id for id, kind in KINDS.items() if f"| `{id}` | {kind.severity} |" not in guide] == []
    (option,) = (option for option in command.params if option.name == "fail_on")
    assert option.type.choices == (*SEVERITIES, "never")


@pytest.mark.parametrize(
    ("origin", "attribute", "claim", "is_reported"),
    [
        ("kept", "HTTP_OIDC_ISS", "HTTP_OIDC_SUB", False),
        ("kept", "HTTP_OIDC_ISS", "HTTP_X_USER", True),
        ("kept", "OIDC-iss", "HTTP_OIDC_SUB", True),
        ("adopted", "HTTP_OIDC_ISS", "HTTP_OIDC_SUB", True),
    ],
)
def test_only_the_sidecars_headers_are_trusted(origin, attribute, claim, is_reported):
    provider = {"id": "a", "enabled": True, "description": f"KeystoneIdentityBackend n/a (uid 1), {origin} by Moorage"}
    protocol = {"id": "openid", "mapping_id": "m", "remote_id_attribute": attribute}

    found = ids(
        providers=Collection({"a": provider}, True),
        protocols={"a": Collection({"openid": protocol}, True)},
        mappings=Collection({"m": {"id": "m", "rules": [rule(claim)]}}, True),
    )

    assert ("rule-trusts-headers" in found) is is_reported


@pytest.mark.parametrize(
    ("id", "role", "federated", "expected"),
    [
        ("a" * 64, "admin", {}, ["directory-user-has-admin"]),
        ("a" * 64, "member", {}, []),
        ("a" * 32, "admin", {}, []),
        ("a" * 64, "admin", {"a" * 64: FederatedUser()}, []),
    ],
    ids=["administrator", "member", "local user", "federated user"],
)
def test_direct_role_of_a_directory_user(id, role, federated, expected):
    user = {"id": id, "name": "ann", "domain": {"id": "c"}}
    assignment = {"user": user, "role": {"id": role, "name": role}, "scope": {"system": {"all": True}}}

    assert ids(assignments=[assignment], federated_users=federated) == expected
