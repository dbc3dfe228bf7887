"""Store formats, damaged files and certificate renewal."""

import errno
import os
import sqlite3
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, closing
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from tests.waiting import until

from moorage.apiserver.server import Server
from moorage.app.machine.run import local_connection
from moorage.core.errors import StorageError
from moorage.core.meta import Key
from moorage.kube.client import Client
from moorage.kube.config import Connection, load_kubeconfig
from moorage.kube.errors import ConnectionFailed
from moorage.kube.resources import CONFIG_MAPS, SERVICES

KEPT = Key("default", "kept")
ROOT_CA = Key("default", "kube-root-ca.crt")


@asynccontextmanager
async def running(data: Path, **options: Any) -> AsyncIterator[Server]:
    server = Server(data, **options)
    await server.start()
    try:
        server.kubeconfig(data / "kubeconfig")
        yield server
    finally:
        await server.stop()


@pytest.fixture
async def used(tmp_path: Path) -> Path:
    async with running(tmp_path), Client(load_kubeconfig(tmp_path / "kubeconfig")) as client:
        metadata = {"namespace": "default", "name": "kept"}
        await client.create(SERVICES, {"metadata": metadata, "spec": {"ports": [{"port": 80}]}})
    return tmp_path


def contents(data: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in data.rglob("*") if path.is_file()}


def sql(data: Path, statement: str) -> Any:
    with closing(sqlite3.connect(data / "store.db")) as connection:
        return connection.execute(statement).fetchone()


async def assert_intact(data: Path, **options: Any) -> None:
    async with running(data, **options), Client(load_kubeconfig(data / "kubeconfig")) as client:
        await client.patch(SERVICES, KEPT, {"metadata": {"labels": {"writable": "yes"}}})


async def assert_refused(data: Path, name: str, remedy: str = "backup") -> None:
    before = contents(data)
    with pytest.raises(StorageError, match=remedy) as raised:
        async with running(data):
            pass
    assert raised.value.what == str(data / name)
    assert contents(data) == before


async def test_a_newer_store_is_refused_and_an_unversioned_one_is_format_1(used: Path) -> None:
    sql(used, "PRAGMA user_version=2")
    await assert_refused(used, "store.db", "format 2.*Upgrade Moorage")
    sql(used, "PRAGMA user_version=0")
    await assert_intact(used)
    assert sql(used, "PRAGMA user_version") == (1,)


@pytest.mark.parametrize("name", ["store.db", "pki/ca.crt", "pki/ca.key", "pki/sa.key"])
async def test_an_irreplaceable_file_is_refused_until_it_is_restored(used: Path, name: str) -> None:
    backup = (used / name).read_bytes()
    for damage in (b"", backup[:1], backup[: len(backup) // 2], b"\xff" * 4096):
        (used / name).write_bytes(damage)
        await assert_refused(used, name)
    (used / name).write_bytes(backup)
    await assert_intact(used)


@pytest.mark.parametrize("name", ["store.db", "pki/ca.crt", "pki/ca.key"])
async def test_a_missing_file_is_not_silently_replaced(used: Path, name: str) -> None:
    (used / name).unlink()
    await assert_refused(used, name)


async def test_the_write_ahead_log_of_an_empty_store_is_kept(used: Path) -> None:
    (used / "store.db").write_bytes(b"")
    (used / "store.db-wal").write_bytes(b"the only copy of recent writes")
    await assert_refused(used, "store.db")


async def test_a_store_without_its_tables_is_refused(used: Path) -> None:
    sql(used, "DROP TABLE current")
    await assert_refused(used, "store.db")


async def test_deleting_keys_and_changing_the_service_block_keeps_objects(used: Path) -> None:
    for name in ("ca.crt", "ca.key", "sa.key"):
        (used / "pki" / name).unlink()
    await assert_intact(used, service_cidr="127.113.0.0/20")


@pytest.mark.parametrize("name", ["server.crt", "server.key", "admin.crt", "admin.key"])
async def test_a_damaged_or_mismatched_leaf_is_reissued(used: Path, name: str) -> None:
    authority = (used / "pki/ca.crt").read_bytes()
    for damage in (b"", (used / "pki/sa.key").read_bytes()):
        (used / "pki" / name).write_bytes(damage)
        await assert_intact(used)
    assert (used / "pki/ca.crt").read_bytes() == authority


@pytest.fixture
def set_back(monkeypatch: pytest.MonkeyPatch) -> Callable[[int], None]:
    """Set the server's clock back by some days. OpenSSL still verifies against the real time."""
    monkeypatch.setattr("moorage.apiserver.server._RENEWAL_INTERVAL", 0.01)
    return lambda days: monkeypatch.setattr(
        "moorage.apiserver.server.utc_now", lambda: datetime.now(UTC) - timedelta(days=days)
    )


async def renewed(kubeconfig: Path, old: Connection) -> Connection:
    async def changed() -> bool:
        return load_kubeconfig(kubeconfig).tls != old.tls

    await until(changed)
    return load_kubeconfig(kubeconfig)


@pytest.mark.parametrize("days", [400, 4000, -30], ids=["leaves-expired", "ca-expired", "not-yet-valid"])
async def test_certificates_are_renewed_while_running(
    tmp_path: Path, set_back: Callable[[int], None], days: int
) -> None:
    set_back(days)
    async with running(tmp_path) as server, Client(local_connection(server)) as controllers:
        with pytest.raises(ConnectionFailed):
            await controllers.get(CONFIG_MAPS, ROOT_CA)
        set_back(0)
        new = await renewed(tmp_path / "kubeconfig", load_kubeconfig(tmp_path / "kubeconfig"))

        async def published() -> bool:
            return bool((await controllers.get(CONFIG_MAPS, ROOT_CA))["data"]["ca.crt"] == new.tls.authorities)

        await until(published)
        async with Client(new) as user:
            await user.get(CONFIG_MAPS, ROOT_CA)


async def test_a_copied_kubeconfig_survives_renewal_of_the_ca(tmp_path: Path, set_back: Callable[[int], None]) -> None:
    set_back(2500)
    async with running(tmp_path):
        set_back(300)
        copy = await renewed(tmp_path / "kubeconfig", load_kubeconfig(tmp_path / "kubeconfig"))
        set_back(0)
        assert (await renewed(tmp_path / "kubeconfig", copy)).tls.authorities != copy.tls.authorities
        async with Client(copy) as user:
            await user.get(CONFIG_MAPS, ROOT_CA)


async def test_renewal_is_retried_after_a_full_disk(tmp_path: Path, set_back: Callable[[int], None]) -> None:
    fsync = Mock(side_effect=OSError(errno.ENOSPC, "full"))

    async def failed() -> bool:
        return fsync.called

    set_back(300)
    async with running(tmp_path):
        old = load_kubeconfig(tmp_path / "kubeconfig")
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(os, "fsync", fsync)
            set_back(0)
            await until(failed)
            async with Client(old) as user:
                await user.get(CONFIG_MAPS, ROOT_CA)
        await renewed(tmp_path / "kubeconfig", old)
