"""On generated clouds, a review has exactly the roles of every person's real token."""

import json
import random
import re
from collections import defaultdict
from itertools import product

import pytest
import yaml
from tests.docs.commands import blocks, missing_lines
from tests.docs.newcomer import Newcomer
from tests.keystone.audit import running as audit
from tests.keystone.offboarding import running as offboarding
from tests.keystone.project.harness import entry, manifest
from tests.keystone.project.harness import user as user_entry
from tests.keystone.review.harness import named, report
from tests.real.cloud_in_use import GROUP, cloud_in_use
from tests.real.existing_cloud import CLOUD

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

GUIDE = "docs/guides/access-review.md"
PASSWORD = "Long-enough-1"
EC2_SECRET = "ec2-secret-xyzzy"
ASSIGNED = ("direct", "group", "mapped-group")


class Site:
    """Two local users, one of the directory and a guest, with groups of each kind and nested projects."""

    def __init__(self, in_use, folder):
        self.cloud = cloud = in_use.cloud
        self.in_use = in_use
        self.folder = folder

        self.roles = {role["name"]: role["id"] for role in cloud.admin("GET", "/roles")["roles"]}
        self.domain = self.create("domain", name="lab")
        self.roles["lead"] = self.create("role", name="lead", domain_id=self.domain)
        cloud.admin("PUT", f"/roles/{self.roles['lead']}/implies/{self.roles['member']}")

        self.projects = []
        for name in ("top", "middle", "bottom"):
            parent = self.projects[-1] if self.projects else self.domain
            self.projects.append(self.create("project", name=name, domain_id=self.domain, parent_id=parent))

        self.users = {name: self.create("user", name=name, password=PASSWORD) for name in ("ann", "ben", "auditor")}
        cloud.admin("PUT", f"/system/users/{self.users['auditor']}/roles/{self.roles['reader']}")
        self.users |= in_use.user_ids()

        self.groups = {"local": self.create("group", name="local", domain_id=self.domain)}
        cloud.admin("PUT", f"/groups/{self.groups['local']}/users/{self.users['ann']}")
        for key, domain, name in (("directory", "corp", GROUP), ("mapped", "acme", "staff")):
            (found,) = cloud.admin("GET", f"/domains?name={domain}")["domains"]
            self.groups[key] = cloud.admin("GET", f"/groups?domain_id={found['id']}&name={name}")["groups"][0]["id"]

    def create(self, kind, **fields):
        return self.cloud.admin("POST", f"/{kind}s", {kind: fields})[kind]["id"]

    def login(self, name):
        if name == "alice":
            return self.in_use.federated_login(name)
        return self.cloud.login(name, *(("u0-password", "corp") if name == "u0" else (PASSWORD,)))

    def review(self, *args):
        auditor = {"OS_USERNAME": "auditor", "OS_USER_DOMAIN_NAME": "Default", "OS_PASSWORD": PASSWORD}
        return report(self.folder, auditor | {"OS_AUTH_URL": self.cloud.url, "OS_SYSTEM_SCOPE": "all"}, *args)

    def possible_assignments(self):
        actors = [f"groups/{id}" for id in self.groups.values()]
        actors += [f"users/{self.users[name]}" for name in ("ben", "u0", "alice")]
        targets = [f"domains/{self.domain}", *(f"projects/{id}" for id in self.projects)]

        for actor, role in product(actors, ("reader", "member", "lead")):
            for target in targets:
                yield f"/{target}/{actor}/roles/{self.roles[role]}"
                yield f"/OS-INHERIT/{target}/{actor}/roles/{self.roles[role]}/inherited_to_projects"
            if role != "lead":
                yield f"/system/{actor}/roles/{self.roles[role]}"


@pytest.fixture(scope="module", params=[30, pytest.param(25, marks=pytest.mark.acceptance)])
def site(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("review")
    with cloud_in_use(folder, release=request.param, kolla=True) as in_use:
        yield Site(in_use, folder)


@pytest.mark.parametrize("seed", [3, *(pytest.param(seed, marks=pytest.mark.acceptance) for seed in range(4, 12))])
def test_roles_equal_those_of_each_login(site, seed):
    paths = random.Random(seed).sample([*site.possible_assignments()], 12)
    for path in paths:
        site.cloud.admin("PUT", path)

    reviewed = defaultdict(set)
    for row in site.review()["rows"]:
        if row["source"] in ASSIGNED:
            reviewed[row["person"]["id"], row["scope"]["kind"], row["scope"]["id"]].add(row["role"]["name"])

    scopes = [("system", "all"), ("domain", site.domain), *(("project", id) for id in site.projects)]
    expected, found = {}, {}
    for name in ("ann", "ben", "u0", "alice"):
        login = site.login(name)
        for kind, id in scopes:
            if (name, kind) == ("alice", "system"):  # Keystone fails to give a federated token this scope
                continue
            scope = {kind: {"all": True} if kind == "system" else {"id": id}}
            expected[name, kind, id] = site.cloud.roles_in(scope, login)
            found[name, kind, id] = reviewed[site.users[name], kind, id]

    for path in paths:
        site.cloud.admin("DELETE", path)
    assert any(expected.values())
    assert found == expected


def test_sources_declarations_and_changes(site):
    cloud, top = site.cloud, site.projects[0]
    (site.folder / "old.json").write_text(json.dumps(site.review()))
    team = manifest({"name": "keystone"}, "top", domainName="lab", groups=[entry(GROUP, "reader")])
    (site.folder / "team.yaml").write_text(yaml.safe_dump(team))

    cloud.admin("PUT", f"/projects/{top}/groups/{site.groups['directory']}/roles/{site.roles['reader']}")
    cloud.admin("PUT", f"/projects/{top}/users/{site.users['ann']}/roles/{site.roles['reader']}")
    token = {"X-Auth-Token": cloud.login("ann", PASSWORD, scope={"project": {"id": top}}).token}
    trust = {"trustor_user_id": site.users["ann"], "trustee_user_id": site.users["ben"], "impersonation": True}
    blob = json.dumps({"access": "key", "secret": EC2_SECRET})
    for path, body in {
        f"/users/{site.users['ann']}/application_credentials": {"application_credential": {"name": "ci"}},
        "/OS-TRUST/trusts": {"trust": trust | {"project_id": top, "roles": [{"name": "reader"}]}},
        "/credentials": {"credential": {"type": "ec2", "user_id": site.users["ann"], "project_id": top, "blob": blob}},
    }.items():
        assert cloud.request("POST", path, body, token).status == 201
    cloud.admin("PATCH", f"/projects/{site.projects[1]}", {"project": {"name": "renamed"}})

    result = site.review("--old", "old.json", "-f", "team.yaml")

    assert named(result["gained"]) == {
        ("u0", "reader", "top", "group"),
        ("ann", "reader", "top", "direct"),
        ("ann", "reader", "top", "application-credential"),
        ("ann", "(the owner's roles)", "top", "ec2-credential"),
        ("ben", "reader", "top", "trust"),
    }
    assert result["lost"] == []
    declared = {row["source"]: row["declared"] for row in result["gained"]}
    assert (declared["group"].partition(":")[0], declared["direct"]) == ("team.yaml", "undeclared")
    assert EC2_SECRET not in json.dumps(result)
    assert any(row["source"] == "mapped-group" and row["expiresAt"] for row in result["rows"])


def test_administrators_usual_login_sees_everything(site):
    assert report(site.folder, {"OS_CLIENT_CONFIG_FILE": str(site.cloud.clouds_yaml), "OS_CLOUD": CLOUD})["complete"]


def test_audit_and_offboarding_agree_with_the_review(site):
    cloud = site.cloud
    for actor in (f"groups/{site.groups['mapped']}", f"users/{site.users['alice']}", f"groups/{site.groups['local']}"):
        cloud.admin("PUT", f"/projects/{site.projects[2]}/{actor}/roles/{site.roles['admin']}")
    variables = {"OS_CLIENT_CONFIG_FILE": str(cloud.clouds_yaml), "OS_CLOUD": CLOUD}
    rows = [row for row in site.review()["rows"] if row["source"] in ASSIGNED and not row["impliedBy"]]

    for name in ("ann", "u0", "alice"):
        access = offboarding.report(site.folder, variables, site.users[name], "--dry-run")["access"]
        roles = [item for item in access if item["kind"] in ("role", "group-role")]
        own = [row for row in rows if row["person"]["id"] == site.users[name]]
        assert sorted((item["roleId"], item["scopeId"]) for item in roles) == sorted(
            (row["role"]["id"], row["scope"]["id"]) for row in own
        )

    findings = audit.findings(audit.report(site.folder, variables, "--directories", "none"))
    guests = {row["person"]["id"] for row in rows if (row["person"]["kind"], row["role"]["name"]) == ("guest", "admin")}
    assert {user for id, user in findings if id == "federated-admin-without-rule"} == {f"user {id}" for id in guests}


def test_each_kind_of_user_is_found_by_name(site):
    names = {"u0": "u0", "alice@example.org": "alice", "alice@example.org@acme": "alice"}
    for name, user in (names | {site.users["auditor"]: "auditor"}).items():
        assert {row["person"]["id"] for row in site.review("--user", name)["rows"]} == {site.users[user]}


def test_mapped_group_of_administrators_is_a_row_without_a_member(site):
    (domain,) = site.cloud.admin("GET", "/domains?name=acme")["domains"]
    (mapping,) = site.cloud.admin("GET", "/OS-FEDERATION/mappings")["mappings"]
    group = site.create("group", name="cloud-operators", domain_id=domain["id"])
    rule = {"local": [{"group": {"id": group}}], "remote": [{"type": "HTTP_OIDC_GROUPS", "any_one_of": ["operators"]}]}
    rules = {"mapping": {"rules": [*mapping["rules"], rule]}}
    site.cloud.admin("PATCH", f"/OS-FEDERATION/mappings/{mapping['id']}", rules)
    site.cloud.admin("PUT", f"/projects/{site.projects[0]}/groups/{group}/roles/{site.roles['admin']}")

    assert ("cloud-operators", "admin", "top", "mapped-group") in named(site.review("--role", "admin")["rows"])


def test_one_quarter_of_the_guide(site):
    cloud, folder = site.cloud, site.folder / "access"
    project = site.create("project", name="optics", domain_id="default")
    for name in ("carol", "dave"):
        user = site.create("user", name=name, password=PASSWORD, email=f"{name}@example.org")
        cloud.admin("PUT", f"/projects/{project}/users/{user}/roles/{site.roles['member']}")

    (folder / "cloud").mkdir(parents=True)
    team = manifest({"name": "keystone"}, domainName="Default", groups=[], users=[user_entry("carol")])
    (folder / "cloud/optics.yaml").write_text(yaml.safe_dump(team))
    entries = yaml.safe_load(cloud.clouds_yaml.read_text())["clouds"]
    (folder / "clouds.yaml").write_text(yaml.safe_dump({"clouds": {"production": entries[CLOUD]}}))

    reader = Newcomer(folder)

    reader.do(GUIDE, "1. Write the files")
    for file in folder.glob("reviews/*/*.csv"):
        signed = re.sub("(?m)^,", "keep,", file.read_text()).replace("keep,dave@", "remove,dave@")
        file.write_text(signed)
    (shown,) = blocks(GUIDE, "2. Sign them", "csv")
    assert missing_lines(shown, (folder / "reviews/2030-Q1/project-optics.csv").read_text()) == []

    (verify,), (shown,) = (blocks(GUIDE, "3. See what is open", language) for language in ("shell", "text"))
    reader.run(verify, shown, status=1)

    reader.do(GUIDE, "4. Remove the access, and verify", "The next quarter")
    assert cloud.login("dave", PASSWORD, scope={"project": {"id": project}}).status == 401
