"""Log in with the URL and the TLS files in the working directory, through SQLAlchemy as the service does."""
# mypy: disable-error-code="import-not-found"

from __future__ import annotations

import os
import sys
from pathlib import Path
from typing import Any

import sqlalchemy

MYSQL_LOGIN_ERRORS = (1045, 1698, 3118, 3955, 4150, 4151)
"""A wrong password, and an account that MySQL or MariaDB has locked."""
REFUSALS = ("denied", "certificate", "Unknown database", "does not exist", "pg_hba.conf")
"""psycopg2 has no codes for failed connections, and PyMySQL has the same one for TLS and network errors."""


def log_in(url: Any) -> None:
    files = {name: str(Path.cwd() / Path(path).name) for name, path in url.query.items() if path.startswith("/")}
    timeouts = {"connect_timeout": 5, **({"read_timeout": 10} if url.get_backend_name() == "mysql" else {})}

    with sqlalchemy.create_engine(url.update_query_dict(files), connect_args=timeouts).connect() as connection:
        # Before version 1.2, PyMySQL falls back to plain text silently.
        needs_tls = "ssl_check_hostname" in url.query
        if needs_tls and not connection.exec_driver_sql("SHOW STATUS LIKE 'Ssl_cipher'").one()[1]:
            raise ConnectionError("the server does not offer TLS")


def main() -> int:
    url = sqlalchemy.engine.make_url(Path("connection").read_text())
    try:
        log_in(url)
    except Exception as error:  # noqa: BLE001  drivers also raise the errors of ssl and codecs
        cause = getattr(error, "orig", error)
        message = " ".join(str(cause.args[-1] if cause.args else cause).split())
        print(f"database {url.host}:{url.port}: {message}", file=sys.stderr)

        if any(code in MYSQL_LOGIN_ERRORS for code in cause.args) or "authentication failed" in message:
            return os.EX_NOPERM
        return 1 if any(word in message for word in REFUSALS) else os.EX_TEMPFAIL
    return 0


if __name__ == "__main__":
    sys.exit(main())
