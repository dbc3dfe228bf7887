"""Three etcd members whose peer traffic passes through loopback proxies, so that a test can partition them."""

import asyncio
import json
import signal
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from urllib.request import urlopen

from tests.real.etcd import BINARY, built, healthy
from tests.real.ports import free_port, holds
from tests.real.process import Command, Process, poll
from tests.real.relay import Relay


@dataclass(eq=False)
class Member:
    name: str
    port: int = field(default_factory=free_port)
    peer_port: int = field(default_factory=free_port)
    proxy_url: str = ""
    command: Command = field(init=False)
    process: Process = field(init=False)

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}"

    async def stop(self) -> None:
        await asyncio.to_thread(self.process.stop)

    async def wait(self) -> None:
        await asyncio.to_thread(poll, lambda: healthy(self.url), what=f"{self.name} is healthy")

    async def wait_for_no_leader(self) -> None:
        await asyncio.to_thread(poll, lambda: "leader" not in self.status(), what=f"{self.name} has no leader")

    def status(self) -> dict:
        with urlopen(f"{self.url}/v3/maintenance/status", b"{}", timeout=10) as response:
            return json.load(response)


class Cluster:
    def __init__(self) -> None:
        self.members = [Member(f"etcd{number}") for number in range(3)]
        self._isolated: Member | None = None

    async def leader(self) -> Member:
        async with asyncio.timeout(30):
            while True:
                for member in self.members:
                    status = await asyncio.to_thread(member.status)
                    if status.get("leader") == status["header"]["member_id"]:
                        return member

    def isolate(self, member: Member) -> None:
        """Cut a member off from its peers in both directions. Clients can still reach it."""
        self._isolated = member

    def heal(self) -> None:
        """End the partition and restart killed members."""
        self._isolated = None
        for member in self.members:
            if member.process.child.poll() is not None:
                member.process = member.command.start()

    def new_link_to(self, target: Member) -> Callable[[bytes], bool]:
        """Return the filter for one connection between members."""
        ends = {target}

        def is_connected(data: bytes) -> bool:
            # Every Raft request names its sender in this header.
            ends.update(member for member in self.members if f"X-Peerurls: {member.proxy_url}\r".encode() in data)
            return self._isolated not in ends

        return is_connected


@asynccontextmanager
async def etcd_cluster(folder: Path, *flags: str) -> AsyncIterator[Cluster]:
    cluster = Cluster()
    async with AsyncExitStack() as stack:
        # Relays have their own threads. In the event loop, a blocking call of a test would cost the cluster its leader.
        for member in cluster.members:
            relay = Relay(("127.0.0.1", member.peer_port), new_filter=partial(cluster.new_link_to, member)).start()
            stack.callback(relay.stop)
            member.proxy_url = f"http://{relay.address}"

        peers = ",".join(f"{member.name}={member.proxy_url}" for member in cluster.members)
        for member in cluster.members:
            argv = [
                str(built(BINARY)),
                *("--name", member.name, "--initial-cluster", peers),
                *("--listen-client-urls", member.url, "--advertise-client-urls", member.url),
                *("--listen-peer-urls", f"http://127.0.0.1:{member.peer_port}"),
                *("--initial-advertise-peer-urls", member.proxy_url),
                *flags,
            ]
            member.command = Command(member.name, argv, folder, stop_signal=signal.SIGKILL)
            member.process = member.command.start()
            stack.push_async_callback(member.stop)
        for member in cluster.members:
            await asyncio.to_thread(member.process.wait_until, partial(holds, member.process.pid, member.port))
            await member.wait()
        yield cluster
