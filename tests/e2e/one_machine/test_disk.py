"""With a full disk, writes fail clearly and reads work. Writes resume once there is space."""

import asyncio
import contextlib
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.e2e.cloud import Cloud, cloud
from tests.e2e.one_machine.machine import Machine, machine

from moorage.core.meta import JsonObject
from moorage.kube import resources
from moorage.kube.errors import ApiError

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]
SIZE = "40m"


@pytest.fixture
def moorage_up(tmp_path: Path) -> Iterator[Machine]:
    """A machine whose data directory is a small tmpfs."""
    disk = tmp_path / "data"
    disk.mkdir()
    mount = ["mount", "-t", "tmpfs", "-o", f"size={SIZE},mode=0700", "tmpfs", str(disk)]
    if subprocess.run(mount, capture_output=True).returncode != 0:
        pytest.skip("a small disk cannot be mounted here")
    try:
        with machine(tmp_path) as running:
            yield running
    finally:
        subprocess.run(["umount", str(disk)], check=True)


async def test_full_disk_returns_507_loses_nothing_and_needs_no_restart(moorage_up: Machine) -> None:
    async with cloud(moorage_up.kubeconfig, "default") as api:
        kept = await _filled(moorage_up, api)
        assert {item["metadata"]["name"] for item in await _maps(api)} == kept
        (moorage_up.data / "ballast").unlink()
        assert moorage_up.process is not None
        assert moorage_up.process.child.poll() is None
        await api.client.create(resources.CONFIG_MAPS, _map("after"))
        assert {item["metadata"]["name"] for item in await _maps(api)} == {*kept, "after"}


async def _filled(moorage_up: Machine, api: Cloud) -> set[str]:
    """Fill the disk and write until a write is refused. Return the names of the acknowledged objects."""
    kept: set[str] = set()
    for number in range(200):
        await asyncio.to_thread(_fill, moorage_up.data / "ballast")
        if refused := await _refused(api, f"map-{number}"):
            assert refused.status == 507
            assert "the disk that holds the store is full" in str(refused)
            return kept
        kept.add(f"map-{number}")
    raise AssertionError("the disk is never full")


def _fill(ballast: Path) -> None:
    """Grow a file until nothing more fits."""
    with ballast.open("ab", buffering=0) as file, contextlib.suppress(OSError):
        while file.write(bytes(4096)) == 4096:
            pass


async def _refused(api: Cloud, name: str) -> ApiError | None:
    try:
        await api.client.create(resources.CONFIG_MAPS, _map(name))
    except ApiError as error:
        return error
    return None


async def _maps(api: Cloud) -> list[JsonObject]:
    listing = await api.client.list(resources.CONFIG_MAPS, "default")
    return [item for item in listing.items if item["metadata"]["name"] != "kube-root-ca.crt"]


def _map(name: str) -> JsonObject:
    return {"metadata": {"name": name, "namespace": "default"}, "data": {"text": "x" * 20_000}}
