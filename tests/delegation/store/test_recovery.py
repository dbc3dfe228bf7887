"""A foreign node and a lost disk cause no outage, and their repair undoes no revocation."""

import asyncio
import json
import shutil
import sqlite3
from contextlib import AsyncExitStack, closing

import pytest
from click.testing import CliRunner
from pycadf import cadftaxonomy
from tests.delegation.revocations import DeletedGrant, Nodes, create, forget_store_ids
from tests.real.etcd_cluster import etcd_cluster

from moorage.cli.delegation import command
from moorage.core.errors import InputError, RefusedError
from moorage.delegation import server
from moorage.delegation.audit.nodes import PROCESSES
from moorage.delegation.audit.reports import REPORTS
from moorage.delegation.backup import restore_backup
from moorage.delegation.bootstrap import create_store
from moorage.delegation.errors import StoreRolledBack
from moorage.delegation.maintenance import maintain
from moorage.delegation.recovery import clear_mark, retire_node, store_status
from moorage.delegation.store.base import Transaction, read_values

on_both_stores = pytest.mark.parametrize(
    "nodes", ["sqlite", pytest.param("etcd", marks=pytest.mark.acceptance)], indirect=True
)


@pytest.fixture
async def nodes(request, tmp_path):
    async with AsyncExitStack() as stack:
        sections = {}
        if getattr(request, "param", None) == "etcd":
            cluster = await stack.enter_async_context(etcd_cluster(tmp_path / "etcd"))
            endpoints = ",".join(member.url for member in cluster.members)
            sections["storage"] = {"backend": "etcd", "endpoints": endpoints, "timeout": 20}

        nodes = Nodes(tmp_path, **sections)
        stack.push_async_callback(nodes.stop)
        await nodes.set_up()
        await nodes.start("b")
        yield nodes


@pytest.fixture
def node(nodes):
    return nodes.running["a"]


@pytest.fixture
async def grant(node):
    return await create(DeletedGrant, node)


async def states(nodes):
    return {node.identity.name: node.state for node in (await store_status(nodes.configs["a"])).nodes}


async def run_on_b(nodes, *words):
    words = [*map(str, words), f"--config={nodes.directory}/delegation.conf"]
    result = await asyncio.to_thread(CliRunner().invoke, command, words, catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result


async def restore_elsewhere(nodes, backup, **options):
    await nodes.stop()
    for name, config in nodes.configs.items():
        storage = config.storage.model_copy(update={"path": nodes.directory / "new.db", "prefix": "/new/"})
        nodes.configs[name] = config.model_copy(update={"storage": storage})

    await restore_backup(nodes.configs["a"], backup, [nodes.directory / name for name in "ab"], **options)
    return await nodes.start("a")


async def mark_wrongly(nodes):
    await nodes.try_out_spare(has_id=False)
    await nodes.start("s")
    await nodes.stop("s")
    return await nodes.name_of("s")


async def remove_store_id(nodes):
    await nodes.stop()
    with closing(sqlite3.connect(nodes.database)) as connection, connection:
        for key, value in connection.execute("SELECT key, value FROM entries").fetchall():
            if key.startswith(b"change/") and value == b"0" and key != b"change/baseline":
                connection.execute("DELETE FROM entries WHERE key = ?", (key,))
    for name in "ab":
        forget_store_ids(nodes.directory / name)


@on_both_stores
@pytest.mark.parametrize("rehearse", [False, True])
async def test_a_foreign_node_refuses_to_start_and_writes_nothing(nodes, node, grant, rehearse):
    await nodes.try_out_spare(rehearse=rehearse)
    before = await read_values(node.ctx.store, "")

    with pytest.raises(RefusedError, match=r"delegation\.audit_directory"):
        await nodes.start("s")
    with pytest.raises(RefusedError, match=r"delegation\.audit_directory"):
        await server.check(nodes.configs["s"], pytest.fail)
    assert await read_values(node.ctx.store, "") == before
    assert await grant.works(node)

    shutil.rmtree(nodes.directory / "s")
    assert await grant.works(await nodes.start("s"))


async def test_the_store_before_a_restore_is_refused_until_it_is_restored(nodes, grant):
    earlier = nodes.snapshot()
    await nodes.restore(await nodes.back_up(), "ab")
    await grant.revoke(await nodes.start("a"))
    await nodes.start("b")
    await nodes.stop()
    nodes.roll_back(earlier)

    for name in "ab":
        with pytest.raises(RefusedError, match="another store"):
            await nodes.start(name)

    await nodes.restore(await nodes.back_up(), "ab")
    assert not await grant.works(await nodes.start("b"))


async def test_a_restore_refuses_the_log_of_a_trial(nodes):
    await nodes.try_out_spare()

    with pytest.raises(RefusedError, match=r"/s: .* another store"):
        await nodes.restore(await nodes.back_up(), "abs", accept_lost_revocations=True)


async def test_a_store_without_an_id_gets_one(nodes, grant):
    await remove_store_id(nodes)
    assert await grant.works(await nodes.start("a"))
    await nodes.stop()
    nodes.database.unlink()
    await create_store(nodes.configs["s"])

    with pytest.raises(RefusedError, match="another store"):
        await nodes.start("a")


async def test_a_rollback_to_before_the_upgrade_stops_every_node(nodes, grant):
    await remove_store_id(nodes)
    snapshot = nodes.snapshot()
    await grant.revoke(await nodes.start("a"))
    await nodes.stop()
    nodes.roll_back(snapshot)

    unaware = await nodes.start("b")
    await nodes.start("a")
    assert not await grant.works(unaware)


@on_both_stores
async def test_a_wrong_mark_names_its_node_and_is_cleared(nodes, node, grant):
    revoked = await create(DeletedGrant, node)
    await revoked.revoke(node)
    spare = await mark_wrongly(nodes)

    assert not await grant.works(node)
    with pytest.raises(StoreRolledBack) as failure:
        await server.check(nodes.configs["a"], pytest.fail)
    assert spare in failure.value.detail
    assert spare not in (await node.request("GET", "/readyz")).message
    listed = json.loads((await run_on_b(nodes, "store", "status", "--output=json")).stdout)
    assert [each["state"] for each in listed] == ["nothing missing", "nothing missing", "unknown node"]

    with pytest.raises(RefusedError, match=f"--ignore-node {spare}"):
        await run_on_b(nodes, "store", "clear-mark")
    await run_on_b(nodes, "store", "clear-mark", "--ignore-node", spare)

    assert await grant.works(node)
    assert not await revoked.works(node)
    assert not await clear_mark(nodes.configs["a"])
    _, event = await nodes.running["b"].events("store.clear_mark")
    assert cadftaxonomy.is_valid_action(event["action"])
    assert await grant.works(await restore_elsewhere(nodes, await nodes.back_up()))


async def test_clearing_waits_for_every_registered_node(nodes, node, grant):
    await nodes.stop("b")
    stopped = await nodes.name_of("b")
    spare = await mark_wrongly(nodes)

    with pytest.raises(RefusedError, match=stopped):
        await clear_mark(nodes.configs["a"], [spare])
    with pytest.raises(InputError, match="--ignore-node"):
        await clear_mark(nodes.configs["a"], [spare, "typo"])

    assert await clear_mark(nodes.configs["a"], [spare, stopped])
    assert await grant.works(node)


@pytest.mark.parametrize("witness", "abs")
@pytest.mark.parametrize("operator", "ab")
async def test_a_real_rollback_cannot_be_cleared(nodes, node, grant, witness, operator):
    snapshot = nodes.snapshot()
    await grant.revoke(nodes.running.get(witness) or await nodes.start(witness))
    nodes.roll_back(snapshot)
    assert not await grant.works(nodes.running[witness])
    await nodes.stop(witness.replace("a", ""))

    with pytest.raises(RefusedError, match="was rolled back"):
        await clear_mark(nodes.configs[operator], await states(nodes))
    assert not await grant.works(node)


async def test_a_wrong_mark_does_not_hide_a_real_rollback(nodes, grant):
    snapshot = nodes.snapshot()
    await grant.revoke(nodes.running["b"])
    nodes.roll_back(snapshot)
    await mark_wrongly(nodes)
    await nodes.running["b"].ctx.rollback.poll()

    with pytest.raises(RefusedError, match="was rolled back"):
        await clear_mark(nodes.configs["a"], await states(nodes))


async def test_a_mark_without_a_report_needs_confirmation(nodes, node, grant):
    spare = await mark_wrongly(nodes)
    await node.ctx.store.commit(Transaction(writes={REPORTS + spare: None}))
    await nodes.running["b"].ctx.rollback.poll()

    with pytest.raises(RefusedError, match="unnamed node"):
        await clear_mark(nodes.configs["a"])
    await clear_mark(nodes.configs["a"], await states(nodes))
    assert await grant.works(node)


@on_both_stores
@pytest.mark.parametrize("retired", ["before the backup", "in the restore"])
async def test_a_lost_disk_is_retired(nodes, node, grant, retired):
    revoked = await create(DeletedGrant, node)
    await revoked.revoke(nodes.running["b"])
    lost = await nodes.lose_disk("b")
    assert await grant.works(nodes.running["b"])
    assert [lost, "replaced"] in [
        row.split()[:2] for row in (await run_on_b(nodes, "store", "status")).stdout.split("\n")
    ]

    if retired == "before the backup":
        await run_on_b(nodes, "store", "retire-node", lost)
        _, event = await nodes.running["b"].events("store.retire_node")
        assert cadftaxonomy.is_valid_action(event["action"])
        node = await restore_elsewhere(nodes, await nodes.back_up())
    else:
        backup = await nodes.back_up()
        with pytest.raises(RefusedError, match=f"node {lost} last served on .* was replaced"):
            await restore_elsewhere(nodes, backup)
        node = await restore_elsewhere(nodes, backup, retire_nodes=[lost])

    assert await grant.works(node)
    assert not await revoked.works(node)


async def test_every_disk_can_be_lost_before_a_backup(nodes, grant):
    lost = [await nodes.lose_disk(name) for name in "ab"]

    assert await grant.works(await restore_elsewhere(nodes, await nodes.back_up(), retire_nodes=lost))


@pytest.mark.parametrize("retire", [False, True])
async def test_a_lost_revocation_is_always_counted(nodes, node, grant, retire):
    backup = await nodes.back_up()
    await grant.revoke(nodes.running["b"])
    await create(DeletedGrant, await nodes.start("b"))  # the revocation is no longer the latest change
    await create(DeletedGrant, node)
    lost = await nodes.lose_disk("b")

    with pytest.raises(RefusedError, match="at least 2 "):
        await nodes.restore(backup, "ab", retire_nodes=[lost] if retire else [])


async def test_retiring_a_node_still_requires_its_replacement(nodes):
    lost = await nodes.lose_disk("b")

    with pytest.raises(RefusedError, match=await nodes.name_of("b")):
        await nodes.restore(await nodes.back_up(), "a", retire_nodes=[lost])


@on_both_stores
async def test_a_node_with_many_older_registrations_is_retired(nodes, node, grant):
    registrations = [json.loads(value) for _, value in await read_values(node.ctx.store, PROCESSES)]
    [older] = [each for each in registrations if each["place"].endswith("/b")]
    del older["node"]
    for number in range(150):
        await node.ctx.store.commit(Transaction(writes={f"{PROCESSES}{number}": json.dumps(older).encode()}))

    await retire_node(nodes.configs["a"], await nodes.lose_disk("b"))
    assert await grant.works(await restore_elsewhere(nodes, await nodes.back_up()))


async def test_a_running_node_is_not_retired_for_long(nodes):
    before = await states(nodes)
    with pytest.raises(RefusedError, match="is this node"):
        await retire_node(nodes.configs["a"], await nodes.name_of("a"))
    with pytest.raises(InputError, match=await nodes.name_of("b")):
        await retire_node(nodes.configs["a"], "typo")

    await retire_node(nodes.configs["a"], await nodes.name_of("b"))
    await maintain(nodes.running["b"].ctx)
    assert await states(nodes) == before
