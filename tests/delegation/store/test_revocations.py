"""A revocation reaches every API in time, and survives a store rollback, a wrong clock and a cloned node."""

import asyncio
import shutil
from dataclasses import replace

import pytest
from click.testing import CliRunner
from pycadf import cadftaxonomy
from tests.delegation.bounds import KEYSTONE_BOUND, OUTAGE_BOUND, SERVICE_BOUND
from tests.delegation.harness import running_service
from tests.delegation.revocation_machine import WORKERS, RevocationMachine, run_machine
from tests.delegation.revocations import (
    KEYSTONE_KINDS,
    KINDS,
    DeletedCredential,
    DeletedGrant,
    DisabledClient,
    NarrowedClient,
    Nodes,
    WithdrawnKey,
    create,
)
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone
from tests.real.etcd_cluster import etcd_cluster

from moorage.cli.delegation import command
from moorage.core.errors import RefusedError, StorageError
from moorage.delegation import server
from moorage.delegation.audit.reader import details
from moorage.delegation.backup import create_backup, restore_backup
from moorage.delegation.errors import Unavailable
from moorage.delegation.maintenance import maintain

SLOW_CLOCK = -20 * 60


@pytest.fixture
async def nodes(tmp_path):
    nodes = Nodes(tmp_path)
    await nodes.set_up()
    yield nodes
    await nodes.stop()


@pytest.fixture
def node(nodes):
    return nodes.running["a"]


@pytest.fixture
async def grant(node):
    return await create(DeletedGrant, node)


async def is_ready(node):
    return (await node.request("GET", "/readyz")).status == 200


@pytest.mark.slow
@pytest.mark.integration
def test_random_histories_match_the_model():
    run_machine(examples=12, steps=15)


@pytest.fixture
def machine():
    machine = RevocationMachine()
    yield machine
    machine.teardown()


@pytest.mark.slow
@pytest.mark.integration
@pytest.mark.parametrize("is_cut_off", [False, True], ids=["reachable", "outage"])
@pytest.mark.parametrize("bound", [SERVICE_BOUND, KEYSTONE_BOUND])
def test_every_worker_refuses_every_kind_after_its_bound(machine, bound, is_cut_off):
    """A few random histories do not reach every kind. The rules also judge each of these requests."""
    kinds = [kind for kind in KINDS + KEYSTONE_KINDS if kind.bound == bound]
    machine.set_up(cloned=False, kinds=kinds)
    machine.call_api(0, "warm", is_cut_off=False)
    for index in range(len(kinds)):
        machine.revoke_or_reinstate("a", index)

    machine.call_api(0, "warm", is_cut_off)
    if is_cut_off:
        machine.call_api(OUTAGE_BOUND + 0.1, "warm", is_cut_off=True)
    machine.call_api(bound + 0.1, "warm", is_cut_off=False)

    for name in WORKERS:
        assert {type(token.access) for token in machine.refusals_of(name)} == set(kinds)


@pytest.mark.parametrize("restart", [False, True])
@pytest.mark.parametrize("kind", KINDS)
async def test_a_rollback_stops_tokens_until_a_restore(nodes, node, grant, kind, restart):
    access = await create(kind, node)
    snapshot = nodes.snapshot()
    await access.revoke(node)

    if restart:
        await nodes.stop()
        shutil.copy(snapshot, nodes.database)
        node = await nodes.start("a")
    else:
        nodes.roll_back(snapshot)

    assert not await access.works(node)
    assert "moorage delegation restore" in (await node.request("GET", "/readyz")).message
    with pytest.raises(Unavailable, match="moorage delegation restore"):
        await server.check(node.ctx.config, pytest.fail)

    await nodes.restore(await nodes.back_up())
    node = await nodes.start("a")
    assert await grant.works(node)
    assert not await access.works(node)


async def test_a_rollback_stops_validation_reads_and_changes(nodes, node, grant):
    token = (await node.redeem(grant.grant)).token
    snapshot = nodes.snapshot()
    await grant.revoke(node)
    nodes.roll_back(snapshot)

    assert (await node.introspect(token)).status == 503
    assert (await node.show(grant.grant, token=grant.user.token)).status == 503
    assert (await node.create_grant(grant.user)).status == 503
    assert (await node.request("GET", "/healthz")).status == 200


@pytest.mark.parametrize("method", ["overwrite", "rename", "after a crash"])
async def test_an_old_sqlite_file_is_not_mixed_with_its_newer_wal(nodes, node, grant, method):
    snapshot = nodes.snapshot()
    await grant.revoke(node)
    node = await nodes.start("a")  # the revocation moves from the -wal file to the database

    if method == "after a crash":
        wal = nodes.database.with_suffix(".db-wal")
        content = wal.read_bytes()
        await nodes.stop()
        wal.write_bytes(content)
        shutil.copy(snapshot, nodes.database)
    else:
        (shutil.copy if method == "overwrite" else shutil.move)(snapshot, nodes.database)
        assert (await node.exchange(grant.user.token)).status == 503
        assert not await is_ready(node)

    for _ in range(2):  # the first attempt merges the files
        with pytest.raises(StorageError, match="damaged"):
            await nodes.start("a")


async def test_a_rollback_just_before_a_commit_fails_it(nodes, node, grant, monkeypatch):
    snapshot = nodes.snapshot()
    await grant.revoke(node)
    stamp = node.ctx.rollback.stamp

    async def stamp_then_roll_back(transaction, change):
        await stamp(transaction, change)
        nodes.roll_back(snapshot)

    monkeypatch.setattr(node.ctx.rollback, "stamp", stamp_then_roll_back)

    assert (await node.register("unrelated")).status == 503
    assert not await grant.works(node)
    assert not await is_ready(node)


async def test_an_idle_node_stops_the_others(nodes, grant):
    other = await nodes.start("b")
    snapshot = nodes.snapshot()
    await grant.revoke(await nodes.start("a", background=True))
    nodes.roll_back(snapshot)

    async with asyncio.timeout(20):
        while await is_ready(other):
            pass
    assert not await grant.works(other)


async def test_a_node_remembers_the_change_of_a_lost_node(nodes, node, grant):
    snapshot = nodes.snapshot()
    await grant.revoke(await nodes.start("b"))
    assert await is_ready(node)
    await nodes.stop()
    nodes.roll_back(snapshot)
    assert not await grant.works(await nodes.start("a"))

    backup = await nodes.back_up()
    with pytest.raises(RefusedError, match="at least 1 "):
        await nodes.restore(backup)
    await nodes.restore(backup, accept_lost_revocations=True)
    assert await is_ready(await nodes.start("a"))


async def test_a_revocation_is_on_disk_when_it_is_acknowledged(nodes, node, grant):
    snapshot = nodes.snapshot()
    await grant.revoke(node)
    nodes.roll_back(snapshot)

    assert not await grant.works(await nodes.start_clone())  # its directory is as a crash would leave it


@pytest.mark.parametrize("applied", [False, True])
async def test_a_commit_without_a_response_is_not_a_rollback(nodes, node, grant, monkeypatch, applied):
    backup = await nodes.back_up()
    commit = node.ctx.store.commit

    async def fail(transaction):
        if applied:
            await commit(transaction)
        raise Unavailable("the store", "timed out")

    with monkeypatch.context() as patch:
        patch.setattr(node.ctx.store, "commit", fail)
        assert (await node.delete(grant.grant, token=grant.user.token)).status == 503
    await asyncio.gather(*(create(DeletedGrant, node) for _ in range(10)))
    assert await is_ready(await nodes.start("a"))

    await nodes.restore(backup)
    assert not await grant.works(await nodes.start("a"))


async def test_later_changes_do_not_hide_a_rollback(nodes, node):
    client = await create(NarrowedClient, node)
    other = await nodes.start("b")
    snapshot = nodes.snapshot()
    await client.revoke(node)
    assert (await node.register("twice")).status == 201
    nodes.roll_back(snapshot)
    assert (await other.register("twice")).status == 201
    for description in "abc":
        assert (await other.update(client.client, description=description)).status == 200

    assert not await client.works(node)
    replayed = await nodes.restore(await nodes.back_up(), "ab")
    assert [each.provider_id for each in replayed.uncertain_clients] == [client.client]
    assert [each.provider_id for each in replayed.lost_clients] == ["twice"]
    assert not await client.works(await nodes.start("b"))


async def test_a_rollback_of_a_restored_store_is_noticed(nodes, node, grant):
    snapshot = nodes.snapshot()
    backup = await nodes.back_up()
    await grant.revoke(node)
    await nodes.restore(backup)
    node = await nodes.start("a")
    nodes.roll_back(snapshot)

    assert not await grant.works(node)


async def test_a_node_resumes_on_the_current_store(nodes, node, grant):
    old = nodes.snapshot()
    await create(DeletedGrant, node)
    current = nodes.snapshot()
    nodes.roll_back(old)
    assert not await is_ready(node)

    nodes.roll_back(current)
    assert (await node.redeem(grant.grant)).status == 200


async def test_a_trial_restore_does_not_stop_the_original_store(nodes, grant):
    original = nodes.snapshot()
    await nodes.restore(await nodes.back_up())
    nodes.roll_back(original)

    assert await grant.works(await nodes.start("a"))


async def test_a_new_store_can_use_the_old_audit_directory(nodes):
    await nodes.stop()
    nodes.database.unlink()
    await nodes.set_up()

    replayed = await nodes.restore(await nodes.back_up())
    assert (replayed.counts, replayed.lost_clients) == ({}, [])


async def test_a_damaged_checkpoint_is_refused(nodes):
    await nodes.stop()
    (nodes.directory / "a" / ".checkpoint").write_text("")

    with pytest.raises(RefusedError, match="checkpoint"):
        await nodes.start("a")
    with pytest.raises(RefusedError, match="checkpoint"):
        await nodes.restore(await nodes.back_up())


@pytest.mark.conformance
async def test_etcd_is_recovered_from_a_member_that_was_behind(tmp_path):
    def start(member, prefix):
        storage = {"backend": "etcd", "endpoints": ",".join([member.url, last.url]), "prefix": prefix, "timeout": 20}
        return running_service(STATIC_CLOUD, tmp_path, facts=StaticKeystone(), storage=storage)

    async with etcd_cluster(tmp_path / "etcd") as cluster:
        leader = await cluster.leader()
        last, other = (member for member in cluster.members if member is not leader)
        async with start(leader, "/old/") as node:
            config = node.ctx.config
            await node.register()
            kept = await create(DeletedGrant, node)
            revoked = await create(DeletedGrant, node)
            async with start(last, "/old/") as reader:
                assert await revoked.works(reader)
            await last.stop()
            await revoked.revoke(node)

            await asyncio.gather(leader.stop(), other.stop())
            last.process = replace(last.command, argv=[*last.command.argv, "--force-new-cluster"]).start()
            await last.wait()
            assert await node.ctx.grants.get(revoked.grant["id"])
            assert (await node.redeem(revoked.grant)).status == 503
            assert not await is_ready(node)

        await create_backup(config, tmp_path / "backup")
        target = config.model_copy(update={"storage": config.storage.model_copy(update={"prefix": "/new/"})})
        await restore_backup(target, tmp_path / "backup", [config.delegation.audit_directory])
        async with start(last, "/new/") as node:
            assert await kept.works(node)
            assert not await revoked.works(node)


@pytest.mark.parametrize("kind", KINDS)
async def test_a_revocation_under_a_slow_clock_is_replayed(nodes, node, grant, advance, kind):
    access = await create(kind, node)
    backup = await nodes.back_up()
    advance(SLOW_CLOCK)
    await access.revoke(node)
    advance(-SLOW_CLOCK)

    await nodes.restore(backup)
    node = await nodes.start("a")
    assert await grant.works(node)
    assert not await access.works(node)


async def test_client_changes_are_ordered_without_the_clock(nodes, node, advance):
    client = await create(DisabledClient, node)
    backup = await nodes.back_up()
    for change in (client.revoke, client.reinstate):
        advance(-60)
        await change(node)

    assert (await nodes.restore(backup)).uncertain_clients == []
    assert await client.works(await nodes.start("a"))


async def test_a_missing_file_from_a_slow_clock_is_refused(nodes, node, grant, advance):
    backup = await nodes.back_up()
    advance(-3 * 86400)
    await grant.revoke(node)
    min((nodes.directory / "a").glob("*.jsonl")).unlink()

    with pytest.raises(RefusedError, match="missing"):
        await nodes.restore(backup)


async def test_a_revocation_that_was_pending_during_the_backup_is_replayed(nodes, node, grant, monkeypatch, advance):
    backups = []

    async def back_up_first(transaction):
        monkeypatch.undo()
        advance(60)
        backups.append(await nodes.back_up())
        return await node.ctx.store.commit(transaction)

    monkeypatch.setattr(node.ctx.store, "commit", back_up_first)
    await grant.revoke(node)
    log = max((nodes.directory / "a").glob("*.jsonl"))
    log.write_bytes(b"".join(log.read_bytes().splitlines(keepends=True)[:-1]))  # the outcome is lost in a crash

    await nodes.restore(backups[0], accept_lost_revocations=True)
    assert not await grant.works(await nodes.start("a"))


async def test_revoked_tokens_of_a_new_domain_stay_listed(nodes, node):
    backup = await nodes.back_up()
    key = await create(WithdrawnKey, node)
    await key.revoke(node)

    await nodes.restore(backup)
    node = await nodes.start("a")
    assert (await node.admin("GET", "jwks/revocation", domain=key.user.id))["revoked_jtis"] == ["stolen"]


@pytest.mark.parametrize(("given", "missing"), ["ab", "ba"])
async def test_a_restore_needs_both_a_clone_and_its_original(nodes, node, grant, given, missing):
    await nodes.start_clone()
    await maintain(node.ctx)
    backup = await nodes.back_up()
    await grant.revoke(nodes.running[missing])

    with pytest.raises(RefusedError, match=f"/{missing} is missing"):
        await nodes.restore(backup, given)
    await nodes.restore(backup, "ab")
    assert not await grant.works(await nodes.start(given))


async def test_a_node_that_a_restore_missed_stops_the_others(nodes, grant):
    backup = await nodes.back_up()
    await nodes.stop()
    await grant.revoke(await nodes.start_clone())
    await nodes.restore(backup)

    await nodes.start("b")
    assert not await grant.works(await nodes.start("a"))


@pytest.mark.usefixtures("grant")
async def test_a_restore_lists_and_audits_the_lost_grants(nodes, node):
    backup = await nodes.back_up()
    lost = await create(DeletedCredential, node)
    await (await create(DeletedGrant, node)).revoke(node)
    await nodes.stop()
    nodes.database.unlink()

    options = [f"--config={nodes.directory}/delegation.conf", f"--audit-directory={nodes.directory}/a"]
    result = await asyncio.to_thread(CliRunner().invoke, command, ["restore", str(backup), *options])

    row = [lost.grant["id"], lost.user.id, lost.user.project_id, "heat"]
    assert [line.split() for line in result.stdout.splitlines() if line.endswith("heat")] == [row, row]
    pending, success = await (await nodes.start("b")).events("store.restore")
    assert (pending["outcome"], success["outcome"]) == ("pending", "success")
    assert cadftaxonomy.is_valid_action(success["action"])
    assert [list(grant.values()) for grant in details(success)["lost_grants"]] == [row]


@pytest.mark.usefixtures("grant")
async def test_a_grant_that_is_lost_a_second_time_is_listed_again(nodes, node):
    before = await nodes.back_up()
    lost = await create(DeletedGrant, node)
    with_grant = await nodes.back_up()

    await nodes.restore(before)
    without_grant = await nodes.back_up()
    assert (await nodes.restore(with_grant)).lost_grants == []

    replayed = await nodes.restore(without_grant)
    assert [grant.grant_id for grant in replayed.lost_grants] == [lost.grant["id"]]
