"""Work out from a server's pod template where it keeps its database and its files."""

import json
import posixpath
from collections.abc import Callable
from contextlib import suppress
from typing import NamedTuple

from moorage.core.digest import content_hash
from moorage.core.meta import JsonObject, text_at
from moorage.core.urls import host_of

from .environment import DATA
from .pods import server_container, server_env
from .version_3 import DATABASE, SQLITE_FILE, SQLITE_SUFFIXES

type ReadSource = Callable[[JsonObject], str | None]
"""Resolves a `valueFrom`. Returns "" if only the pod can read it, and None if it is missing."""


class Volume(NamedTuple):
    """`source` is the claim's name, another kind of volume, or "" if the data does not outlive the pod."""

    source: str
    sub_path: str
    mount_path: str


class Storage(NamedTuple):
    """Descriptions that are equal if the data is the same. They contain nothing secret.

    Args:
        database: None if it is unknown.
        volume: None if neither the database nor the files are on a volume.
        sqlite_file: the name of the database file, if it is known to be one.
    """

    database: str | None
    files: str
    volume: Volume | None
    sqlite_file: str = ""


def storage_of(template: JsonObject, read: ReadSource) -> Storage:
    volume = _volume(template)
    env = server_env(template)
    database, sqlite_file = _database(template, volume, read)
    files = _files(env, volume)

    uses_volume = database is None or not database.startswith("PostgreSQL") or files.startswith("folder")
    return Storage(database, files, volume if uses_volume else None, sqlite_file)


def _volume(template: JsonObject) -> Volume:
    """Find the data volume. `podTemplate` may have mounted another one in its place."""
    mounts = server_container(template).get("volumeMounts") or [{}]
    mount: JsonObject = next((item for item in mounts if item.get("name") == "data"), mounts[0])
    volume: JsonObject = next(
        (item for item in template["spec"].get("volumes") or () if item["name"] == mount.get("name")), {}
    )

    source = text_at(volume, "persistentVolumeClaim", "claimName") or text_at(volume, "hostPath", "path")
    return Volume(source, mount.get("subPath", ""), mount.get("mountPath", ""))


def _database(template: JsonObject, volume: Volume, read: ReadSource) -> tuple[str | None, str]:
    """Identify the database by its address or else its source, so that a new password is no change.

    The second value is the name of an SQLite file. Version 3 is given its folder, which is the same database.
    """
    env = {item["name"]: item for item in server_container(template).get("env") or ()}
    if from_file := env.get(f"{DATABASE}_FILE"):
        return f"source {_digest(json.dumps(from_file, sort_keys=True))}", ""

    variable = env.get(DATABASE, {})
    source = variable.get("valueFrom")
    value = read(source) if source else variable.get("value") or f"{DATA}/pocket-id.db"
    if value is None:
        return None, ""
    if not value:
        return f"source {_digest(json.dumps(source, sort_keys=True))}", ""

    address = value.rpartition("@")[2].rpartition("://")[2].partition("?")[0]
    if value.startswith(("postgres://", "postgresql://")):
        return f"PostgreSQL {_digest(address.lower().replace(':5432/', '/'))}", ""

    file = address.removeprefix("file:")
    path = _on_volume(file if file.lower().endswith(SQLITE_SUFFIXES) else f"{file}/{SQLITE_FILE}", volume)
    return "SQLite" if path == SQLITE_FILE else f"SQLite {_digest(path)}", posixpath.basename(path)


def _files(env: dict[str, str], volume: Volume) -> str:
    backend = (env.get("FILE_BACKEND") or "filesystem").lower()
    if backend == "filesystem":
        return f"folder {_on_volume(env.get('UPLOAD_PATH') or f'{DATA}/uploads', volume)}"
    if backend != "s3":
        return backend

    host = "AWS"
    with suppress(ValueError):
        host = host_of(env.get("S3_ENDPOINT", "")) or host
    return f"bucket {env.get('S3_BUCKET')} at {host}"


def _on_volume(path: str, volume: Volume) -> str:
    """The path relative to the volume's mount point, if it is below it. The volume moves with its mount point."""
    absolute = posixpath.normpath(posixpath.join(posixpath.dirname(DATA), path))
    return absolute.removeprefix(volume.mount_path.rstrip("/") + "/")


def _digest(text: str) -> str:
    """An address may come from a Secret, so messages show only a digest."""
    return content_hash({"address": text.encode()})
