"""The comparison of a declared Cinder database with the one in use. tests/e2e/cinder runs it on MariaDB."""

import runpy
import sqlite3
import sys
from contextlib import closing
from importlib.resources import files
from types import SimpleNamespace

import pytest

EARLIER, LATER = "2001-01-01", "2002-02-02"
CURRENT = ("a", 0, LATER)


def database(path, table, *records):
    with closing(sqlite3.connect(path)) as connection, connection:
        for name in ("volumes", "snapshots", "backups"):
            connection.execute(f"CREATE TABLE {name} (id, deleted, updated_at, created_at, deleted_at)")
        connection.executemany(f"INSERT INTO {table} (id, deleted, updated_at) VALUES (?, ?, ?)", records)


def engine(path, **_):
    return SimpleNamespace(connect=lambda: closing(sqlite3.connect(path)))


@pytest.fixture
def findings(tmp_path, monkeypatch):
    """Only the services' images have SQLAlchemy, so this test uses SQLite's own driver instead."""
    sqlalchemy = SimpleNamespace(
        engine=SimpleNamespace(make_url=lambda path: SimpleNamespace(query={}, update_query_dict=lambda _: path)),
        exc=SimpleNamespace(DBAPIError=sqlite3.Error),
        create_engine=engine,
        text=str,
    )
    monkeypatch.setitem(sys.modules, "sqlalchemy", sqlalchemy)
    script = runpy.run_path(str(files("moorage.openstack.scripts") / "check_database.py"))

    (tmp_path / "connection").write_text(str(tmp_path / "served"))
    return lambda: [type(item).__name__ for item in script["outdated_records"](engine(tmp_path / "declared"), tmp_path)]


@pytest.mark.parametrize(
    ("table", "served", "declared", "is_outdated"),
    [
        pytest.param("volumes", [CURRENT], [CURRENT], False, id="same"),
        pytest.param("volumes", [CURRENT], [("a", 0, EARLIER)], True, id="changed-since-the-copy"),
        pytest.param("volumes", [("a", 0, EARLIER)], [("a", 1, LATER), ("b", 0, LATER)], False, id="revert"),
        pytest.param("volumes", [("a", 1, LATER)], [], False, id="deleted"),
        *(
            pytest.param(table, [CURRENT], [], True, id=f"lacks-{table}")
            for table in ("volumes", "snapshots", "backups")
        ),
    ],
)
def test_database_must_have_the_current_records(tmp_path, findings, table, served, declared, is_outdated):
    database(tmp_path / "served", table, *served)
    database(tmp_path / "declared", table, *declared)

    assert findings() == ["Forceable"] * is_outdated


def test_server_that_cannot_be_read_does_not_delay_a_failover(tmp_path, findings):
    (tmp_path / "served").mkdir()
    assert findings() == []
