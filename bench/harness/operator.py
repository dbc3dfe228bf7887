"""A subprocess that starts the operator as `moorage run` does, with only the controllers of one benchmark.

Takes {kubeconfig, namespace, ready, controllers}, where `controllers` lists modules that each have a CONTROLLER. Writes
`ready` once running. Services have loopback addresses here, so their names resolve as in one-machine mode.
"""

import asyncio
import gc
import json
import signal
import sys
from importlib import import_module
from ipaddress import ip_network
from pathlib import Path
from typing import Any

import uvloop

from bench.harness.subprocesses import write_json
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.runtime import logs
from moorage.runtime.operator import Operator, Options


async def _run(spec: dict[str, Any]) -> None:
    stop, loop = asyncio.Event(), asyncio.get_running_loop()
    loop.add_signal_handler(signal.SIGTERM, stop.set)
    async with Client(load_kubeconfig(spec["kubeconfig"])) as client:
        controllers = tuple(import_module(name).CONTROLLER for name in spec["controllers"].split())
        options = Options(namespace=spec["namespace"], local=True, allowed=(ip_network("127.0.0.0/8"),))
        operator = Operator(controllers, client, options)
        running = asyncio.create_task(operator.run(stop))
        await operator.working.wait()
        write_json(Path(spec["ready"]), {})
        await running


if __name__ == "__main__":
    logs.configure()
    gc.set_threshold(20_000)  # as the `moorage` command does
    uvloop.run(_run(json.loads(sys.argv[1])))
