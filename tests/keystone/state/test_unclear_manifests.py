"""`apply --state` drops no document silently, and prunes nothing while one is not understood."""

import re
import shutil

import pytest
import yaml
from tests.keystone.plan import clouds
from tests.keystone.state.harness import directory

from moorage.core.errors import InputError

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]
BACKEND = clouds.oidc()
UNCLEAR = {
    "kind.yaml": BACKEND | {"kind": "KeystoneIdentityBakend"},
    "other-kind.yaml": BACKEND | {"kind": "Keystone"},
    "kind-and-group.yaml": BACKEND | {"apiVersion": "v1", "kind": "IdentityBackend"},
    "list.yaml": {"apiVersion": "v1", "kind": "List", "item": [BACKEND]},
    "sops.yaml": BACKEND | {"sops": {"version": "3"}},
    "headless.yaml": {"spec": BACKEND["spec"]},
    "truncated.yaml": {"apiVersion": BACKEND["apiVersion"]},
    "nested.yaml": {"items": [BACKEND]},
    "vault.yaml": "$ANSIBLE_VAULT;1.1;AES256 6231",
    "kustomization.yaml": {"resources": ["../base"]},
    ".hidden.yaml": BACKEND,
}
UNRELATED = {
    "secret.yaml": {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "a"}, "sops": {"version": "3"}},
    "sealed.yaml": {"apiVersion": "bitnami.com/v1alpha1", "kind": "SealedSecret", "metadata": {"name": "a"}},
    "values.yaml": {"kind": "Deployment"},
    "kustomization.yaml": {"resources": ["sealed.yaml"]},
    ".old.yaml": directory("member"),
}


def folder_of(site, files):
    folder = site.folder / "more"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()

    shutil.copy(site.folder / "cloud.yaml", folder)
    for name, document in files.items():
        (folder / name).write_text(yaml.safe_dump(document))
    return folder


@pytest.mark.parametrize("name", UNCLEAR)
async def test_unclear_document_stops_pruning(site, name):
    await site.apply(directory(), BACKEND)
    site.declare(directory())
    folder = folder_of(site, {name: UNCLEAR[name]})

    for command in (("apply", "--yes"), ("plan",)):
        with pytest.raises(InputError, match=re.escape(name)):
            await site.change(*command, "--prune", folder)

    assert site.cloud.federated.providers["acme"]["enabled"]


async def test_unrelated_files_do_not_stop_pruning(site):
    await site.apply(directory(), BACKEND)
    site.declare(directory())
    folder_of(site, UNRELATED)

    await site.change("apply", "--yes", "--prune", site.folder)  # it also has the state and the written files

    assert not site.cloud.federated.providers["acme"]["enabled"]


async def test_misspelt_kind_is_refused_without_pruning(site):
    with pytest.raises(InputError, match="KeystoneIdentityBakend"):
        await site.apply(directory(), UNCLEAR["kind.yaml"])

    assert site.cloud.writes() == []


async def test_resource_of_another_system_is_reported(site):
    group = {"apiVersion": "pocketid.internal/v1alpha1", "kind": "PocketIDUserGroup", "metadata": {"name": "staff"}}

    assert "PocketIDUserGroup" in await site.apply(directory(), group)


async def test_old_copy_does_not_cancel_an_edit(site):
    await site.apply(directory("member"))
    site.declare(directory("reader"))
    folder = folder_of(site, {"cloud_old.yaml": directory("member")})

    with pytest.raises(InputError, match=r"cloud\.yaml.*cloud_old\.yaml"):
        await site.run("apply", "--yes", folder)

    (folder / "cloud_old.yaml").unlink()
    await site.run("apply", "--yes", folder)
    assert site.roles == {"reader"}
