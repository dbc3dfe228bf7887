"""Find the public types through which any project can use a backend that is meant for a few."""

from collections.abc import Iterator

from moorage.cinder.scripts.patches.type_guards import REMOVED, names_backend
from moorage.core.listing import join_limited
from moorage.openstack.audit.findings import Finding, Repair

from . import findings
from .placement import MISMATCHES, Request, fit_on
from .snapshot import Pool, Snapshot, VolumeType
from .volume import backend_of


def public_types(snapshot: Snapshot) -> Iterator[Finding]:
    types = [item for item in snapshot.types or () if REMOVED not in item.extra_specs]
    private_pools = [pool for pool in snapshot.pools or () if _is_private(pool, types)]

    for volume_type in types:
        reached = [pool for pool in private_pools if fit_on(snapshot, Request(volume_type), pool) not in MISMATCHES]
        if volume_type.is_public and reached:
            backends = join_limited(sorted({backend_of(pool.name) for pool in reached}), 3)
            message = f"it is public, and can place volumes on {backends}, whose other types are private"
            advice = (
                "Make the type private, or set its volume_backend_name to another backend. If Moorage runs the backend,"
                " declaring its private types in spec.volumeTypes also keeps out the types that do not name it"
            )
            yield findings.PRIVATE_BACKEND_OPEN.found(f"type {volume_type.name}", message, Repair(advice))


def _is_private(pool: Pool, types: list[VolumeType]) -> bool:
    """Whether the backend declares only private types, or else whether only private types name it."""
    naming = [item for item in types if names_backend(item.extra_specs, pool.backend_name)]
    return pool.is_reserved or (bool(naming) and not any(item.is_public for item in naming))
