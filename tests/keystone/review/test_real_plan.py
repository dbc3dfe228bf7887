"""On a Keystone that Moorage deploys, a reader's plan predicts exactly what two reviews show."""

import json
import random
import shutil
from itertools import product

import pytest
import yaml
from tests.e2e.sign_on.cloud import sign_on_cloud
from tests.keystone.project.harness import entry, manifest
from tests.keystone.review.harness import run_as
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, corp

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1200)]

PASSWORD = "Long-enough-1"
GROUPS = {"staff": ("u0", "u1"), "ops": ("u1", "u2")}
ROLES = [*product(GROUPS, ("member", "reader"))]
TEAMS = ("optics", "quantum")
KEYSTONE = {"name": "keystone"}


def groups_ldif():
    entries = [f"dn: ou=groups,{CORP}\nobjectClass: organizationalUnit\nou: groups\n"]
    for name, users in GROUPS.items():
        members = "".join(f"member: uid={user},ou=people,{CORP}\n" for user in users)
        entries.append(f"dn: cn={name},ou=groups,{CORP}\nobjectClass: groupOfNames\ncn: {name}\n{members}")
    return "\n".join(entries)


class Site:
    """The folder `cloud` has the new manifests, and `old` those in effect. The reader has no kubeconfig."""

    def __init__(self, cloud, directory):
        self.cloud = cloud
        self.folder = cloud.folder
        self.reader = self._new_reader()

        ldap = {
            "url": directory.url,
            "bindCredentialsSecretRef": {"name": "bind"},
            "suffix": CORP,
            "users": {"treeDN": f"ou=people,{CORP}", "idAttribute": "uid", "nameAttribute": "uid"},
            "groups": {"treeDN": f"ou=groups,{CORP}", "nameAttribute": "cn"},
        }
        spec = {"keystoneRef": KEYSTONE, "domain": {"name": "corp"}, "type": "LDAP", "ldap": ldap, "groups": []}
        backend = manifest(KEYSTONE, "corp") | {"kind": "KeystoneIdentityBackend", "spec": spec}
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": backend["metadata"] | {"name": "bind"}}
        secret["stringData"] = {"username": CORP_READER, "password": CORP_PASSWORD}

        (self.folder / "cloud/corp.yaml").write_text(yaml.safe_dump_all([secret, backend]))
        self.file(TEAMS[0]).write_text(yaml.safe_dump(manifest(KEYSTONE, TEAMS[0])))
        self.apply()

    def _new_reader(self):
        token = self.cloud.admin_token()
        user = self.cloud.request("POST", "/users", token, user={"name": "auditor", "password": PASSWORD}).json()[
            "user"
        ]
        (role,) = self.cloud.request("GET", "/roles?name=reader", token).json()["roles"]
        self.cloud.request("PUT", f"/system/users/{user['id']}/roles/{role['id']}", token).raise_for_status()

        login = {"OS_USERNAME": "auditor", "OS_USER_DOMAIN_NAME": "Default", "OS_PASSWORD": PASSWORD}
        return login | {"OS_AUTH_URL": f"{self.cloud.base}/v3", "OS_SYSTEM_SCOPE": "all", "OS_CACERT": "ca.crt"}

    def file(self, team):
        return self.folder / f"cloud/project-{team}.yaml"

    def apply(self):
        for old in self.folder.glob("old/project-*.yaml"):
            if not (self.folder / "cloud" / old.name).exists():
                self.cloud.moorage(f"delete -f old/{old.name}")
        self.cloud.apply()

        shutil.rmtree(self.folder / "old", ignore_errors=True)
        shutil.copytree(self.folder / "cloud", self.folder / "old")

    def json_of(self, command, statuses=(0,)):
        done = run_as(self.folder, self.reader, *command.split(), "-o", "json")
        assert done.returncode in statuses, done.stdout + done.stderr
        return json.loads(done.stdout)

    def edit(self, rng):
        for team in TEAMS:
            if self.file(team).exists() and rng.random() < 0.3:
                self.file(team).unlink()
            else:
                roles = rng.sample(ROLES, rng.randrange(1, 4))
                groups = [entry(name, *(role for group, role in roles if group == name)) for name in dict(roles)]
                self.file(team).write_text(yaml.safe_dump(manifest(KEYSTONE, team, groups=groups)))

        group, role = rng.choice(ROLES)
        assignment = {"role": role, "domainName": "corp", "inherited": rng.random() < 0.5}
        with self.cloud.editing("corp.yaml") as spec:
            spec["groups"] = [{"name": group, "extraRoleAssignments": [assignment]}] if rng.random() < 0.7 else []


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("deployed")
    with corp(folder / "directory", more_ldif=groups_ldif()) as directory, sign_on_cloud(folder) as cloud:
        yield Site(cloud, directory)


def described(row):
    person, scope = row["person"], row["scope"]
    place = "@".join(filter(None, (scope["name"], scope["domain"])))
    return f"{person['name']}@{person['domain']}", row["role"]["name"], f"{scope['kind']} {place}"


@pytest.mark.parametrize("seed", range(10))
@pytest.mark.sample(1)
def test_plan_equals_the_difference_between_two_reviews(site, seed):
    (site.folder / "before.json").write_text(json.dumps(site.json_of("keystone review")))
    site.edit(random.Random(seed))

    plan = site.json_of("plan cloud --old old", statuses=(0, 4))
    site.apply()
    review = site.json_of("keystone review --old before.json")

    assert plan["affectedUsers"]["uncounted"] == []
    assert review["gained"] or review["lost"], "this seed changes nothing"
    for change in ("gained", "lost"):
        assert {tuple(row.values()) for row in plan["affectedUsers"][change]} == set(map(described, review[change]))


def test_filter_that_finds_nobody_is_blocked(site):
    with site.cloud.editing("corp.yaml") as spec:
        spec["ldap"]["users"]["filter"] = "(uid=nobody)"

    plan = site.json_of("plan cloud --old old", statuses=(1,))
    shutil.copy(site.folder / "old/corp.yaml", site.folder / "cloud")

    assert [item["reason"] for item in plan["blocked"]] == ["ChangeHeldBack"]
