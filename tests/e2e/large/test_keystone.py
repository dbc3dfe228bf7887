"""Keystone's commands and controllers on the large cloud, and on a tenth of it. The tests of one size share a cloud."""

import json

import pytest
import yaml
from tests.keystone.external.harness import harness
from tests.real.database import NAME
from tests.real.directory import CORP_PASSWORD, CORP_READER
from tests.real.large.keystone import large_keystone
from tests.real.large.keystone_site import PLAN_HAS_CHANGES, STATE, Site, group
from tests.real.large.keystone_truth import DIRECTORY_DOMAIN, EVERYONE, PROVIDER, actor_id, id_of, unit_claim

from moorage.keystone.backend.clients.ldap.result import ProbeResult

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1800)]
WIDER_COLUMN = "ALTER TABLE mapping MODIFY rules MEDIUMTEXT NOT NULL"


@pytest.fixture(scope="module", params=[0.1, 1], ids=["tenth", "full"])
def large(request, tmp_path_factory):
    with large_keystone(tmp_path_factory.mktemp("large"), request.param) as running:
        yield running


@pytest.fixture
def site(large, tmp_path):
    return Site(large, tmp_path)


@pytest.fixture
async def operator(large, tmp_path):
    async with harness(tmp_path, large.cloud.url, cloud=large.cloud) as env:
        await env.secret("admin", password=large.cloud.password)
        await env.secret("bind", username=CORP_READER, password=CORP_PASSWORD)
        await env.add_keystone(domainConfig="API")
        yield env


def spec_in(path):
    return list(yaml.safe_load_all(path.read_text()))[-1]["spec"]


def by_name(groups):
    return {item["name"]: item["roleAssignments"] for item in groups}


def widen_column(large):
    large.cloud.database.sql(f"USE {NAME}; {WIDER_COLUMN}")


def grant_by_hand(large, project, group_id, role):
    role_id = large.cloud.admin("GET", f"/roles?name={role}")["roles"][0]["id"]
    large.cloud.admin("PUT", f"/projects/{id_of(project)}/groups/{group_id}/roles/{role_id}")


@pytest.mark.timeout(3600)  # Keystone answers over 15,000 requests
def test_review_lists_every_role_within_its_memory(site, large):
    """The provider has no authorization_ttl, so the departments' members are not seen."""
    truth = large.truth
    run = site.moorage("keystone review -o json", status=3)
    report = json.loads(run.stdout)

    expected = {
        (user, role, project)
        for kind, _, actor, role, project in truth.assignments
        for user in ([actor] if kind == "user" else truth.teams.get(actor, ()))
    }
    of_users = (row for row in report["rows"] if row["person"]["kind"] != "group")
    rows = (row for row in of_users if not row["impliedBy"] and row["person"]["name"] != "admin")
    assert {(row["person"]["name"], row["role"]["name"], row["scope"]["name"]) for row in rows} == expected
    assert [gap["id"] for gap in report["notSeen"]] == ["unsupported"]
    assert run.rss < 300


def test_audit_finds_every_administrator_and_writes_every_role(site, large):
    truth = large.truth
    report = json.loads(site.moorage("keystone audit --out out --keystone cloud -o json", status=1).stdout)

    administrators = {item["object"] for item in report["findings"] if item["id"] == "federated-admin-without-rule"}
    assert administrators == {f"user {actor_id('user', PROVIDER, name)}" for name in truth.federated_administrators}
    assert report["complete"], report["notSeen"]

    teams = [group(name, "member", project) for name, project in zip(truth.teams, truth.projects, strict=False)]
    assert by_name(spec_in(site.folder / "out/corp.yaml")["groups"]) == by_name(teams)

    written, expected = spec_in(site.folder / "out/uni.yaml"), site.provider_backend()["spec"]
    assert (written["mappings"], by_name(written["groups"])) == (expected["mappings"], by_name(expected["groups"]))


def test_offline_commands_keep_every_rule(site, large):
    last = len(large.truth.rules) - 1
    site.declare(site.provider_backend())
    site.moorage("lint cloud.yaml")

    tested = site.moorage(f"mapping test cloud.yaml --claim sub=new --claim groups={unit_claim(last)}")
    assert large.truth.units[last] in tested.stdout

    site.moorage("render cloud.yaml --out rendered")
    site.moorage("export cloud.yaml --out exported --new-cloud")
    exported = "".join(path.read_text() for path in (site.folder / "exported").rglob("*") if path.is_file())
    assert "OIDCProviderIssuer" in exported or "OIDCMetadataDir" in exported

    (site.folder / "rules.json").write_text(json.dumps(large.truth.rules))
    site.moorage("keystone import rules.json --external --domain uni --issuer https://idp.test --client-id k --out in")
    assert spec_in(site.folder / "in/uni.yaml")["mappings"] == site.provider_backend()["spec"]["mappings"]


def test_init_writes_a_manifest_with_which_users_log_in(site, large):
    (site.folder / "password").write_text(CORP_PASSWORD)
    server = f"--url {large.directory.url} --bind-user {CORP_READER} --password-file password --allow-cleartext"
    site.moorage(f"init ldap {server} --name found --group team-7 --project project-9 --out found")

    written = spec_in(site.folder / "found/ldap-found.yaml")
    backend = site.directory_backend("found", [group("team-7", "member", "project-9")])
    backend["spec"]["ldap"] = written["ldap"] | {"bindCredentialsSecretRef": {"name": "bind"}}
    backend["spec"]["extraOptions"] = written.get("extraOptions")
    site.declare(backend)
    site.moorage(f"apply {STATE} --yes")

    assert "member" in large.roles_on("project-9", large.directory_login("u7", "found"))
    site.moorage(f"delete {STATE} --yes")


def test_directory_is_attached_edited_and_deleted_with_a_state(site, large):
    teams = list(large.truth.teams)
    groups = [group(EVERYONE, "reader", "project-0"), *(group(name, "member", "project-1") for name in teams)]
    leaver, colleague = large.truth.teams[teams[-1]][-2:]

    site.declare(site.directory_backend("staff", groups))
    assert site.moorage("plan -f cloud.yaml", status=PLAN_HAS_CHANGES).stdout.count("create role") == len(groups)
    site.moorage(f"apply {STATE} --yes")
    assert large.roles_on("project-0", large.directory_login(leaver, "staff")) == {"reader"}

    site.declare(site.directory_backend("staff", groups, filter=f"(!(uid={leaver}))"))
    site.moorage(f"apply {STATE} --yes")
    assert large.directory_login(leaver, "staff").status == 401
    assert "member" in large.roles_on("project-1", large.directory_login(colleague, "staff"))

    assert teams[-1] in site.moorage(f"keystone explain-login {colleague} {STATE} --project project-1").stdout
    site.moorage(f"keystone explain-login {leaver} {STATE}", status=1)

    site.moorage(f"delete {STATE} --yes")
    assert large.directory_login(colleague, "staff").status == 401


def test_provider_is_adopted_and_a_narrowed_rule_names_who_keeps_a_role(site, large):
    truth = large.truth
    last = len(truth.rules) - 1
    members = [name for name in truth.federated_users if truth.unit_of(name) == last]

    def roles_of_newcomer(number):
        login = large.federated_login(f"f{number * 10_000 * len(truth.units) + last}")
        return large.roles_on(truth.units[last], login)

    backend = site.provider_backend()
    site.declare(backend)
    site.moorage(f"apply {STATE} --yes --out files")
    assert "member" in roles_of_newcomer(1)

    del backend["spec"]["mappings"][last]
    site.declare(backend)
    plan = json.loads(site.moorage(f"plan {STATE} -o json", status=PLAN_HAS_CHANGES).stdout)
    assert {item["user"]["name"] for item in plan["remainingRoles"]} > set(members)

    if truth.scale == 1:  # with the conditions that Moorage adds to an edit, 299 rules exceed Keystone's column
        refused = site.moorage(f"apply {STATE} --yes --out files", status=1)
        assert WIDER_COLUMN in refused.stdout + refused.stderr
        assert large.federated_login(members[0]).status == 201
        widen_column(large)

    site.moorage(f"apply {STATE} --yes --out files")
    assert roles_of_newcomer(2) == set()

    site.declare(site.provider_backend())
    site.moorage(f"apply {STATE} --yes --out files")
    assert "member" in roles_of_newcomer(2)

    site.moorage(f"delete {STATE} --yes --out files")
    assert large.federated_login(members[0]).status == 201


def test_offboard_removes_the_roles_of_one_directory_user(site, large):
    def projects_of(name):
        listed = large.cloud.admin("GET", f"/role_assignments?user.id={actor_id('user', DIRECTORY_DOMAIN, name)}")
        return {item["scope"]["project"]["id"] for item in listed["role_assignments"]}

    def seeded(name):
        return {id_of(item.project) for item in large.truth.assignments if item.actor == name}

    assert projects_of("u12") == seeded("u12")
    site.moorage(f"keystone offboard u12 --domain {DIRECTORY_DOMAIN} --yes", status=1)  # the password still works
    assert (projects_of("u12"), projects_of("u121")) == (set(), seeded("u121"))


def test_offboard_blocks_one_federated_user(site, large):
    assert large.federated_login("f12").status == 201
    site.moorage(f"keystone offboard f12 --domain {PROVIDER} --yes")
    assert [large.federated_login(name).status for name in ("f12", "f121")] == [401, 201]


async def test_operator_grants_roles_and_edits_a_directory_that_only_keystone_reaches(operator, site, large):
    operator.probe = lambda _target: ProbeResult("False", "DirectoryUnreachable", "no route")
    groups = [group(f"team-{number}", "member", f"project-{number + 10}") for number in range(3)]
    await operator.add_ldap("remote", **site.directory_backend("remote", groups)["spec"])
    await operator.converge()

    assert await operator.reason("Ready", "remote") == "AllReady"
    assert "member" in large.roles_on("project-12", large.directory_login("u2", "remote"))

    await operator.edit("remote", ldap={"users": {"filter": "(!(uid=u777))"}})
    await operator.converge()
    assert [large.directory_login(name, "remote").status for name in ("u777", "u778")] == [401, 201]

    await operator.edit("remote", ldap={"users": {"filter": None}})
    await operator.converge()
    assert await operator.reason("ConfigProjected", "remote") == "ChangeHeldBack"
    assert large.directory_login("u777", "remote").status == 401

    await operator.delete("remote")
    await operator.converge()
    assert large.directory_login("u778", "remote").status == 401


async def test_operator_revokes_a_role_that_was_granted_by_hand(operator, site, large):
    widen_column(large)
    backend = site.provider_backend()
    await operator.add_oidc(PROVIDER, backend["metadata"]["annotations"], **backend["spec"], roleOwnership="All")
    await operator.converge()
    assert await operator.reason("Ready", PROVIDER) == "AllReady", (await operator.get(PROVIDER))["status"][
        "conditions"
    ]

    grant_by_hand(large, "project-60", id_of("department-2"), "member")
    assert "member" in large.roles_on("project-60", large.federated_login("f2"))

    await operator.converge()
    login = large.federated_login("f2")
    assert (large.roles_on("project-60", login), "reader" in large.roles_on("project-2", login)) == (set(), True)
