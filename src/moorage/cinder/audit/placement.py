"""Decide, pool by pool, whether Cinder's default scheduler filters would place a volume."""

from collections.abc import Iterable, Iterator, Sequence
from enum import StrEnum
from typing import Final, NamedTuple

from moorage.cinder.scripts.patches.type_guards import REMOVED, STOCK_DEFAULT, names_backend
from moorage.core.listing import join_limited
from moorage.openstack.audit.findings import Gap

from . import findings
from .capacity import capacity_of, has_unknown_reserve
from .extra_specs import BACKEND_NAME_KEYS, matches, mismatch
from .snapshot import Pool, Service, Snapshot, VolumeType
from .volume import backend_of


class Fit(StrEnum):
    FITS = "fits"
    BACKEND_NAME = "backend-name"
    EXTRA_SPEC = "extra-spec"
    ZONE = "zone"
    CLOSED = "closed"
    TOO_LARGE = "too-large"
    OVERSUBSCRIBED = findings.POOL_OVERSUBSCRIBED.id
    FULL = findings.POOL_FULL.id
    UNREACHABLE = findings.STORAGE_UNREACHABLE.id
    DISABLED = findings.SERVICE_DISABLED.id
    FROZEN = findings.SERVICE_FROZEN.id
    DOWN = findings.SERVICE_DOWN.id
    NO_BACKEND = "no-backend"


MISMATCHES: Final = (Fit.BACKEND_NAME, Fit.EXTRA_SPEC, Fit.ZONE, Fit.CLOSED)
LACKS_ROOM: Final = (Fit.TOO_LARGE, Fit.OVERSUBSCRIBED, Fit.FULL)
UNAVAILABLE: Final = (Fit.UNREACHABLE, Fit.DISABLED, Fit.FROZEN, Fit.DOWN, Fit.NO_BACKEND)


class Request(NamedTuple):
    type: VolumeType
    size: int = 1
    zone: str = ""


class Placement(NamedTuple):
    pool: str
    """A backend's name if the scheduler lists none of its pools."""
    fit: Fit
    reason: str


def place(snapshot: Snapshot, request: Request) -> list[Placement]:
    listed = [next(_on_pool(snapshot, request, pool)) for pool in snapshot.pools or ()]
    unlisted = [_on_unlisted(snapshot, request, backend) for backend in snapshot.backends_without_pools()]
    return sorted([*listed, *unlisted])


def fit_on(snapshot: Snapshot, request: Request, pool: Pool) -> Fit:
    return next(_on_pool(snapshot, request, pool)).fit


def causes(placements: Sequence[Placement]) -> dict[Fit, str]:
    """Explain why no pool fits, from the pools that came closest. The result is empty if one fits."""
    found = {placement.fit for placement in placements}
    if Fit.FITS in found:
        return {}
    if not found:
        return {Fit.NO_BACKEND: "Cinder has no volume service"}

    closest = found.intersection(LACKS_ROOM) or found & {Fit.CLOSED} or found & {Fit.ZONE} or found & {Fit.EXTRA_SPEC}
    # The capabilities of an unavailable backend are unknown, so it might have taken the volume.
    relevant = closest | found.intersection(UNAVAILABLE) or found
    return {
        fit: join_limited([f"{item.pool}: {item.reason}" for item in placements if item.fit is fit], 3, "; ")
        for fit in sorted(relevant)
    }


def unevaluated_filters(pools: Iterable[Pool]) -> Iterator[Gap]:
    reason = "the API does not show the scheduler's filters, so the default ones are assumed"
    yield Gap("outside-api", "cinder.conf", reason)

    for pool in pools:
        if function := pool.capabilities.get("filter_function"):
            reason = f'"{function}" was not evaluated; with DriverFilter, it can refuse a volume'
            yield Gap("outside-api", f"filter_function of {pool.name}", reason)


def room_for(snapshot: Snapshot, pool: Pool, size: int, *, is_thin: bool = True) -> Placement:
    if pool.capabilities.get("backend_state") == "down":
        return Placement(pool.name, Fit.UNREACHABLE, "the driver reports that its storage is down")

    capacity = capacity_of(snapshot, pool, is_thin=is_thin)
    if capacity is None and has_unknown_reserve(pool):
        return Placement(pool.name, Fit.FULL, "the scheduler skips a pool with reserved_percentage and no known size")
    if capacity is None:
        return Placement(pool.name, Fit.FITS, "the driver does not report its capacity")
    if capacity.total <= 0 and "storage_protocol" in pool.capabilities and not pool.is_ceph:  # Ceph rounds a tiny quota
        return Placement(pool.name, Fit.UNREACHABLE, "the driver reports a size of 0, so it may not reach its storage")
    if capacity.is_full:
        return Placement(pool.name, Fit.FULL, f"the storage is full, at {capacity.total:.0f} GiB")
    if size <= capacity.room:
        return Placement(pool.name, Fit.FITS, f"there is room for {capacity.room} GiB")

    if size > capacity.limit >= 1:
        return Placement(pool.name, Fit.TOO_LARGE, f"{size} GiB would not fit even if the pool were empty: {capacity}")

    fit = Fit.FULL if capacity.ratio is None else Fit.OVERSUBSCRIBED
    return Placement(pool.name, fit, f"there is room for {capacity.room} GiB: {capacity}")


def absence(services: Sequence[Service]) -> tuple[Fit, str]:
    """Explain why the scheduler lists no pool of the backend that these services run."""
    running = [service for service in services if service.is_up]
    if not running:
        return Fit.DOWN, "the service is down"
    if any(service.is_schedulable for service in running):
        return Fit.UNREACHABLE, "the service is up, but has reported no pool to the scheduler"
    if running[0].is_frozen:
        return Fit.FROZEN, "the service is frozen, so it creates and deletes no volumes"

    reason = running[0].disabled_reason
    return Fit.DISABLED, f'the service is disabled ("{reason}")' if reason else "the service is disabled"


def _on_pool(snapshot: Snapshot, request: Request, pool: Pool) -> Iterator[Placement]:
    """Yield each obstacle, starting with those that show that the type is meant for another pool."""
    specs = request.type.extra_specs
    for key in sorted(specs, key=lambda key: (key not in BACKEND_NAME_KEYS, key)):
        if reason := mismatch(key, specs[key], pool.capabilities):
            yield Placement(pool.name, Fit.BACKEND_NAME if key in BACKEND_NAME_KEYS else Fit.EXTRA_SPEC, reason)

    if reason := _zone_mismatch(request, snapshot.services_of(backend_of(pool.name))):
        yield Placement(pool.name, Fit.ZONE, reason)

    if REMOVED in specs and pool.is_run_by_moorage:
        yield Placement(pool.name, Fit.CLOSED, "the type was removed from spec.volumeTypes")
    if pool.is_reserved and (request.type.name == STOCK_DEFAULT or not names_backend(specs, pool.backend_name)):
        yield Placement(pool.name, Fit.CLOSED, "the backend has only private types, and takes no other")

    yield room_for(snapshot, pool, request.size, is_thin=specs.get("provisioning:type") != "thick")


def _on_unlisted(snapshot: Snapshot, request: Request, backend: str) -> Placement:
    services = snapshot.services_of(backend)
    fit, state = absence(services)

    # A stopped service cannot give its name. Its volumes, or else the name of its section, are the best evidence.
    name = next((service.backend_name for service in services if service.backend_name), None)
    has_served_type = name is None and request.type.id in snapshot.usage_of(backend).type_ids
    for key in BACKEND_NAME_KEYS:
        needed = request.type.extra_specs.get(key)
        if needed is None or has_served_type or matches(name or backend.partition("@")[2], needed):
            continue

        actual = f'has "{name}"' if name else f"cannot be asked for its name, because {state}"
        return Placement(backend, Fit.BACKEND_NAME, f'the type needs {key} "{needed}", and the backend {actual}')

    if reason := _zone_mismatch(request, services):
        return Placement(backend, Fit.ZONE, reason)
    return Placement(backend, fit, state)


def _zone_mismatch(request: Request, services: Sequence[Service]) -> str:
    zones = {service.zone for service in services if service.zone}
    if not zones:
        return ""

    actual = f"the backend is in the availability zone {', '.join(sorted(zones))}"
    if request.zone and request.zone not in zones:
        return f"{actual}, not in {request.zone}"

    allowed = request.type.extra_specs.get("RESKEY:availability_zones")
    if allowed is not None and zones.isdisjoint(map(str.strip, allowed.split(","))):
        return f'{actual}, and the type has RESKEY:availability_zones "{allowed}"'
    return ""
