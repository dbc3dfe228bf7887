"""Delegation nodes on one etcd move from an earlier release to this one and back, one at a time."""

import asyncio
import json
import re
import shutil
import subprocess
from contextlib import AsyncExitStack, ExitStack
from itertools import pairwise, permutations
from pathlib import Path
from types import SimpleNamespace

import aiohttp
import pytest
from tests.compatibility.checkouts import COMMAND, ROOT, check_out, python
from tests.compatibility.releases import RELEASES
from tests.delegation.harness import Service, configure
from tests.delegation.static_keystone import STATIC_CLOUD, static_user
from tests.delegation.workloads import harness as workloads
from tests.real.etcd import etcd
from tests.real.process import Command, running

pytestmark = pytest.mark.acceptance
ALICE = static_user("alice")
releases_without_workloads = pytest.mark.parametrize("earlier", ["0.2.0", "0.3.0"], indirect=True)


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

    def switch(self, release):
        """Restart with grants to workloads on, or without their options if the release does not know them."""
        path = self.directory / "delegation.conf"
        section = "[workloads]\nmax_roles = member, reader\n"
        path.write_text(path.read_text().replace(section, "") + (section if release == ROOT else ""))
        self.restart(release)

    def run(self, release, *words):
        argv = python(release, COMMAND, "delegation", *words, "--config", self.directory / "delegation.conf")
        return subprocess.check_output(argv, text=True)


@pytest.fixture(params=RELEASES[1:])  # 0.1.0 had no delegation service
def earlier(request, tmp_path):
    return check_out(request.param, tmp_path / "release")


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


@pytest.mark.parametrize(
    ("earlier", "further_nodes"),
    [*((release, ["b"]) for release in RELEASES[1:-1]), (RELEASES[-1], ["b", "c"])],
    indirect=["earlier"],
    ids=RELEASES[1:],
)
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


@releases_without_workloads
async def test_older_nodes_never_read_a_workloads_grant(nodes, earlier):
    new, old = nodes
    cluster = workloads.Issuer()
    kept = [await old.grant(ALICE)]
    new.switch(ROOT)
    granted = await workloads.grant(new, ALICE, cluster.grantee())
    login = await workloads.log_in(new, ALICE.project_id, cluster)

    old.restart(earlier)  # this runs its maintenance
    await assert_nodes_agree(nodes, kept, [])
    for token in (ALICE.token, STATIC_CLOUD.system_token):
        listed = await old.request("GET", "/v4/service-grants", token=token)
        assert {item["id"] for item in listed["service_grants"]} == {item["id"] for item in kept}
    assert (await old.show(granted, token=ALICE.token)).status == 404
    assert (await old.redeem(granted)).error == (400, "invalid_grant")
    assert (await workloads.validate(old, login)).status == 404

    new.switch(earlier)
    assert granted["id"] in new.run(earlier, "audit", "--limit=0")
    await assert_nodes_agree(nodes, kept, [])
    old.switch(ROOT)
    assert (await workloads.validate(old, login)).status == 200
    assert (await workloads.log_in(old, ALICE.project_id, cluster)).status == 201


@pytest.mark.parametrize("earlier", ["0.4.0", "0.5.0"], indirect=True)
async def test_older_nodes_refuse_a_limited_grant(nodes, earlier):
    new, old = nodes
    cluster = workloads.Issuer()
    new.switch(ROOT)
    old.switch(ROOT)
    to_service = await new.grant(ALICE, services=["image"])
    await workloads.grant(new, ALICE, cluster.grantee(), services=["image"])
    await workloads.grant(new, ALICE, cluster.grantee())
    await workloads.grant(new, ALICE, cluster.grantee("unlimited"))

    old.restart(earlier)  # this runs its maintenance
    await assert_nodes_agree(nodes, [], [])
    assert (await workloads.log_in(old, ALICE.project_id, cluster, "unlimited")).status == 201
    assert (await workloads.log_in(old, ALICE.project_id, cluster)).status == 401
    assert (await old.redeem(to_service)).error == (400, "invalid_grant")
    assert (await old.create_grant(ALICE, services=["image"])).error == (400, "invalid_request")
    assert (await workloads.validate(old, await workloads.log_in(new, ALICE.project_id, cluster))).status == 404

    old.restart(ROOT)
    assert (await old.redeem(to_service)).claims["aud"] == ["openstack-apis:default:image"]
    assert (await workloads.log_in(old, ALICE.project_id, cluster)).status == 201


@pytest.mark.parametrize(
    ("earlier", "services"),
    [("0.2.0", None), ("0.3.0", None), ("0.4.0", ["image"]), ("0.5.0", ["image"])],
    indirect=["earlier"],
)
async def test_an_older_restore_does_not_revive_a_grant_that_it_cannot_read(nodes, earlier, services, tmp_path):
    first, second = nodes
    cluster = workloads.Issuer()
    await second.grant(ALICE)  # release 0.2.0 starts its audit log only with an event, and a restore needs that log
    second.process.close()
    first.switch(ROOT)
    revoked = await workloads.grant(first, ALICE, cluster.grantee(), services=services)
    await workloads.grant(first, ALICE, cluster.grantee("kept"), services=services)
    first.run(ROOT, "backup", tmp_path / "backup")
    assert (await first.delete(revoked, token=ALICE.token)).status == 204

    def restore(release, backup, prefix):
        first.process.close()
        path = first.directory / "delegation.conf"
        text = re.sub(r"prefix = .*\n|\[workloads\]\n.*\n", "", path.read_text())
        path.write_text(text.replace("[storage]", f"[storage]\nprefix = {prefix}"))
        first.run(release, "restore", backup, "--audit-directory", second.directory / "audit")
        first.switch(ROOT)

    restore(earlier, tmp_path / "backup", "/older/")
    assert (await workloads.log_in(first, ALICE.project_id, cluster)).status == 503

    first.run(ROOT, "backup", tmp_path / "second-backup")
    restore(ROOT, tmp_path / "second-backup", "/newer/")
    assert (await workloads.log_in(first, ALICE.project_id, cluster)).status == 401
    assert (await workloads.log_in(first, ALICE.project_id, cluster, "kept")).status == 201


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


@pytest.mark.parametrize("earlier", ["0.4.0"], indirect=True)
async def test_the_mark_of_an_older_foreign_node_is_cleared(nodes, earlier):
    live, spare = nodes
    kept = await live.grant(ALICE)
    path = spare.directory / "delegation.conf"
    settings = path.read_text()
    spare.process.close()
    shutil.rmtree(spare.directory / "audit")
    path.write_text(settings.replace("[storage]", "[storage]\nprefix = /trial/"))
    spare.restart(earlier)
    assert (await spare.register("trial")).status == 201

    path.write_text(settings)
    spare.restart(earlier)
    spare.process.close()
    assert (await live.redeem(kept)).status == 503

    names = {node["state"]: node["name"] for node in json.loads(live.run(ROOT, "store", "status", "--output=json"))}
    live.run(ROOT, "store", "clear-mark", "--ignore-node", names["unknown node"], "--ignore-node", names["no report"])
    assert (await live.redeem(kept)).status == 200

    live.run(ROOT, "store", "retire-node", names["no report"])
    assert [node["state"] for node in json.loads(live.run(ROOT, "store", "status", "--output=json"))] == ["this node"]
    assert "store.clear_mark" in live.run(earlier, "audit", "--limit=0")
