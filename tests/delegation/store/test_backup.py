"""Backup and restore of a serving node."""

import asyncio
import time

import pytest
from click.testing import CliRunner
from tests.delegation.backups import ALICE, Backup, node
from tests.delegation.harness import configure, running_service, spiffe_id, without_grace
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone

from moorage.cli.delegation import command
from moorage.core.errors import InputError, RefusedError, StorageError
from moorage.delegation.backup import create_backup, restore_backup
from moorage.delegation.bootstrap import create_store
from moorage.delegation.ec2 import credentials
from moorage.delegation.errors import Unavailable
from moorage.delegation.master_key import generate_master_key
from moorage.delegation.store.base import Transaction, closing_store
from moorage.delegation.store.opening import open_store
from moorage.delegation.store.sqlite import SqliteStore
from moorage.delegation.tokens.validation import validate


def retarget(config, **storage):
    storage = {"backend": "sqlite", "path": config.storage.path.with_name("restored.db"), **storage}
    return config.model_copy(update={"storage": config.storage.model_copy(update=storage)})


def section(options):
    return {"backend": options.backend, "endpoints": ",".join(options.endpoints), "prefix": options.prefix}


@pytest.fixture
def file(tmp_path):
    return tmp_path / "backup"


@pytest.fixture
async def config(tmp_path, file):
    """A store that no service has used, backed up to `file`."""
    config = configure(tmp_path, "http://keystone.test")
    await create_store(config)
    await create_backup(config, file)
    return config


@pytest.mark.e2e
@without_grace
async def test_restore_keeps_later_revocations(start, cloud, alice, options, file):
    old = await start()
    for name in ("narrowed", "removed"):
        await old.register(name)
    await old.register("magnum", jwt=True)
    demoted = cloud.user("member")
    kept, deleted, disabled = await old.grant(alice), await old.grant(alice), await old.grant(demoted)
    grants = {name: await old.grant(alice, name) for name in ("narrowed", "removed", "magnum")}
    token = (await old.redeem(kept)).token
    claims = await validate(old.ctx, token, None)
    (kept_key, _), (deleted_key, _) = [await credentials.create_credential(old.ctx, claims) for _ in range(2)]
    config = old.ctx.config
    await create_backup(config, file)

    await old.delete(deleted, token=alice.token)
    demoted.unassign("member")
    await old.redeem(disabled)
    demoted.assign("member")
    await old.set_policy("narrowed", service_grants=False)
    await old.admin("DELETE", "clients/removed")
    await old.register("later")
    await credentials.delete_credential(old.ctx, claims, deleted_key)
    assertion = old.assertion("magnum")
    assert (await old.redeem(grants["magnum"], assertion=assertion)).token

    target = retarget(config, backend=options.backend, endpoints=options.endpoints, prefix=options.prefix)
    await restore_backup(target, file, [config.delegation.audit_directory])
    issuer = {"public_endpoint": config.oauth2.public_endpoint}
    new = await start(storage=section(options) | {"path": "restored.db"}, oauth2=issuer)

    assert (await new.introspect((await new.redeem(kept)).token))["active"]
    assert not (await new.introspect(token))["active"]
    assert (await new.redeem(deleted)).error == (400, "invalid_grant")
    assert await new.state(disabled) == "role_lost"
    assert await new.ctx.clients.all() == await old.ctx.clients.all()
    assert (await new.redeem(grants["narrowed"], svid=spiffe_id("narrowed"))).error == (400, "unauthorized_client")
    assert (await new.redeem(grants["removed"], svid=spiffe_id("removed"))).error == (401, "invalid_client")
    assert await credentials.access_keys(new.ctx, kept["id"]) == [kept_key]
    assert await new.ctx.store.get(credentials.storage_key(deleted_key)) == [None]
    assert (await new.redeem(grants["magnum"], assertion=assertion)).error == (401, "invalid_client")
    assert (await new.redeem(grants["magnum"], assertion=new.assertion("magnum", iat=int(time.time()) + 1))).token


async def test_assertion_used_after_the_backup_cannot_be_replayed(tmp_path, advance):
    """The restored store has no record of its use."""
    async with node(tmp_path) as old:
        await old.register("vm", jwt=True)
        grant = await old.grant(ALICE, "vm")
        backup = await Backup.take(old)
        assertion = old.assertion("vm")
        assert (await old.redeem(grant, assertion=assertion)).token

    await restore_backup(backup.target, backup.file, [backup.directory])
    advance(2)

    sections = {
        "storage": {"path": backup.target.storage.path},
        "delegation": {"audit_directory": backup.directory},
        "oauth2": {"public_endpoint": backup.config.oauth2.public_endpoint},
    }
    async with running_service(STATIC_CLOUD, old.directory, facts=StaticKeystone(), **sections) as new:
        replayed = await new.redeem(grant, assertion=assertion)
        assert replayed.error == (401, "invalid_client")
        assert "issued before the store was restored" in replayed.message
        assert (await new.redeem(grant, assertion=new.assertion("vm"))).token


@pytest.mark.e2e
@pytest.mark.parametrize("loss", ["outcome", "whole change"])
async def test_a_client_with_an_incomplete_history_is_disabled(service, file, loss):
    config = service.ctx.config
    directory = config.delegation.audit_directory
    await create_backup(config, file)
    await service.events()
    earlier = set(directory.iterdir())
    await service.set_policy(service_grants=False)
    await service.events()
    [log] = set(directory.iterdir()) - earlier
    if loss == "outcome":
        log.write_bytes(log.read_bytes().splitlines(keepends=True)[0])
    else:
        log.unlink()
        await service.set_policy(display_name="Heat")
    if loss == "whole change":
        with pytest.raises(RefusedError, match=f"{log.name} is missing"):
            await restore_backup(retarget(config), file, [directory])
    replayed = await restore_backup(retarget(config), file, [directory], accept_lost_revocations=loss != "outcome")
    assert [(client.provider_id, client.enabled) for client in replayed.uncertain_clients] == [("heat", False)]


@pytest.mark.slow
async def test_many_and_large_entries_survive_a_round_trip(config, options, tmp_path):
    data = {f"x/é{n}": bytes(range(256)) * (n % 200) for n in range(300)}
    async with closing_store(await open_store(config.storage)) as store:
        await store.commit(Transaction(writes=data))
    for name, target in (
        ("there", retarget(config, **options.model_dump(exclude={"master_key_file"}))),
        ("back", retarget(config)),
    ):
        await create_backup(config, tmp_path / name)
        await restore_backup(target, tmp_path / name, accept_lost_revocations=True)
        with pytest.raises(RefusedError, match="not empty"):
            await restore_backup(target, tmp_path / name, accept_lost_revocations=True)
        config = target
    async with closing_store(await open_store(config.storage)) as store:
        assert {entry.key: entry.value for entry in await store.scan("x/", limit=999)} == data


async def test_any_damage_is_refused_before_the_first_write(config, file):
    good, target = file.read_bytes(), retarget(config)
    for at in range(len(good)):
        for content in (good[:at], good[:at] + bytes([good[at] ^ 1]) + good[at + 1 :]):
            file.write_bytes(content)
            with pytest.raises(InputError):
                await restore_backup(target, file, accept_lost_revocations=True)
    file.write_bytes(good.replace(b'"store_format":1', b'"store_format":2'))
    with pytest.raises(InputError, match="newer"):
        await restore_backup(target, file, accept_lost_revocations=True)
    assert not target.storage.path.exists()


async def test_another_master_key_is_refused(config, file):
    config.storage.master_key_file.write_bytes(generate_master_key())
    for operation in (restore_backup(retarget(config), file), create_backup(config, file.with_name("second"))):
        with pytest.raises(InputError, match="master_key_file"):
            await operation


async def test_a_missing_empty_or_altered_audit_log_is_refused(config, file, tmp_path):
    target = retarget(config)
    for directories in ([], [tmp_path]):
        with pytest.raises(RefusedError, match="--audit-directory"):
            await restore_backup(target, file, directories)
    (tmp_path / "a.jsonl").write_text("{}\n")
    with pytest.raises(RefusedError, match=r"a\.jsonl:1"):
        await restore_backup(target, file, [tmp_path], accept_lost_revocations=True)
    assert not target.storage.path.exists()


@pytest.mark.parametrize("commits", [1, 2])
async def test_an_interrupted_restore_cannot_be_served_or_initialized(config, file, monkeypatch, commits):
    target, remaining = retarget(config), [SqliteStore.commit] * commits

    async def commit(store, transaction):
        if not remaining:
            raise Unavailable("the store", "disk failure")
        return await remaining.pop()(store, transaction)

    monkeypatch.setattr(SqliteStore, "commit", commit)
    with pytest.raises(Unavailable):
        await restore_backup(target, file, accept_lost_revocations=True)
    for create in (False, True):
        with pytest.raises(StorageError, match="unfinished restore"):
            await open_store(target.storage, create=create)


async def test_commands(config, tmp_path):
    async def run(*arguments):
        arguments = [*map(str, arguments), f"--config={tmp_path / 'delegation.conf'}"]
        return await asyncio.to_thread(CliRunner().invoke, command, arguments)

    file = tmp_path / "second"
    assert (await run("backup", file)).exit_code == 0
    assert file.stat().st_mode & 0o777 == 0o600
    assert isinstance((await run("backup", config.storage.path)).exception, InputError)
    config.storage.path.unlink()
    assert isinstance((await run("restore", file)).exception, RefusedError)
    result = await run("restore", file, "--accept-lost-revocations")
    assert (result.exit_code, result.stderr.partition(":")[0]) == (0, "warning")
    await (await open_store(config.storage)).close()
