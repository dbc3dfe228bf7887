"""The audit of federated users' direct roles, and of the credentials that rest on them."""

import json

import pytest
from click.testing import CliRunner
from tests.fakes.keystone.permissive import MAPPINGS, ROLES, error, rule
from tests.keystone.audit.running import findings, gaps

from moorage.cli.keystone.audit import command

pytestmark = [pytest.mark.integration, pytest.mark.slow]
LAB = {"project": {"id": "lab-id", "name": "lab", "domain": {"id": "acme-id", "name": "acme"}}}
OTHER = {"project": LAB["project"] | {"id": "other-id", "name": "other"}}


@pytest.fixture(autouse=True)
def provider(fake):
    projects = [{"name": "lab", "roles": [{"name": "member"}, {"name": "admin"}]}]
    in_group = {"type": "OIDC-groups", "any_one_of": ["lab"]}
    fake.add_provider("acme", rule("OIDC-sub", in_group, user={"name": "{0}"}, projects=projects))


def add_user(fake, name, role="member", scope=LAB, **fields):
    fake.objects[f"/users/{name}"] = {"id": name, "name": name, "idp_id": "acme", **fields}
    fake.assignments.append({"user": {"id": name, "name": name}, "role": ROLES[role], "scope": scope})


@pytest.mark.parametrize(
    ("version", "finding"),
    [
        ("1.0", ("rule-roles-permanent", "mapping acme, rules[0]")),
        ("3.0", ("inherited-role-blocks-login", "user heir")),
    ],
)
def test_direct_roles(fake, audit, version, finding):
    fake.objects[f"{MAPPINGS}/acme"]["schema_version"] = version
    add_user(fake, "mapped")
    add_user(fake, "mapped-admin", "admin")
    add_user(fake, "system-admin", "admin", {"system": {"all": True}})
    add_user(fake, "former-admin", "admin", OTHER)
    add_user(fake, "former", scope=OTHER)
    add_user(fake, "heir", scope=LAB | {"OS-INHERIT:inherited_to": "projects"})
    add_user(fake, "disabled", "admin", enabled=False)
    add_user(fake, "local", "admin", idp_id=None)

    assert findings(audit()) == {
        finding,
        ("federated-user-has-admin", "user mapped-admin"),
        ("federated-user-has-admin", "user system-admin"),
        ("federated-admin-without-rule", "user former-admin"),
        ("federated-role-without-rule", "user former"),
        ("federated-role-without-rule", "user heir"),
    }


def test_credentials_on_direct_roles(fake, audit):
    for name in ("application", "ec2", "trust", "expired", "elsewhere"):
        add_user(fake, name)
    on_lab = {"id": "1", "project_id": "lab-id"}
    fake.objects |= {
        "/users/application/application_credentials/1": on_lab,
        "/users/expired/application_credentials/1": on_lab | {"expires_at": "2001-01-01T00:00:00.000000"},
        "/users/elsewhere/application_credentials/1": on_lab | {"project_id": "other-id"},
        "/credentials/1": on_lab | {"user_id": "ec2", "type": "ec2", "blob": "ec2-secret"},
        "/OS-TRUST/trusts/1": on_lab | {"trustor_user_id": "trust", "expires_at": "2999-01-01T00:00:00.000000Z"},
    }

    result = audit()

    users = {user for id, user in findings(result) if id == "federated-credential-on-direct-role"}
    assert users == {"user application", "user ec2", "user trust"}
    assert "ec2-secret" not in repr(result)


@pytest.mark.filterwarnings("ignore:Support for InfluxDB")
def test_requests_stop_growing_at_the_limit(fake, monkeypatch):
    monkeypatch.setattr("moorage.keystone.audit.collect.MAX_FEDERATED_USERS", 10)
    runner = CliRunner(env=fake.environment | {"OS_CLOUD": None})  # an incomplete audit raises after its report

    results = []
    for batch in "ab":
        for number in range(10):
            add_user(fake, f"{batch}{number}")
        results.append(json.loads(runner.invoke(command, ["--quiet", "-o", "json"]).stdout))

    assert results[0]["requests"] == results[1]["requests"]
    assert [gaps(result) for result in results] == [set(), {("limit", "application credentials of federated users")}]


def test_unreadable_users_are_a_gap(fake, audit):
    fake.intercept = lambda request: error(403) if request == "GET /users" else None

    assert gaps(audit()) == {("forbidden", "users of identity provider acme")}
