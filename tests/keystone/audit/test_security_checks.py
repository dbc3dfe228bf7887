"""Advisories, the Security Guide's checklist, and the warnings of lint."""

import pytest
from tests.fakes.keystone.permissive import MAPPINGS, rule

from moorage.core.errors import InputError
from moorage.keystone.audit.checks import find_faults, find_verdicts
from moorage.keystone.audit.checks.advisories import check_version
from moorage.keystone.audit.snapshot import Collection, Conf, Snapshot

ADMIN = [{"name": "p", "roles": [{"name": "admin"}]}]
DATABASE = "[database]\nconnection = sqlite://\n"
FLAGGED = {"c": {"identity": {"driver": "ldap"}, "ldap": {"user_enabled_attribute": "active"}}}


@pytest.mark.parametrize(
    ("id", "state", "result"),
    [
        ("OSSA-2025-002", {}, "cannot-tell"),
        ("OSSA-2025-002", {"version": "25.0.1"}, "affected"),
        ("OSSA-2025-002", {"version": "27.0.0"}, "affected"),
        ("OSSA-2025-002", {"version": "27.0.1.dev3"}, "cannot-tell"),
        ("OSSA-2025-002", {"version": "27.0.1"}, "not-affected"),
        ("OSSA-2026-015", {"version": "27.0.1.dev3"}, "affected"),
        ("OSSA-2026-015", {"version": "30.0.0.dev3"}, "cannot-tell"),
        ("OSSA-2026-007", {"version": "27.0.0"}, "cannot-tell"),
        ("OSSA-2026-007", {"version": "27.0.0", "configs": FLAGGED}, "affected"),
        ("OSSA-2026-007", {"version": "29.0.0", "configs": FLAGGED}, "not-affected"),
        ("OSSA-2026-007", {"version": "29.0.0", "text_flag_domains": {"c"}}, "affected"),
        ("Check-Identity-03", {"endpoints": ["https://a.test"]}, "not-affected"),
        ("Check-Identity-03", {"endpoints": ["http://127.0.0.1.test"]}, "affected"),
        ("Check-Identity-03", {"endpoints": ["http://127.0.0.1:5000"]}, "cannot-tell"),
        ("Check-Identity-07", {}, "cannot-tell"),
    ],
)
def test_verdict(id, state, result):
    assert find_verdicts(Snapshot("https://a.test/v3", **state))[id].result == result


@pytest.mark.parametrize(
    ("option", "value", "reopened"),
    [
        ("allow_insecure_application_credential_trust_escalation", "True", {"OSSA-2026-015", "CVE-2026-80182"}),
        ("allow_insecure_admin_trust_cross_project_credentials_access", "yes", {"CVE-2026-90460"}),
        ("allow_insecure_anything_new", "true", set()),
        ("revoke_by_id", "false", set()),
        ("allow_insecure_application_credential_trust_escalation", "false", None),
    ],
)
def test_option_that_turns_a_protection_off(option, value, reopened):
    snapshot = Snapshot("https://a.test/v3", version="30.0.0", conf=Conf({("security_compliance", option): value}))

    found = [finding for finding in find_faults(snapshot) if finding.id == "protection-turned-off"]
    assert [option in str(finding) for finding in found] == [True] * (reopened is not None)
    assert {id for id, verdict in find_verdicts(snapshot).items() if verdict.result == "affected"} == (
        reopened or set()
    )


@pytest.mark.parametrize("version", ["", "27", "2025.1", "2025.1.0", "3.14.0", "30.0.0.0rc1"])
def test_inexact_version_is_refused(version):
    with pytest.raises(InputError, match="--keystone-version"):
        check_version(version)


def mail(*patterns):
    return {"type": "OIDC-email", "any_one_of": [*patterns], "regex": True}


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        (rule("OIDC-sub", mail(*map(str, range(900)))), "rule-regex-unanchored"),
        (rule("OIDC-sub", mail("ops@example.org"), projects=ADMIN), "admin-rule-regex-unanchored"),
        (rule("OIDC-sub", mail(".*@example.org"), projects=ADMIN), "admin-rule-regex-unanchored"),
        (rule("OIDC-sub", mail(".*@example[.]org$"), projects=ADMIN), "rule-regex-unanchored"),
        (rule("OIDC-sub", mail("ops"), mail("^a$"), projects=ADMIN), "rule-regex-unanchored"),
        (rule("OIDC-sub", mail("^.*,.*,.*,.*,x$")), "rule-suspect"),
        (rule("OIDC-sub", {"type": "OIDC-groups", "any_one_of": ["a;b"]}), "rule-suspect"),
        (rule("OIDC-sub", {"type": "OIDC-iss", "any_one_of": ["other"]}), "rule-suspect"),
        (rule("MELLON_objectGUID", {"type": "MELLON_IDP", "any_one_of": ["other"]}), "rule-suspect"),
    ],
)
def test_lint_warning_is_one_finding(given, expected):
    snapshot = Snapshot(
        "",
        mappings=Collection({"m": {"rules": [given], "schema_version": "3.0"}}),
        providers=Collection({"p": {"id": "p", "enabled": True, "remote_ids": ["p"]}}),
        protocols={"p": Collection({"openid": {"id": "openid", "mapping_id": "m"}})},
    )
    assert [finding.id for finding in find_faults(snapshot)] == [expected]


@pytest.mark.slow
@pytest.mark.integration
@pytest.mark.parametrize(
    ("text", "result"),
    [
        (DATABASE, "not-affected"),
        ("[DEFAULT]\ndebug = true\n", "cannot-tell"),
        (DATABASE + "[DEFAULT]\nadmin_token = {{ token }}\n", "cannot-tell"),
        ("[DEFAULT]\nadmin_token = s3cret\n", "affected"),
    ],
)
def test_current_files_are_checked(audit, tmp_path, text, result):
    (tmp_path / "keystone.conf").write_text(text)
    (tmp_path / "keystone.corp.conf").write_text("[identity]\ndriver = ldap\n[ldap]\nurl = ldap://127.0.0.1:1\n")

    report = audit("--current", ".")

    assert {item["id"]: item["result"] for item in report["checks"]}["Check-Identity-06"] == result
    assert "ldap-without-tls" in {item["id"] for item in report["findings"]}
    assert "s3cret" not in str(report)


KEYS = "OIDCOAuthVerifyJwksUri https://127.0.0.1:1/keys"


@pytest.mark.integration
@pytest.mark.parametrize(
    ("directives", "is_found"),
    [
        ([KEYS], True),
        (["OIDCOAuthVerifyCertFiles /etc/provider.pem"], True),
        ([KEYS, "LuaHookFixups /etc/moorage/token-age.lua check"], False),
        (["OIDCOAuthIntrospectionEndpoint https://127.0.0.1:1/introspect"], True),
        ([], False),
    ],
)
def test_bearer_tokens_of_any_age_are_found(audit, tmp_path, directives, is_found):
    lines = ["<VirtualHost *:5000>", "OIDCClientID keystone", *directives, "</VirtualHost>"]
    (tmp_path / "wsgi-keystone.conf").write_text("\n".join(lines))

    report = audit("--current", "wsgi-keystone.conf")

    assert ("bearer-token-age-unlimited" in {item["id"] for item in report["findings"]}) is is_found


@pytest.mark.integration
def test_original_of_an_adopted_provider_is_not_stale(fake, run):
    fake.add_provider("acme", rule("OIDC-sub"), description="KeystoneIdentityBackend a/b (uid 1), adopted by Moorage")
    fake.objects[f"{MAPPINGS}/original"] = {"id": "original", "rules": [rule("OIDC-sub")]}

    output = run().stdout

    assert "0 stale; cannot tell for 14 of 14 security checks" in output
    assert output.count("--keystone-version") == 1
    assert "whether mapping original is stale" in output
