"""The audit of a real Keystone, which accepted every planted fault: release 30, and 25 as an acceptance test."""

from types import SimpleNamespace

import pytest
import requests
from tests.delegation.releases.hosts import RELEASES
from tests.fakes.keystone.permissive import MAPPINGS, PROVIDERS, rule
from tests.keystone.audit.running import PROJECT, SYSTEM, fill_in_and_lint, findings, gaps, login, report, run
from tests.real.certificates import Authority
from tests.real.delegation.cloud import Cloud
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, corp
from tests.real.existing_cloud import CLOUD, existing_cloud
from tests.real.keystone import PASSWORD, keystone

CONF = "[identity]\ndomain_configurations_from_database = true\ncaching = false\n"


@pytest.fixture(
    scope="module", params=[pytest.param(30, marks=pytest.mark.e2e), pytest.param(25, marks=pytest.mark.acceptance)]
)
def site(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("audit")
    packages = RELEASES[0].keystone_packages() if request.param == 25 else None
    with corp(folder / "ldap") as directory, keystone(folder / "keystone", conf=CONF, packages=packages) as server:
        cloud = Cloud(server)
        cloud.user(name="auditor").assign("reader", on="system")
        expected = plant_federation(cloud) | plant_access(cloud) | plant_directory(cloud, directory)
        yield SimpleNamespace(cloud=cloud, expected=expected, directory=directory, release=request.param)


def plant_federation(cloud):
    domain = cloud.create("domain", name="acme")
    cloud.create("group", name="staff", domain_id=domain)
    cloud.create("role", name="local-role", domain_id=domain)
    operators = cloud.create("group", name="operators", domain_id="default")
    cloud.call("PUT", f"/domains/{domain}/groups/{operators}/roles/{cloud.roles['admin']}")
    rules = [
        rule("HTTP_OIDC_SUB"),
        rule("OIDC-sub", user={"name": "{0}", "type": "local", "domain": {"name": "Default"}}),
        rule("OIDC-sub", group={"id": "gone"}),
        rule("OIDC-sub", group={"name": "gone", "domain": {"name": "acme"}}),
        rule("OIDC-sub", projects=[{"name": "p", "roles": [{"name": "gone"}]}]),
        rule("OIDC-sub", user={"name": "{1}"}),
        rule("OIDC-groups", groups="{0}", domain={"name": "Default"}),
        rule("OIDC-sub", group={"name": "staff", "domain": {"name": "acme"}}),
        rule("OIDC-sub", projects=[{"name": "p", "roles": [{"name": "member"}, {"name": "local-role"}]}]),
    ]
    for id, content in (("acme", rules), ("unused", rules[-1:]), ("deleted", rules[-1:])):
        cloud.call("PUT", f"{MAPPINGS}/{id}", {"mapping": {"rules": content}})
    for id in ("acme", "idle"):
        cloud.call("PUT", f"{PROVIDERS}/{id}", {"identity_provider": {"enabled": True, "domain_id": domain}})
    for protocol, mapping in (("openid", "acme"), ("saml2", "deleted")):
        cloud.call("PUT", f"{PROVIDERS}/acme/protocols/{protocol}", {"protocol": {"mapping_id": mapping}})
    cloud.call("DELETE", f"{MAPPINGS}/deleted")
    kinds = [
        "trusts-headers",
        "names-any-user",
        "group-missing",
        "group-missing",
        "role-missing",
        "placeholder-without-value",
        "grants-admin",
    ]
    return {(f"rule-{kind}", f"mapping acme, rules[{number}]") for number, kind in enumerate(kinds)} | {
        ("rule-roles-permanent", "mapping acme, rules[4]"),
        ("rule-roles-permanent", "mapping acme, rules[8]"),
        ("provider-accepts-any-issuer", "identity provider acme"),
        ("provider-without-protocol", "identity provider idle"),
        ("protocol-mapping-missing", "protocol acme/saml2"),
        ("protocol-method-missing", "protocol acme/openid"),
        ("protocol-method-missing", "protocol acme/saml2"),
        ("mapping-unused", "mapping unused"),
    }


def plant_access(cloud):
    owner = cloud.user("admin", "member", name="owner")
    trust = owner.trust(cloud.bob, roles=[{"id": cloud.roles["admin"]}])
    owner.trust(cloud.bob)
    owner.trust(cloud.bob, roles=[{"id": cloud.roles["admin"]}], expires_at="2999-01-01T00:00:00Z")
    credential, _ = owner.application_credential(unrestricted=True)
    cloud.credential, _ = owner.application_credential()
    return {
        ("admin-trust-never-expires", f"trust {trust}"),
        ("unrestricted-credential-never-expires", f"application credential {credential}"),
    }


def plant_directory(cloud, directory):
    ldap = {"url": directory.url, "user": CORP_READER, "password": CORP_PASSWORD.replace("$", "$$"), "suffix": CORP}
    ldap |= {"user_tree_dn": f"ou=people,{CORP}", "user_id_attribute": "uid", "group_tree_dn": f"ou=empty,{CORP}"}
    domains = {name: cloud.create("domain", name=name) for name in ("corp", "typo")}
    for name, more in (("corp", {}), ("typo", {"page_size": "many", "user_filter": "(cn=%s)", "suffix": "$x"})):
        cloud.call(
            "PUT", f"/domains/{domains[name]}/config", {"config": {"identity": {"driver": "ldap"}, "ldap": ldap | more}}
        )
    user = cloud.call("GET", f"/users?domain_id={domains['corp']}")["users"][0]["id"]
    cloud.call("PUT", f"/domains/{domains['corp']}/users/{user}/roles/{cloud.roles['member']}")
    cloud.call("PATCH", f"/domains/{domains['corp']}/config", {"config": {"ldap": {"user_filter": "(uid=nobody)"}}})
    typo = ("domain-config-unreadable", "ldap-password-in-value", "ldap-reference-unresolved", "ldap-without-tls")
    return {(id, "domain typo") for id in typo} | {
        ("ldap-without-tls", "domain corp"),
        ("assignment-actor-missing", f"user {user}"),
    }


@pytest.mark.parametrize(("user", "scope"), [("auditor", SYSTEM), ("admin", PROJECT)], ids=["reader", "administrator"])
def test_planted_faults_are_found(site, tmp_path, user, scope):
    result = report(tmp_path, login(site.cloud, user, scope), "--out", "out")
    missed, forbidden = set(), set()
    if (site.release, user) == (25, "admin"):  # its policy shows other users' credentials only to system scope
        missed = {finding for finding in site.expected if finding[0] == "unrestricted-credential-never-expires"}
        forbidden = {("forbidden", "application credentials of owner@Default")}
    assert (findings(result), gaps(result)) == (site.expected - missed, forbidden)
    assert results(result)["Check-Identity-07"] == "not-affected"
    assert (tmp_path / "out/corp.yaml").exists()
    assert fill_in_and_lint(tmp_path / "out").returncode == 0


def test_application_credential_reads_what_keystone_allows(site, tmp_path):
    variables = {"OS_AUTH_URL": site.cloud.url, "OS_AUTH_TYPE": "v3applicationcredential"}
    variables |= {"OS_APPLICATION_CREDENTIAL_ID": site.cloud.credential, "OS_APPLICATION_CREDENTIAL_SECRET": PASSWORD}
    result = report(tmp_path, variables, "--out", "out")
    missed = {id for id, _ in site.expected - findings(result)}
    assert missed == ({"admin-trust-never-expires"} if ("forbidden", "trusts") in gaps(result) else set())
    assert "applicationCredentialSecretRef" in (tmp_path / "out/keystone.yaml").read_text()


def test_unusable_credentials_are_input_errors(site, tmp_path):
    member = login(site.cloud, site.cloud.bob.name, {"OS_PROJECT_ID": site.cloud.bob.project_id})
    for variables in (member, member | {"OS_PASSWORD": "wrong"}):
        done = run(tmp_path, variables)
        assert (done.returncode, "error: credentials:" in done.stderr) == (2, True), done.stdout + done.stderr


def test_header_check_finds_the_hole_and_cleans_up(site, tmp_path):
    def state():
        return [site.cloud.call("GET", path) for path in (PROVIDERS, MAPPINGS, "/domains")]

    before = state()
    result = report(tmp_path, login(site.cloud, "admin", PROJECT), "--check-headers")
    assert findings(result) - site.expected == {("rule-accepts-forged-headers", "mapping acme, rules[0]")}
    refused = run(tmp_path, login(site.cloud, "auditor", SYSTEM), "--check-headers")
    assert (refused.returncode, "as an administrator" in refused.stderr) == (1, True)
    assert state() == before


def test_dead_directory_hides_only_names(site, tmp_path):
    site.cloud.user("member")  # a new assignment makes Keystone drop its cached list
    site.directory.stop()
    try:
        result = report(tmp_path, login(site.cloud, "auditor", SYSTEM))
    finally:
        site.directory.start()
    assert {id for id, _ in site.expected - findings(result)} == {"assignment-actor-missing"}
    assert gaps(result) == {("failed", "names in role assignments")}
    assert findings(result) - site.expected == {("ldap-lookup-fails", "domain corp")}


def test_wrong_bind_password_is_found(site, tmp_path):
    domain = site.cloud.create("domain", name="expired")
    config = {"identity": {"driver": "ldap"}, "ldap": {"url": site.directory.url, "user": CORP_READER, "password": "x"}}
    site.cloud.call("PUT", f"/domains/{domain}/config", {"config": config})
    try:
        result = report(tmp_path, login(site.cloud, "auditor", SYSTEM))
    finally:
        site.cloud.call("DELETE", f"/domains/{domain}/config")
    assert {name for id, name in findings(result) if id == "ldap-lookup-fails"} == {"domain expired"}


@pytest.mark.acceptance
def test_header_check_follows_apache(tmp_path):
    """Also covers MariaDB, a private CA and a URL prefix."""
    with existing_cloud(tmp_path, authority=Authority()) as cloud:
        cloud.admin("PUT", f"{MAPPINGS}/acme", {"mapping": {"rules": [rule("HTTP_OIDC_SUB")]}})
        cloud.admin("PUT", f"{PROVIDERS}/acme", {"identity_provider": {"enabled": True, "remote_ids": ["acme"]}})
        cloud.admin("PUT", f"{PROVIDERS}/acme/protocols/mapped", {"protocol": {"mapping_id": "acme"}})
        exposed = report(tmp_path, {"OS_CLOUD": CLOUD}, "--check-headers")
        (cloud.includes / "strip.conf").write_text("RequestHeader unset OIDC-SUB\n")
        cloud.restart()
        stripped = report(tmp_path, {"OS_CLOUD": CLOUD}, "--check-headers")
    assert findings(exposed) == {("rule-accepts-forged-headers", "mapping acme, rules[0]")}
    assert (findings(stripped), gaps(stripped)) == ({("rule-trusts-headers", "mapping acme, rules[0]")}, set())


@pytest.mark.acceptance
@pytest.mark.parametrize("release", [30, 25])
def test_list_limit_causes_no_false_finding(tmp_path, release):
    packages = RELEASES[0].keystone_packages() if release == 25 else None
    with keystone(tmp_path / "keystone", conf="[DEFAULT]\nlist_limit = 2\n", packages=packages) as server:
        credentials = {"user": {"name": "admin", "domain": {"id": "default"}, "password": PASSWORD}}
        headers = {"X-Auth-Token": Cloud.login(server, "password", credentials, {"system": {"all": True}})}
        for id in ("a", "b", "c", "d"):
            requests.post(f"{server.url}/domains", json={"domain": {"name": id}}, headers=headers).raise_for_status()
            rules = [rule("OIDC-sub", groups="{0}", domain={"name": id})]
            rules.append(rule("OIDC-sub", projects=[{"name": "p", "roles": [{"name": "reader"}, {"name": "service"}]}]))
            for path, body in (
                (f"{MAPPINGS}/{id}", {"mapping": {"rules": rules}}),
                (f"{PROVIDERS}/{id}", {"identity_provider": {"enabled": True, "remote_ids": [id]}}),
                (f"{PROVIDERS}/{id}/protocols/mapped", {"protocol": {"mapping_id": id}}),
            ):
                requests.put(server.url + path, json=body, headers=headers).raise_for_status()
        result = report(tmp_path, login(server, "admin", SYSTEM))
    assert {id for id, _ in findings(result)} == {"rule-roles-permanent"}
    assert {id for id, _ in gaps(result)} <= {"truncated"}


@pytest.mark.acceptance
@pytest.mark.parametrize("release", [30, 25])
def test_unpatched_cloud_is_reported(tmp_path, release):
    """hasSubordinates is a Boolean that is FALSE for every user."""
    packages = RELEASES[0].keystone_packages() if release == 25 else None
    conf = f"{CONF}[DEFAULT]\ninsecure_debug = true\n"
    with corp(tmp_path / "ldap") as directory, keystone(tmp_path / "keystone", conf=conf, packages=packages) as server:
        cloud = Cloud(server)
        plant_directory(cloud, directory)
        domain = cloud.call("GET", "/domains?name=corp")["domains"][0]["id"]
        ldap = {"user_filter": "(uid=*)", "user_enabled_attribute": "hasSubordinates"}
        cloud.call("PATCH", f"/domains/{domain}/config", {"config": {"ldap": ldap}})

        variables = login(server, "admin", PROJECT)
        plain = results(report(tmp_path, variables))
        inputs = ("--keystone-version", f"{release}.0.0", "--current", str(server.folder / "etc"))
        informed = results(report(tmp_path, variables, *inputs))

    assert plain["Check-Identity-07"] == "affected"
    assert plain["OSSA-2026-007"] == ("affected" if release == 25 else "cannot-tell")
    assert informed["OSSA-2026-015"] == informed["OSSA-2026-007"] == ("affected" if release == 25 else "not-affected")
    assert (plain["Check-Identity-06"], informed["Check-Identity-06"]) == ("cannot-tell", "not-affected")


def results(result):
    return {item["id"]: item["result"] for item in result["checks"]}
