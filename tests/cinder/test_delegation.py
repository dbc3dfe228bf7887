"""`spec.delegation`: the filter in the pods and in the image."""

import subprocess
import sys
import zipfile
from pathlib import Path

import pytest
from tests.cinder.harness import CINDER, deployed
from tests.real.certificates import Authority
from tests.real.wheels import build_wheel

from moorage.cinder.scripts.commands import install_filter
from moorage.cinder.workload.baseline import baseline_of
from moorage.node.images.recipe import load
from moorage.openstack.kinds import CONFIG_MAP, DEPLOYMENT, NETWORK_POLICY
from moorage.openstack.workloads.manifests import allowed_ports
from moorage.render.ini import read_ini

ROOT = Path(__file__).parents[2]
RECIPE = "moorage/cinder/image"
DELEGATION = {"publicEndpoint": "https://127.0.0.1:8443"}


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path) as opened:
        yield opened


async def api_files(harness):
    return (await harness.get(CONFIG_MAP, baseline_of(await harness.get(DEPLOYMENT, "cinder")).config))["data"]


async def pod_spec(harness, name="cinder"):
    return (await harness.get(DEPLOYMENT, name))["spec"]["template"]["spec"]


@pytest.mark.slow
async def test_one_field_turns_the_filter_on_and_off(harness):
    before = await pod_spec(harness)
    authtoken = read_ini((await api_files(harness))["cinder.conf"])["keystone_authtoken"]

    await harness.edit(CINDER, "cinder", delegation=DELEGATION, networkPolicy={"ingress": [{"namespaceSelector": {}}]})
    await harness.drive()

    conf = read_ini((await api_files(harness))["cinder.conf"])
    assert conf["delegation_auth"]["public_endpoint"] == DELEGATION["publicEndpoint"]
    assert conf["delegation_auth"]["resolve_tokens"] == "true"
    assert conf["keystone_authtoken"] == authtoken
    assert 8443 in allowed_ports(await harness.get(NETWORK_POLICY, "cinder"))
    assert {item["status"] for item in (await harness.get(CINDER, "cinder"))["status"]["conditions"]} == {"True"}

    await harness.edit(CINDER, "cinder", delegation=None)
    await harness.drive()

    assert await pod_spec(harness) == before


async def test_only_certificates_of_a_valid_bundle_reach_the_pods(harness, tmp_path):
    authority = Authority("delegation")
    key = authority.issue(tmp_path, "server")[1].read_text()
    await harness.edit(CINDER, "cinder", delegation=DELEGATION | {"caBundleSecretRef": {"name": "ca"}})

    for bundle, reason in [(key + authority.pem.decode(), "SecretsAvailable"), (key, "WaitingForDelegationCA")]:
        await harness.store_key(bundle, "ca", "ca.crt")
        await harness.drive()

        files = await api_files(harness)
        assert files[Path(read_ini(files["cinder.conf"])["delegation_auth"]["cafile"]).name] == authority.pem.decode()
        assert (await harness.condition(CINDER, "cinder", "SecretsReady"))[1] == reason


async def test_api_is_kept_until_the_scheduler_passes_the_image_check(harness):
    before = await pod_spec(harness)
    harness.held.add("cinder-scheduler")

    await harness.edit(CINDER, "cinder", delegation=DELEGATION)
    await harness.drive()

    assert "delegation" in [item["name"] for item in (await pod_spec(harness, "cinder-scheduler"))["initContainers"]]
    assert await pod_spec(harness) == before


def test_image_without_the_filter_fails_the_check(monkeypatch, tmp_path):
    monkeypatch.setitem(sys.modules, install_filter.MODULE, None)

    with pytest.raises(SystemExit, match="moorage-auth"):
        install_filter.main("unused", tmp_path / "output")


def test_paste_file_without_auth_token_fails_the_check(tmp_path):
    (tmp_path / "cinder.conf").touch()
    (tmp_path / "api-paste.ini").write_text("[filter:authtoken]\nuse = egg:other\n")

    with pytest.raises(SystemExit, match=r"api-paste\.ini"):
        install_filter.main(str(tmp_path / "cinder.conf"), tmp_path / "output")


@pytest.mark.slow
@pytest.mark.integration
def test_recipe_copies_every_module_of_the_filter(tmp_path):
    recipe = load(ROOT / "src" / RECIPE)
    for name, text in recipe.sources.items():
        path = tmp_path / Path(name).relative_to(recipe.file.python.target)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    program = f"import {install_filter.MODULE} as module; print(module.__file__)"
    assert str(tmp_path) in subprocess.check_output([sys.executable, "-c", program], cwd=tmp_path, text=True)


@pytest.mark.e2e
def test_wheel_builds_the_same_image_as_the_checkout(tmp_path):
    with zipfile.ZipFile(build_wheel(ROOT, tmp_path / "dist")) as wheel:
        wheel.extractall(tmp_path)

    assert load(tmp_path / RECIPE).digest == load(ROOT / "src" / RECIPE).digest
