"""A state outlasts a new address, a restore, a clone, a rename, a lost record and a failed lookup."""

import re
import shutil
from copy import deepcopy
from unittest.mock import patch

import pytest
from tests.crashpoints import Fence, Killed
from tests.keystone.plan import clouds
from tests.keystone.state.crashes import fenced
from tests.keystone.state.harness import back_up, directory, open_site, restore

from moorage.apiserver.patch import merge_patch
from moorage.app.state import file
from moorage.core.errors import ExternalError, InputError, RefusedError
from moorage.core.pause import PAUSE
from moorage.core.reclaim import RECLAIM
from moorage.keystone.access.api import Api
from moorage.openstack.identity.errors import Forbidden

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]


def provider(*roles, **block):
    return clouds.oidc(roles=roles, **{"identityProviderName": "acme"} | block)


def on_system(*roles):
    groups = [{"name": "staff", "extraRoleAssignments": [{"role": role, "system": True} for role in roles]}]
    return merge_patch(provider(), {"spec": {"groups": groups}})


def owning(*roles):
    return merge_patch(provider(*roles), {"spec": {"roleOwnership": "All"}})


def renamed(backend):
    return merge_patch(backend, {"metadata": {"name": "renamed"}})


def files(site):
    return {path: path.read_bytes() for path in site.out.glob("[df]*/**/*") if path.is_file()}


@pytest.mark.parametrize(("command", "roles"), [("apply", {"reader"}), ("delete", set())])
async def test_state_moves_to_a_clone_and_back(site, command, roles):
    await site.apply(directory("member", "reader"))

    async with open_site(site.folder) as clone:
        restore(clone, back_up(site))
        clone.declare(directory("reader"))
        assert "the state moves" in await clone.change(command, "--yes")
        assert clone.roles == roles

    await site.apply(directory("reader"))
    assert site.roles == {"reader"}


@pytest.mark.parametrize("backend", [directory, provider, on_system, owning])
@pytest.mark.sample(2)
async def test_restored_role_is_revoked_again(site, backend):
    await site.apply(backend("member"))
    backup = back_up(site)
    await site.apply(backend("member", "reader"))
    await site.apply(backend("reader"))
    stale = site.state.read_text()

    for _ in range(2):
        restore(site, backup)
        assert "CUTS ACCESS" in await site.change("plan", status=4)
        assert "restored" in await site.change("apply", "--yes")
        assert site.roles == {"reader"}
        assert "restored" not in await site.change("plan")

    site.state.write_text(stale)
    with pytest.raises(RefusedError, match="stale"):
        await site.change("apply", "--yes")


@pytest.mark.parametrize("saves", [1, 2])
async def test_killed_run_after_a_restore_is_finished(site, saves):
    await site.apply(directory("member", "reader"))
    backup = back_up(site)
    await site.apply(directory("reader"))
    restore(site, backup)

    with fenced(file, "write_atomic", Fence(saves)), pytest.raises(Killed):
        await site.change("apply", "--yes")
    await site.change("apply", "--yes")

    assert site.roles == {"reader"}


async def test_restore_spares_a_role_that_was_assigned_by_hand(site):
    await site.apply(directory("member"))
    grants = deepcopy(site.cloud.federated.grants)
    await site.apply(directory())
    site.cloud.federated.grants.update(grants)
    backup = back_up(site)
    await site.apply(directory("reader"))

    restore(site, backup)
    await site.change("apply", "--yes")

    assert site.roles == {"member", "reader"}


async def test_restored_password_is_replaced(site):
    await site.apply(directory())
    backup = back_up(site)
    site.cloud.bind_password = "next"
    await site.apply(directory(), password="next")

    restore(site, backup)
    await site.change("apply", "--yes")

    assert site.cloud.configs[site.cloud.domain_id("corp")]["ldap"]["password"] == "next"
    assert site.cloud.failed_binds == 0


async def test_restored_backend_can_be_pruned_again(site):
    await site.apply(directory(), provider("member"))
    backup = back_up(site)
    site.declare(directory())
    await site.change("apply", "--yes", "--prune")
    before = files(site)

    restore(site, backup)
    assert "NotDeclared" in await site.change("apply", "--yes", status=1)
    await site.change("apply", "--yes", "--prune")

    assert (site.cloud.federated.providers["acme"]["enabled"], files(site)) == (False, before)


async def test_backend_that_is_newer_than_the_backup_is_created_again(site):
    await site.apply(provider("reader"))
    backup = back_up(site)
    await site.apply(provider("reader"), directory("member"))

    restore(site, backup)
    await site.change("apply", "--yes")

    assert site.roles == {"member", "reader"}


async def test_restored_provider_with_an_old_name_is_deleted_again(site):
    await site.apply(provider("member"))
    backup = back_up(site)
    await site.apply(provider("member", identityProviderName="next"), status=1)
    await site.run("force-rollout", "KeystoneIdentityBackend/acme")
    await site.change("apply", "--yes")

    restore(site, backup)
    await site.change("apply", "--yes")

    assert list(site.cloud.federated.providers) == ["next"]


@pytest.mark.parametrize("backend", [directory, provider])
async def test_renamed_backend_keeps_everything(site, backend):
    await site.apply(backend("member", "reader"))
    writes = len(site.cloud.writes())

    with pytest.raises(InputError) as refused:
        await site.apply(renamed(backend("member", "reader")))
    assert "--prune" in refused.value.fix

    assert "is renamed" in await site.change("apply", "--yes", "--prune")
    assert "DELETE" not in str(site.cloud.writes()[writes:])

    await site.apply(renamed(backend("reader")))
    assert site.roles == {"reader"}


async def test_rename_that_would_rename_the_provider_is_held(site):
    await site.apply(clouds.oidc())
    before = files(site).keys()
    site.declare(renamed(clouds.oidc(clientSecretRef={"name": "missing"})))

    assert "identityProviderName" in await site.change("apply", "--yes", "--prune", status=1)
    assert site.cloud.federated.providers["acme"]["enabled"]
    assert files(site).keys() == before


@pytest.mark.parametrize("keeps_folder", [True, False])
async def test_hidden_domains_keep_their_files_and_roles(site, keeps_folder):
    site.use_files()
    hidden = [site.cloud.add(name) for name in ("corp", "acme")]
    acme = clouds.adopting(provider("reader"))
    await site.apply(clouds.adopting(directory("member")), acme)
    if not keeps_folder:
        shutil.rmtree(site.out)
    before = files(site)

    for domain in hidden:
        del site.cloud.domains[domain["id"]]
    for _ in range(2):
        assert "DomainNotFound" in await site.change("apply", "--yes", status=1)
        assert files(site) == before

    site.cloud.domains.update({domain["id"]: domain for domain in hidden})
    await site.apply(clouds.adopting(directory()), acme)
    assert site.roles == {"reader"}


async def test_deleted_record_is_reclaimed_once(site):
    await site.apply(directory("member", "reader"))
    site.cloud.services.clear()

    with pytest.raises(RefusedError, match="moorage-state") as refused:
        await site.apply(directory("reader"))
    reclaim = {"metadata": {"annotations": {RECLAIM: re.search(rf"{RECLAIM}=(\S+)", refused.value.fix)[1]}}}
    await site.apply(merge_patch(directory("reader"), reclaim))
    assert site.roles == {"reader"}

    site.cloud.services.clear()
    with pytest.raises(RefusedError, match="no record"):
        await site.change("apply", "--yes")


async def test_refused_record_names_the_scope(site):
    forbidden = Forbidden("GET /services", "Keystone answered 403", 403)

    with patch.object(Api, "read_list", side_effect=forbidden), pytest.raises(ExternalError) as refused:
        await site.apply(directory())

    assert "domain scope" in refused.value.fix


async def test_delete_without_a_backend_is_refused(site):
    await site.apply(directory())
    site.declare()

    with pytest.raises(InputError, match="no backend"):
        await site.change("delete", "--yes")


async def test_pause_names_its_annotation(site):
    await site.apply(directory())

    assert PAUSE in await site.apply(merge_patch(directory(), {"metadata": {"annotations": {PAUSE: "true"}}}), status=1)
