"""List what starting a service on a database would overwrite or lose. This runs in the service's image and only reads.

Usage: python3 -c SOURCE SETTINGS_JSON, with OS_DATABASE__CONNECTION and ADMIN_PASSWORD in the environment.

It exits with 0 if the list is empty or has consent, and otherwise with 3 and the list as its termination message.
"""
# mypy: disable-error-code="import-not-found"

from __future__ import annotations

import base64
import hashlib
import importlib.util
import json
import os
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import sqlalchemy

NEEDS_CONSENT = 3
MAX_URL = 200
MAX_HOSTS = 20
MAX_HOST = 120
NULL_KEY = base64.urlsafe_b64encode(bytes(32))
"""Keystone encrypts with this key if it has no repository, and can always decrypt with it."""

Settings = dict[str, Any]


class Forceable(str):
    """A change that `force-rollout` accepts too. It destroys no data, and may be the price of moving to a standby server."""


def rows(connection: Any, query: str, **parameters: str) -> list[Any]:
    return list(connection.execute(sqlalchemy.text(query), parameters))


def changes(connection: Any, settings: Settings) -> Iterator[str]:
    tables = sqlalchemy.inspect(connection).get_table_names()
    has_schema = settings["table"] in tables
    others = sorted(set(tables) - {"alembic_version"})
    if others and not has_schema:
        yield f'the schema would be created beside the tables of another application, such as "{others[0][:64]}"'

    count = sqlalchemy.select(sqlalchemy.func.count()).select_from(sqlalchemy.table(settings["table"]))
    if not (has_schema and connection.scalar(count)):
        if settings.get("hadData"):
            yield "the service would start again without any of its data (copy the data, or correct spec.database)"
        return

    yield from schema_changes(connection, settings["migrations"])
    if host := settings.get("volumeHost"):
        yield from stranded_volumes(connection, host)
    if served := settings.get("served"):
        yield from outdated_records(connection.engine, Path(served))
    if identity := settings.get("identity"):
        yield from endpoint_changes(connection, identity)
        yield from administrator_changes(connection, identity)
        yield from credential_changes(connection, identity)


def schema_changes(connection: Any, package: str) -> Iterator[str]:
    from alembic.migration import MigrationContext
    from alembic.script import ScriptDirectory

    spec = importlib.util.find_spec(package)
    assert spec is not None
    assert spec.submodule_search_locations
    scripts = ScriptDirectory(next(iter(spec.submodule_search_locations)), recursive_version_locations=True)
    current = MigrationContext.configure(connection).get_current_heads()
    if not set(current) <= {script.revision for script in scripts.walk_revisions()}:
        yield "the schema is from a later release than the image, which may damage it (spec.image)"
    elif any(scripts.iterate_revisions("heads", current or None, implicit_base=True)):
        yield "the schema would be migrated irreversibly, which can break the release that uses it now (spec.image)"


def stranded_volumes(connection: Any, own: str) -> Iterator[str]:
    """The text has no counts, so that consent outlasts new volumes."""
    pools = rows(connection, "SELECT DISTINCT host FROM volumes WHERE deleted = 0 AND host <> ''")
    hosts = sorted({row.host.partition("#")[0][:MAX_HOST] for row in pools if not row.host.startswith(f"{own}@")})
    if hosts:
        listed = ", ".join(hosts[:MAX_HOSTS]) + (" and others" if len(hosts) > MAX_HOSTS else "")
        yield (
            f"no backend would serve the volumes of {listed}; after you consent, attach their storage and run"
            " `moorage cinder move-volumes`"
        )


def outdated_records(declared: Any, served: Path) -> Iterator[str]:
    """Compare Cinder's records with those in use. A server that is down cannot be compared, and the move may repair it.

    The declared database is read last, so another address of the same server is never behind.
    """
    if not (served / "connection").exists():
        return

    url = sqlalchemy.engine.make_url((served / "connection").read_text())
    files = {name: str(served / Path(path).name) for name, path in url.query.items() if path.startswith("/")}
    timeouts = {"connect_timeout": 5, "read_timeout": 60}
    try:
        in_use = last_changes(
            sqlalchemy.create_engine(url.update_query_dict(files), connect_args=timeouts), "deleted = 0"
        )
    except sqlalchemy.exc.DBAPIError:
        return

    copied = last_changes(declared, "TRUE")
    if any(id not in copied or copied[id] < changed for id, changed in in_use.items()):
        yield Forceable(
            "Cinder would lose track of volumes, snapshots or backups that are missing or outdated in this database"
            " (copy the current data, or correct spec.database)"
        )


def last_changes(engine: Any, condition: str) -> dict[str, Any]:
    """Return when each volume, snapshot and backup was last changed, by its ID."""
    changed = "COALESCE(deleted_at, updated_at, created_at, '1970-01-01')"
    selects = (f"SELECT id, {changed} FROM {table} WHERE {condition}" for table in ("volumes", "snapshots", "backups"))  # noqa: S608
    with engine.connect() as connection:
        return dict(rows(connection, " UNION ALL ".join(selects)))


def endpoint_changes(connection: Any, identity: Settings) -> Iterator[str]:
    """Adding an endpoint counts too, unless its URL is in the catalog already, because clients would start to use it."""
    query = (
        "SELECT e.region_id, e.interface, e.url FROM endpoint e JOIN service s ON s.id = e.service_id"
        " WHERE s.type = 'identity' ORDER BY e.url"
    )
    stored, region = rows(connection, query), identity["region"]
    if stored and region not in {row.region_id for row in stored}:
        regions = ", ".join(sorted({str(row.region_id) for row in stored}))[:MAX_URL]
        yield f"identity endpoints would be added in region {region}, beside those in {regions} (spec.bootstrap.region)"
        return
    for interface, url in identity["endpoints"].items():
        field = f"spec.bootstrap.{interface}Endpoint"
        urls = [row.url for row in stored if (row.region_id, row.interface) == (region, interface)]
        if replaced := [old for old in urls if old != url]:
            yield f"the {interface} endpoint {replaced[0][:MAX_URL]} would become {url[:MAX_URL]} ({field})"
        elif not urls and stored and url not in {row.url for row in stored}:
            yield f"the {interface} endpoint {url[:MAX_URL]} would be added to the catalog ({field})"


def administrator_changes(connection: Any, identity: Settings) -> Iterator[str]:
    name, account = identity["user"], connection.dialect.identifier_preparer.quote("user")
    query = (
        f"SELECT u.id, u.enabled, p.password_hash FROM local_user l JOIN {account} u ON u.id = l.user_id"  # noqa: S608
        " LEFT JOIN password p ON p.local_user_id = l.id WHERE l.name = :name AND l.domain_id = :domain"
        " ORDER BY p.created_at_int DESC"
    )
    found = rows(connection, query, name=name, domain=identity["domain"])
    if not found:
        yield f'a new administrator "{name}" would be created (spec.bootstrap.adminUser)'
        return
    user = found[0]
    if not password_matches(os.environ.get("ADMIN_PASSWORD"), user.password_hash):
        yield Forceable(f'the password of "{name}" would be replaced (spec.bootstrap.adminPasswordSecretRef)')
    if not user.enabled:
        yield f'the disabled user "{name}" would be enabled (spec.bootstrap.adminUser)'
    query = (
        "SELECT 1 FROM system_assignment a JOIN role r ON r.id = a.role_id WHERE a.actor_id = :id AND r.name = 'admin'"
    )
    if not rows(connection, query, id=user.id):
        yield f'"{name}" would get the admin role on the system (spec.bootstrap.adminUser)'


def password_matches(password: str | None, hashed: str | None) -> bool:
    import keystone.conf
    from keystone.common.password_hashing import check_password

    keystone.conf.configure()
    try:
        return bool(password and hashed and check_password(password, hashed))
    except ValueError:  # an algorithm that this release has dropped
        return False


def credential_changes(connection: Any, identity: Settings) -> Iterator[str]:
    """Each row records the SHA-1 digest of the key that encrypted it."""
    keys = [path.read_bytes() for path in Path(identity["keys"]).glob("[0-9]*")]
    readable = {hashlib.sha1(key, usedforsecurity=False).hexdigest() for key in (*keys, NULL_KEY)}
    if {row.key_hash for row in rows(connection, "SELECT DISTINCT key_hash FROM credential")} - readable:
        yield (
            "stored credentials, such as EC2 and TOTP secrets, would become unreadable, which also stops key rotation"
            f' (put the keys that encrypt them in Secret "{identity["keysSecret"]}")'
        )


def main(settings: Settings) -> int:
    engine = sqlalchemy.create_engine(os.environ["OS_DATABASE__CONNECTION"])
    with engine.connect() as connection:
        found = list(changes(connection, settings))
    # The prefix keeps YAML from reading the value as a number.
    consent = "accept-" + hashlib.sha256(json.dumps([settings["database"], found]).encode()).hexdigest()[:12]
    if not found or settings["consent"] == consent:
        return 0

    is_forceable = all(isinstance(change, Forceable) for change in found)
    if is_forceable and consent in settings.get("forced", ""):
        return 0

    report = json.dumps({"consent": consent, "forceable": is_forceable, "changes": found}, ensure_ascii=False)
    print(report)
    Path(settings["report"]).write_text(report, encoding="utf-8")
    return NEEDS_CONSENT


if __name__ == "__main__":
    sys.exit(main(json.loads(sys.argv[1])))
