"""Compare the volumes in Cinder's database with the images in Ceph, which the volume services list.

Other drivers list nothing, or round sizes in their own ways, so a difference there would prove nothing.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from typing import Final, NamedTuple

from moorage.core.remote_errors import RemoteError
from moorage.openstack.audit.findings import Gap

from .collect import Collector, volume_from
from .findings import Finding
from .placement import absence
from .snapshot import SETTLED_STATES, Pool, Snapshot, backend_of

_IMAGE_NAME: Final = re.compile(r"[^.]*?(?P<id>[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})[^.]*(?P<deleted>\.deleted)?")
"""`volume_name_template` sets the text around the ID."""
_KEEPS_IMAGE: Final = (*SETTLED_STATES, "reserved", "error_extending")


class Record(NamedTuple):
    """What the database says about one image."""

    volume_id: str
    backend: str
    size: int
    is_idle: bool = True
    is_encrypted: bool = False
    source_id: str | None = None


Records = Mapping[str, Record]
"""By the ID in the image's name, which differs from the volume's after some moves."""


def compare_storage(collector: Collector) -> list[Finding]:
    snapshot = collector.snapshot
    groups = _comparable_backends(snapshot)
    if not groups:
        return []

    findings: list[Finding] = []
    with collector.reading("storage"):
        before = _records(collector)

        listings = []
        for backends in groups:
            with collector.reading(f"storage of {backends[0]}"):
                listings.append((backends, _images(collector, backends[0])))

        records = merged(before, _records(collector))
        for backends, images in listings:
            findings += differences(backends, images, records)

    return findings


def merged(before: Records, after: Records) -> Records:
    """Users keep working while the images are listed, so a volume that has changed meanwhile counts as busy."""
    return {
        id: record if before.get(id) == after.get(id) else record._replace(is_idle=False)
        for id, record in {**before, **after}.items()
    }


def differences(backends: list[str], images: Mapping[str, int], records: Records) -> Iterator[Finding]:
    """Compare one Ceph pool. `images` has the sizes in GiB, rounded up, by name."""
    sources = {record.source_id for record in records.values()}
    found: set[str] = set()

    for name, size in images.items():
        match = _IMAGE_NAME.fullmatch(name)
        label = f"image {name} on {backends[0]}"

        if match and match["deleted"]:
            if match["id"] not in sources:
                message = f"its volume was deleted, and it keeps up to {size} GiB; only a clone would need it"
                yield Finding("image-of-deleted-volume", label, message, backends[0])
        elif match is None or match["id"] not in records:
            yield Finding("image-unknown", label, f"no volume in the database has these {size} GiB", backends[0])
        else:
            found.add(match["id"])
            if fault := _image_fault(records[match["id"]], size, backends):
                yield Finding(fault[0], label, fault[1], backends[0])

    for id, record in records.items():
        if record.is_idle and record.backend in backends and id not in found:
            message = f"{record.backend} has no image for it, or cannot open that"
            yield Finding("image-missing", f"volume {record.volume_id}", message, record.backend)


def _image_fault(record: Record, size: int, backends: Collection[str]) -> tuple[str, str] | None:
    if not record.is_idle:
        return None
    if record.backend not in backends:
        return "image-of-other-backend", f"the database places volume {record.volume_id} on {record.backend}"

    sizes = f"it has {size} GiB, and the database gives volume {record.volume_id} {record.size} GiB"
    header = 1 if record.is_encrypted else 0
    if size > record.size + header:
        return "image-larger", sizes
    if size < record.size:
        return "image-smaller", sizes
    return None


def _comparable_backends(snapshot: Snapshot) -> list[list[str]]:
    """Group the backends by Ceph pool, and record a gap for each of the others."""
    for backend in snapshot.backends_without_pools():
        if snapshot.usage_of(backend).volumes:
            snapshot.gaps.append(Gap("failed", f"storage of {backend}", absence(snapshot.services_of(backend))[1]))

    groups = defaultdict(list)
    for pool in snapshot.pools or ():
        if pool.capabilities.get("storage_protocol") == "ceph":
            groups[_location(pool)].append(backend_of(pool.name))
        else:
            snapshot.gaps.append(Gap("unsupported", f"storage of {pool.name}", "only Ceph RBD can be compared"))
    return [sorted(backends) for backends in groups.values()]


def _location(pool: Pool) -> tuple[str, ...]:
    """The FSID and the pool, from CLUSTER:FILE:FSID:USER:POOL."""
    parts = str(pool.capabilities.get("location_info")).split(":")
    return (parts[2], parts[4]) if len(parts) == 5 else (pool.name,)


def _records(collector: Collector) -> Records:
    records = {}
    for item in collector.all_volumes():
        volume = volume_from(item)
        is_idle = volume.status in _KEEPS_IMAGE and not volume.is_moving
        record = Record(
            volume.id, backend_of(volume.pool), volume.size, is_idle, item["encrypted"], item["source_volid"]
        )
        records[item["os-vol-mig-status-attr:name_id"] or volume.id] = record
    return records


def _images(collector: Collector, backend: str) -> dict[str, int]:
    """This list has no link to its next page, and the server sets the size of a page, so only an empty one ends it."""
    is_cluster = any(service.cluster == backend for service in collector.snapshot.services_of(backend))
    query = {"cluster" if is_cluster else "host": backend}
    path = "/manageable_volumes/detail"
    images: dict[str, int] = {}

    while page := collector.api.get(path, query)["manageable-volumes"]:
        if page[-1]["reference"]["source-name"] in images:
            raise RemoteError(f"GET {path}", "Cinder returned the same page twice")

        images |= {item["reference"]["source-name"]: int(item["size"]) for item in page}
        query["marker"] = json.dumps(page[-1]["reference"])

    return images
