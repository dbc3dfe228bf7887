"""Warn about a Cinder's backends taken together, for `moorage lint` and for the Cinder's events."""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from moorage.cinder.service.storage.backup_target import backup_target
from moorage.cinder.types.service import KIND
from moorage.cinder.workload.concurrency import backup_warnings
from moorage.core.meta import JsonObject, Key, key_of, text_at
from moorage.schema.review import Remark


def find_warnings(admitted: Sequence[JsonObject]) -> Iterator[tuple[str, Key, str]]:
    """Yield each warning with the kind and key of the resource to change."""
    backends: defaultdict[Key, list[JsonObject]] = defaultdict(list)
    targets: defaultdict[Key, list[JsonObject]] = defaultdict(list)
    for obj in admitted:
        if obj["kind"] == "CinderBackend":
            backends[_cinder_key(obj)].append(obj)
        elif obj["kind"] == "CinderBackupBackend":
            targets[_cinder_key(obj)].append(obj)

    for obj in admitted:
        if obj["kind"] == "Cinder":
            found = _cinder_warnings(obj, backends[key_of(obj)], targets[key_of(obj)])
        elif obj["kind"] == "CinderBackupBackend":
            server, path = (text_at(obj, "spec", "nfs", name) for name in ("server", "path"))
            found = backup_export_warnings(server, path, backends[_cinder_key(obj)])
        else:
            continue
        yield from ((obj["kind"], key_of(obj), text) for text in found)


def _cinder_warnings(obj: JsonObject, backends: Sequence[JsonObject], targets: Sequence[JsonObject]) -> Iterator[str]:
    cinder = KIND.parse({**obj, "status": None})
    yield from migration_warnings(cinder.spec.volume.migrate_to, backends)

    if target := backup_target(cinder, targets):
        yield from backup_warnings(cinder, target.all_options)


def migration_warnings(migrate_to: object, backends: Sequence[JsonObject]) -> Iterator[str]:
    """Warn if no volume can move between several backends, unless the user has said so with an empty list.

    An unset field is only a remark, because it is the safe default.
    """
    types = sorted({text_at(backend, "spec", "type") for backend in backends})
    listed = migrate_to if isinstance(migrate_to, list | tuple) else None
    if len(backends) > 1 and (listed is None or (listed and not set(listed) & set(types))):
        text = (
            "spec.volume.migrateTo: lists none of the backends' types, so migrating or retyping a volume to another"
            f" backend fails; set it to [{', '.join(types)}], or to [] if volumes never move"
        )
        yield text if listed else Remark(text)


def backup_export_warnings(server: str, path: str, backends: Sequence[JsonObject]) -> Iterator[str]:
    for backend in backends if server else ():
        other_server, other_path = (text_at(backend, "spec", "nfs", name) for name in ("server", "path"))
        if (other_server.lower(), other_path.rstrip("/")) == (server.lower(), path.rstrip("/")):
            yield (
                f"spec.nfs.path: the backups are on the export of backend {backend['metadata']['name']}, and would be"
                " lost together with its volumes; give them their own export"
            )


def _cinder_key(obj: JsonObject) -> Key:
    return key_of(obj)._replace(name=text_at(obj, "spec", "cinderRef", "name"))
