"""A state that is damaged, missing, stale or another cloud's, and a run that is killed."""

import base64
import json
import re
import shutil
from itertools import count
from unittest.mock import patch

import pytest
from tests.crashpoints import Fence, Killed
from tests.keystone.external.stub_cloud import BIND_PASSWORD
from tests.keystone.plan import clouds
from tests.keystone.state.crashes import fenced
from tests.keystone.state.harness import directory, open_site

from moorage.apiserver.patch import merge_patch
from moorage.app.state import file, published
from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.errors import ExternalError, InputError, RefusedError
from moorage.core.reclaim import RECLAIM
from moorage.keystone.access.api import Api

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]


async def test_state_has_no_secret_and_no_digest_without_the_clouds_key(site, tmp_path):
    async def state_of(site):
        await site.apply(directory(), clouds.oidc())
        return site.state.read_text()

    text = await state_of(site)
    (service,) = site.cloud.services.values()
    for secret in (BIND_PASSWORD, "client-secret", site.cloud.password, service["moorage"]["key"]):
        assert secret not in text
        assert base64.b64encode(secret.encode()).decode() not in text

    async with open_site(tmp_path / "other") as other:
        first, second = (json.loads(item)["backends"][1]["status"] for item in (text, await state_of(other)))
    assert first["domainConfig"]["revision"] != second["domainConfig"]["revision"]


async def test_damaged_state_is_refused_and_kept(site):
    await site.apply(directory("member"))
    text = site.state.read_text()
    writes = site.cloud.writes()

    newer = text.replace('"moorageState": 1', '"moorageState": 2')
    for damaged in ("", "{}", "[" * 10**5, text[:-20], f"<<<<<<<\n{text}", text.replace("member", "reader"), newer):
        site.state.write_text(damaged)
        with pytest.raises(InputError) as refused:
            await site.change("apply", "--yes")
        assert (refused.value.what, site.state.read_text()) == (str(site.state), damaged)

    site.state.write_text(text.replace("\n", "\r\n"), "utf-8-sig")
    await site.change("apply")
    assert site.cloud.writes() == writes


async def test_second_run_is_refused(site):
    with file.locked(site.state), pytest.raises(ExternalError, match="another moorage command"):
        await site.apply(directory())


@pytest.fixture
def adopted(site):
    """A domain with a file has no marker, so only the record protects it."""
    site.use_files()
    site.cloud.add("corp")
    return lambda *roles: clouds.adopting(directory(*roles))


async def test_stale_state_is_refused(site, adopted):
    await site.apply(adopted("reader"))
    stale = site.state.read_text()
    await site.apply(adopted("reader", "member"))
    site.state.write_text(stale)
    site.declare(adopted("reader"))

    for command in ("plan", "apply", "delete"):
        with pytest.raises(RefusedError, match="stale"):
            await site.change(command)


async def test_run_elsewhere_during_the_prompt_is_noticed(site):
    await site.apply(directory("reader"))
    (service,) = site.cloud.services.values()
    site.declare(directory("member"))

    prompt = patch("moorage.cli.state.confirm", lambda _: service["moorage"].update(revision="other"))
    with prompt, pytest.raises(RefusedError, match="stale"):
        await site.change("apply")

    assert site.roles == {"reader"}


async def test_lost_state_never_leaves_a_role_silently(site, adopted):
    await site.apply(adopted("reader", "member"))
    lost = site.state.rename(site.folder / "lost")
    shutil.rmtree(site.out)

    with pytest.raises(RefusedError) as refused:
        await site.apply(adopted("reader"))
    reclaim = {"metadata": {"annotations": {RECLAIM: re.search(rf"{RECLAIM}=(\S+)", refused.value.fix)[1]}}}

    output = await site.apply(merge_patch(adopted("reader"), reclaim))
    assert re.findall(r"role (\w+) of group staff .* openstack role remove", output) == ["member"]
    await site.apply(adopted())
    assert site.cloud.federated.granted() == {("staff", "member", "")}

    lost.replace(site.state)
    with pytest.raises(RefusedError, match="no record"):
        await site.change("apply", "--yes")


async def test_another_clouds_state_and_manifests_are_refused(site, tmp_path):
    await site.apply(directory())

    async with open_site(tmp_path / "other") as other:
        shutil.copy(site.folder / "cloud.yaml", other.folder)
        with pytest.raises(InputError, match=r"spec\.authURL"):
            await other.change("apply", "--yes")

        shutil.copy(site.state, other.state)
        with pytest.raises(RefusedError, match="no record"):
            await other.apply(directory())
        assert other.cloud.writes() == []


async def test_operators_objects_are_a_conflict(site):
    clouds.add_directory(site.cloud)
    site.cloud.domains[site.cloud.domain_id("corp")]["tags"] = ["moorage:adopted:1234:openstack:corp"]
    backend = clouds.adopting(clouds.ldap())

    with pytest.raises(RefusedError, match="operator"):
        await site.apply(backend)
    assert site.cloud.writes() == []

    await site.apply(merge_patch(backend, {"metadata": {"annotations": {RECLAIM: "1234"}}}))


def is_new_content(path, content):
    return not path.exists() or path.read_bytes() != content


def snapshot(site):
    cloud = site.cloud
    names = sorted(domain["name"] for domain in cloud.domains.values())
    files = sorted(path.name for path in site.out.glob("*/*"))
    providers = {id: provider["enabled"] for id, provider in cloud.federated.providers.items()}
    return names, len(cloud.configs), providers, site.roles, len(cloud.services), files


@pytest.mark.parametrize(
    ("before", "after", "command"),
    [
        pytest.param(None, directory("member"), "apply", id="create"),
        pytest.param(clouds.oidc(), clouds.oidc(roles=("reader",)), "apply", id="edit"),
        pytest.param(directory("member"), directory("member"), "delete", id="delete"),
    ],
)
@pytest.mark.sample(1)
async def test_next_run_finishes_a_killed_one(tmp_path, before, after, command):
    results = []
    for allowed in count():
        async with open_site(tmp_path / str(allowed)) as site:
            if before:
                await site.apply(before)
            site.declare(after)

            fence = Fence(allowed)
            try:
                with (
                    fenced(file, "write_atomic", fence),
                    fenced(file, "append_durably", fence),
                    fenced(published, "write_if_changed", fence, is_new_content),
                    fenced(published, "replace_files", fence),
                    fenced(Api, "call", fence, lambda _api, method, _path: method != "GET"),
                ):
                    await site.change(command, "--yes")
            except Killed:
                await site.change(command, "--yes")

            results.append(snapshot(site))
            assert '"adopted"' not in site.state.read_text()  # so each role ends with the backend
            if not fence.killed.is_set():
                break

    assert len(results) > 5
    assert results == [results[-1]] * len(results)


async def test_annotation_that_the_manifest_drops_forces_nothing(site):
    await site.apply(merge_patch(directory(), {"metadata": {"annotations": {FORCE_ROLLOUT: "true"}}}))
    await site.apply(directory())

    assert "ChangeHeldBack" in await site.apply(directory(), password="typo", status=1)
