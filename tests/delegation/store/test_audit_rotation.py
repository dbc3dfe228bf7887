"""A restore replays a revocation from a rotated audit log, or refuses before its first write."""

import bz2
import gzip
import lzma
import shutil
import tarfile
from compression import zstd

import pytest
from click.testing import CliRunner
from tests.delegation.backups import ALICE, Backup, node

from moorage.cli.delegation import command
from moorage.delegation.backup import create_backup, restore_backup
from moorage.delegation.context import open_context
from moorage.delegation.identity.caller import AuthType, Caller
from moorage.delegation.maintenance import maintain
from moorage.delegation.tokens.rotation import ConfirmBody, confirm_rotation

COMPRESSORS = [gzip.compress, bz2.compress, lzma.compress, zstd.compress]


@pytest.fixture
async def backup(tmp_path):
    async with node(tmp_path) as service:
        backup = await Backup.take(service)
    earlier = set(backup.directory.iterdir())
    async with node(tmp_path) as service:
        assert (await service.redeem(backup.grant)).token
        assert (await service.delete(backup.grant, token=ALICE.token)).status == 204
    [backup.log] = set(backup.directory.iterdir()) - earlier
    return backup


@pytest.mark.parametrize("compress", COMPRESSORS)
async def test_a_compressed_file_is_read(backup, compress):
    events = backup.events()
    backup.log.with_suffix(".jsonl.1.z").write_bytes(compress(backup.log.read_bytes()))
    assert backup.events() == events
    backup.log.unlink()
    assert backup.events() == events
    await backup.assert_replayed()


@pytest.mark.parametrize("compress", COMPRESSORS)
async def test_a_damaged_compressed_file_is_refused(backup, compress):
    whole = compress(backup.log.read_bytes())
    for content in (whole[:-4], whole[: len(whole) // 2], whole[:20] + bytes(20) + whole[40:]):
        backup.log.write_bytes(content)
        await backup.assert_refused(backup.log.name)


@pytest.mark.parametrize("name", ["{}.1", "{}-20010203", "old/year/{}", "events.log", ".hidden"])
async def test_a_renamed_file_is_read(backup, name):
    events, path = backup.events(), backup.directory / name.format(backup.log.name)
    path.parent.mkdir(parents=True, exist_ok=True)
    backup.log.rename(path)
    assert backup.events() == events
    await backup.assert_replayed()


async def test_linked_directories_are_read_once(backup, tmp_path):
    (tmp_path / "archive").mkdir()
    backup.log.rename(tmp_path / "archive" / backup.log.name)
    (backup.directory / "archive").symlink_to(tmp_path / "archive")
    (tmp_path / "archive" / "loop").symlink_to(backup.directory)
    await backup.assert_replayed(backup.directory, tmp_path / "archive")


async def test_joined_files_are_read(backup):
    paths = sorted(backup.directory.glob("*.jsonl"), key=lambda path: path != backup.log)
    (backup.directory / "all").write_bytes(b"".join(path.read_bytes() for path in paths))
    for path in paths:
        path.unlink()
    await backup.assert_replayed()


async def test_a_file_with_a_copytruncate_hole_is_read(backup):
    events, (first, *rest) = backup.events(), backup.log.read_bytes().splitlines(keepends=True)
    backup.log.write_bytes(bytes(len(first)) + b"".join(rest))
    await backup.assert_refused(f"before .*{backup.log.name}:1 are missing")
    backup.log.with_suffix(".jsonl.1").write_bytes(first)
    assert backup.events() == events
    await backup.assert_replayed()


@pytest.mark.parametrize("method", ["copytruncate", "create", "nocreate"])
async def test_the_live_file_can_be_rotated(tmp_path, method):
    async with node(tmp_path) as service:
        backup = await Backup.take(service)
        [live] = backup.directory.glob("*.jsonl")
        live.with_suffix(".jsonl.1.gz").write_bytes(gzip.compress(live.read_bytes()))
        if method != "copytruncate":
            live.rename(tmp_path / "being compressed")
        if method != "nocreate":
            live.write_bytes(b"")
        await service.delete(backup.grant, token=ALICE.token)
    assert [event["name"] for event in backup.events()[-2:]] == ["service_grant.revoke"] * 2
    await backup.assert_replayed()


async def test_unrelated_files_are_ignored(backup):
    (backup.directory / "README").write_text("Rotated daily.\n")
    (backup.directory / ".keep").touch()
    for path in (backup.file, backup.config.storage.path):
        shutil.copy(path, backup.directory)
    await backup.assert_replayed()


@pytest.mark.parametrize("kind", ["tar", "encrypted", "prefixed", "broken link"])
async def test_a_file_that_may_hide_events_is_refused(backup, kind):
    path = backup.directory / "archive"
    if kind == "tar":
        with tarfile.open(path, "w:gz") as archive:
            archive.add(backup.log)
    elif kind == "broken link":
        path.symlink_to("unmounted")
    else:
        path.write_bytes(bytes(range(256)) if kind == "encrypted" else b"start\nhost: " + backup.log.read_bytes())
    await backup.assert_refused("archive")


@pytest.mark.parametrize("kept", ["nothing", "no line", "one line", "part of a line"])
async def test_a_missing_or_truncated_file_is_refused(backup, kept):
    first, second, _ = backup.log.read_bytes().splitlines(keepends=True)
    backup.log.write_bytes({"one line": first, "part of a line": first + second[:99]}.get(kept, b""))
    if kept == "nothing":
        backup.log.unlink()
    await backup.assert_refused(f"{backup.log.name} is missing or truncated")
    replayed = await restore_backup(backup.target, backup.file, [backup.directory], accept_lost_revocations=True)
    count, file = replayed.losses
    assert "at least 1 " in count
    assert file == f"{backup.log.name} is missing or truncated"


async def test_a_line_cut_by_a_crash_is_tolerated_only_with_the_index(backup, tmp_path):
    backup.log.write_bytes(backup.log.read_bytes()[:-99])
    (backup.directory / ".index").rename(tmp_path / "index")
    await backup.assert_refused("is truncated")
    (tmp_path / "index").rename(backup.directory / ".index")
    await backup.assert_replayed()


async def test_a_later_file_reveals_a_missing_one_without_the_index(backup, tmp_path):
    async with node(tmp_path) as service:
        await service.register("later")
    for path in (backup.log, backup.directory / ".index"):
        path.unlink()
    await backup.assert_refused(f"{backup.log.name} is missing")


async def test_files_older_than_the_backup_may_be_deleted(tmp_path, advance):
    async with node(tmp_path) as service:
        await service.register()
        grant, old = await service.grant(ALICE), list((tmp_path / "audit").glob("*.jsonl"))
        advance(2 * 86400)
        backup = Backup(service.ctx.config, tmp_path / "backup", grant)
        await create_backup(backup.config, backup.file)
        await service.delete(grant, token=ALICE.token)
    for path in old:
        path.unlink()
    await backup.assert_replayed()


async def test_the_own_directory_completes_an_archive(backup, tmp_path):
    shutil.copytree(backup.directory, tmp_path / "archive", ignore=shutil.ignore_patterns(backup.log.name, ".index"))
    await backup.assert_replayed(tmp_path / "archive")


async def test_an_empty_directory_is_refused(backup, tmp_path):
    (tmp_path / "unmounted").mkdir()
    await backup.assert_refused("unmounted holds no audit log", backup.directory, tmp_path / "unmounted")


async def test_every_node_is_required(tmp_path):
    async with node(tmp_path) as first, node(tmp_path, "second") as second:
        backup = await Backup.take(first)
        await second.delete(backup.grant, token=ALICE.token)
    await backup.assert_refused("the audit log of .*second is missing")
    await backup.assert_replayed(backup.directory, tmp_path / "second")


async def test_a_retired_node_is_not_required(tmp_path, advance):
    async with node(tmp_path, "retired"):
        pass
    async with node(tmp_path) as service:
        advance(8 * 86400)
        await maintain(service.ctx)
        backup = await Backup.take(service)
        await service.delete(backup.grant, token=ALICE.token)
    await backup.assert_replayed()


async def test_revoked_tokens_stay_listed(tmp_path):
    async with node(tmp_path) as service:
        backup = await Backup.take(service)
        staged = await service.admin("POST", "rotate-signing-key", {"emergency": True, "revoke_jtis": ["stolen"]})
        request = ConfirmBody(rotation_id=staged["signing_key"]["emergency"]["rotation_id"])
        other = Caller(AuthType.PLAIN, user_id="other", system=True, roles={"admin": "admin"})
        await confirm_rotation(service.ctx, other, "default", request)
    await restore_backup(backup.target, backup.file, [backup.directory])
    async with open_context(backup.target) as ctx:
        assert set((await ctx.keys.get("default")).revoked_jtis) == {"stolen"}


async def test_the_configured_directory_is_replayed_even_if_losses_are_accepted(backup):
    replayed = await restore_backup(backup.target, backup.file, accept_lost_revocations=True)

    assert (replayed.counts, replayed.losses) == ({"grants deleted": 1}, [])


def test_the_audit_command_warns_about_a_deleted_file(backup):
    arguments = ["audit", f"--config={backup.file.with_name('delegation.conf')}"]
    assert CliRunner().invoke(command, arguments).stderr == ""

    backup.log.unlink()
    result = CliRunner().invoke(command, arguments)

    assert result.exit_code == 0
    assert backup.log.name in result.stderr
