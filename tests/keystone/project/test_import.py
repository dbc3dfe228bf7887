"""`moorage keystone import-projects`, on the stub cloud."""

import asyncio
from dataclasses import dataclass

import pytest
import yaml
from click.testing import CliRunner
from tests.fakes.keystone.services import DEFAULTS
from tests.fakes.keystone.strict import ADMIN_PROJECT
from tests.keystone.external.harness import REFERENCE
from tests.keystone.plan import clouds
from tests.keystone.project.harness import add_services, entry, give, in_hours, local_group, project, user, user_roles
from tests.keystone.state.harness import Site, directory, open_site

from moorage.apiserver.patch import merge_patch
from moorage.app.offline.lint import lint_files
from moorage.cli.keystone.import_projects import command
from moorage.core.errors import InputError
from moorage.openstack.identity.directory import public_user_id
from moorage.openstack.identity.errors import IdentityError

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]


@dataclass
class InUse:
    """A cloud whose directory `corp` is attached."""

    site: Site
    output: str = ""

    @property
    def keystone(self):
        return self.site.cloud.federated

    @property
    def openstack(self):
        return self.site.cloud.openstack

    @property
    def out(self):
        return self.site.folder / "projects"

    def add(self, name, domain="corp", **fields):
        id = self.keystone.project(name, self.site.cloud.domain_id(domain))
        self.keystone.projects[id] |= fields
        return id

    def role(self, name):
        known = (id for id, item in self.keystone.roles.items() if item["name"] == name)
        return next(known, None) or self.keystone.role(name)

    def grant(self, project_id, role, kind="projects", group=None):
        group = group or self.site.cloud.map_group(self.site.cloud.domain_id("corp"), "1")
        self.keystone.grants.add((kind, project_id, group, self.role(role)))

    def grant_to_user(self, project_id, role):
        scope = {"project": {"id": project_id}}
        self.keystone.user_assignments.append({"user": {"id": "u"}, "role": {"id": self.role(role)}, "scope": scope})

    async def run(self, *words, status=0, manifests=True):
        """Return the spec of each file by its resource's name."""
        given = ("-f", self.site.folder / "cloud.yaml") if manifests else ()
        runner = CliRunner(env=clouds.credentials(self.site.cloud) | {"OS_CLOUD": None}, catch_exceptions=False)
        writes = self.site.cloud.writes()

        done = await asyncio.to_thread(runner.invoke, command, [*map(str, (*given, "--out", self.out, *words))])

        self.output = done.output
        assert done.exit_code == status, done.output
        assert self.site.cloud.writes() == writes
        documents = [yaml.safe_load(file.read_text()) for file in self.out.glob("*.yaml")]
        return {item["metadata"]["name"]: item["spec"] for item in documents if item}

    async def check_nothing_would_change(self):
        findings = lint_files([str(self.site.folder / "cloud.yaml"), str(self.out)], ()).findings
        assert [item for item in findings if item.severity == "error"] == []
        await self.site.change("plan", "-f", self.out, status=0)

    def lines(self, text):
        return [line for line in self.output.splitlines() if text in line]


@pytest.fixture
async def cloud(tmp_path):
    async with open_site(tmp_path / "site") as site:
        add_services(site.cloud)
        await site.apply(directory())
        yield InUse(site)


async def test_file_has_all_settings_and_an_empty_plan(cloud):
    optics = cloud.add("optics", description="Quantum optics")
    cloud.add("closed", enabled=False)
    cloud.grant(optics, "member")
    cloud.grant(optics, "reader")
    cloud.openstack.limits["block-storage", optics] = {"gigabytes": 500, "gigabytes_nvme": 0, "volumes": 10}
    cloud.openstack.limits["compute", optics] = {"cores": -1}
    cloud.openstack.limits["network", optics] = {"floatingip": 2}
    cloud.openstack.add_type("closing", **{"moorage:removed": "true"})
    cloud.openstack.access |= {("nvme", optics), ("closing", optics)}

    specs = await cloud.run()

    adopted = {"keystoneRef": REFERENCE, "domainName": "corp", "mode": "Adopt"}
    assert specs["closed"] == adopted | {"enabled": False}
    assert specs["optics"] == adopted | {
        "description": "Quantum optics",
        "groups": [entry("staff", "member", "reader")],
        "quotas": {
            "volume": {"gigabytes": 500, "gigabytes_nvme": 0},
            "compute": {"cores": -1},
            "network": {"floatingip": 2},
        },
        "volumeTypes": ["nvme"],
    }
    await cloud.check_nothing_would_change()


async def test_only_ordinary_undeclared_projects_get_a_file(cloud):
    cloud.site.cloud.add("heat")
    cloud.add("services")
    cloud.add("of-a-stack", "heat")
    cloud.add("of-another-stack", description="Heat stack user project")
    cloud.add("tagged", tags=["moorage:project:elsewhere:tagged"])
    cloud.grant_to_user(cloud.add("internal"), "service")
    cloud.add("Declared")
    cloud.add("ordinary")
    cloud.site.declare(directory(), project("known", name="Déclared", mode="Adopt"))

    assert (await cloud.run()).keys() == {"ordinary"}
    assert len(cloud.lines("skipped project")) == 6


async def test_roles_that_a_file_cannot_hold_are_reported(cloud):
    optics = cloud.add("optics")
    cloud.grant(cloud.add("second"), "admin")  # so that neither is the administrators' only project
    cloud.keystone.implications[cloud.role("boss")] = [cloud.role("admin")]
    cloud.keystone.role("local", domain=cloud.site.cloud.domain_id("corp"))
    cloud.keystone.groups["sql"] = {"id": "sql", "name": "staff", "domain_id": "default"}

    for role in ("member", "boss", "local"):
        cloud.grant(optics, role)
    cloud.grant(optics, "reader", "projects inherited")
    cloud.grant(optics, "reader", group="sql")
    cloud.grant(optics, "reader", group="deleted")
    cloud.grant_to_user(optics, "member")

    assert (await cloud.run())["optics"]["groups"] == [entry("staff", "member"), local_group("staff", "reader")]
    assert len(cloud.lines("project-optics.yaml: not imported")) == 5
    for cause in (
        "beyond the project",
        "domain-specific",
        "inherited",
        "cannot find that group",
        "cannot find that user",
    ):
        assert cloud.lines(cause)
    await cloud.check_nothing_would_change()


async def test_removing_an_imported_file_leaves_nobody_whom_it_could_declare(cloud):
    site = cloud.site
    optics = cloud.add("optics", parent_id=cloud.add("physics"), tags=["gpu"])
    cloud.grant(optics, "member", group=cloud.keystone.group("lab"))
    give(site.cloud, cloud.keystone.user("robot"), "member")
    give(site.cloud, public_user_id(site.cloud.domain_id("corp"), "u0"), "reader")

    spec = (await cloud.run())["optics"]
    assert (spec["groups"], spec["users"]) == ([local_group("lab")], [user(), user("u0", "reader", domain="corp")])
    assert (spec["parent"], spec["tags"]) == ("physics", ["gpu"])
    await cloud.check_nothing_would_change()

    await site.change("apply", "-f", cloud.out, "--yes")
    await site.change("apply", "--yes", "--prune")
    assert (cloud.keystone.granted(), user_roles(site.cloud)) == (set(), set())


async def test_user_whose_name_is_ambiguous_is_left_out(cloud):
    cloud.add("optics")
    cloud.keystone.user("guest")
    give(cloud.site.cloud, cloud.keystone.user("guest"), "member")

    assert "users" not in (await cloud.run())["optics"]


async def test_dated_role_stays_in_its_backend(cloud):
    cloud.add("optics")
    role = {"role": "member", "project": {"name": "optics"}, "expiresAt": in_hours(1)}
    await cloud.site.apply(
        merge_patch(directory(), {"spec": {"groups": [{"name": "staff", "roleAssignments": [role]}]}})
    )

    assert "groups" not in (await cloud.run())["optics"]
    assert "expiresAt" in (cloud.site.folder / "cloud.yaml").read_text()


async def test_group_that_its_backend_cannot_find_is_left_out(cloud):
    cloud.grant(cloud.add("optics"), "member")
    cloud.site.declare(clouds.ldap())

    assert "groups" not in (await cloud.run())["optics"]


ON_DOMAIN = {"role": "reader", "domain": True}


async def declare_in_backend(cloud, *others):
    """Apply a backend that gives `staff` the role member on `optics`, and return its file."""
    cloud.add("optics")
    groups = [{"name": "staff", "roleAssignments": [{"role": "member", "project": {"name": "optics"}}, *others]}]
    await cloud.site.apply(merge_patch(directory(), {"spec": {"groups": groups, "roleOwnership": "All"}}))
    return cloud.site.folder / "cloud.yaml"


ENTRY = "    - project:\n        name: optics\n      role: member\n"


async def test_role_moves_out_of_an_applied_backend_and_nothing_else_changes(cloud):
    file = await declare_in_backend(cloud, ON_DOMAIN)
    text = f"# Ask the platform team.\n{file.read_text()}\n\n# The end\n"
    file.write_text(text)
    file.chmod(0o640)

    assert (await cloud.run())["optics"]["groups"] == [entry()]
    assert (file.read_text(), file.stat().st_mode & 0o777) == (text.replace(ENTRY, ""), 0o640)
    assert ENTRY in text
    await cloud.check_nothing_would_change()

    (cloud.out / "project-optics.yaml").write_text(yaml.safe_dump(project(mode="Adopt", groups=[])))
    await cloud.site.change("apply", "-f", cloud.out, "--yes")
    assert cloud.site.roles == {"reader"}


async def test_role_stays_in_a_backend_that_cannot_lose_it_safely(cloud, tmp_path):
    file = await declare_in_backend(cloud)
    text = file.read_text()

    async def check(reason, *words, out=cloud.out):
        before = file.read_text()
        await cloud.run(*words, "--out", out)

        written = out / "project-optics.yaml"
        assert ("groups" in written.read_text(), file.read_text()) == (False, before)
        assert cloud.lines(reason)
        written.unlink()

    await check("outside the backend's folder", out=tmp_path / "elsewhere")
    await check("outside the backend's folder", out=cloud.site.folder / ".hidden")

    (cloud.site.folder / "copy.yaml").write_text(text)
    await check("several files", "-f", cloud.site.folder)
    (cloud.site.folder / "copy.yaml").unlink()

    file.write_text(text.replace("role: member", "role: member  # until June"))
    await check("has a comment")

    file.write_text(
        text.replace("role: member", "role: &role member") + "  extraOptions: {user_description_attribute: *role}\n"
    )
    await check("without changing more")

    file.write_text(text)
    (cloud.site.folder / "kustomization.yaml").write_text("resources: [cloud.yaml]\n")
    await check("a kustomization")


async def test_unlisted_role_stays_in_the_backend_until_the_owner_allows_it(cloud):
    on_optics = [{"role": role, "project": {"name": "optics"}} for role in ("auditor", "Member")]
    for item in on_optics:
        cloud.role(item["role"])
    cloud.site.keystone_spec = {"projects": {"allowedRoles": ["billing"]}}
    await declare_in_backend(cloud, *on_optics)
    cloud.grant(cloud.add("lasers"), "billing")

    specs = await cloud.run()

    assert (specs["optics"]["groups"], specs["lasers"]["groups"]) == ([entry()], [entry("staff", "billing")])
    assert cloud.lines('`projects: {allowedRoles: ["billing", "auditor"]}` in the spec of ExternalKeystone cloud')
    await cloud.check_nothing_would_change()


async def test_role_on_a_project_with_a_similar_name_stays_in_the_backend(cloud):
    cloud.add("Optics")
    await declare_in_backend(cloud, {"role": "member", "project": {"name": "Optics"}})

    assert (await cloud.run()).keys() == {"optics"}
    assert cloud.lines("spelled differently")
    await cloud.check_nothing_would_change()


async def test_operators_backend_keeps_the_role_until_the_next_import(cloud):
    file = await declare_in_backend(cloud)
    text = file.read_text()
    cloud.site.cloud.services.clear()  # without the state's record, the marked domain is an operator's

    assert (await cloud.run())["optics"]["groups"] == [entry()]
    assert cloud.lines("note: backend corp also declares")
    await cloud.run("--domain", "Default")
    assert file.read_text() == text

    await cloud.run()
    assert [*yaml.safe_load_all(file.read_text())][-1]["spec"]["groups"] == []


async def test_accented_letters_stay_in_a_files_name(cloud):
    for name in ("Équipe Données", "Łódź", "É"):
        cloud.add(name)

    assert (await cloud.run()).keys() == {"equipe-donnees", "lodz", "e"}


async def test_names_stay_text_and_get_unique_resources(cloud):
    cloud.site.cloud.add("other")
    names = ["a b", "a-b", "a.b", "a_b", "no", "1e3", "007", "x: #y", "../up", "光学", "力学", "n" * 64, "n" * 63]
    for name in names:
        cloud.add(name)
    cloud.add("A-B", "other")

    specs = await cloud.run()

    assert sorted(spec.get("name", name) for name, spec in specs.items()) == sorted([*names, "A-B"])
    assert "name" not in specs["a-b"]
    await cloud.check_nothing_would_change()


async def test_project_that_admission_would_refuse_is_skipped(cloud):
    for name in ("optics", "Optics", "óptics", "rocket \N{ROCKET}"):
        cloud.add(name)

    assert (await cloud.run()).keys() == {"optics"}
    assert len(cloud.lines("skipped project")) == 3
    await cloud.check_nothing_would_change()


async def test_refused_setting_is_left_out_and_an_exceeded_limit_is_imported(cloud, monkeypatch):
    monkeypatch.setitem(DEFAULTS["compute"], "floating_ips", 5)
    optics = cloud.add("optics", description="x" * 2000)
    cloud.openstack.limits["compute", optics] = {"floating_ips": 9}
    cloud.openstack.limits["block-storage", optics] = {"gigabytes": 4, "volumes": 3}
    cloud.openstack.used["block-storage", optics] = {"gigabytes": 8, "volumes": 3}

    spec = (await cloud.run())["optics"]

    assert ("description" in spec, spec["quotas"]) == (False, {"volume": {"gigabytes": 4, "volumes": 3}})
    assert len(cloud.lines("not imported")) == 2
    await cloud.check_nothing_would_change()


async def test_setting_that_differs_between_regions_is_left_out(cloud, tmp_path):
    optics = cloud.add("optics")
    cloud.openstack.limits["block-storage", optics] = {"gigabytes": 500, "volumes": 5}
    cloud.openstack.access.add(("nvme", optics))

    async with open_site(tmp_path / "second") as second:
        add_services(second.cloud)
        second.cloud.tokens = cloud.site.cloud.tokens
        second.cloud.openstack.limits["block-storage", optics] = {"volumes": 5}
        url = second.cloud.url.removesuffix("/v3") + "/block-storage/v3/any"
        endpoint = {"id": "two", "service_id": "block-storage", "url": url, "interface": "public", "region_id": "Two"}
        cloud.openstack.other_regions.append(endpoint)

        spec = (await cloud.run())["optics"]

        assert ("volumeTypes" in spec, spec["quotas"]) == (False, {"volume": {"volumes": 5}})
        await cloud.check_nothing_would_change()


async def test_service_that_fails_is_named_and_the_others_are_read(cloud):
    cloud.openstack.limits["compute", cloud.add("optics")] = {"cores": 64}
    cloud.site.cloud.fail(" /block-storage/", 500, times=-1)

    specs = await cloud.run(status=3)

    assert specs["optics"]["quotas"] == {"compute": {"cores": 64}}
    assert cloud.lines("the block-storage service cannot be read")


async def test_address_from_the_clients_settings_replaces_the_catalogs(cloud, monkeypatch):
    cloud.openstack.limits["block-storage", cloud.add("optics")] = {"volumes": 5}
    cloud.site.cloud.fail(f" /block-storage/v3/{ADMIN_PROJECT}/", 500, times=-1)
    address = cloud.site.cloud.url.removesuffix("/v3") + "/block-storage/v3/another"
    monkeypatch.setenv("OS_BLOCK_STORAGE_ENDPOINT_OVERRIDE", address)

    assert (await cloud.run())["optics"]["quotas"] == {"volume": {"volumes": 5}}


async def test_nothing_is_written_if_keystone_fails(cloud):
    cloud.grant(cloud.add("optics"), "member")
    cloud.site.cloud.fail("GET /v3/groups/", 500, times=-1)

    with pytest.raises(IdentityError):
        await cloud.run()
    assert not cloud.out.exists()


async def test_second_run_adds_only_new_projects_and_overwrites_nothing(cloud):
    cloud.add("optics")
    await cloud.run()
    (cloud.out / "project-optics.yaml").rename(cloud.out / "moved.yaml")
    (cloud.out / "project-lasers.yaml").write_text("# a draft\n")
    cloud.add("lasers")
    cloud.add("optics", "Default")

    assert (await cloud.run()).keys() == {"optics", "corp-lasers", "default-optics"}
    assert (cloud.out / "project-lasers.yaml").read_text() == "# a draft\n"


async def test_domain_narrows_the_import(cloud):
    cloud.add("optics")
    cloud.add("demo", "Default")

    with pytest.raises(InputError, match="--domain"):
        await cloud.run("--domain", "crop")
    assert (await cloud.run("--domain", "corp")).keys() == {"optics"}


async def test_options_name_the_keystone_without_manifests(cloud):
    cloud.add("optics")

    specs = await cloud.run("--keystone", "main", "--external", "-n", "clouds", manifests=False)

    assert specs["optics"]["keystoneRef"] == {"name": "main", "kind": "ExternalKeystone"}
    assert "namespace: clouds" in (cloud.out / "project-optics.yaml").read_text()


async def test_several_keystones_need_a_choice(cloud):
    cloud.add("optics")
    elsewhere = merge_patch(clouds.ldap("second"), {"spec": {"keystoneRef": {"name": "deployed", "kind": None}}})
    cloud.site.declare(directory(), elsewhere)

    with pytest.raises(InputError, match="several Keystones"):
        await cloud.run()
    assert (await cloud.run("--external"))["optics"]["keystoneRef"] == REFERENCE
