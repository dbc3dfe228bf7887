"""A Pocket-ID deployed on one machine with a client: login, upgrade, crash and deletion.

The pod runs the fake (`tests.fakes.pocketid.deployed`). Like the real server, it reads its settings from the
environment, keeps its data on the volume, and refuses to start with another encryption key.
"""

import asyncio
import base64
import contextlib
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from urllib.parse import quote

import aiohttp
import pytest
from tests.e2e.cloud import Cloud, cloud, condition, holds
from tests.e2e.one_machine.machine import Machine, machine
from tests.e2e.one_machine.pocketid_image import NAME, recipe
from tests.real.process import TICK

from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.meta import JsonObject, Key
from moorage.kube import resources
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.instance import PORT
from moorage.pocketid.types.oidcclient import KIND as CLIENT

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]
NAMESPACE = "pocket-id"
HELD, DATA, CREDENTIALS = "main-held-encryption-key", "main-data", "wiki-oidc-credentials"


@pytest.fixture(scope="module")
def moorage_up(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machine]:
    """`moorage up` with two versions of the image."""
    folder = tmp_path_factory.mktemp("pocketid")
    images = [
        part for version in ("2.14.0", "3.6.0") for part in ("--image", f"{NAME}={recipe(folder / 'images', version)}")
    ]
    with machine(folder, *images) as running:
        asyncio.run(_apply(running.kubeconfig))
        yield running


async def _apply(kubeconfig: Path) -> None:
    async with cloud(kubeconfig) as api:
        body = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}}
        await api.client.apply(resources.NAMESPACES, body)
        spec = {"encryptionKey": {"generate": True}, "image": f"{NAME}:v2.14.0", "appUrl": "https://id.example.org"}
        await api.client.apply(INSTANCE.resource, _object(INSTANCE, "main", spec))
        selector = {"matchLabels": {"app": "wiki"}}
        spec = {"callbackUrls": ["https://wiki.example.org/cb"], "instanceSelector": selector}
        await api.client.apply(CLIENT.resource, _object(CLIENT, "wiki", spec))


def _object(kind: object, name: str, spec: JsonObject) -> JsonObject:
    rt = kind.resource  # type: ignore[attr-defined]
    meta = {"name": name, "namespace": NAMESPACE, "labels": {"app": "wiki"} if name == "main" else {}}
    return {"apiVersion": rt.api_version, "kind": rt.kind, "metadata": meta, "spec": spec}


@pytest.fixture
async def api(moorage_up: Machine) -> AsyncIterator[Cloud]:
    """The namespace, with instance and client Ready."""
    async with cloud(moorage_up.kubeconfig) as opened:
        found = Cloud(opened.client, NAMESPACE)
        await found.until(INSTANCE.resource, "main", holds("Ready"))
        await found.until(CLIENT.resource, "wiki", holds("Ready"))
        yield found


async def _credentials(api: Cloud) -> dict[str, str]:
    secret = await api.client.get(resources.SECRETS, api.key(CREDENTIALS))
    return {key: base64.b64decode(text).decode() for key, text in secret["data"].items()}


async def _login(api: Cloud) -> int:
    """The token endpoint's status for the stored client secret."""
    service, found = await api.client.get(resources.SERVICES, api.key("main")), await _credentials(api)
    pair = f"{quote(found['client_id'], safe='')}:{quote(found['client_secret'], safe='')}"
    headers = {"Authorization": f"Basic {base64.b64encode(pair.encode()).decode()}"}
    url = f"http://{service['spec']['clusterIP']}:{PORT}/api/oidc/token"
    async with (
        aiohttp.ClientSession() as http,
        http.post(url, data={"grant_type": "client_credentials"}, headers=headers) as response,
    ):
        return response.status


async def _wait_for_service(api: Cloud) -> None:
    """Wait until the Service accepts connections after a restart, which no condition reports."""
    async with asyncio.timeout(60):
        while True:
            with contextlib.suppress(aiohttp.ClientConnectionError):
                await _version_requests(api)
                return
            await asyncio.sleep(TICK)


async def _generation(api: Cloud) -> str:
    live = await api.client.get(resources.DEPLOYMENTS, api.key("main"))
    return str(live["metadata"]["annotations"]["deployment.kubernetes.io/revision"])


async def test_client_logs_in_with_the_stored_secret(api: Cloud) -> None:
    assert await _login(api) == 200
    assert (await _credentials(api))["issuer_url"] == "https://id.example.org"
    instance = await api.client.get(INSTANCE.resource, api.key("main"))
    assert instance["status"]["version"] == "2.14.0"
    assert condition(instance, "Ready")[2].startswith(
        f"Pocket-ID 2.14.0 runs at http://main.{NAMESPACE}.svc:{PORT}; the server has no user"
    )


@pytest.mark.case("P1")
async def test_steady_reconcile_writes_nothing(api: Cloud) -> None:
    """The only write is the label that triggers the reconcile."""
    before, asked = await _revision(api), len(await _version_requests(api))
    patch = {"metadata": {"labels": {"again": str(before)}}}
    await api.client.patch(INSTANCE.resource, api.key("main"), patch)
    async with asyncio.timeout(60):
        while len(await _version_requests(api)) <= asked:  # noqa: ASYNC110  there is no event to wait for
            await asyncio.sleep(TICK)
    assert await _revision(api) == before + 1


async def _revision(api: Cloud) -> int:
    return int((await api.client.list(resources.CONFIG_MAPS, api.namespace)).resource_version)


async def _version_requests(api: Cloud) -> list[JsonObject]:
    """The operator's version requests in the fake's journal."""
    service = await api.client.get(resources.SERVICES, api.key("main"))
    url = f"http://{service['spec']['clusterIP']}:{PORT}/_fake/journal"
    async with aiohttp.ClientSession() as http, http.get(url) as response:
        entries = (await response.json())["entries"]
        return [item for item in entries if item["path"] == "/api/version/current"]


async def test_forced_upgrade_to_version_3_keeps_the_client_and_its_secret(api: Cloud) -> None:
    before = await _credentials(api)
    await api.client.patch(INSTANCE.resource, api.key("main"), {"spec": {"image": f"{NAME}:v3.6.0"}})
    held = await api.until(INSTANCE.resource, "main", lambda o: "heldChange" in o["status"])
    assert (held["status"]["version"], await _login(api)) == ("2.14.0", 200)

    annotations = {FORCE_ROLLOUT: held["status"]["heldChange"]["revision"]}
    await api.client.patch(INSTANCE.resource, api.key("main"), {"metadata": {"annotations": annotations}})
    await api.until(INSTANCE.resource, "main", lambda o: holds("Ready")(o) and o["status"]["version"] == "3.6.0")
    await api.until(CLIENT.resource, "wiki", holds("Ready"))
    await api.until(resources.SECRETS, CREDENTIALS, lambda secret: "revocation_url" in secret["data"])
    assert await _credentials(api) == before | {"revocation_url": "https://id.example.org/api/oidc/revoke"}
    assert await _login(api) == 200


async def test_restored_server_starts_only_once_it_is_resumed(moorage_up: Machine, api: Cloud, tmp_path: Path) -> None:
    """A running copy would push its outdated users to SCIM applications, and send mail."""
    copy = Machine(tmp_path, moorage_up.directory, arguments=moorage_up.arguments)
    await asyncio.to_thread(moorage_up.stop)
    moorage_up.run("backup", str(tmp_path / "all.tar.gz"), "--data", str(moorage_up.data))
    copy.run("restore", "all.tar.gz", "--data", str(copy.data))

    try:
        await asyncio.to_thread(copy.start)
        async with cloud(copy.kubeconfig) as opened:
            restored = Cloud(opened.client, NAMESPACE)
            [pod] = (await restored.client.list(resources.PODS, NAMESPACE)).items
            await restored.until(
                resources.PODS, pod["metadata"]["name"], lambda obj: "be resumed" in str(obj), limit=60
            )
            assert not copy.pods()

            copy.run("resume", "--restored", "PocketIDInstance/main", "-n", NAMESPACE)
            await _wait_for_service(restored)
            assert await _login(restored) == 200
    finally:
        await asyncio.to_thread(copy.stop)
        await asyncio.to_thread(moorage_up.start)


async def test_server_is_adopted_after_a_crash_without_a_rollout(moorage_up: Machine, api: Cloud) -> None:
    before, generation = await _credentials(api), await _generation(api)
    await asyncio.to_thread(moorage_up.kill)
    await asyncio.to_thread(moorage_up.start)
    async with cloud(moorage_up.kubeconfig) as opened:
        again = Cloud(opened.client, NAMESPACE)
        await again.until(CLIENT.resource, "wiki", holds("Ready"))
        await _wait_for_service(again)
        assert (await _credentials(again), await _generation(again)) == (before, generation)
        assert await _login(again) == 200


@pytest.mark.acceptance
async def test_recreated_instance_reuses_the_data_and_key(api: Cloud) -> None:
    before = await _credentials(api)
    stored = await api.client.get(INSTANCE.resource, api.key("main"))
    await api.client.delete(INSTANCE.resource, api.key("main"))
    await api.gone(resources.DEPLOYMENTS, "main")
    await api.gone(resources.SERVICES, "main")
    assert await api.exists(resources.SECRETS, HELD)
    assert await api.exists(resources.PVCS, DATA)
    await api.client.create(INSTANCE.resource, _object(INSTANCE, "main", stored["spec"]))
    await api.until(INSTANCE.resource, "main", holds("Ready"))
    await api.until(CLIENT.resource, "wiki", holds("Ready"))
    assert await _credentials(api) == before
    assert await _login(api) == 200


async def test_missing_image_is_reported(api: Cloud) -> None:
    spec = {"encryptionKey": {"generate": True}, "image": "nowhere:v2.14.0", "deletionPolicy": "Delete"}
    await api.client.create(INSTANCE.resource, _object(INSTANCE, "other", spec))
    instance = await api.until(
        INSTANCE.resource, "other", lambda o: "ImageNotFound" in condition(o, "Ready")[2], limit=60
    )
    assert condition(instance, "Ready")[:2] == ("False", "Progressing")
    await api.client.delete(INSTANCE.resource, Key(NAMESPACE, "other"))
    await api.gone(resources.PVCS, "other-data")
