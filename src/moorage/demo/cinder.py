"""The Cinder demo: attach a real Ceph pool, create a volume, explain a failure, rotate the key, and detach the pool."""

import asyncio
import contextlib
import json
import os
import shlex
import sys
import textwrap
from dataclasses import dataclass
from pathlib import Path

from moorage.app.connection.cluster import kind_named
from moorage.app.machine.prerequisites import CEPH_20_IMAGES, DEMO_IMAGES
from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.meta import Key
from moorage.demo.cloud import SPACE, TIMEOUT, Cloud, read_example
from moorage.demo.console import Console
from moorage.demo.machine import build_images, machine, run_together
from moorage.demo.openstack import Session, log_in_as_admin
from moorage.demo.runner import exports
from moorage.demo.servers.ceph import CEPH_20, Ceph, ceph
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig

CINDERS = kind_named("Cinder").resource
BACKENDS = kind_named("CinderBackend").resource
CINDER = Key(SPACE, "cinder")
BACKEND = Key(SPACE, "rbd-a")
HOST = "cinder@rbd-a"
DEPLOYMENT = "cinder-volume-rbd-a"
POOL = "volumes"
USER = "cinder"
KEY_NAME = "ceph-client-cinder"

_COMMANDS = (
    f"moorage status -n {SPACE}",
    f"moorage logs CinderBackend {BACKEND.name} -n {SPACE} --tail 20",
    f"moorage keystone credentials -n {SPACE}",
    f"rbd ls {POOL}",
)


async def run(console: Console, folder: Path, keep: bool, *, ceph_20: bool = False) -> None:
    manifests = read_example("cinder")

    if ceph_20:
        console.step("Install Ceph 20 from Debian testing in the background, unless it is in the image cache")
        await run_together(CEPH_20.build(), build_images(console, CEPH_20_IMAGES))
        [cinder] = [item for item in manifests if item["kind"] == "Cinder"]
        cinder["spec"]["image"]["tag"] += "-ceph20"
    else:
        await build_images(console, DEMO_IMAGES["cinder"])

    async with contextlib.AsyncExitStack() as stack:
        console.step("Start Ceph, and Moorage in one-machine mode")
        cluster = stack.enter_context(ceph(folder / "ceph", suite=CEPH_20 if ceph_20 else None))
        cluster.create_pool(POOL)
        key = cluster.create_user(USER, POOL)
        console.result(f"monitor {cluster.monitor}, pool {POOL}, user client.{USER}")
        if ceph_20:
            console.expect(cluster.key_types() == ["aes256k"], "the monitor allows only aes256k keys")

        kubeconfig = await stack.enter_async_context(machine(console, folder / "data"))
        cloud = Cloud(await stack.enter_async_context(Client(load_kubeconfig(str(kubeconfig)))), console)

        console.step("Deploy MariaDB, RabbitMQ, Keystone and Cinder")
        await cloud.apply(*manifests)
        await cloud.wait(CINDERS, CINDER, "Ready")
        api = (await log_in_as_admin(await cloud.address())).at(await cloud.address("cinder", 8776))
        console.result(f"Cinder is ready at {api.url}")

        demo = _Demo(console, cloud, cluster, api)
        await demo.attach(key)
        console.step("Create a volume")
        await demo.create_volume("demo")
        await demo.explain_failure(folder)
        await demo.rotate_key()
        if keep:
            tools = [f'export PATH={shlex.quote(str(cluster.write_tools()))}:"$PATH"'] if ceph_20 else []
            await console.keep_running([*exports(KUBECONFIG=kubeconfig, CEPH_CONF=cluster.conf), *tools, *_COMMANDS])
        await demo.detach()


@dataclass
class _Demo:
    console: Console
    cloud: Cloud
    cluster: Ceph
    api: Session

    async def attach(self, key: str) -> None:
        self.console.step("Attach the Ceph pool as a backend")
        await self.cloud.apply(
            {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": KEY_NAME, "namespace": SPACE}}
        )
        await self.cloud.set_secret(KEY_NAME, {"userKey": key})
        (backend,) = read_example("cinder-backends/rbd.yaml")
        backend["spec"]["rbd"] |= {"monitors": [self.cluster.monitor], "networks": ["127.0.0.0/8"]}
        await self.cloud.apply(backend)
        await self.cloud.wait(BACKENDS, BACKEND, "ServiceUp")
        self.console.expect(HOST in await self._hosts(), f"Cinder lists the volume service {HOST}")

    async def create_volume(self, name: str) -> None:
        volume, status = await request_volume(self.api, name)
        self.console.log(f"  volume {name} is {status}")
        stored = status == "available" and f"volume-{volume}" in await self._images()
        self.console.expect(stored, f"volume {name} is available, and Ceph has its image")

    async def explain_failure(self, folder: Path) -> None:
        self.console.step("Create a volume whose type has a typo, and ask why it fails")
        specs = {"volume_backend_name": "rdb-a"}
        created = await self.api.call("POST", "/types", {"volume_type": {"name": "fast", "extra_specs": specs}})
        volume, status = await request_volume(self.api, "mistake", volume_type="fast")
        self.console.expect(status == "error", "volume mistake goes to error")

        self.console.print("  $ moorage cinder explain-volume mistake")
        explanation = await self._explain("mistake", folder)
        self.console.print(textwrap.indent(explanation.rstrip(), "  "))
        self.console.expect("CAUSE  backend-name" in explanation, "the explanation names the mistyped backend")

        await self.api.call("DELETE", f"/volumes/{volume}")
        await self.api.call("DELETE", f"/types/{created['volume_type']['id']}")

    async def _explain(self, volume: str, folder: Path) -> str:
        """Run the command without the user's own cloud settings."""
        auth = {
            "auth_url": await self.cloud.address(),
            "token": self.api.token,
            "project_id": self.api.details["project"]["id"],
        }
        entry = {"auth_type": "v3token", "auth": auth, "block_storage_endpoint_override": self.api.url}
        clouds = folder / "clouds.yaml"
        clouds.touch(0o600)
        clouds.write_text(json.dumps({"clouds": {"moorage-demo": entry}}))

        environment = {name: value for name, value in os.environ.items() if not name.startswith("OS_")}
        environment |= {"OS_CLIENT_CONFIG_FILE": str(clouds), "OS_CLOUD": "moorage-demo", "no_proxy": "*"}
        argv = (sys.executable, "-m", "moorage.cli", "cinder", "explain-volume", volume)
        child = await asyncio.create_subprocess_exec(
            *argv, env=environment, stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.STDOUT
        )
        return (await child.communicate())[0].decode()

    async def rotate_key(self) -> None:
        self.console.step("Rotate the key in Ceph, then in the Secret")
        before = await self.cloud.rollouts(DEPLOYMENT)
        key = await asyncio.to_thread(self.cluster.rotate_key, USER)
        state = await self.cloud.wait(BACKENDS, BACKEND, "ServiceUp", "False")
        self.console.result(f"with the old key, the backend reports {state}")
        await self.cloud.set_secret(KEY_NAME, {"userKey": key})
        await self.cloud.wait(BACKENDS, BACKEND, "ServiceUp")
        self.console.expect(await self.cloud.rollouts(DEPLOYMENT) == before + 1, "after one rollout, it is up again")
        await self.create_volume("demo-rotated")

    async def detach(self) -> None:
        self.console.step("Delete the backend")
        before = await self._images()
        await self.cloud.client.delete(BACKENDS, BACKEND)
        backend = await self.cloud.follow(BACKENDS, BACKEND, lambda obj: held_change_of(obj) is not None)
        held = backend and held_change_of(backend)
        assert held, "the backend has volumes"
        self.console.result("the deletion waits, because the backend has volumes. The demo forces it")

        await self.cloud.client.patch(BACKENDS, BACKEND, {"metadata": {"annotations": {FORCE_ROLLOUT: held.revision}}})
        await self.cloud.follow(BACKENDS, BACKEND, lambda _: False)
        clean = HOST not in await self._hosts() and await self._images() == before
        self.console.expect(clean, f"{HOST} is no longer registered, and its {len(before)} images are still in Ceph")

    async def _hosts(self) -> list[str]:
        return [service["host"] for service in (await self.api.call("GET", "/os-services"))["services"]]

    async def _images(self) -> list[str]:
        return await asyncio.to_thread(self.cluster.images, POOL)


async def request_volume(api: Session, name: str, **fields: str) -> tuple[str, str]:
    """Create a volume of 1 GiB, and return its ID and its final status."""
    volume = await api.create("volume", name=name, size=1, **fields)

    status = "creating"
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(TIMEOUT):
            while status == "creating":
                await asyncio.sleep(0.5)
                status = (await api.call("GET", f"/volumes/{volume}"))["volume"]["status"]
    return volume, status
