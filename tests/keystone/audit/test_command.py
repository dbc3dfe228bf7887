"""Credentials, gaps, limits and output of `moorage keystone audit`."""

import json

import pytest
import yaml
from tests.fakes.keystone.permissive import MAPPINGS, PASSWORD, PROVIDERS, ROLES, error, rule, serving
from tests.keystone.audit import running
from tests.keystone.audit.running import findings, gaps
from tests.real.certificates import Authority

from moorage.keystone.audit.collect import MAX_ADMINISTRATORS, MAX_TRUSTS

pytestmark = pytest.mark.integration

HOSTILE = "..\x1b[2J\x9b\u202e\nx"


def test_audit_only_reads(fake, run):
    fake.add_provider("acme", rule("HTTP_OIDC_SUB"))
    done = run()
    assert (done.returncode, "rule-trusts-headers" in done.stdout) == (0, True)
    assert "reading role assignments" in done.stderr
    assert [request for request in fake.requests if not request.startswith("GET ")] == ["POST /auth/tokens"]
    assert run("--quiet").stderr == ""


@pytest.mark.parametrize(("threshold", "status"), [("dangerous", 0), ("broken", 1), ("stale", 1), ("never", 0)])
def test_threshold_sets_exit_status(fake, run, threshold, status):
    fake.add_provider("acme", rule("OIDC-sub", group={"id": "gone"}))
    assert run("--fail-on", threshold).returncode == status


def test_wrong_password_is_sent_once(fake, run):
    fake.password = "another"
    done = run("--check-headers")
    assert (done.returncode, fake.requests) == (2, ["POST /auth/tokens"])
    assert done.stderr.startswith("error: credentials:")
    assert PASSWORD not in done.stderr


@pytest.mark.parametrize("auth_type", ["password", "v3password"])
def test_missing_password_is_not_tried(fake, tmp_path, auth_type):
    variables = fake.environment | {"OS_AUTH_TYPE": auth_type}
    del variables["OS_PASSWORD"]
    done = running.run(tmp_path, variables)
    assert (done.returncode, "password" in done.stderr, fake.requests) == (2, True, [])


def test_wrong_address_names_the_setting(fake, tmp_path):
    for url in (fake.url.replace("/identity", ""), fake.url.replace("http:", "https:")):
        done = running.run(tmp_path, fake.environment | {"OS_AUTH_URL": url})
        assert (done.returncode, done.stderr.startswith("error: auth_url"), "Pool" in done.stderr) == (3, True, False)


def test_password_changed_midway_is_sent_once(fake, run):
    fake.intercept = lambda _request: error(401) if len(fake.requests) > 3 else None
    assert run().returncode == 2
    assert fake.requests.count("POST /auth/tokens") == 2


def test_revoked_token_is_replaced(fake, audit):
    fake.intercept = lambda _request: error(401) if len(fake.requests) == 3 else None
    assert audit()["complete"]


def test_credential_without_rights_is_an_error(fake, run):
    fake.intercept = lambda request: error(403) if request.startswith("GET") else None
    done = run()
    assert (done.returncode, done.stdout) == (2, "")


def test_dead_keystone_ends_the_audit(fake, run):
    for number in range(30):
        fake.add_domain(f"d{number}")
    fake.intercept = lambda request: (0, None) if request.endswith("/config") else None
    assert run().returncode == 3
    assert len(fake.requests) < 15


def test_private_ca_comes_from_clouds_yaml(tmp_path):
    authority = Authority()
    (tmp_path / "ca.pem").write_bytes(authority.pem)
    with serving(authority.issue(tmp_path, "server")) as fake:
        auth = {"auth_url": fake.url, "username": "admin", "password": PASSWORD, "user_domain_id": "default"}
        cloud = {"auth_type": "v3password", "auth": auth | {"system_scope": "all"}}
        clouds = {"good": cloud | {"cacert": "ca.pem"}, "none": cloud, "typo": cloud | {"cacert": "ac.pem"}}
        (tmp_path / "clouds.yaml").write_text(yaml.safe_dump({"clouds": clouds}))
        runs = {name: running.run(tmp_path, {}, "--os-cloud", name, "--out", name) for name in (*clouds, "absent")}
    assert {name: done.returncode for name, done in runs.items()} == {"good": 0, "none": 3, "typo": 2, "absent": 2}
    assert "OS_CACERT" in runs["none"].stderr
    assert "BEGIN CERTIFICATE" in (tmp_path / "good/keystone.secrets.yaml").read_text()


def test_broken_clouds_yaml_is_not_quoted(tmp_path):
    (tmp_path / "clouds.yaml").write_text(f"clouds:\n  a:\n    password: *{PASSWORD}\n")
    done = running.run(tmp_path, {}, "--os-cloud", "a")
    assert (done.returncode, "clouds.yaml:3" in done.stderr, PASSWORD in done.stderr) == (2, True, False)


def test_missing_credentials_are_an_input_error(tmp_path):
    assert running.run(tmp_path, {}).returncode == 2


def test_truncated_list_proves_no_absence(fake, audit):
    for name in ("a", "b"):
        fake.add_provider(name, rule("OIDC-sub", groups="{0}", domain={"name": "b"}))
    for path, what in ((MAPPINGS, "mappings"), (PROVIDERS, "identity providers"), ("/domains", "domains")):
        fake.truncated = {path}
        result = audit()
        assert (findings(result), gaps(result), result["complete"]) == (set(), {("truncated", what)}, False)


def test_forbidden_list_proves_no_absence(fake, audit):
    fake.add_provider("a", rule("OIDC-sub", projects=[{"name": "p", "roles": [{"name": "member"}]}]))
    fake.intercept = lambda request: error(403) if request.endswith(("/protocols", "/roles")) else None
    result = audit()
    assert findings(result) == set()
    assert gaps(result) == {("forbidden", "roles"), ("forbidden", "protocols of identity provider a")}


def test_rule_of_unknown_format_is_skipped(fake, audit):
    fake.add_provider("a", rule("OIDC-sub", future={}), rule("HTTP_X"))
    result = audit()
    assert findings(result) == {("rule-trusts-headers", "mapping a, rules[1]")}
    assert ("skipped", "mapping a, rules[0]") in {(gap["id"], gap["object"]) for gap in result["notSeen"]}


@pytest.mark.slow
@pytest.mark.acceptance
def test_requests_stop_growing_at_the_limits(fake, audit):
    counts = []
    for users in (MAX_ADMINISTRATORS + 1, MAX_ADMINISTRATORS):
        fake.add_users(users, "member")
        fake.add_users(users, "admin")
        result = audit()
        counts.append(result["requests"])
    assert counts[0] == counts[1] < MAX_ADMINISTRATORS + MAX_TRUSTS + 11
    assert {id for id, _ in gaps(result)} == {"limit"}


def test_admin_through_a_group_is_checked(fake, audit):
    fake.assignments.append({"group": {"id": "g", "name": "ops"}, "role": ROLES["admin"]})
    fake.objects["/groups/g/users/u"] = {"id": "u", "name": "amy", "domain_id": "default"}
    fake.objects["/users/u/application_credentials/c"] = {"id": "c", "name": "ci", "unrestricted": True}
    assert findings(audit()) == {("unrestricted-credential-never-expires", "application credential c")}


def test_names_stay_text(fake, run, tmp_path):
    fake.add_provider(HOSTILE, rule("OIDC-sub", group={"id": HOSTILE}), domain_id=fake.add_domain("acme"))
    fake.add_domain(HOSTILE, url="ldap://ldap.example.org")
    text, as_json = run("--out", "out"), run("-o", "json")
    written = [f"{file.name} {file.read_text()}" for file in (tmp_path / "out").iterdir()]
    for output in (text.stdout, text.stderr, as_json.stdout, *written):
        assert all(line.isprintable() and not line.startswith("x") for line in output.split("\n"))
    assert ("ldap-without-tls", f"domain {HOSTILE}") in findings(json.loads(as_json.stdout))


def test_domain_files_are_checked_on_request(run, tmp_path):
    (tmp_path / "domains").mkdir()
    options = f"url = ldap://127.0.0.1\npassword = {PASSWORD}\nuser_filter = (cn=a$$b%s)\n"
    (tmp_path / "domains/keystone.corp.conf").write_text(f"[identity]\ndriver = ldap\n[ldap]\n{options}")
    assert "--domain-files" in run().stdout

    done = run("--domain-files", "domains", "-o", "json")

    found = {item["id"]: item["object"] for item in json.loads(done.stdout)["findings"]}
    assert done.returncode == 1
    assert found["ldap-without-tls"] == "file domains/keystone.corp.conf"
    assert not found.keys() & {"ldap-reference-unresolved", "ldap-password-in-value"}
    assert PASSWORD not in done.stdout + done.stderr


@pytest.mark.parametrize(("response", "status"), [(403, 2), (500, 3)])
def test_unread_part_fails_the_audit(fake, run, response, status):
    assert run().returncode == 0

    fake.intercept = lambda request: error(response) if request.endswith("/mappings") else None
    assert run().returncode == status


def test_truncated_list_fails_the_audit(fake, run):
    for name in ("a", "b"):
        fake.add_provider(name, rule("OIDC-sub", groups="{0}", domain={"name": "b"}))
    fake.truncated = {MAPPINGS}

    assert run("--fail-on", "never").returncode == 3
