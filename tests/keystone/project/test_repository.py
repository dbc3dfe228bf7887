"""The folder `teams`, the plan of a merge request, and the commands around them, on the stub cloud."""

import asyncio
import json
import shutil
from dataclasses import dataclass
from datetime import timedelta

import pytest
import yaml
from click.testing import CliRunner
from tests.keystone.plan import clouds
from tests.keystone.project.harness import add_services, entry, give, in_hours, project, user, user_roles
from tests.keystone.state.harness import COMMANDS, Site, directory, open_site

from moorage.app.offline.lint import lint_files
from moorage.cli.keystone import quotas
from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.pause import PAUSE
from moorage.core.reclaim import RECLAIM
from moorage.core.timestamps import utc_now

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]

SECRET = {
    "apiVersion": "v1",
    "kind": "Secret",
    "metadata": {"name": "x"},
    "stringData": {"a": "ENC[AES256_GCM,data:x]"},
}


def annotated(name):
    return project() | {"metadata": project()["metadata"] | {"annotations": {name: "true"}}}


VIOLATIONS = {
    "encrypted Secret": [project(), SECRET],
    "second project": [project(), project("second")],
    "backend": [directory("admin")],
    "list": [{"apiVersion": "v1", "kind": "List", "items": [project()]}],
    "sops block": [project() | {"sops": {}}],
    "empty": [],
    "syntax": "kind: [KeystoneProject",
    "pause": [annotated(PAUSE)],
    "force": [annotated(FORCE_ROLLOUT)],
    "reclaim": [annotated(RECLAIM)],
    "other team's name": [project("lasers", groups=[])],
    "new name": [project("other")],
    "invalid field": [project(group=[])],
}


@dataclass
class Repository:
    site: Site

    @property
    def cloud(self):
        return self.site.folder / "cloud"

    def write(self, name, content):
        (self.cloud / "teams").mkdir(parents=True, exist_ok=True)
        text = content if isinstance(content, str) else yaml.safe_dump_all(content)
        (self.cloud / "teams" / name).write_text(text)

    def declare(self, name="optics", /, **spec):
        self.write(f"{name}.yaml", [project(name, **spec)])

    def set_classes(self, **classes):
        self.site.keystone_spec = {"projects": {"quotaClasses": classes}} if classes else None
        self.site.declare(directory())
        (self.site.folder / "cloud.yaml").rename(self.cloud / "cloud.yaml")

    async def apply(self, status=0):
        output = await self.site.run("apply", self.cloud, "--prune", "--yes", status=status)
        shutil.rmtree(self.site.folder / "old", ignore_errors=True)
        shutil.copytree(self.cloud, self.site.folder / "old")
        return output

    async def request(self, status, *words):
        """Plan the edits since the last apply, as a reader."""
        self.site.cloud.roles = ("reader",)
        try:
            old = self.site.folder / "old"
            return await self.site.run("plan", self.cloud, "--old", old, "--prune", *words, status=status)
        finally:
            self.site.cloud.roles = ("admin",)

    def teams_with_roles(self):
        return {name for _, _, name in self.site.cloud.federated.granted()}


@pytest.fixture
async def repository(tmp_path):
    async with open_site(tmp_path / "site") as site:
        add_services(site.cloud)
        site.cloud.federated.user("robot")
        found = Repository(site)
        found.declare("optics", quotas={"volume": {"gigabytes": 500}})
        found.declare("lasers")
        found.set_classes()
        await found.apply()
        yield found


@pytest.mark.parametrize("content", VIOLATIONS.values(), ids=VIOLATIONS)
async def test_violation_blocks_only_its_file(repository, content):
    repository.write("optics.yaml", content)
    assert not lint_files([str(repository.cloud)], [str(repository.site.folder / "old")]).valid()

    repository.declare("lasers", groups=[entry("staff", "reader")])
    repository.declare("new")
    output = await repository.apply(status=1)

    assert "error: file teams/optics.yaml: TeamFile" in output
    expected = {("staff", "member", "optics"), ("staff", "reader", "lasers"), ("staff", "member", "new")}
    assert repository.site.cloud.federated.granted() == expected


@pytest.mark.parametrize("spec", [None, {"name": "optics"}], ids=["same resource", "same project"])
async def test_careless_copy_harms_no_original(repository, spec):
    repository.write("a-copy.yaml", [project("copy", **spec) if spec else project(groups=[])])

    (blocked,) = json.loads(await repository.request(1, "-o", "json"))["blocked"]
    await repository.apply(status=1)

    assert (blocked["file"], repository.teams_with_roles()) == ("teams/a-copy.yaml", {"optics", "lasers"})


async def test_renamed_file_with_a_typo_removes_no_team(repository):
    (repository.cloud / "teams/optics.yaml").unlink()
    repository.write("photonics.yaml", [project(group=[])])

    await repository.apply(status=1)

    assert repository.teams_with_roles() == {"optics", "lasers"}


async def test_role_expires_while_its_file_is_blocked(repository, monkeypatch):
    repository.declare(users=[user(expiresAt=in_hours(1))], quotas={"volume": {"gigabytes": 500}})
    await repository.apply()
    repository.write("optics.yaml", [])

    monkeypatch.setattr("moorage.app.plan.runner.utc_now", lambda: utc_now() + timedelta(hours=2))
    await repository.apply(status=1)

    assert user_roles(repository.site.cloud) == set()


@pytest.mark.parametrize("path", ["", "teams", "teams/optics.yaml"])
def test_rule_needs_no_old_manifests(tmp_path, path):
    (tmp_path / "teams").mkdir()
    (tmp_path / "teams/optics.yaml").write_text(yaml.safe_dump_all(VIOLATIONS["encrypted Secret"]))

    assert [item.rule for item in lint_files([str(tmp_path / path)], []).findings] == ["TeamFile"]


def test_folder_above_the_given_path_does_not_count(tmp_path):
    (tmp_path / "teams/cloud").mkdir(parents=True)
    (tmp_path / "teams/cloud/all.yaml").write_text(yaml.safe_dump_all(VIOLATIONS["second project"]))

    assert lint_files([str(tmp_path / "teams/cloud")], []).valid()


@pytest.mark.parametrize("name", ["optics.yaml", "optics.yml"])
def test_old_manifests_find_a_teams_file_in_any_folder(tmp_path, name):
    for folder, file, documents in (("old", "optics.yaml", [project()]), ("new", name, [project(), SECRET])):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / file).write_text(yaml.safe_dump_all(documents))

    assert [item.rule for item in lint_files([str(tmp_path / "new")], [str(tmp_path / "old")]).findings] == ["TeamFile"]


async def test_command_without_a_state_fails_for_a_blocked_file(repository):
    repository.write("optics.yaml", [])
    runner = CliRunner(env=clouds.credentials(repository.site.cloud) | {"OS_CLOUD": None}, catch_exceptions=False)

    done = await asyncio.to_thread(runner.invoke, COMMANDS["plan"], [str(repository.cloud)])

    assert (done.exit_code, "teams/optics.yaml: error" in done.output) == (1, True)


async def test_readers_plan_shows_a_quota_without_reading_a_service(repository):
    repository.declare(quotas={"volume": {"gigabytes": 750}}, volumeTypes=["nvme"])
    repository.site.cloud.requests.clear()

    output = await repository.request(4)

    assert "gigabytes: 500 -> 750" in output
    assert "+ create access to volume type nvme of project optics in domain corp  [WIDENS ACCESS]" in output
    assert not any(target.startswith("/block-storage") for _, target, _ in repository.site.cloud.requests)
    assert len(output.splitlines()) < 15


async def test_edited_class_names_its_teams_and_a_line_above_it_fails(repository):
    repository.declare()
    repository.set_classes(small={"default": True, "quotas": {"volume": {"gigabytes": 1000}}})
    await repository.apply()

    repository.declare(quotas={"volume": {"gigabytes": 1001}})
    assert "QuotaAboveClass" in await repository.request(1)

    repository.set_classes(small={"default": True, "quotas": {"volume": {"gigabytes": 2000}}})
    changes = json.loads(await repository.request(4, "-o", "json"))["changes"]
    limits = {item["project"].partition("/")[2]: item["fields"]["gigabytes"]["after"] for item in changes}
    assert limits == {"optics": 1001, "lasers": 2000}


async def test_request_fails_only_for_its_own_faults(repository):
    repository.declare("lasers", groups=[entry(), entry("dissolved")])
    await repository.apply(status=1)

    repository.declare(description="Light", quotas={"volume": {"gigabytes": 500}})
    report = json.loads(await repository.request(4, "-o", "json"))
    assert ([item["reason"] for item in report["tolerated"]], report["blocked"]) == (["GroupNotFound"], [])

    repository.declare("lasers", groups=[entry(), entry("dissolved"), entry("typo")])
    await repository.request(1)

    repository.declare("lasers", groups=[entry("dissolved")])
    assert "[CUTS ACCESS]" in await repository.request(4), "a removal of access passes"


async def test_request_lists_drift_apart_and_roles_under_their_team(repository):
    federated = repository.site.cloud.federated
    federated.grants = {grant for grant in federated.grants if federated.projects[grant[1]]["name"] != "lasers"}
    repository.declare(groups=[entry("staff", "member", "reader")], quotas={"volume": {"gigabytes": 500}})

    own, _, drift = (await repository.request(4)).partition("NOT FROM THIS EDIT")

    assert own.startswith("KeystoneProject ")
    assert ("role reader" in own, "lasers" in own, "lasers" in drift) == (True, False, True)


async def test_only_an_expiry_passes_the_scheduled_plan(repository, monkeypatch):
    dated = {"expiresAt": in_hours(1)}
    repository.declare("lasers", users=[user(**dated)], groups=[entry() | dated])
    await repository.apply()
    monkeypatch.setattr("moorage.app.plan.runner.utc_now", lambda: utc_now() + timedelta(hours=2))
    site = repository.site

    assert (await site.run("plan", repository.cloud, "--allow-expired")).count("(expired)") == 2
    await site.run("plan", repository.cloud, status=4)

    for limits in site.cloud.openstack.limits.values():
        limits.clear()
    await site.run("plan", repository.cloud, "--allow-expired", status=4)

    give(site.cloud, site.cloud.federated.user("intruder"), "member")
    await site.run("plan", repository.cloud, "--allow-expired", status=1)


async def test_apply_prints_and_stores_only_what_changes(repository):
    for number in range(6):
        repository.declare(f"team-{number}", quotas={"compute": {"cores": 4}}, users=[user()])
    await repository.apply()
    stored = repository.site.state.read_bytes()

    assert "8 unchanged projects: Ready" in await repository.apply()
    assert repository.site.state.read_bytes() == stored


@pytest.mark.parametrize("output", ["text", "json", "csv", "html"])
async def test_quotas_above_a_percentage(repository, output):
    cloud = repository.site.cloud
    ids = {item["name"]: id for id, item in cloud.federated.projects.items()}
    cloud.federated.projects[ids["optics"]]["name"] = "<b>optics"
    cloud.openstack.used["block-storage", ids["optics"]]["gigabytes"] = 450
    cloud.openstack.used["network", ids["optics"]]["floatingip"] = 50
    cloud.openstack.used["compute", ids["lasers"]]["cores"] = 16
    runner = CliRunner(env=clouds.credentials(cloud) | {"OS_CLOUD": None}, catch_exceptions=False)

    done = await asyncio.to_thread(runner.invoke, quotas.command, ["--above", "80", "-o", output])

    assert (done.exit_code, "lasers" in done.output) == (0, False)
    assert done.output.index("floatingip") < done.output.index("gigabytes")
    assert ("<b>" in done.output) == (output != "html")

    cloud.fail("GET /compute", 503, times=-1)
    assert (await asyncio.to_thread(runner.invoke, quotas.command, ["-o", output])).exit_code == 3
