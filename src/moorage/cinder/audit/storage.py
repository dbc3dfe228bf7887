"""Read the images that the volume services list, together with every volume in Cinder's database.

Ceph's driver has such a list, and Moorage adds one to the NFS driver. Other drivers list nothing, or name and round
in their own ways, so a difference there would prove nothing.
"""

import json
import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from itertools import chain
from typing import Final

from moorage.core.meta import JsonObject
from moorage.core.remote_errors import RemoteError
from moorage.openstack.audit.findings import Gap

from .collect import Collector, volume_from
from .images import DELETED_SUFFIX, Image, Storage, Store
from .placement import absence
from .snapshot import Pool, Snapshot
from .volume import Volume, backend_of

NOT_COMPARED: Final = Gap(
    "skipped", "storage", "add --compare-storage to find wrong sizes, missing images and lost backups"
)
_ID: Final = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
_PAGE_SIZE: Final = "500"
_SMALL_PAGE_SIZE: Final = "50"
"""Each page must be read within Cinder's RPC timeout. Without Moorage's patches, any page costs as much as all."""
_DEFAULT_TEMPLATE: Final = "volume-%s"


def read_storage(collector: Collector) -> None:
    snapshot = collector.snapshot
    stores = _listable_stores(snapshot)

    with collector.reading("storage"):
        before = _records(collector)

        listings = {}
        for store in stores:
            with collector.reading(f"storage of {store.backends[0]}"):
                listings[store] = list_entries(collector, store.backends[0])

        # Users keep working while the images are listed.
        records = _records(collector) if listings else before
        images = _images(listings)
        snapshot.storage = Storage(
            volumes=before | records,
            changed={id for id in before | records if before.get(id) != records.get(id)},
            stores={backend: store for store in listings for backend in store.backends},
            unsupported={backend_of(pool.name) for pool in snapshot.pools or () if not _is_listable(pool)},
            images=[image for image in images if not image.trash_id],
            half_removed=[image for image in images if image.trash_id],
            encrypted_types=_encrypted_types(collector, records.values()),
        )


def _encrypted_types(collector: Collector, volumes: Iterable[Volume]) -> set[str]:
    found = set()
    with collector.reading("encryption of the types"):
        for id in sorted({volume.type_id for volume in volumes if volume.type_id and not volume.is_encrypted}):
            if collector.api.get(f"/types/{id}/encryption"):
                found.add(id)
    return found


def _listable_stores(snapshot: Snapshot) -> list[Store]:
    """Group the backends by Ceph pool, and record a gap for each of the others."""
    for backend in snapshot.backends_without_pools():
        if snapshot.usage_of(backend).volumes:
            snapshot.gaps.append(Gap("failed", f"storage of {backend}", absence(snapshot.services_of(backend))[1]))

    stores = []
    sharing = defaultdict(list)
    for pool in snapshot.pools or ():
        backend = backend_of(pool.name)
        if pool.is_ceph and (location := _location(pool)):
            sharing[location].append(backend)
        elif _is_listable(pool):
            stores.append(Store((backend,), pool.is_ceph))

        if not _is_listable(pool):
            snapshot.gaps.append(Gap("unsupported", f"storage of {pool.name}", "only Ceph RBD can be compared"))
        elif not pool.is_ceph:
            reason = "on NFS, only files that are missing, too small or in the wrong format are found"
            snapshot.gaps.append(Gap("outside-api", f"sizes and unused files of {pool.name}", reason))

    for (fsid, name), backends in sharing.items():
        # A backend shows how it names images only if it has volumes.
        backends.sort(key=lambda backend: (not snapshot.usage_of(backend).volumes, backend))
        stores.append(Store(tuple(backends), is_ceph=True, fsid=fsid, pool=name))
    return stores


def _is_listable(pool: Pool) -> bool:
    return pool.is_ceph or pool.is_run_by_moorage


def _location(pool: Pool) -> tuple[str, str] | None:
    """The FSID and the pool, from CLUSTER:FILE:FSID:USER:POOL."""
    parts = str(pool.capabilities.get("location_info")).split(":")
    return (parts[2], parts[4]) if len(parts) == 5 else None


def _records(collector: Collector) -> dict[str, Volume]:
    return {volume.id: volume for volume in map(volume_from, collector.all_volumes())}


def list_entries(collector: Collector, backend: str) -> dict[str, JsonObject]:
    """Read all of a backend's manageable volumes, by image name.

    This list has no link to its next page, and the server sets the size of a page, so a shorter one ends it.
    """
    query = {"cluster" if collector.snapshot.is_cluster(backend) else "host": backend}
    if collector.snapshot.is_run_by_moorage:
        query["limit"] = _PAGE_SIZE

    path = "/manageable_volumes/detail"
    entries: dict[str, JsonObject] = {}
    page_size = 0

    while page := _read_page(collector, path, query):
        if page[-1]["reference"]["source-name"] in entries:
            raise RemoteError(f"GET {path}", "Cinder returned the same page twice")

        entries |= {entry["reference"]["source-name"]: entry for entry in page}
        if len(page) < min(page_size, int(query.get("limit", page_size))):
            break

        page_size = len(page)
        query["marker"] = json.dumps(page[-1]["reference"])

    return entries


def _read_page(collector: Collector, path: str, query: dict[str, str]) -> list[JsonObject]:
    """Read one page. A busy service times out, which Cinder reports as 500, so `query` then gets a smaller limit."""
    try:
        return list(collector.api.get(path, query)["manageable-volumes"])
    except RemoteError as error:
        if error.status < 500 or query.get("limit") != _PAGE_SIZE:
            raise

    query["limit"] = _SMALL_PAGE_SIZE
    return _read_page(collector, path, query)


def _images(listings: Mapping[Store, Mapping[str, JsonObject]]) -> list[Image]:
    usual = _name_template(chain.from_iterable(entries.items() for entries in listings.values()), _DEFAULT_TEMPLATE)

    images = []
    for store, entries in listings.items():
        template = _name_template(entries.items(), usual)
        images += [_image(store, name, entry, template) for name, entry in entries.items()]
    return images


def _name_template(entries: Iterable[tuple[str, JsonObject]], default: str) -> str:
    """Infer `volume_name_template` from the images that the driver recognizes."""
    recognized = [(name, entry["cinder_id"]) for name, entry in entries if entry.get("cinder_id")]
    return min((name.replace(id, "%s") for name, id in recognized if id in name), key=len, default=default)


def _image(store: Store, name: str, entry: JsonObject, template: str) -> Image:
    match = _ID.search(name)
    id = match[0] if match else ""
    is_exact = bool(id) and name.removesuffix(DELETED_SUFFIX) == template.replace("%s", id)
    image = Image(store, name, int(entry["size"]), id, is_exact)

    extra = entry.get("extra_info")
    if isinstance(extra, Mapping):
        image = image._replace(format=extra.get("format", ""), bytes=int(extra["bytes"]) if "bytes" in extra else None)
    if isinstance(extra, Mapping) and "trash_id" in extra:
        return image._replace(trash_id=extra["trash_id"])
    if isinstance(extra, Mapping) and "watchers" in extra:
        return image._replace(
            watchers=int(extra["watchers"]),
            clones=int(extra["clones"]),
            snapshots=int(extra["snapshots"]),
        )

    # Ceph's driver refuses the images of its own and of deleted volumes, and those that a client has open.
    shows_watchers = store.is_ceph and not entry.get("cinder_id") and not name.endswith(DELETED_SUFFIX)
    return image._replace(watchers=int(not entry.get("safe_to_manage", True))) if shows_watchers else image
