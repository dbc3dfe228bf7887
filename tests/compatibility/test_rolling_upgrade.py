"""Delegation nodes on one etcd move from the previous release to this one and back, one at a time."""

import asyncio
import shutil
import subprocess
from contextlib import AsyncExitStack, ExitStack
from itertools import pairwise, permutations
from pathlib import Path
from types import SimpleNamespace

import aiohttp
import pytest
from tests.compatibility.checkouts import COMMAND, ROOT, check_out, python
from tests.compatibility.releases import PREVIOUS
from tests.delegation.harness import Service, configure
from tests.delegation.static_keystone import STATIC_CLOUD, static_user
from tests.real.etcd import etcd
from tests.real.process import Command, running

pytestmark = pytest.mark.acceptance
ALICE = static_user("alice")


class Node(Service):
    """A process with its own ports, key file and audit directory."""

    def __init__(self, directory, etcd_url, session, client_ids):
        shared = {"public_endpoint": "https://delegation.test", "token_rate_limit_burst_size": 1000}
        storage = {"backend": "etcd", "endpoints": etcd_url, "timeout": 20}
        config = configure(directory, STATIC_CLOUD.url, storage=storage, oauth2=shared)
        super().__init__(SimpleNamespace(config=config), STATIC_CLOUD, directory, session)
        self.client_ids, self.process = client_ids, ExitStack()

    def restart(self, release):
        self.process.close()
        argv = python(release, Path(__file__).with_name("delegation_node.py"), self.directory / "delegation.conf")
        port = self.ctx.config.interface_public.tcp_address.port
        self.process.enter_context(running(Command("node", argv, self.directory), port=port))

    def run(self, release, *words):
        argv = python(release, COMMAND, "delegation", *words, "--config", self.directory / "delegation.conf")
        return subprocess.check_output(argv, text=True)


@pytest.fixture
def earlier(tmp_path):
    return check_out(PREVIOUS, tmp_path / "release")


@pytest.fixture
def further_nodes():
    return ["b"]


@pytest.fixture
async def nodes(tmp_path, earlier, further_nodes):
    async with AsyncExitStack() as stack:
        url, client_ids = stack.enter_context(etcd(tmp_path / "etcd")).url, {}
        session = await stack.enter_async_context(
            aiohttp.ClientSession(connector=aiohttp.TCPConnector(force_close=True))
        )
        first = Node(tmp_path / "a", url, session, client_ids)
        nodes = [first]
        for name in further_nodes:
            shutil.copytree(first.directory, tmp_path / name)
            nodes.append(Node(tmp_path / name, url, session, client_ids))

        for node in nodes:
            stack.enter_context(node.process)
            node.restart(earlier)
        assert (await first.register()).status == 201
        yield nodes


async def assert_nodes_agree(nodes, kept, revoked):
    """Each node uses what the other writes, and what every earlier stage left."""
    for writer, reader in permutations(nodes, 2):
        assert (await writer.admin("POST", "rotate-signing-key", {})).status == 200
        assert await writer.set_policy(max_grants_per_project=100 + len(kept))
        kept.append(await writer.grant(ALICE))
        revoked.append(await writer.grant(ALICE))
        token = (await writer.redeem(revoked[-1])).token
        assert (await reader.introspect(token))["active"]
        assert (await reader.renew((await writer.exchange(ALICE.token)).token)).status == 200
        assert (await writer.delete(revoked[-1], token=ALICE.token)).status == 204
        assert not (await reader.introspect(token))["active"]
        assert {(await reader.redeem(grant)).status for grant in kept} == {200}
        assert {(await reader.redeem(grant)).error for grant in revoked} == {(400, "invalid_grant")}


async def redeem_during(node, grant, function, *arguments):
    work = asyncio.create_task(asyncio.to_thread(function, *arguments))
    while not work.done():
        assert (await node.redeem(grant)).status == 200
        await asyncio.wait([work], timeout=0.05)
    return work.result()


async def roll(nodes, release, kept, revoked):
    for node, other in pairwise([*nodes, nodes[0]]):
        await redeem_during(other, kept[0], node.restart, release)
        await assert_nodes_agree(nodes, kept, revoked)


@pytest.mark.parametrize("further_nodes", [["b", "c"]], ids=["three nodes"])
async def test_upgrade_and_rollback_keep_serving(nodes, earlier):
    kept, revoked = [], []
    await assert_nodes_agree(nodes, kept, revoked)
    await roll(nodes, ROOT, kept, revoked)
    await roll(nodes, earlier, kept, revoked)
    for release in (earlier, ROOT):
        assert "service_grant.revoke" in nodes[0].run(release, "audit", "--limit=0")


async def test_a_restore_replays_the_logs_of_mixed_releases(nodes, earlier, tmp_path):
    first, second = nodes
    revoked = [await node.grant(ALICE) for node in nodes]
    kept = [await first.grant(ALICE)]
    first.restart(ROOT)
    second.run(earlier, "backup", tmp_path / "backup")
    await assert_nodes_agree(nodes, [], [])
    for node, grant in zip(nodes, revoked, strict=True):
        assert (await node.delete(grant, token=ALICE.token)).status == 204
        node.process.close()
        path = node.directory / "delegation.conf"
        path.write_text(path.read_text().replace("[storage]", "[storage]\nprefix = /restored/"))

    first.run(ROOT, "restore", tmp_path / "backup", "--audit-directory", second.directory / "audit")
    first.restart(ROOT)
    second.restart(earlier)
    await assert_nodes_agree(nodes, kept, revoked)


async def test_the_master_key_rotates_after_an_upgrade(nodes, earlier):
    (first, second), kept, revoked = nodes, [], []
    await assert_nodes_agree(nodes, kept, revoked)
    await roll(nodes, ROOT, kept, revoked)
    first.run(ROOT, "master-key", "add")
    shutil.copy(first.directory / "master.key", second.directory)
    await redeem_during(second, kept[0], first.run, ROOT, "master-key", "rotate")
    await assert_nodes_agree(nodes, kept, revoked)
    assert "master_key.rotate" in first.run(ROOT, "audit", "--limit=0")

    for node in nodes:  # the earlier release reads a file with only the active key
        path = node.directory / "master.key"
        path.write_text(path.read_text().split()[-1])
    await roll(nodes, earlier, kept, revoked)
