"""`wait` and `status --watch` outlast a restart of the API server."""

import asyncio
import sys
from contextlib import AsyncExitStack

import pytest
import yaml
from tests.cli.conftest import EXAMPLE
from tests.real.ports import free_port

from moorage.apiserver.server import Server
from moorage.core.meta import Key
from moorage.keystone.types.backend import KIND
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import CRDS

pytestmark = pytest.mark.slow

READY = {
    "type": "Ready",
    "status": "True",
    "reason": "AllReady",
    "message": "",
    "lastTransitionTime": "2026-01-01T00:00:00Z",
}


async def prints(process, text):
    seen = b""
    while text not in seen:
        line = await process.stdout.readline()
        assert line, seen
        seen += line


async def test_wait_and_status_see_a_change_after_a_restart(tmp_path):
    port, kubeconfig = free_port(), tmp_path / "kubeconfig"
    backend = yaml.safe_load((EXAMPLE / "30-backend.yaml").read_text()) | {
        "metadata": {"name": "b", "namespace": "default"}
    }

    async def start(stack):
        server = Server(tmp_path / "data", port=port, service_cidr="10.0.0.0/24")
        await server.start()
        stack.push_async_callback(server.stop)
        server.kubeconfig(kubeconfig)
        return await stack.enter_async_context(Client(load_kubeconfig(kubeconfig)))

    async def moorage(stack, *words):
        argv = (sys.executable, "-m", "moorage.cli", *words, "--kubeconfig", kubeconfig)
        process = await asyncio.create_subprocess_exec(
            *argv, stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.STDOUT
        )
        stack.push_async_callback(process.communicate)
        stack.callback(lambda: process.returncode is None and process.kill())
        return process

    async with asyncio.timeout(90), AsyncExitStack() as commands:
        async with AsyncExitStack() as first:
            client = await start(first)
            await client.apply(CRDS, KIND.crd())
            status = await moorage(commands, "status", "--watch")
            wait = await moorage(commands, "wait", KIND.kind, "b")
            await prints(status, b"nothing is declared")
            await prints(wait, b"does not exist")
            await client.apply(KIND.resource, backend)
            await prints(status, b"NotReconciled")
            await prints(wait, b"waiting for Ready")
        await prints(status, b"reconnecting")
        await prints(wait, b"reconnecting")
        async with AsyncExitStack() as second:
            ready = {"status": {"observedGeneration": 1, "conditions": [READY]}}
            await (await start(second)).patch(KIND.resource, Key("default", "b"), ready, subresource="status")
            await prints(status, b" yes ")
            assert await wait.wait() == 0
