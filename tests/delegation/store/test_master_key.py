"""Rotation of the master key on both backends, while nodes serve."""

import asyncio
import json
import shutil
from contextlib import AsyncExitStack, asynccontextmanager
from itertools import count
from pathlib import Path

import pytest
from click.testing import CliRunner
from structlog.testing import capture_logs
from tests.crashpoints import every_crash_point
from tests.delegation.harness import configure, running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user

import moorage.delegation
from moorage.cli.delegation import command
from moorage.core.errors import InputError, RefusedError
from moorage.delegation.audit.reader import read_events
from moorage.delegation.backup import create_backup, restore_backup
from moorage.delegation.bootstrap import create_store
from moorage.delegation.context import open_context
from moorage.delegation.ec2 import credentials
from moorage.delegation.errors import Unavailable
from moorage.delegation.master_key import MasterKey, generate_master_key
from moorage.delegation.master_key_rotation import add_key, key_usage, rotate
from moorage.delegation.tokens.validation import validate

ALICE = static_user("alice")


@asynccontextmanager
async def start(directory, options, **storage):
    storage = {"path": "store.db", "prefix": options.prefix, "timeout": 20} | storage
    storage |= {"backend": options.backend, "endpoints": ",".join(options.endpoints)}
    sections = {"storage": storage, "delegation": {"ec2_credentials": True}}
    async with running_service(STATIC_CLOUD, directory, facts=StaticKeystone(), **sections) as node:
        node.key_file = node.ctx.config.storage.master_key_file
        yield node


async def populate(node):
    """Store three encrypted values: two signing keys and an EC2 secret."""
    await node.register()
    node.stored_grant = await node.grant(ALICE)
    node.claims = await validate(node.ctx, (await node.redeem(node.stored_grant)).token, None)
    node.credential = await credentials.create_credential(node.ctx, node.claims)
    return node


@pytest.fixture
async def node(tmp_path, options):
    async with start(tmp_path / "a", options) as node:
        yield await populate(node)


async def redeem_ec2(node, credential):
    access, secret = credential
    return await credentials.redeem_credential(node.ctx, {"access": access}, lambda _, found, _now: found == secret)


async def rotate_on(node, store=None):
    """Like the command, this has its own view of the key file."""
    return await rotate(store or node.ctx.store, MasterKey(node.key_file), node.ctx.audit)


async def usage(node):
    return [(use.state, use.encrypted_values) for use in await key_usage(node.ctx.store, MasterKey(node.key_file))]


async def cli(node, *words):
    argv = [*words, "--config", str(node.directory / "delegation.conf")]
    return (await asyncio.to_thread(CliRunner().invoke, command, argv, catch_exceptions=False)).stdout


def drop_old_keys(path):
    path.write_text(path.read_text().split()[-1])


class BeforeCommit:
    """A store that awaits `hook` before each write."""

    def __init__(self, store, hook):
        self.get, self.scan, self._commit, self._hook = store.get, store.scan, store.commit, hook

    async def commit(self, transaction):
        await self._hook()
        return await self._commit(transaction)


async def test_the_commands_rotate_a_serving_node(node, options):
    token = (await node.redeem(node.stored_grant)).token
    await cli(node, "master-key", "add")
    assert await usage(node) == [("active", 3), ("new", 0)]
    assert "Records encrypted again: 2" in await cli(node, "master-key", "rotate")
    status = json.loads(await cli(node, "master-key", "status", "-o", "json"))
    assert [(key["state"], key["encrypted_values"]) for key in status] == [("old", 0), ("active", 3)]
    assert (await node.introspect(token))["active"]
    assert await redeem_ec2(node, node.credential)
    assert "master_key.rotate" in await cli(node, "audit")

    drop_old_keys(node.key_file)
    async with start(node.directory, options) as restarted:
        assert await redeem_ec2(restarted, node.credential)
        assert (await restarted.admin("POST", "rotate-signing-key", {})).status == 200
        assert (await restarted.redeem(node.stored_grant)).status == 200


async def test_a_node_signs_audit_events_with_the_active_key(node):
    old = node.ctx.master_key.audit_key
    add_key(node.key_file)
    await rotate_on(node)
    assert (await node.request("GET", "/readyz")).status == 200
    await node.redeem(node.stored_grant)
    assert len(await node.events("service_grant.redeem")) == 2
    with pytest.raises(RefusedError, match="another master key"):
        list(read_events([node.ctx.config.delegation.audit_directory], old))


async def test_a_node_without_the_new_key_fails_until_it_has_it(node, tmp_path, options):
    shutil.copytree(node.directory, tmp_path / "b", ignore=shutil.ignore_patterns("store.db*", "audit"))
    async with start(tmp_path / "b", options, path=node.directory / "store.db") as other:
        new_id = add_key(node.key_file)
        await rotate_on(node)
        with capture_logs() as logs:
            assert (await other.request("GET", "/readyz")).status == 503
        assert f"storage.master_key_file: lacks the active key {new_id}" in logs[0]["detail"]
        assert (await other.redeem(node.stored_grant)).status == 503
        assert (await other.admin("POST", "rotate-signing-key", {})).status == 503
        with pytest.raises(Unavailable, match="master key"):
            await credentials.create_credential(other.ctx, node.claims)
        with pytest.raises(InputError, match=new_id):
            await AsyncExitStack().enter_async_context(open_context(other.ctx.config))
        assert await usage(node) == [("old", 0), ("active", 3)]

        shutil.copy(node.key_file, other.key_file)
        assert (await other.redeem(node.stored_grant)).status == 200
        assert (await other.request("GET", "/readyz")).status == 200


@pytest.mark.parametrize("write", ["credential", "keyring"])
async def test_a_write_that_a_rotation_overtakes_uses_the_new_key(node, monkeypatch, write):
    add_key(node.key_file)
    commit = node.ctx.store.commit

    async def rotate_first(transaction):
        monkeypatch.undo()
        await rotate_on(node)
        return await commit(transaction)

    monkeypatch.setattr(node.ctx.store, "commit", rotate_first)
    await (node.ctx.keys.ensure("new") if write == "keyring" else credentials.create_credential(node.ctx, node.claims))
    assert await usage(node) == [("old", 0), ("active", 5 if write == "keyring" else 4)]


async def test_a_rotation_does_not_bring_back_a_deleted_credential(node):
    add_key(node.key_file)
    writes = count(1)

    async def delete_before_its_write():
        if next(writes) == 3:
            await credentials.delete_credential(node.ctx, node.claims, node.credential[0])

    assert await rotate_on(node, BeforeCommit(node.ctx.store, delete_before_its_write)) == 1
    assert await redeem_ec2(node, node.credential) is None


async def test_a_rotation_survives_a_crash_at_every_write(tmp_path, options):
    runs = count()

    @asynccontextmanager
    async def fresh():
        run = next(runs)
        async with start(tmp_path / str(run), options, prefix=f"{options.prefix}{run}/") as node:
            add_key((await populate(node)).key_file)
            yield node

    async def drive(node, fence):
        async def crash():
            fence()

        assert await redeem_ec2(node, node.credential)  # also in the state that a crash left
        await rotate_on(node, BeforeCommit(node.ctx.store, crash))

    assert await every_crash_point(fresh, drive, usage) == 3


async def test_a_record_without_its_key_is_named(node):
    add_key(node.key_file)
    complete, writes = node.key_file.read_text(), count(1)

    async def fail_at_the_credential():
        if next(writes) == 3:
            raise Unavailable("the store", "down")

    with pytest.raises(Unavailable):
        await rotate_on(node, BeforeCommit(node.ctx.store, fail_at_the_credential))
    drop_old_keys(node.key_file)
    assert await usage(node) == [("active", 2), ("missing", 1)]
    with pytest.raises(InputError, match=credentials.storage_key(node.credential[0])):
        await rotate_on(node)
    node.key_file.write_text(complete)
    assert await rotate_on(node) == 1


async def test_an_old_backup_is_restored_under_the_newest_key(node, tmp_path, options):
    config, revoked = node.ctx.config, await node.grant(ALICE)
    await create_backup(config, tmp_path / "backup")
    add_key(node.key_file)
    await rotate_on(node)
    await node.ctx.master_key.follow(node.ctx.store)
    assert (await node.delete(revoked, token=ALICE.token)).status == 204
    await node.events()

    place = {"path": tmp_path / "restored.db", "prefix": f"/restored{options.prefix}"}
    target = config.model_copy(update={"storage": config.storage.model_copy(update=place)})
    await restore_backup(target, tmp_path / "backup", [config.delegation.audit_directory])
    async with start(node.directory, options, **place) as restored:
        assert await usage(restored) == [("old", 0), ("active", 3)]
        assert await redeem_ec2(restored, node.credential)
        assert (await restored.redeem(revoked)).error == (400, "invalid_grant")


async def test_a_later_backup_is_restored_without_a_leaked_key(node, tmp_path, options, advance):
    config, revoked = node.ctx.config, await node.grant(ALICE)
    directory = config.delegation.audit_directory
    add_key(node.key_file)
    await rotate_on(node)
    await node.ctx.master_key.follow(node.ctx.store)
    await node.grant(ALICE)
    advance(20 * 60)
    await create_backup(config, tmp_path / "backup")
    assert (await node.delete(revoked, token=ALICE.token)).status == 204
    await node.events()
    drop_old_keys(node.key_file)

    with pytest.raises(RefusedError) as refusal:
        list(read_events([directory], MasterKey(node.key_file).audit_keys))
    [old_file] = [path for path in directory.glob("*.jsonl") if f"{path}:1" in str(refusal.value)]
    old_file.unlink()
    place = {"path": tmp_path / "restored.db", "prefix": f"/restored{options.prefix}"}
    target = config.model_copy(update={"storage": config.storage.model_copy(update=place)})

    assert (await restore_backup(target, tmp_path / "backup", [directory])).counts == {"grants deleted": 1}


def test_rotation_covers_every_module_that_encrypts():
    root = Path(moorage.delegation.__file__).parent
    modules = {str(path.relative_to(root)) for path in root.rglob("*.py") if "key.encrypt(" in path.read_text()}
    assert modules == {"tokens/keys.py", "ec2/credentials.py", "master_key_rotation.py"}


async def test_a_key_file_that_others_can_read_is_refused_only_for_a_new_store(tmp_path):
    config, path = configure(tmp_path, STATIC_CLOUD.url), tmp_path / "master.key"
    path.chmod(0o644)
    with pytest.raises(InputError, match=r"master_key_file.*chmod"):
        await create_store(config)
    for mode, warnings in ((0o440, []), (0o644, ["master_key_exposed"])):
        path.chmod(mode)
        await create_store(config)
        with capture_logs() as logs:
            async with open_context(config):
                assert [log["event"] for log in logs if log["log_level"] == "warning"] == warnings


def test_adding_a_key_keeps_the_others_and_the_mode(tmp_path):
    path = tmp_path / "master.key"
    path.write_bytes(generate_master_key().strip())
    path.chmod(0o640)
    first = MasterKey(path).fingerprint
    add_key(path)
    assert (list(MasterKey(path).keys)[:-1], path.stat().st_mode & 0o777) == ([first], 0o640)
    path.write_text(path.read_text() + "hunter2")
    with pytest.raises(InputError, match="line 3"):
        add_key(path)
