"""The advice of commands that have no cluster. The harness checks each output for words that need one."""

import shutil

import pytest
import yaml
from tests.keystone.plan import clouds
from tests.keystone.state.harness import directory

from moorage.apiserver.patch import merge_patch
from moorage.app.starters import starter_file

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]


@pytest.fixture
def kolla(site):
    site.use_files()
    site.cloud.files.clear()
    site.keystone_spec = {"deployedBy": "kolla-ansible"}

    async def apply(*backends, status=1, **secrets):
        site.declare(*backends, **secrets)
        return await site.run("apply", site.folder / "cloud.yaml", "--yes", "--prune", status=status)

    return apply


async def test_files_to_install_are_in_the_out_folder(site):
    site.use_files()
    site.cloud.files.clear()
    site.cloud.redirect = f"{clouds.PROVIDER}/elsewhere"

    output = await site.apply(directory(), clouds.oidc(), status=1)
    assert output.count("the folder of --out") >= 2


async def test_pause_names_only_its_annotation(site):
    paused = merge_patch(directory(), {"metadata": {"annotations": {"moorage.internal/paused": "true"}}})
    assert "remove the annotation" in await site.apply(paused, status=1)


@pytest.mark.parametrize("backend", [directory("member"), clouds.oidc(valueDelimiter=";")], ids=["ldap", "oidc"])
async def test_waiting_for_the_reconfigure_is_no_error(kolla, backend):
    for _ in range(2):
        output = await kolla(backend)
        assert "--layout kolla-native" in output.partition("next step: ")[2], output
        assert "error:" not in output


async def test_edit_is_a_next_step_until_the_current_file_has_it(site, kolla):
    site.use_files()
    await site.apply(directory())
    installed = site.folder / "keystone.corp.conf"
    shutil.copy(site.out / "domains" / installed.name, installed)
    site.declare(directory(filter="(ou=north)"))

    for _ in range(2):
        assert "next step: " in await site.change("apply", "--yes", "--current", installed, status=1)

    shutil.copy(site.out / "domains" / installed.name, installed)
    assert "no effect" not in await site.change("apply", "--yes", "--current", installed)


async def test_refused_bind_is_no_next_step(kolla):
    output = await kolla(directory(), password="wrong")
    assert "error:" in output
    assert "next step" not in output
    assert "kolla-native" not in output


async def test_wrong_password_for_a_working_directory_is_no_next_step(site, kolla):
    site.use_files()
    await site.apply(directory())
    site.declare(directory(), password="wrong")

    current = ("--current", site.out / "domains")
    assert "next step" not in await site.run("apply", site.folder / "cloud.yaml", "--yes", *current, status=1)


@pytest.mark.parametrize(("policy", "status"), [("Retain", 0), ("Delete", 1)])
async def test_removal_names_the_export(site, kolla, policy, status):
    site.use_files()
    await kolla(merge_patch(directory(), {"spec": {"domain": {"deletionPolicy": policy}}}), status=0)
    assert "--layout kolla-native" in await kolla(status=status)


async def test_volume_backend_is_left_to_the_export(site, kolla):
    site.use_files()
    volumes = list(yaml.safe_load_all(starter_file("rbd", None, None)[1]))

    assert "Cinder" not in await kolla(directory(), *volumes, status=0)
    await site.run("plan", site.folder / "cloud.yaml")
    await kolla(*volumes, status=0)


async def test_edited_file_names_the_export(site, kolla):
    site.use_files()
    await kolla(directory(), status=0)

    assert "--layout kolla-native" in await kolla(directory(filter="(ou=fewer)"), status=0)
