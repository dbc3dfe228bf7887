"""Whether a demoted user loses a role, judged by the tokens of real Keystones."""

import json
import shlex
import subprocess

import pytest
import yaml
from tests.cli.runner import run_moorage
from tests.e2e.federation.asserted import Provider, asserting_cloud, roles_of, user_of
from tests.keystone.audit import running
from tests.keystone.external.harness import BACKENDS, harness
from tests.keystone.plan.clouds import DIRECTORY, adopting, oidc, prerequisites
from tests.real import glance
from tests.real.existing_cloud import CLOUD

from moorage.apiserver.patch import merge_patch
from moorage.core.edits import FORCE_ROLLOUT

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(600)]
ADMIN = {"admin", "manager", "member", "reader"}
EVERYONE = {"remote": [{"type": "OIDC-sub"}], "local": [{"user": {"id": "{0}"}}]}


@pytest.fixture(scope="module")
def current(tmp_path_factory):
    with asserting_cloud(tmp_path_factory.mktemp("current"), 30) as cloud:
        yield cloud


@pytest.fixture(scope="module")
def oldest(tmp_path_factory):
    with asserting_cloud(tmp_path_factory.mktemp("oldest"), 25) as cloud:
        yield cloud


def granting(role, project="lab"):
    """A rule for the users who have any group."""
    return {
        "remote": [{"type": "OIDC-groups"}],
        "local": [{"projects": [{"name": project, "roles": [{"name": role}]}]}],
    }


def backend_of(provider, *rules):
    spec = {"mappings": [EVERYONE, *rules], "groups": None, "mappingSchemaVersion": "1.0"}
    return merge_patch(adopting(oidc(provider.name, protocolID="mapped")), {"spec": spec})


async def adopt(operator, provider, *rules):
    await operator.secret("admin", password=provider.cloud.password)
    await operator.add_keystone()
    await operator.client.create(BACKENDS, backend_of(provider, *rules))
    await operator.converge()
    assert await operator.reason("MappingsReady", provider.name) == "MappingsApplied"


async def edit(operator, provider, **spec):
    await operator.edit(provider.name, **spec)
    await operator.converge()
    return await operator.condition("MappingsReady", provider.name)


async def test_switch_waits_for_hand_made_roles_and_then_demotes(current, tmp_path):
    provider = Provider(current, "switch")
    provider.create([EVERYONE, granting("admin")], "1.0")
    first = provider.login("ann", "admins")
    credential = provider.new_credential(first)
    current.admin("PUT", provider.assignment(user_of(first), "reader", "other"))

    async with harness(tmp_path, current.url) as operator:
        await adopt(operator, provider, granting("admin"))

        held = await edit(operator, provider, mappingSchemaVersion="3.0")
        assert "(1): role reader of user ann on project other." in held["message"]
        login = provider.login("ann")
        assert [roles_of(provider.scoped(login, name)) for name in ("lab", "other")] == [ADMIN, {"reader"}]

        await operator.follow_advice(FORCE_ROLLOUT, provider.name)
        assert roles_of(provider.use(credential)) == ADMIN
        login = provider.login("ann")
        assert [roles_of(provider.scoped(login, name)) for name in ("lab", "other")] == [set(), set()]
        assert roles_of(provider.use(credential)) == set()

        claimed = {"remote": [{"type": "OIDC-groups"}], "local": [{"projectsJSON": "{0}"}]}
        await edit(operator, provider, mappings=[EVERYONE, claimed])
        login = provider.login("ann", json.dumps([{"name": "lab", "roles": [{"name": "reader"}]}]))
        assert roles_of(provider.scoped(login)) == {"reader"}

        await edit(operator, provider, mappings=[EVERYONE], mappingSchemaVersion="1.0")
        assert roles_of(provider.scoped(provider.login("ann"))) == {"reader"}


async def test_keystone_without_schema_3_still_gets_the_edit(oldest, tmp_path):
    provider = Provider(oldest, "unsupported")
    provider.create([EVERYONE, granting("admin")], "1.0")

    async with harness(tmp_path, oldest.url) as operator:
        await adopt(operator, provider, granting("admin"))
        condition = await edit(operator, provider, mappingSchemaVersion="3.0", mappings=[EVERYONE, granting("reader")])

    assert condition["reason"] == "MappingSchemaUnsupported"
    assert roles_of(provider.scoped(provider.login("ann", "admins"))) == {"reader"}


@pytest.mark.parametrize("release", ["current", "oldest"])
def test_advice_of_plan_and_audit_takes_the_role_away(release, request, tmp_path):
    cloud = request.getfixturevalue(release)
    provider = Provider(cloud, "advice")
    provider.create([EVERYONE, granting("admin")], "1.0")
    login = provider.login("ann", "admins")
    credential = provider.new_credential(login)
    user = login.body["token"]["user"]["id"]
    cloud.admin("POST", f"/users/{user}/credentials/OS-EC2", {"tenant_id": provider.projects["lab"]})
    env = running.environment(tmp_path, {"OS_CLIENT_CONFIG_FILE": str(cloud.clouds_yaml), "OS_CLOUD": CLOUD})

    documents = [*prerequisites(cloud.url), backend_of(provider, granting("reader"))]
    (tmp_path / "cloud.yaml").write_text(yaml.safe_dump_all(documents))
    [remaining] = json.loads(run_moorage(("plan", "cloud.yaml", "-o", "json"), tmp_path, env=env).stdout)[
        "remainingRoles"
    ]

    cloud.admin("PATCH", "/OS-FEDERATION/mappings/advice", {"mapping": {"rules": [EVERYONE, granting("reader")]}})
    assert roles_of(provider.scoped(provider.login("ann", "admins"))) == ADMIN
    found = {
        item["id"]: item["message"] for item in running.report(tmp_path, env)["findings"] if user in item["object"]
    }
    assert found["federated-admin-without-rule"].endswith(remaining["command"])
    assert "1 EC2 credential" in found["federated-credential-on-direct-role"]

    program, *arguments = shlex.split(remaining["command"])
    subprocess.run([glance.environment() / "bin" / program, *arguments], env=env, check=True)
    assert roles_of(provider.scoped(provider.login("ann", "admins"))) == {"reader"}
    assert "admin" not in roles_of(provider.use(credential))


@pytest.mark.parametrize(("release", "kept"), [("current", set()), ("oldest", ADMIN)])
def test_leaving_the_last_mapped_group(release, kept, request):
    provider = Provider(request.getfixturevalue(release), "groups")
    by_claim = {"remote": [{"type": "OIDC-groups"}], "local": [{"groups": "{0}", "domain": {"name": "groups"}}]}
    provider.create([EVERYONE, by_claim], "1.0")
    group = provider.add("group", name="admins", domain_id=provider.domain)
    provider.cloud.admin("PUT", provider.assignment(f"groups/{group}", "admin", "lab"))
    credential = provider.new_credential(provider.login("ann", "admins"))
    assert roles_of(provider.use(credential)) == ADMIN

    assert roles_of(provider.scoped(provider.login("ann"))) == kept
    assert roles_of(provider.use(credential)) == kept


async def test_hold_finds_the_users_in_a_domain_with_a_directory(current, tmp_path):
    provider = Provider(current, "shared")
    provider.create([EVERYONE], "1.0")
    current.admin("PUT", provider.assignment(user_of(provider.login("ann")), "reader", "other"))
    config = {"identity": {"driver": "ldap"}, "ldap": {"url": DIRECTORY}}
    current.admin("PUT", f"/domains/{provider.domain}/config", {"config": config})

    async with harness(tmp_path, current.url) as operator:
        await adopt(operator, provider)
        held = await edit(operator, provider, mappingSchemaVersion="3.0")

    assert "role reader of user ann" in held["message"]
