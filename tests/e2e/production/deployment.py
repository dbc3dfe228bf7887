"""examples/production on `moorage up`, with a local directory as the NFS export of its one backend."""

import asyncio
import contextlib
import json
import os
import uuid
from dataclasses import dataclass

import yaml
from tests.e2e.cinder.deployment import BACKEND, CINDER, EXAMPLES, session
from tests.e2e.cloud import KEYSTONE, PROBE_AT, holds
from tests.e2e.example import NO_SCHEDULED_WORK, QUICK, of_kind
from tests.e2e.one_machine.machine import Machine, machine
from tests.real import clusters
from tests.real.certificates import Authority

from moorage.core.meta import value_at
from moorage.demo.servers.ports import children
from moorage.kube import resources

OVERCOMMIT = {"max_over_subscription_ratio": "1000"}


@dataclass
class Site:
    machine: Machine
    authority: Authority
    databases: list[clusters.Galera]
    brokers: list[clusters.RabbitMq]
    caches: list[clusters.Memcached]

    @property
    def kubeconfig(self):
        return self.machine.kubeconfig

    @property
    def members(self):
        return [*self.databases, *self.brokers, *self.caches]

    def signal_pod(self, pod, number):
        """Signal every process of a pod's main container."""
        container = pod["spec"]["containers"][0]["name"]
        states = (self.machine.data / "node" / "pods").glob(f"*{pod['metadata']['uid']}*/**/{container}/**/state.json")
        pids = [json.loads(max(states, key=os.path.getmtime).read_text())["pid"]]
        for pid in pids:
            pids += children(pid)

        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)


async def first_pod(api, deployment):
    selector = (await api.client.get(resources.DEPLOYMENTS, api.key(deployment)))["spec"]["selector"]["matchLabels"]
    labels = ",".join(map("=".join, selector.items()))
    return (await api.client.list(resources.PODS, api.namespace, labels=labels)).items[0]


async def verdicts_become(api, wanted, backend="nfs-a"):
    """Have every resource checked again, and wait for its verdict."""
    judged = ((KEYSTONE, "keystone"), (CINDER, "cinder"), (BACKEND, backend))
    note = uuid.uuid4().hex
    patch = {"metadata": {"annotations": {PROBE_AT: note, "moorage.internal/reconcile-at": note}}}

    def agrees(obj):
        is_current = value_at(obj, "status", "lastHandledReconcileAt") == note
        return is_current and value_at(obj, "status", "health", "verdict") == wanted

    for resource, name in judged:
        await api.client.patch(resource, api.key(name), patch)
    for resource, name in judged:
        await api.until(resource, name, agrees, 260)  # two probe intervals


def example_documents(members, examples=EXAMPLES):
    """The example with the members' addresses. Without Galera's members, it lacks their proxy."""
    has_galera = any(isinstance(member, clusters.Galera) for member in members)
    files = [
        file for file in sorted((examples / "production").glob("*.yaml")) if has_galera or "haproxy" not in file.name
    ]
    text = clusters.with_addresses("---\n".join(file.read_text() for file in files), members)
    assert "example.com" not in text

    documents = list(yaml.safe_load_all(text))
    of_kind(documents, "Keystone")["spec"] |= {**NO_SCHEDULED_WORK, "extraConfig": QUICK["extraConfig"]}
    return documents


async def _deploy(site, token_cache, examples):
    documents = example_documents(site.members, examples)
    if token_cache:
        cache = of_kind(documents, "Keystone")["spec"]["cache"]
        of_kind(documents, "Cinder")["spec"] |= {"cache": cache, "extraConfig": {}}

    ca_file = site.machine.folder / "ca.crt"
    ca_file.write_bytes(site.authority.pem)

    async with session(site) as api:
        await api.apply(documents)
        site.machine.run("secret", "create", "servers-ca", "-n", "openstack", "--from-file", f"ca.crt={ca_file}")
        await api.attach("nfs-a", "nfs", {"server": "localhost", "path": "/a"}, extraOptions=OVERCOMMIT)

        await api.until(CINDER, "cinder", holds("Ready"), 1200)  # includes building the images
        await api.up("nfs-a")
        await verdicts_become(api, "Working")


@contextlib.contextmanager
def production_site(folder, broker_suite=clusters.DEBIAN_13, *, token_cache=False, examples=EXAMPLES):
    """With `token_cache`, Cinder uses the memcached servers too."""
    authority = Authority()
    export = folder / "export"
    export.mkdir()
    export.chmod(0o777)

    with (
        clusters.galera_cluster(folder, authority) as databases,
        clusters.rabbitmq_cluster(folder, authority, broker_suite) as brokers,
        clusters.memcached_servers(folder) as caches,
        machine(folder, "--nfs-mount", f"localhost:/a={export}") as up,
    ):
        site = Site(up, authority, databases, brokers, caches)
        asyncio.run(_deploy(site, token_cache, examples))
        yield site
