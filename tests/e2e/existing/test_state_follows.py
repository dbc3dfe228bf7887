"""A state follows a real Keystone through a restore, past a clone, to a new address and through a rename."""

import shutil

import pytest
import yaml
from demos.cloud_in_use import CloudCommands
from tests.keystone.plan import clouds
from tests.real.cloud_in_use import GROUP, SCOPE, USER_FILTER, cloud_in_use
from tests.real.database import NAME
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER
from tests.real.existing_cloud import CLOUD, existing_cloud

from moorage.apiserver.patch import merge_patch

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]
OPTIONS = f"-f cloud.yaml --os-cloud {CLOUD} --state state.json --out out --yes"


def manifests(url, directory, *roles, name="corp"):
    keystone, bind, _ = clouds.prerequisites(url, "Files", CORP_PASSWORD)
    bind["stringData"]["username"] = CORP_READER

    ldap = {"url": directory.url, "suffix": CORP, "groups": {"treeDN": f"ou=groups,{CORP}", "nameAttribute": "cn"}}
    assignments = [{"role": role, "project": {"name": "research", "domainName": "Default"}} for role in roles]
    spec = {"ldap": ldap, "groups": [{"name": GROUP, "roleAssignments": assignments}], "onDelete": "Delete"}
    backend = clouds.adopting(clouds.ldap(treeDN=f"ou=people,{CORP}", filter=USER_FILTER))
    return yaml.safe_dump_all([keystone, bind, merge_patch(backend, {"metadata": {"name": name}, "spec": spec})])


def roles_at_login(cloud):
    """Leave out the roles that the user has without the group."""
    token = cloud.login("u0", "u0-password", "corp", SCOPE).body["token"]
    return {role["name"] for role in token["roles"]} & {"admin", "service"}


def back_up(cloud, folder):
    cloud.database.stop()
    shutil.copytree(cloud.database.data, folder)
    cloud.database.start()


def restore(cloud, folder):
    cloud.database.stop()
    shutil.rmtree(cloud.database.data)
    shutil.copytree(folder, cloud.database.data)
    cloud.database.start()
    cloud.flush_cache()


@pytest.mark.parametrize("release", [30, 25])
def test_state_follows_its_keystone(tmp_path_factory, release):
    folder = tmp_path_factory.mktemp("follow")
    with (
        cloud_in_use(folder, release=release, kolla=True) as in_use,
        existing_cloud(folder / "clone", release=release, prefix="", start=False) as clone,
    ):
        production = in_use.cloud

        def run(command, cloud, *roles, url=production.url, name="corp"):
            (folder / "cloud.yaml").write_text(manifests(url, in_use.directory, *roles, name=name))
            output = CloudCommands(folder, cloud).show(f"{command} {OPTIONS}")
            assert roles_at_login(cloud) == set(roles if command != "delete" else ())
            return output

        run("apply", production, "admin", "service")
        back_up(production, folder / "backup")

        # The clone's catalog still names production.
        restore(clone, folder / "backup")
        shutil.copytree(production.domains, clone.domains, dirs_exist_ok=True)
        clone.start()
        assert "may be a clone" in run("apply", clone, "service")
        assert "admin" in roles_at_login(production)
        run("apply", production, "service")

        restore(production, folder / "backup")
        assert "admin" in roles_at_login(production)
        run("apply", production, "service")

        # Production moves to the other address, and its backend gets a new name.
        production.stop()
        back_up(production, folder / "moved")
        restore(clone, folder / "moved")
        clone.database.sql(f"UPDATE {NAME}.endpoint SET url = '{clone.url}'")
        run("apply", clone, "admin", url=clone.url)
        run("apply --prune", clone, "admin", url=clone.url, name="employees")
        run("delete", clone, "admin", url=clone.url, name="employees")
