"""Helpers for the command-line tests."""

import asyncio
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import click
from tests.cli.conftest import EXAMPLE
from tests.real.embedded import Embedded

from moorage.app.wait.watch import objects
from moorage.cli import build
from moorage.core.meta import JsonObject, Key, key_of, owner_reference, ref_of
from moorage.core.reconcile_request import acknowledgement, is_unacknowledged
from moorage.keystone import SYSTEM
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.runtime.manifests import files as manifest_files
from moorage.runtime.tasks import background

BACKEND = Key("openstack", "planetexpress")
BACKENDS = SYSTEM.kinds[1].resource
SECRET = "good-news-everyone"


def condition(type_: str, status: str, reason: str, message: str = "") -> JsonObject:
    return {
        "type": type_,
        "status": status,
        "reason": reason,
        "message": message,
        "lastTransitionTime": "2026-01-01T00:00:00Z",
    }


def declare(server: Embedded, conditions: list[JsonObject]) -> None:
    """Apply the LDAP example, and give its backend these conditions."""

    async def work() -> None:
        async with Client(load_kubeconfig(server.kubeconfig)) as client:
            for kind in SYSTEM.kinds:
                await client.apply(resources.CRDS, kind.crd())
            ours = {kind.kind: kind.resource for kind in SYSTEM.kinds}
            known = {"Namespace": resources.NAMESPACES, "Secret": resources.SECRETS, **ours}
            for item in manifest_files.read([str(EXAMPLE)]):
                await client.apply(known[item.kind], item.object)
            status = {"status": {"observedGeneration": 1, "conditions": conditions}}
            await client.patch(BACKENDS, BACKEND, status, subresource="status")
            event = {
                "metadata": {"generateName": "e", "namespace": "openstack"},
                "involvedObject": {"uid": (await client.get(BACKENDS, BACKEND))["metadata"]["uid"]},
                "type": "Warning",
                "reason": "AdminSecretUnavailable",
                "message": f"password={SECRET}",
            }
            event["involvedObject"] |= {
                "namespace": "openstack",
                "name": BACKEND.name,
                "kind": "KeystoneIdentityBackend",
            }
            await client.create(resources.CORE_EVENTS, event)

    asyncio.run(work())


@contextmanager
def up(data: Path, *args: str) -> Iterator[tuple[str, subprocess.Popen[str]]]:
    """Run `moorage up`, and yield its first line and its process."""
    command = [sys.executable, "-m", "moorage.cli", "up", "--data", str(data), *args]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    assert process.stdout is not None
    try:
        yield process.stdout.readline(), process
    finally:
        process.send_signal(signal.SIGINT)
        process.communicate(timeout=60)


def status_without_reader(*arguments, program="from moorage.cli import main; main()"):
    """Run as `moorage ARGUMENTS 2>&1 | true` does, and return the exit status."""
    reader, writer = os.pipe()
    os.close(reader)
    with os.fdopen(writer, "w") as pipe:
        command = [sys.executable, "-c", program, *map(str, arguments)]
        return subprocess.run(command, stdout=pipe, stderr=pipe, check=False, timeout=60).returncode


def call(server, work):
    async def session():
        async with Client(load_kubeconfig(server.kubeconfig)) as client:
            return await work(client)

    return asyncio.run(session())


@contextmanager
def acknowledging(server, resource, **status):
    """Stand in for the operator: answer each request for a fresh status, and set these fields with it."""
    done = threading.Event()

    async def answer(client):
        async for obj, exists in objects(client, resource, ""):
            if exists and is_unacknowledged(obj):
                patch = {"status": status | acknowledgement(obj)}
                await client.patch(resource, key_of(obj), patch, subresource="status")

    async def answer_until_done(client):
        async with background(answer(client), "acknowledging"):
            await asyncio.to_thread(done.wait)

    with ThreadPoolExecutor(1) as pool:
        answering = pool.submit(call, server, answer_until_done)
        try:
            yield
        finally:
            done.set()
            answering.result()


def add_pod(server, owner, name, logs, *, phase="Running", labels=None):
    for container, text in logs.items():
        folder = server.kubeconfig.parent / "data/logs/openstack" / name / container
        folder.mkdir(parents=True)
        (folder / "0.log").write_text(text)
    meta = {"name": name, "namespace": "openstack", "labels": labels or {}}
    pod = {
        "metadata": meta | {"ownerReferences": [owner_reference(ref_of(owner))]},
        "spec": {"containers": [{"name": container, "image": "none"} for container in logs]},
    }
    state = {"running": {}} if phase == "Running" else {"terminated": {"exitCode": 0}}
    statuses = [{"name": container, "state": state, "restartCount": 0} for container in logs]
    status = {"status": {"phase": phase, "containerStatuses": statuses}}
    call(server, lambda client: client.create(resources.PODS, pod))
    call(server, lambda client: client.patch(resources.PODS, Key("openstack", name), status, subresource="status"))


def all_commands(command=None, parent=None):
    """Yield a context for each command and group."""
    command = command or build()
    context = click.Context(command, parent, info_name=command.name, terminal_width=78)
    yield context

    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            yield from all_commands(command.get_command(context, name), context)


def kubeconfig_for(listener, folder):
    path = folder / "listener.kubeconfig"
    path.write_text(
        "current-context: a\ncontexts: [{name: a, context: {cluster: a, user: a}}]\nusers: [{name: a, user: {}}]\n"
        f"clusters: [{{name: a, cluster: {{server: 'https://127.0.0.1:{listener.getsockname()[1]}'}}}}]\n"
    )
    return path
