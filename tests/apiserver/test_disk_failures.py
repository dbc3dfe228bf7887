"""Full and read-only disks, existing data directories and shrinking the store file."""

import sqlite3
from pathlib import Path

import pytest
from tests.apiserver.conftest import CONFIG_MAPS, Client, config_map, limit_pages

from moorage.apiserver import server as serving
from moorage.apiserver.server import Server
from moorage.apiserver.storage import store
from moorage.apiserver.storage.reserve import Reserve
from moorage.apiserver.storage.watch_cache import WatchCache


async def test_read_only_disk_returns_503_for_writes(client: Client) -> None:
    await client.create(CONFIG_MAPS, config_map("before"))
    await client.server.watch_cache.store._run(lambda connection: connection.execute("PRAGMA query_only = 1"))
    response = await client.request("POST", CONFIG_MAPS, config_map("after"))
    assert (response.status, response.body["reason"], response.headers["Retry-After"]) == (
        503,
        "ServiceUnavailable",
        "1",
    )
    assert "the store cannot be written" in response.body["message"]
    assert (await client.request("GET", f"{CONFIG_MAPS}/before")).status == 200
    assert (await client.request("DELETE", f"{CONFIG_MAPS}/before")).status == 503
    await client.server.watch_cache.store._run(lambda connection: connection.execute("PRAGMA query_only = 0"))
    assert (await client.request("POST", CONFIG_MAPS, config_map("after"))).status == 201


async def test_full_disk_frees_history_and_reserve_so_deletes_work(client: Client) -> None:
    server = client.server
    await client.create(CONFIG_MAPS, config_map("a", k="x" * 500_000))
    for text in "yz":
        await client.request("PUT", f"{CONFIG_MAPS}/a", config_map("a", k=text * 500_000))
    await server.relieve()
    reserve = server._dir / "store.reserve"
    assert reserve.stat().st_size == 4 * 1024 * 1024
    await limit_pages(server.watch_cache.store, 1)
    assert (await client.request("POST", CONFIG_MAPS, config_map("b", k="x" * 900_000))).status == 507
    assert server.watch_cache.store.full
    await server.relieve()
    assert not reserve.exists()
    assert (await client.request("DELETE", f"{CONFIG_MAPS}/a")).status == 200
    assert not server.watch_cache.store.full
    await server.relieve()
    assert reserve.exists()


async def test_full_disk_fails_the_disk_check_but_not_readiness(
    client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The check also fails before any write does, because a Keystone on the same disk already rejects logins."""
    assert (await client.request("GET", "/readyz/disk")).body == {"full": False}
    with monkeypatch.context() as scarce:
        scarce.setattr(serving, "_MIN_FREE_BYTES", 1 << 62)
        result = await client.request("GET", "/readyz/disk")
        assert (result.status, result.body["reason"]) == (507, "InsufficientStorage")
        assert result.body["message"].startswith("the disk of the data folder is full: ")
        assert (await client.request("GET", "/readyz")).status == 200
    await limit_pages(client.server.watch_cache.store, 1)
    await client.request("POST", CONFIG_MAPS, config_map("b", k="x" * 900_000))
    assert (await client.request("GET", "/readyz/disk")).status == 507


def test_reserve_that_does_not_fit_is_not_kept(tmp_path: Path) -> None:
    reserve = Reserve(tmp_path / "reserve", size=1 << 60)
    assert not reserve.keep()
    assert not reserve.kept


async def test_existing_data_directory_is_made_private(tmp_path: Path) -> None:
    """Packages and systemd create it world-readable."""
    folder = tmp_path / "data"
    folder.mkdir(mode=0o755)
    sqlite3.connect(folder / "store.db").close()
    (folder / "store.db").touch(mode=0o644)
    server = Server(folder)
    await server.start()
    try:
        modes = {path.name: path.stat().st_mode & 0o077 for path in (folder, *folder.glob("store.db*"))}
        assert set(modes.values()) == {0}, modes
    finally:
        await server.stop()


async def test_compaction_shrinks_a_mostly_empty_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(store, "_WORTH_SHRINKING", 256 * 1024)
    watch_cache = WatchCache(tmp_path / "store.db")
    watch_cache.open()
    try:
        revision = 0
        for turn in range(20):
            entry = await watch_cache.write(
                "things", "n/a", {"metadata": {"name": "a"}, "text": str(turn) * 50_000}, revision
            )
            revision = entry.rev
        await watch_cache.store._run(lambda connection: connection.execute("PRAGMA wal_checkpoint(TRUNCATE)"))
        large = (tmp_path / "store.db").stat().st_size
        await watch_cache.store.compact(watch_cache.revision)
        assert (tmp_path / "store.db").stat().st_size < large / 4
        assert watch_cache.get("things", "n/a").parse()["text"] == "19" * 50_000  # type: ignore[union-attr]
    finally:
        watch_cache.close()
