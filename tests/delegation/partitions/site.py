"""Three delegation nodes and three etcd members, each of which is a host of one firewall."""

import json
import shutil
import signal
import subprocess
import sys
import time
from dataclasses import dataclass, field
from functools import partial
from urllib.parse import urlsplit

import requests
from tests.delegation.harness import configure
from tests.delegation.partitions.history import NODES
from tests.real.etcd import BINARY, built, healthy
from tests.real.firewall import firewall
from tests.real.ports import free_port, holds
from tests.real.process import Command

from moorage.delegation.audit.reader import details

START_SECONDS = 180
PUBLIC_ENDPOINT = "https://delegation.test"


def start_on(host, name, argv, folder, stack):
    """Start a process with the group ID that stands for its host."""
    argv = ["setpriv", f"--regid={host}", "--clear-groups", *map(str, argv)]
    process = Command(name, argv, folder, stop_signal=signal.SIGKILL).start()
    stack.callback(process.stop)
    return process


@dataclass
class Member:
    host: int
    client_port: int = field(default_factory=free_port)
    peer_port: int = field(default_factory=free_port)

    @property
    def url(self):
        return f"http://127.0.0.1:{self.client_port}"

    @property
    def peer_url(self):
        return f"http://127.0.0.1:{self.peer_port}"


class Etcd:
    """The members connect to each other directly, so that the firewall can tell whose connection it is."""

    def __init__(self, hosts, folder, stack):
        self.members = [Member(host) for host in hosts]
        self.client_ports = [member.client_port for member in self.members]

        processes = [
            start_on(member.host, f"etcd-{member.host}", self._argv(member), folder, stack) for member in self.members
        ]
        for member, process in zip(self.members, processes, strict=True):
            process.wait_until(partial(healthy, member.url), limit=START_SECONDS)

    def leader(self):
        """Return the index of the member that all members follow, or None."""
        statuses = [
            requests.post(f"{member.url}/v3/maintenance/status", json={}, timeout=60).json() for member in self.members
        ]
        for index, candidate in enumerate(statuses):
            if all(status.get("leader") == candidate["header"]["member_id"] for status in statuses):
                return index
        return None

    def wait_for_leader(self):
        deadline = time.monotonic() + START_SECONDS
        while (leader := self.leader()) is None:
            assert time.monotonic() < deadline, "etcd's members do not agree on a leader"
            time.sleep(0.25)
        return leader

    def _argv(self, member):
        cluster = ",".join(f"{other.host}={other.peer_url}" for other in self.members)
        return [
            built(BINARY),
            *("--name", member.host, "--initial-cluster", cluster),
            *("--listen-client-urls", member.url, "--advertise-client-urls", member.url),
            *("--listen-peer-urls", member.peer_url, "--initial-advertise-peer-urls", member.peer_url),
        ]


class Node:
    """A node's directory. Its timeouts are the product's defaults."""

    def __init__(self, host, directory, keystone_url, endpoints):
        self.host = host
        self.directory = directory
        self.config = configure(
            directory,
            keystone_url,
            keystone={"timeout": None},
            storage={"backend": "etcd", "endpoints": ",".join(endpoints)},
            oauth2={"public_endpoint": PUBLIC_ENDPOINT},
        )
        self.public_port = self.config.interface_public.tcp_address.port
        self.internal_port = self.config.interface_internal.tcp_address.port

    def audited_tokens(self):
        logs = (path.read_text() for path in (self.directory / "audit").glob("*.jsonl"))
        events = (json.loads(line) for log in logs for line in log.split("\n")[:-1])  # the last may be incomplete
        return {details(event).get("jti") for event in events if event["outcome"] == "success"}


class Site:
    """`source` is the tree of the release that the nodes run. Sites need different numbers, and can share a Keystone."""

    def __init__(self, number, cloud, source, folder, stack):
        self.cloud = cloud
        self.keystone_port = urlsplit(cloud.url).port
        self._moorage = ["env", f"PYTHONPATH={source}/src", sys.executable, "-m", "moorage.cli"]

        member_hosts = [4100 + 10 * number + index for index in NODES]
        node_hosts = [4200 + 10 * number + index for index in NODES]
        self.network = stack.enter_context(firewall(member_hosts + node_hosts))
        self.etcd = Etcd(member_hosts, folder, stack)

        self.nodes = []
        for host in node_hosts:
            self._add_node(host, folder / f"node-{len(self.nodes)}")
        self._serve(stack)

    def _add_node(self, host, directory):
        """Each node prefers another member. The first creates the store, and the others copy its keys."""
        index = len(self.nodes)
        urls = [member.url for member in self.etcd.members]
        if index:
            shutil.copytree(self.nodes[0].directory, directory, ignore=shutil.ignore_patterns("audit"))

        self.nodes.append(Node(host, directory, self.cloud.url, urls[index:] + urls[:index]))
        if not index:
            subprocess.run([*self._moorage, "delegation", "init", directory], check=True, stdout=subprocess.DEVNULL)

    def _serve(self, stack):
        argv = [*self._moorage, "delegation", "serve"]
        processes = [start_on(node.host, "serve", argv, node.directory, stack) for node in self.nodes]

        for node, process in zip(self.nodes, processes, strict=True):
            for port in (node.public_port, node.internal_port):
                process.wait_until(partial(holds, process.pid, port), limit=START_SECONDS)
