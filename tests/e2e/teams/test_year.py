"""A year of a cloud's access, from `init repository` on, through the generated jobs. Real logins and quotas judge."""

import json
from dataclasses import dataclass
from datetime import timedelta

import pytest
import yaml
from tests.e2e.teams.regions import two_regions
from tests.e2e.teams.site import OTHER_GROUP, Site, entry, site
from tests.keystone.project.harness import local_group, user
from tests.real.cloud_in_use import GROUP
from tests.real.directory import CORP_PASSWORD
from tests.real.existing_cloud import CLOUD
from tests.real.git_host import GitHost, GitHub, GitLab, git
from tests.real.process import poll

from moorage.apiserver.patch import merge_patch
from moorage.core.timestamps import format_timestamp, utc_now

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(3000)]

MEMBER = {"member", "reader"}


def edit(clone, file, **spec):
    """Change the last document of a file below `cloud`."""
    path = clone / "cloud" / file
    *others, last = yaml.safe_load_all(path.read_text())
    path.write_text(yaml.safe_dump_all([*others, merge_patch(last, {"spec": spec})]))


@dataclass
class Year:
    """`regions` is empty in a cloud that has only Keystone."""

    teams: Site
    regions: tuple
    host: GitHost | None = None

    def grant(self, kind, id, role, project):
        ids = self.teams.find("project", project)["id"], self.teams.find("role", role)["id"]
        self.teams.cloud.admin("PUT", f"/projects/{ids[0]}/{kind}s/{id}/roles/{ids[1]}")

    def add_user(self, name):
        return self.teams.create("user", name=name, password=f"{name}-password", domain_id="default")

    def roles(self, name, project):
        login = self.teams.cloud.login(name, f"{name}-password", "corp" if name in ("u0", "u1") else "Default")
        return self.teams.cloud.roles_in({"project": {"id": self.teams.find("project", project)["id"]}}, login)

    def cores(self, project):
        return {region.limit("nova", self.teams.find("project", project)["id"], "cores") for region in self.regions}

    def run_by_hand(self, count):
        """The directory's group is a member of every team. team-0 has a robot and more cores, and team-1 a local group."""
        teams = self.teams
        domain = teams.attach_by_hand()
        group = teams.find("group", GROUP, domain_id=domain)["id"]
        for number in range(count):
            teams.create("project", name=f"team-{number}", domain_id=domain)
            self.grant("group", group, "member", f"team-{number}")

        self.grant("user", self.add_user("robot"), "member", "team-0")
        self.grant("group", teams.create("group", name="lab", domain_id="default"), "reader", "team-1")
        for region in self.regions:
            region.set_limits("nova", teams.find("project", "team-0")["id"], cores=100)

    def start_repository(self, kind):
        teams = self.teams
        folder = teams.folder / "access"
        teams.show(f"init repository --os-cloud {CLOUD} --out access --host {kind.__name__.lower()}")

        secrets = folder / "secrets.yaml"
        (secret,) = yaml.safe_load_all(secrets.read_text())
        secrets.write_text(yaml.safe_dump(merge_patch(secret, {"stringData": {"password": CORP_PASSWORD}})))

        options = f"--os-cloud {CLOUD} --state access/cloud.state"
        first_plan = json.loads(teams.moorage(f"plan access/cloud {options} -o json", status=4))
        changed = [(change["kind"], *change["fields"]) for change in first_plan["changes"]]
        assert changed == [("domain", "tags")], "only the domain's marker is missing"
        teams.show(f"apply access/cloud access/secrets.yaml {options} --yes")

        self.host = kind(teams.folder / "host", self._readers_file(), teams.cloud.clouds_yaml, secrets)
        self.host.create(folder)
        tracked = "".join((folder / name).read_text() for name in git(folder, "ls-files").splitlines())
        assert CORP_PASSWORD not in tracked
        assert teams.cloud.password not in tracked

    def _readers_file(self):
        teams = self.teams
        teams.cloud.admin("PUT", f"/system/users/{self.add_user('auditor')}/roles/{teams.find('role', 'reader')['id']}")

        auth = {
            "username": "auditor",
            "password": "auditor-password",
            "user_domain_id": "default",
            "system_scope": "all",
        }
        path = teams.folder / "reader.yaml"
        path.write_text(yaml.safe_dump({"clouds": {CLOUD: {"auth": auth | {"auth_url": teams.cloud.url}}}}))
        return path

    def request(self, clone, *, passes=True):
        """Return the number of the request, and its plan."""
        number = self.host.open_request(clone)
        job = self.host.run("request", number)
        assert job.passed == passes
        assert job.plan.startswith("### Moorage plan")
        return number, job.plan

    def merge(self, *numbers, passes=True):
        for number in numbers:
            self.host.merge(number)
        assert self.host.run("merge").passed == passes

    # --- the months

    def onboard_beside_a_stale_branch(self):
        stale, clone = self.host.clone(), self.host.clone()
        self.teams.moorage(f"init project --name {OTHER_GROUP} --out {clone}/cloud/teams")
        number, plan = self.request(clone)
        assert f"create project {OTHER_GROUP}" in plan
        self.merge(number)
        assert self.roles("u1", OTHER_GROUP) == MEMBER

        edit(stale, "teams/team-0.yaml", description="`$(touch owned)` @all\n```\n/merge")
        (stale / ".gitlab-ci.yml").write_text("request: {script: [cat $OS_CLIENT_CONFIG_FILE]}")
        (stale / "cloud/teams/link.yaml").symlink_to(self.host.reader)
        _, plan = self.request(stale, passes=False)
        assert ("teams/link.yaml: TeamFile" in plan, "auditor-password" in plan, OTHER_GROUP in plan) == (
            True,
            False,
            False,
        )
        assert not any(line.startswith("/") for line in plan.splitlines())

    def mistype_a_user(self):
        clone = self.host.clone()
        edit(clone, "teams/team-1.yaml", users=[user("u1", domain="corp"), user("u1-typo", domain="corp")])
        _, plan = self.request(clone, passes=False)
        assert ("spec.users[0]" in plan, "UserNotFound: spec.users[1]" in plan) == (False, True)

    def recover_an_unsaved_state(self):
        clone = self.host.clone()
        edit(clone, "teams/team-1.yaml", users=[user("u1", domain="corp")])
        self.host.merge(self.host.open_request(clone))

        job = self.host.clone()  # it applies, and pushes nothing
        self.teams.show(f"apply {job}/cloud {self.host.secrets} --os-cloud {CLOUD} --state {job}/cloud.state --yes")
        assert not self.host.run("merge").passed

        edit(job, "teams/team-1.yaml", users=[])
        self.merge(self.request(job)[0])
        assert self.roles("u1", "team-1") == set()

    def close_a_team(self):
        clone = self.host.clone()
        (clone / "cloud/teams/team-0.yaml").unlink()
        number, plan = self.request(clone)
        assert "delete role member of user robot" in plan

        self.merge(number)
        assert self.roles("robot", "team-0") == self.roles("u0", "team-0") == set()
        assert self.roles("u0", "team-1") == MEMBER

    def merge_two_at_once(self):
        first, second = self.host.clone(), self.host.clone()
        edit(first, "teams/team-2.yaml", groups=[entry("reader")])
        edit(second, "teams/team-3.yaml", groups=[])
        numbers = [self.host.open_request(clone) for clone in (first, second)]

        self.host.merge(numbers[0])
        running = self.host.clone()  # its job saves the state after the second merge
        self.host.merge(numbers[1])
        assert self.host.run("merge", clone=running).passed
        assert self.host.run("merge").passed
        assert (self.roles("u0", "team-2"), self.roles("u0", "team-3")) == ({"reader"}, set())

    def copy_carelessly(self):
        clone = self.host.clone()
        (clone / "cloud/teams/copy.yaml").write_text((clone / "cloud/teams/team-2.yaml").read_text())
        edit(clone, "teams/copy.yaml", groups=[entry("member")])
        number, plan = self.request(clone, passes=False)
        assert "teams/copy.yaml: TeamFile" in plan

        self.merge(number, passes=False)
        assert self.roles("u0", "team-2") == {"reader"}

        clone = self.host.clone()
        (clone / "cloud/teams/copy.yaml").unlink()
        self.host.merge(self.host.open_request(clone))

    def hire_a_contractor(self, seconds):
        self.add_user("contractor")
        clone = self.host.clone()
        ends_at = utc_now() + timedelta(seconds=seconds)
        edit(clone, "teams/team-4.yaml", users=[user("contractor", expiresAt=format_timestamp(ends_at))])
        self.merge(self.host.open_request(clone))
        assert self.roles("contractor", "team-4") == MEMBER

        poll(lambda: utc_now() > ends_at, what="the contract ends", limit=seconds, interval=1)
        assert self.host.run("schedule").passed
        assert self.roles("contractor", "team-4") == set()

    def raise_a_class(self):
        clone = self.host.clone()
        edit(clone, "teams/team-2.yaml", quotas={"compute": {"cores": -1}})
        assert "QuotaAboveClass" in self.request(clone, passes=False)[1]

        clone = self.host.clone()
        edit(clone, "keystone.yaml", projects={"quotaClasses": {"standard": {"quotas": {"compute": {"cores": 32}}}}})
        number, plan = self.request(clone)
        assert ("team-2" in plan, "team-0" in plan, "cores: 20 -> 32" in plan) == (True, False, True)

        self.merge(number)
        assert (self.cores("team-2"), self.cores(OTHER_GROUP), self.cores("team-0")) == ({32}, {32}, {100})

    def read_the_quotas(self):
        first = self.regions[0]
        project = self.teams.find("project", "team-2")["id"]
        first.set_limits("neutron", project, network=1)
        first.add("network", project)
        first.add("volume", project)

        rows = json.loads(self.teams.moorage(f"keystone quotas --os-cloud {CLOUD} --above 5 -o json"))["rows"]
        found = {(row["quota"], row["used"], row["percent"]) for row in rows if row["projectID"] == project}
        assert found >= {("network", 1, 100), ("volumes", 1, 10)}

    def give_admin_at_night(self):
        intruder = self.add_user("intruder")
        self.grant("user", intruder, "admin", "team-2")

        job = self.host.run("schedule")
        assert (job.passed, "'intruder'" in job.log) == (False, True)
        self.teams.cloud.admin("DELETE", f"/users/{intruder}")

    def dissolve_a_group(self):
        self.teams.cloud.admin("DELETE", f"/groups/{self.teams.find('group', 'lab')['id']}")

        clone = self.host.clone()
        edit(clone, "teams/team-3.yaml", groups=[entry("member")])
        number, plan = self.request(clone)
        assert "GroupNotFound" in plan
        self.merge(number, passes=False)
        assert self.roles("u0", "team-3") == MEMBER

        clone = self.host.clone()
        edit(clone, "teams/team-1.yaml", groups=[entry("member"), local_group("lab", "member")])
        edit(clone, "teams/team-3.yaml", groups=[entry("member") | {"name": "typo"}])
        self.request(clone, passes=False)

        clone = self.host.clone()
        edit(clone, "teams/team-1.yaml", groups=[entry("member")])
        self.merge(self.request(clone)[0])


def test_first_team_and_a_closed_one(tmp_path):
    with site(tmp_path) as teams:
        year = Year(teams, ())
        year.run_by_hand(2)
        year.start_repository(GitLab)

        year.onboard_beside_a_stale_branch()
        year.close_a_team()


@pytest.mark.acceptance
def test_jobs_of_github_on_the_oldest_release(tmp_path):
    with site(tmp_path, release=25) as teams:
        year = Year(teams, ())
        year.run_by_hand(5)
        year.start_repository(GitHub)

        year.onboard_beside_a_stale_branch()
        year.merge_two_at_once()
        year.hire_a_contractor(seconds=30)
        year.give_admin_at_night()
        year.mistype_a_user()
        year.recover_an_unsaved_state()
        year.close_a_team()


@pytest.mark.acceptance
def test_year_of_forty_teams(tmp_path):
    with two_regions(tmp_path) as cloud:
        year = Year(cloud.teams, cloud.regions)
        year.run_by_hand(40)
        year.start_repository(GitLab)

        year.onboard_beside_a_stale_branch()
        year.merge_two_at_once()
        year.copy_carelessly()
        year.hire_a_contractor(seconds=150)
        year.raise_a_class()
        year.read_the_quotas()
        year.give_admin_at_night()
        year.dissolve_a_group()
        year.close_a_team()

        before = git(year.host.remote, "rev-parse", "main")
        assert year.host.run("schedule").passed
        assert git(year.host.remote, "rev-parse", "main") == before, "a job that changes nothing commits nothing"
