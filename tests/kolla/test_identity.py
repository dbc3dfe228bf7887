"""The guide's commands for directories and providers, judged by real logins. Each test continues from the last."""

import re

import pytest
import yaml
from tests.kolla.harness import follow, log_in, page_after_login, reconfigure, run, scripts, write

GUIDE = "docs/guides/kolla-ansible.md"
MAINTENANCE = "docs/guides/kolla-ansible-maintenance.md"
TEMPLATE_GROUP = "{{ 7*7 }}"
VALUES = {
    "ldap.example.org": "ldap.test",
    "sso.example.org": "new-idp.test",
    "dc=example,dc=org": "dc=test",
    "init ldap": "init ldap --password-file bind-password",
    "init oidc": f"init oidc --client-secret-file client-secret --group '{TEMPLATE_GROUP}'",
    "moorage apply": "moorage apply --yes",
}
STAFF = ("ldap", "corp", "staff-1")
GUEST = ("ldap", "corp", "guest-1")
EMPLOYEE = ("oidc", "acme", "staff-1")
CONTRACTOR = ("oidc", "acme", "contractor-1")
ENGINEER = ("ldap", "partners", "engineer-1")
VENDOR = ("ldap", "partners", "vendor-1")
TEACHER = ("oidc", "campus", "staff-1")


@pytest.fixture(scope="module", autouse=True)
def logins():
    """Each user's first login. These four precede Moorage."""
    return {user: log_in(*user) for user in (STAFF, GUEST, EMPLOYEE, CONTRACTOR)}


def commands(heading):
    return [block.strip() for block in scripts(GUIDE, heading, VALUES)]


def edit(path, change):
    documents = list(yaml.safe_load_all(run(f"cat {path}")))
    change(next(item["spec"] for item in documents if item["kind"] == "KeystoneIdentityBackend"))
    write(path, yaml.safe_dump_all(documents))


def assert_unchanged(logins, *users):
    for user in users:
        assert logins[user].user_id
        assert log_in(*user) == logins[user]


def test_cloud_without_tls_is_imported():
    """kolla-ansible has no TLS by default, as on this cloud's internal address."""
    options = "--os-cloud kolla-admin-internal --current /etc/kolla"
    run(f"moorage keystone audit {options} --deployed-by kolla-ansible --out plain --fail-on never")
    run(f"moorage plan plain {options}")


def test_import_changes_no_login(logins):
    assert "endpoint-without-tls" in follow(GUIDE, "1. Audit and import", VALUES)

    follow(GUIDE, "Check for drift")
    assert_unchanged(logins, *logins)


def test_four_commands_attach_a_directory_and_a_provider(logins):
    digests = run("find /etc/kolla/{globals.yml,passwords.yml,config,oidc} -type f -exec sha256sum {} +")
    write("bind-password", "bind-secret\n")
    write("client-secret", "test-secret\n")
    follow(GUIDE, "2. Write a backend", VALUES)

    apply, export, deploy, verify = commands("3. Roll it out")
    assert "error" not in run(apply, status=1)
    run(f"{export}; {deploy}; {verify}")

    assert_unchanged(logins, *logins)
    for user in (ENGINEER, VENDOR, TEACHER, ("oidc", "campus", f"{TEMPLATE_GROUP}-1")):
        logins[user] = log_in(*user)
        assert logins[user].projects == ["demo"]

    run("sha256sum --check", stdin=digests)
    run("grep -r -e bind-secret -e test-secret /etc/kolla/{config,globals.d,moorage}", status=1)


def test_plan_warns_until_the_lists_are_handed_over():
    assert "keystone_identity_providers" in follow(GUIDE, "Check for drift")

    variables = yaml.safe_load(run("tee globals.before < /etc/kolla/globals.yml"))
    del variables["keystone_identity_providers"], variables["keystone_identity_mappings"]
    write("/etc/kolla/globals.yml", yaml.safe_dump(variables))
    assert "WARNINGS" not in follow(GUIDE, "Check for drift")


@pytest.mark.parametrize(("user", "status"), [("visitor-1", 1), ("engineer-1", 0)])
def test_directory_login_is_explained(user, status):
    explain, _ = commands("Explain a failed login")
    assert f"uid={user}" in run(explain.replace("visitor-1", user), status=status)


@pytest.mark.parametrize(("user", "status"), [("student-1", 1), ("staff-1", 0)])
def test_federated_login_is_explained(user, status):
    _, explain = commands("Explain a failed login")
    link = re.search(r"https://\S+target_link_uri\S+", run(explain, status=None))[0]

    assert user in run(explain, stdin=page_after_login(link, user), status=status)


def test_removed_groups_stay_out_after_another_reconfigure(logins):
    edit("cloud/acme.yaml", lambda spec: spec["mappings"][0]["remote"][1]["anyOneOf"].remove("contractor"))
    edit("cloud/ldap-partners.yaml", lambda spec: spec["groups"].pop())
    edit("cloud/corp.yaml", lambda spec: spec["ldap"]["users"].update(filter="(uid=staff-*)"))

    apply, export, deploy, verify = commands("3. Roll it out")
    assert "CUTS ACCESS" in run(apply, status=1)
    assert log_in(*VENDOR).projects == []

    handover = re.search(r"`(mv .*)`", run(f"{export} --accept DomainAccessChanged"))[1]
    run(f"{handover}; {deploy}; {verify}")
    assert log_in(*CONTRACTOR).status == 401

    reconfigure("keystone")
    assert (log_in(*CONTRACTOR).status, log_in(*GUEST).status, log_in(*VENDOR).projects) == (401, 401, [])
    assert_unchanged(logins, STAFF, EMPLOYEE, ENGINEER, TEACHER)
    assert "no changes" in follow(GUIDE, "Check for drift")


def test_removed_backends_admit_nobody(logins):
    run("rm cloud/ldap-partners.yaml cloud/oidc-campus.yaml")
    follow(MAINTENANCE, "Remove a backend", VALUES)

    assert (log_in(*ENGINEER).status, log_in(*TEACHER).user_id) == (401, None)
    assert_unchanged(logins, STAFF, EMPLOYEE)
    run("openstack --os-cloud kolla-admin role assignment list --names")
    follow(GUIDE, "Check for drift")


def test_way_back(logins):
    run("cp globals.before /etc/kolla/globals.yml; rm cloud/acme.*")
    follow(MAINTENANCE, "Go back")

    assert_unchanged(logins, STAFF, EMPLOYEE, CONTRACTOR)
