"""Find the edits of a deployed server that give users or groups new IDs, or strand its data."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Final

from moorage.core.edits import Edit
from moorage.core.urls import host_of
from moorage.pocketid.types.instance import PocketIDInstance
from moorage.pocketid.types.instance_deployment import Persistence

from . import ldap
from .environment import DATA, variables
from .pods import REFERENCE, desired_env

_DATABASE: Final = "DB_CONNECTION_STRING"
_CREDENTIALS_AND_QUERY: Final = re.compile(r"(?<=//)[^/]*@|\?.*")
_FILES_STAY: Final = "uploaded logos and pictures do not move; copy them first"
_DATA_STAYS: Final = (
    "the data does not move, so the server may start without its users and clients; copy the data first"
)


def identity_edits(old: Mapping[str, str], instance: PocketIDInstance) -> list[Edit]:
    """List the edits that are held back, given the previous environment. Pocket-ID compares attribute names exactly."""
    new = desired_env(instance)
    if not ldap.is_synced(new):
        return []
    effects = {
        ldap.USER_ID: "the LDAP sync disables or deletes the imported users, and new ones have new IDs and no passkeys",
        ldap.GROUP_ID: "the LDAP sync deletes the imported groups, and new ones have new IDs and no clients",
    }
    return [
        Edit(_path(instance, name), old[name], new[name], effect)
        for name, effect in effects.items()
        if old.get(name) and new.get(name) and old[name] != new[name]
    ]


def risky_edits(old: PocketIDInstance, new: PocketIDInstance) -> Iterator[str]:
    yield from map(str, _volume_edits(old.spec.volume, new.spec.volume))
    if _database(old) != _database(new):
        yield f"{_path(new, _DATABASE)}: unless this is the same database, {_DATA_STAYS}"
    before = _locations(old)
    after = _locations(new)
    effects = {"APP_URL": "passkeys are bound to the host name, so users cannot log in until they register new ones"}
    for name, value in after.items():
        if before[name] != value and (name == "FILE_BACKEND" or (before[name] and value)):
            yield str(Edit(_path(new, name), before[name], value, effects.get(name, _FILES_STAY)))


def _volume_edits(old: Persistence, new: Persistence) -> Iterator[Edit]:
    if old.enabled != new.enabled:
        yield Edit("spec.persistence.enabled", str(old.enabled).lower(), str(new.enabled).lower(), _DATA_STAYS)
    elif old.enabled:
        fields = {"existingClaim": (old.existing_claim, new.existing_claim), "subPath": (old.sub_path, new.sub_path)}
        for field, (before, after) in fields.items():
            if (before or "") != (after or ""):
                yield Edit(f"spec.persistence.{field}", before or "", after or "", _DATA_STAYS)


def _locations(instance: PocketIDInstance) -> dict[str, str]:
    env = desired_env(instance, partial=True)
    backend = str(env.get("FILE_BACKEND") or "filesystem").lower()
    return {
        "APP_URL": _host(env.get("APP_URL")),
        "FILE_BACKEND": backend,
        "UPLOAD_PATH": _on_volume(instance, env.get("UPLOAD_PATH") or f"{DATA}/uploads")
        if backend == "filesystem"
        else "",
        "S3_BUCKET": env.get("S3_BUCKET", ""),
        "S3_ENDPOINT": (_host(env.get("S3_ENDPOINT")) or "AWS") if backend == "s3" else "",
    }


def _host(url: object) -> str:
    try:
        return host_of(url) if isinstance(url, str) else ""
    except ValueError:
        return ""


def _on_volume(instance: PocketIDInstance, path: object) -> str:
    """The path relative to the volume's mount point, if it is below it. The volume moves with its mount point."""
    return str(path).removeprefix(instance.spec.volume.path.rstrip("/") + "/")


def _database(instance: PocketIDInstance) -> object:
    """Identify the database by its address or its source, so that a new password is no change."""
    spec = instance.spec
    value = desired_env(instance, partial=True).get(_DATABASE) or (spec.database_url and spec.database_url.value)
    if value and value != REFERENCE:
        return _on_volume(instance, _CREDENTIALS_AND_QUERY.sub("", str(value)))
    sources = [item.get("valueFrom") for item in spec.env or () if item.get("name") in (_DATABASE, f"{_DATABASE}_FILE")]
    if spec.database_url and spec.database_url.value_from:
        sources.append(spec.database_url.value_from.to_wire())
    return sources[0] if sources else "pocket-id.db"


def _path(instance: PocketIDInstance, name: str) -> str:
    """Return the field that sets a variable, or that would set it."""
    declared = (f"spec.env[{at}]" for at, item in enumerate(instance.spec.env or ()) if item.get("name") == name)
    fields = [item.path for item in variables(instance.spec) if item.name == name]
    unset = {_DATABASE: "spec.databaseUrl", "FILE_BACKEND": "spec.fileBackend", "S3_ENDPOINT": "spec.s3.endpoint"}
    return next(declared, fields[-1] if fields else unset.get(name, "spec.env"))
