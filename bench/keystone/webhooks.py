"""A subprocess that serves the admission webhooks over TLS, as an operator without controllers.

Takes {kubeconfig, bind, certificates, siblings, ready}. Writes `ready` once the webhooks are served and the cache holds
`siblings` backends.
"""

import asyncio
import gc
import json
import signal
import sys
from pathlib import Path
from typing import Any

import uvloop

from bench.harness.subprocesses import write_json
from moorage.keystone import SYSTEM
from moorage.keystone.types.backend import KIND
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.runtime import logs
from moorage.runtime.operator import Operator, Options, WebhookServing
from moorage.runtime.webhook.server import Files


async def _run(spec: dict[str, Any]) -> None:
    stop, loop = asyncio.Event(), asyncio.get_running_loop()
    loop.add_signal_handler(signal.SIGTERM, stop.set)
    async with Client(load_kubeconfig(spec["kubeconfig"])) as client:
        webhooks = WebhookServing(spec["bind"], Files(Path(spec["certificates"])))
        operator = Operator((), client, Options(admissions=SYSTEM.admissions, webhooks=webhooks))
        running = asyncio.create_task(operator.run(stop))
        await operator.working.wait()
        while operator._webhooks_ready() or len(operator.cache.list(KIND.resource)) < spec["siblings"]:  # noqa: ASYNC110
            await asyncio.sleep(0.02)
        write_json(Path(spec["ready"]), {})
        await running


if __name__ == "__main__":
    logs.configure()
    gc.set_threshold(20_000)  # as the `moorage` command does
    uvloop.run(_run(json.loads(sys.argv[1])))
