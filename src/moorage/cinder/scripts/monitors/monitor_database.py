"""Read a service's heartbeat from Cinder's database."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator
from datetime import timezone
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

from moorage.cinder.scripts.patches.database_guards import READ_ONLY

from .faults import TIMEOUT, Facts, Fault


@contextlib.contextmanager
def open_cursor() -> Iterator[Any]:
    import pymysql

    url = urlsplit(os.environ["OS_DATABASE__CONNECTION"])
    login: Facts = {
        "user": unquote(url.username or ""),
        "password": unquote(url.password or ""),
        "database": url.path[1:],
    }
    tls: Facts = {name.removeprefix("ssl_"): value for name, value in parse_qsl(url.query) if name.startswith("ssl_")}
    if tls:
        login["ssl"] = {**tls, "check_hostname": tls.get("check_hostname") == "true"}
    try:
        with (
            pymysql.connect(
                host=url.hostname, port=url.port, connect_timeout=TIMEOUT, read_timeout=TIMEOUT, **login
            ) as connection,
            connection.cursor() as cursor,
        ):
            yield cursor
    except pymysql.Error as error:
        problem = "is read-only" if error.args[0] == READ_ONLY else "cannot be read"
        message = f"the database at {url.hostname}:{url.port} {problem} (error {error.args[0]})"
        raise Fault("DatabaseUnavailable", message) from None


def check_registry(host: str, binary: str = "cinder-volume") -> Facts:
    """Read the service's heartbeat and its number of volumes from Cinder's database, which must accept writes."""
    with open_cursor() as cursor:
        cursor.execute("DELETE FROM services WHERE FALSE")  # matches no row, but a read-only server refuses it
        cursor.execute(
            "SELECT report_count, updated_at FROM services WHERE host = %s AND `binary` = %s AND deleted = 0",
            (host, binary),
        )
        reports, updated = cursor.fetchone() or (0, None)
        volumes = _count_volumes(cursor, host) if binary == "cinder-volume" else None

    heartbeat = updated.replace(tzinfo=timezone.utc).timestamp() if updated else None  # noqa: UP017 - Python 3.10
    return {"reports": reports, "heartbeat": heartbeat, "volumes": volumes}


def _count_volumes(cursor: Any, host: str) -> int:
    query = "SELECT COUNT(*) FROM volumes WHERE deleted = 0 AND (host = %s OR host LIKE %s)"
    cursor.execute(query, (host, f"{host}#%"))
    return int(cursor.fetchone()[0])
