"""`moorage up` on the data directories and backups of earlier releases. `tools/generators/data_fixture.py` records them."""

import asyncio
import json
import signal
import sys
from collections.abc import Iterator
from pathlib import Path

import aiohttp
import pytest
from demos.steps import Commands
from tests.compatibility.archives import unpack
from tests.compatibility.releases import RELEASES
from tests.real.process import Command, poll
from tests.waiting import until

from moorage.apiserver.server import Server
from moorage.app.backup.restore import restore_backup
from moorage.app.machine.run import IMAGES
from moorage.core.meta import JsonObject, key_of
from moorage.keystone.types.project import KIND as PROJECT
from moorage.keystone.types.service import KIND
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import CONFIG_MAPS, PVCS, SECRETS, SERVICES
from moorage.node.images.store import ImageStore, default_cache
from moorage.node.network import addresses

RECORDED = (*RELEASES, *(f"{release}-backup" for release in RELEASES[1:]))  # 0.1.0 had no backups
RESOURCES = {item.kind: item for item in (KIND.resource, PROJECT.resource, SECRETS, CONFIG_MAPS, SERVICES, PVCS)}
SERVED_IN_CI = (RELEASES[-1],)


@pytest.fixture(params=RECORDED)
def data(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    release, _, backup = request.param.partition("-")
    unpack(f"data-{release}.tar.xz", tmp_path)
    if backup:
        restore_backup(tmp_path / "backup.tar.gz", tmp_path / "restored")
    return tmp_path / ("restored" if backup else "data")


@pytest.fixture
def expected(data: Path) -> JsonObject:
    return dict(json.loads(data.with_name("expected.json").read_text()))


async def test_objects_and_keys_are_intact(data: Path, expected: JsonObject) -> None:
    keys = {name: (data / "pki" / name).read_bytes() for name in ("ca.key", "sa.key")}
    server = Server(data)
    await server.start()
    try:
        server.kubeconfig(data / "kubeconfig")
        async with Client(load_kubeconfig(data / "kubeconfig")) as client:
            for kind, objects in expected["objects"].items():
                assert objects
                for before in objects:
                    after = await client.get(RESOURCES[kind], key_of(before))
                    assert after["metadata"]["uid"] == before["metadata"]["uid"]
                    if key_of(before).name != "kube-root-ca.crt":  # renewed, depending on the date
                        assert (after.get("spec"), after.get("data")) == (before.get("spec"), before.get("data"))
    finally:
        await server.stop()
    assert {name: (data / "pki" / name).read_bytes() for name in keys} == keys


@pytest.fixture
async def _image(expected: JsonObject) -> None:
    """On a new machine, building the recorded image takes longer than the test waits for Keystone."""
    [keystone] = expected["objects"]["Keystone"]
    image = keystone["spec"]["image"]
    await ImageStore(IMAGES, default_cache(), print).prepare(f"{image['repository']}:{image['tag']}")


def _is_free(record: Path) -> bool:
    try:
        addresses.claim(addresses.SERVICES, record, keep=True).close()
    except addresses.AddressesExhausted:
        return False
    return True


@pytest.fixture
def _up(data: Path, _image: None) -> Iterator[None]:
    # The Services have their addresses in the recorded block, which a parallel test's machine may have for a while.
    poll(lambda: _is_free(data / "node/services"), what="the address block is free", limit=300, interval=1)

    argv = [sys.executable, "-m", "moorage.cli", "up", "--data", str(data)]
    process = Command("up", argv, data.parent, stop_signal=signal.SIGINT).start()
    process.stop_limit = 90.0
    try:
        process.wait_until(lambda: "kubeconfig: " in process.log.read_text(), limit=60)
        yield
    finally:
        assert process.stop() == 0


@pytest.mark.e2e
@pytest.mark.usefixtures("_up")
@pytest.mark.parametrize(
    "data",
    [name if name in SERVED_IN_CI else pytest.param(name, marks=pytest.mark.acceptance) for name in RECORDED],
    indirect=True,
)
async def test_keystone_serves_its_old_database(data: Path, expected: JsonObject) -> None:
    async def project_found() -> bool:
        try:
            async with aiohttp.ClientSession(expected["url"], raise_for_status=True) as http:
                async with http.post("/v3/auth/tokens", json=expected["login"]) as response:
                    headers = {"X-Auth-Token": response.headers["X-Subject-Token"]}
                async with http.get(f"/v3/projects/{expected['project']}", headers=headers) as response:
                    assert (await response.json())["project"]["name"] == "survivor"
        except aiohttp.ClientConnectionError:  # Keystone is still starting
            return False
        return True

    await until(project_found)

    review = data.with_name("review.json")
    if review.exists():  # reviews began with 0.9.0
        changes = await asyncio.to_thread(compare_with, review, Commands(data.parent), expected)
        assert (changes["gained"], changes["lost"]) == ([], [])
        assert len(changes["rows"]) == len(json.loads(review.read_text())["rows"]) > 0


def compare_with(review: Path, commands: Commands, expected: JsonObject) -> JsonObject:
    password = expected["login"]["auth"]["identity"]["password"]["user"]["password"]
    auth = {"auth_url": f"{expected['url']}/v3", "username": "admin", "password": password}
    auth |= {"user_domain_id": "default", "system_scope": "all"}
    (commands.folder / "clouds.yaml").write_text(json.dumps({"clouds": {"recorded": {"auth": auth}}}))

    return dict(json.loads(commands.moorage(f"keystone review --os-cloud recorded --old {review} -o json")))
