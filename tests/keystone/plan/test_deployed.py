"""`moorage plan --old`, for a Keystone that Moorage deploys. The real controllers set up each cloud."""

import asyncio
import json
from copy import deepcopy
from unittest.mock import patch

import pytest
import requests
import yaml
from click.testing import CliRunner
from tests.keystone.external.harness import BACKENDS, NAMESPACE
from tests.keystone.plan import clouds
from tests.keystone.plan.conftest import TOKEN
from tests.keystone.plan.results import marks, reasons
from tests.keystone.project.harness import PROJECTS, entry, manifest, opened
from tests.keystone.roles import group

from moorage.app.plan.deployed import plan_commit
from moorage.app.plan.transport import Reader
from moorage.cli.plan import command
from moorage.core.errors import InputError
from moorage.keystone.addresses import internal_endpoint
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.kube.resources import SECRETS
from moorage.openstack.clouds.cloud_session import json_of
from moorage.openstack.identity.judging import error_of
from moorage.runtime.manifests.files import Manifest

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]

CUT = ("role_assignment", "cuts-access", False)
WIDENED = ("role_assignment", "widens-access", False)


class Commit:
    """`old` has the manifests that are in effect, by name. A test edits `new`."""

    def __init__(self, env, folder):
        self.folder = folder
        self.env = env
        self.old = {}
        self.new = {}

    async def check_out(self, resource, name):
        stored = await self.env.get(name, resource)
        content = {field: stored[field] for field in ("spec", "data") if field in stored}
        metadata = {"name": name, "namespace": NAMESPACE}
        self.old[name] = {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": metadata, **content}
        self.new[name] = deepcopy(self.old[name])

    async def plan(self):
        old, new = ([Manifest("cloud.yaml", 1, obj) for obj in objects.values()] for objects in (self.old, self.new))
        writes = self.env.cloud.writes()

        reader = Reader(self.env.auth_url, TOKEN, self._read)
        report = await plan_commit(old, new, NAMESPACE, reader)

        assert self.env.cloud.writes() == writes
        return report

    async def plan_with_command(self):
        for name, objects in (("old", self.old), ("new", self.new)):
            (self.folder / f"{name}.yaml").write_text(yaml.safe_dump_all(objects.values()))

        runner = CliRunner(env=clouds.credentials(self.env.cloud) | {"OS_CLOUD": None}, catch_exceptions=False)
        arguments = [str(self.folder / "new.yaml"), "--old", str(self.folder / "old.yaml"), "-o", "json"]
        with patch("moorage.runtime.logs.configure_for_command"):
            done = await asyncio.to_thread(runner.invoke, command, arguments)

        assert done.exit_code == 4, done.output
        return json.loads(done.stdout)

    async def affected(self):
        """Return the number of counted users, and whether there may be others."""
        users = (await self.plan_with_command())["affectedUsers"]
        return users["counted"], bool(users["uncounted"])

    def _read(self, path, query):
        response = requests.get(self.env.auth_url + path, query, headers={"X-Auth-Token": "reader"})
        if not response.ok:
            raise error_of(f"GET {path}", response.status_code, json_of(response), ())
        return response.json()


@pytest.fixture
async def commit(tmp_path):
    async with opened(tmp_path, "Keystone", attaches=False) as teams:
        env = teams.env
        env.cloud.tokens.add("reader")
        await env.attach_groups("corp", [group("ops", "reader")])
        await env.attach("acme", "OIDC")
        await teams.apply()

        commit = Commit(env, tmp_path)
        await commit.check_out(KEYSTONE.resource, "keystone")
        await commit.check_out(BACKENDS, "corp")
        await commit.check_out(BACKENDS, "acme")
        await commit.check_out(PROJECTS, "optics")
        yield commit


def gaps(plan):
    return {gap.id for gap in plan.gaps}


async def test_unchanged_manifests_change_nothing(commit):
    await commit.env.attach("edu", "SAML")
    await commit.env.attach("tls", "LDAP", url="ldaps://127.0.0.1:1", tls={"caBundleSecretRef": {"name": "ca"}})
    await commit.env.settle()
    await commit.check_out(BACKENDS, "edu")
    await commit.check_out(BACKENDS, "tls")
    await commit.check_out(SECRETS, "metadata")

    plan = await commit.plan()

    assert (plan.changes, plan.obstacles) == ([], []), plan.to_text()
    assert gaps(plan) == {"directory", "pods", "secrets", "status"}, plan.to_text()


async def test_removed_group_cuts_access(commit):
    del commit.new["corp"]["spec"]["groups"]

    plan = await commit.plan()

    assert [change.title for change in plan.changes] == ["role reader of group ops on domain corp"]
    assert (marks(plan), await commit.affected()) == ({CUT}, (1, False))


async def test_removed_project_is_disabled(commit):
    del commit.new["optics"]

    plan = await commit.plan()

    assert (marks(plan), reasons(plan)) == ({CUT, ("project", "cuts-access", False)}, [])
    assert await commit.affected() == (1, False)


async def test_plan_has_the_requests_of_the_real_deletion(commit):
    del commit.new["optics"]
    plan = await commit.plan()
    earlier = len(commit.env.cloud.writes())

    await commit.env.delete("optics", PROJECTS)
    await commit.env.settle()

    sent = [f"{method} {path.removeprefix('/v3')}" for method, path, _ in commit.env.cloud.writes()[earlier:]]
    assert sorted(change.request for change in plan.changes) == sorted(sent)


async def test_rename_affects_unknown_users_and_a_lost_list_is_named(commit):
    commit.new["optics"]["spec"]["name"] = "lasers"
    del commit.new["optics"]["spec"]["groups"]

    plan = await commit.plan_with_command()

    assert [warning.split(": ")[1] for warning in plan["warnings"]] == ["spec.groups"]
    assert ["clouds.yaml" in users for users in plan["affectedUsers"]["uncounted"]] == [True]


async def test_quotas_are_read_at_the_public_address(commit):
    internal = {"identity": internal_endpoint("keystone", NAMESPACE), "block-storage": "http://127.0.0.1:1/v3"}
    for service, url in internal.items():
        endpoint = {"id": url, "service_id": service, "url": url, "interface": "internal", "region_id": "RegionOne"}
        commit.env.cloud.openstack.other_regions.append(endpoint)
    commit.new["optics"]["spec"]["quotas"] = {"volume": {"gigabytes": 500}}

    plan = await commit.plan_with_command()

    assert ([change["kind"] for change in plan["changes"]], plan["blocked"]) == (["quota"], [])
    assert plan["affectedUsers"] == {"counted": 0, "uncounted": [], "gained": [], "lost": []}


async def test_adopted_domain_changes_nothing(commit):
    commit.env.cloud.add("legacy")
    spec = commit.old["corp"]["spec"] | {"domain": {"name": "legacy", "mode": "Adopt"}}
    await commit.env.create(BACKENDS, "legacy", spec=spec)
    await commit.env.settle()
    await commit.check_out(BACKENDS, "legacy")

    plan = await commit.plan()

    assert (plan.changes, plan.obstacles, plan.may_hide_changes) == ([], [], False), plan.to_text()


async def test_member_of_two_groups_counts_once(commit):
    commit.new["lasers"] = manifest(commit.env.reference, "lasers", groups=[entry("staff"), entry("ops")])

    plan = await commit.plan()

    assert [change.write.kind for change in plan.changes] == ["project", "role_assignment", "role_assignment"]
    assert (marks(plan), reasons(plan), await commit.affected()) == ({WIDENED}, [], (1, False))


async def test_unknown_group_is_blocked(commit):
    commit.new["optics"]["spec"]["groups"].append(entry("nobody"))

    assert reasons(await commit.plan()) == ["GroupNotFound"]


async def test_single_sign_on_members_are_not_counted_as_zero(commit):
    commit.new["acme"]["spec"]["groups"] = [group("staff", "reader")]

    plan = await commit.plan()

    assert (marks(plan), await commit.affected()) == ({CUT}, (0, True))


async def test_failed_list_of_members_is_not_counted_as_zero(commit):
    del commit.new["corp"]["spec"]["groups"]
    commit.env.cloud.fail("/users", 500, times=-1)

    assert await commit.affected() == (0, True)


async def test_narrower_filter_cuts_access(commit):
    users = commit.new["corp"]["spec"]["ldap"]["users"]
    users["filter"] = f"(&{users.get('filter', '')}(l=north))"

    plan = await commit.plan()

    assert (marks(plan), reasons(plan)) == ({("domain_file", "cuts-access", False)}, [])
    assert "untested" in gaps(plan), "the manifests lack the bind Secret"
    assert await commit.affected() == (0, True)


async def test_edited_mapping_is_marked(commit):
    commit.new["acme"]["spec"]["mappings"][0]["remote"][1]["notAnyOf"].append("ann")

    plan = await commit.plan()

    assert ({mark[1:] for mark in marks(plan)}, reasons(plan)) == ({("cuts-access", False)}, [])


async def test_new_user_ids_are_held(commit):
    commit.new["corp"]["spec"]["ldap"]["users"]["idAttribute"] = "employeeNumber"

    plan = await commit.plan()

    assert ("domain_file", "changes-user-ids", True) in marks(plan)
    assert reasons(plan) == ["ChangeHeldBack"]


@pytest.mark.parametrize(("name", "kind"), [("corp", "domain_file"), ("acme", "identity_provider")])
async def test_removed_backend_cuts_access(commit, name, kind):
    del commit.new[name], commit.new["optics"]

    plan = await commit.plan()

    assert ({CUT, (kind, "cuts-access", False)} <= marks(plan), reasons(plan)) == (True, []), plan.to_text()


async def test_groups_of_a_new_directory_are_assumed(commit):
    commit.new["lab"] = deepcopy(commit.new["corp"])
    commit.new["lab"]["metadata"]["name"] = "lab"
    commit.new["lab"]["spec"]["domain"]["name"] = "lab"

    plan = await commit.plan()

    assert (marks(plan), reasons(plan)) == ({WIDENED, ("domain_file", "widens-access", False)}, [])
    assert "groups" in gaps(plan)


async def test_changed_secret_is_not_seen(commit):
    await commit.check_out(SECRETS, "keystone-admin")
    commit.new["keystone-admin"]["data"]["password"] = "b3RoZXI="

    plan = await commit.plan()

    assert (plan.changes, plan.may_hide_changes) == ([], True)


async def test_old_manifests_that_were_never_applied_are_reported(commit):
    commit.old["lasers"] = commit.new["lasers"] = manifest(commit.env.reference, "lasers")

    plan = await commit.plan()

    assert ("old" in gaps(plan), plan.may_hide_changes) == (True, True)


async def test_missing_keystone_is_refused(commit):
    del commit.new["keystone"]

    with pytest.raises(InputError, match="needs a Keystone"):
        await commit.plan()


async def test_command_needs_no_cluster(commit):
    del commit.new["optics"]

    plan = await commit.plan_with_command()

    assert [(row["role"], row["scope"]) for row in plan["affectedUsers"]["lost"]] == [("member", "project optics@corp")]


async def test_member_who_keeps_the_role_through_another_group_is_not_affected(commit):
    commit.new["optics"]["spec"]["groups"] = [entry("ops")]

    assert await commit.affected() == (0, False)
