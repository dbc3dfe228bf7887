"""`moorage run` deploys a Pocket-ID and attaches a client on a real kube-apiserver, using its own ServiceAccount."""

import asyncio
import base64
from collections.abc import Iterator
from dataclasses import replace
from urllib.parse import quote

import aiohttp
import pytest
import yaml
from tests.e2e.cloud import Cloud, cloud, condition, holds
from tests.e2e.kubernetes.cluster import ACCOUNT, Cluster, cluster, used
from tests.e2e.one_machine.pocketid_image import NAME, ROOT, recipe
from tests.real.process import poll

from moorage.kube import resources
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.instance import PORT
from moorage.pocketid.types.oidcclient import KIND as CLIENT

pytestmark = [pytest.mark.acceptance, pytest.mark.conformance, pytest.mark.e2e, pytest.mark.timeout(900)]
NAMESPACE = "identity"


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """The cluster, whose node has an image of a Pocket-ID, with the example applied by kubectl."""
    folder = tmp_path_factory.mktemp("pocketid-cluster")
    image = f"{NAME}={recipe(folder / 'images', '3.6.0')}"
    with cluster(folder, images=[image]) as found:
        asyncio.run(_applied(found))
        yield found


async def _applied(running: Cluster) -> None:
    """Apply the example once the webhooks respond, and register the Service's name."""
    files = sorted((ROOT / "examples" / "pocketid-deployed").glob("*.yaml"))
    documents = [item for file in files for item in yaml.safe_load_all(file.read_text())]
    await asyncio.to_thread(poll, lambda: _admitted(running, yaml.safe_dump_all(documents)), what="admitted", limit=120)
    async with cloud(running.api.kubeconfig) as opened:
        api = Cloud(opened.client, NAMESPACE)
        service = await api.until(resources.SERVICES, "main", lambda o: o["spec"].get("clusterIP"))
        running.name(f"main.{NAMESPACE}.svc", service["spec"]["clusterIP"])


def _admitted(running: Cluster, documents: str) -> bool:
    """Whether everything was admitted, which fails until the webhooks' certificate is trusted."""
    kubectl = replace(running.kubectl, namespace=NAMESPACE)
    output = kubectl.try_("apply", "-f", "-", given=documents)
    assert output.code == 0 or "webhook" in output.errors, output.errors
    return output.code == 0


async def test_example_deploys_a_server_and_attaches_a_client(running: Cluster) -> None:
    """The encryption key and the volume outlive the instance."""
    async with cloud(running.api.kubeconfig) as opened:
        api = Cloud(opened.client, NAMESPACE)
        await api.until(INSTANCE.resource, "main", holds("Ready"))
        client = await api.until(CLIENT.resource, "wiki", holds("Ready"))
        assert condition(client, "Ready")[1] == "Reconciled"
        assert await _login(api) == 200
        await api.client.delete(CLIENT.resource, api.key("wiki"))
        await api.gone(CLIENT.resource, "wiki")
        await api.client.delete(INSTANCE.resource, api.key("main"))
        await api.gone(resources.DEPLOYMENTS, "main")
        assert await api.exists(resources.SECRETS, "main-held-encryption-key")
        assert await api.exists(resources.PVCS, "main-data")
    entries = running.audit()
    assert {entry["user"]["username"] for entry in entries} == {ACCOUNT}
    assert [(entry["verb"], entry["requestURI"]) for entry in entries if entry["responseStatus"]["code"] == 403] == []
    asked = used(entries)
    for group, resource in (("", "secrets"), ("", "services"), ("", "persistentvolumeclaims"), ("apps", "deployments")):
        assert asked[group, resource, "patch"] >= 1
    assert ("apps", "deployments", "delete") not in asked


async def _login(api: Cloud) -> int:
    """The token endpoint's status for the stored client secret."""
    secret = await api.client.get(resources.SECRETS, api.key("wiki-oidc-credentials"))
    found = {key: base64.b64decode(text).decode() for key, text in secret["data"].items()}
    service = await api.client.get(resources.SERVICES, api.key("main"))
    pair = f"{quote(found['client_id'], safe='')}:{quote(found['client_secret'], safe='')}"
    headers = {"Authorization": f"Basic {base64.b64encode(pair.encode()).decode()}"}
    url, form = f"http://{service['spec']['clusterIP']}:{PORT}/api/oidc/token", {"grant_type": "client_credentials"}
    async with aiohttp.ClientSession() as http, http.post(url, data=form, headers=headers) as response:
        return response.status
