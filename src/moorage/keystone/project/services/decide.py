"""Rules for QuotasReady and VolumeTypesReady. Each setting is applied without waiting for the others."""

from collections.abc import Iterator
from typing import Final

from moorage.core.listing import join_limited
from moorage.core.outcome import Waiting
from moorage.keystone.types.project import KeystoneProject, Quotas, Service

from .classes import ABOVE_CLASS
from .state import Quota, Services, SetQuota, SetTypeAccess, size_of

POLL: Final = 30.0
"""Seconds between checks of something that is missing or failing."""


def declared_limits(resource: KeystoneProject) -> dict[Service, dict[str, int]]:
    return (resource.spec.quotas or Quotas()).by_service


def declared_keys(resource: KeystoneProject) -> set[str]:
    return {f"{service}.{key}" for service, limits in declared_limits(resource).items() for key in limits}


def removed_keys(resource: KeystoneProject, service: Service) -> list[str]:
    removed = set(resource.applied.quotas or ()) - declared_keys(resource)
    return sorted(name.removeprefix(f"{service}.") for name in removed if name.startswith(f"{service}."))


def _kept(quota: Quota) -> dict[str, int]:
    """Return the limits that stay although their lines are gone, because the default would lift them."""
    limits = {key: limit for key, limit in quota.limits.items() if key in quota.defaults}
    return {key: limit for key, limit in limits.items() if size_of(limit) < size_of(quota.defaults[key])}


def _targets(resource: KeystoneProject, quota: Quota) -> dict[str, int]:
    """Return the desired limit of each key that the service knows."""
    desired = {**quota.defaults, **_kept(quota), **declared_limits(resource)[quota.service]}
    desired |= {key: min(desired[key], ceiling, key=size_of) for key, ceiling in quota.ceilings.items()}
    return {key: limit for key, limit in desired.items() if key in quota.limits}


def reductions(resource: KeystoneProject, own: KeystoneProject, services: Services) -> Iterator[str]:
    """Describe what a class takes away, beyond what the project's `own` lines would."""
    for quota in services.quotas:
        written = declared_limits(own)[quota.service]
        for key, limit in sorted(_targets(resource, quota).items()):
            is_of_class = key in declared_limits(resource)[quota.service] and written.get(key) != limit
            if is_of_class and size_of(limit) < size_of(quota.limits[key]):
                yield f"lower {key} from {quota.limits[key]} to {limit}"

    kept = resource.spec.volume_types or ()
    lost = {item.name for item in services.types if item.has_access and not item.is_public and item.name not in kept}
    yield from (f"take away the volume type {name!r}" for name in sorted(lost))


def _nearest_possible(quota: Quota, key: str, limit: int) -> int:
    """Cinder refuses a limit below the current use. Any limit up to that use also lets nothing be added."""
    used = quota.used.get(key, 0)
    return limit if size_of(limit) >= used else min(quota.limits[key], used, key=size_of)


def quota_step(resource: KeystoneProject, services: Services) -> SetQuota | Waiting | None:
    failed = {fault.endpoint for fault in services.quota_faults}

    for quota in services.quotas:
        possible = {key: _nearest_possible(quota, key, limit) for key, limit in _targets(resource, quota).items()}
        changes = {key: limit for key, limit in sorted(possible.items()) if quota.limits[key] != limit}
        if changes and quota.endpoint not in failed:
            return SetQuota(quota, changes)

    faults = (fault.obstacle for fault in services.quota_faults)
    lines = (*_unknown_keys(resource, services), *_above_default(resource, services))
    return joined((*faults, *lines, *_below_use(resource, services), *_lost_lines(services)))


def _above_default(resource: KeystoneProject, services: Services) -> Iterator[Waiting]:
    for quota in services.quotas:
        for key, ceiling in sorted(quota.ceilings.items()):
            if size_of(limit := declared_limits(resource)[quota.service][key]) > size_of(ceiling):
                why = (
                    f"spec.quotas.{quota.service}[{key}]: {limit} is above the default of {ceiling}, and the project's"
                    " class has no such limit. Lower it, or ask the cloud's owner for another class"
                )
                yield Waiting(ABOVE_CLASS, why, after=POLL * 10)


def _unknown_keys(resource: KeystoneProject, services: Services) -> Iterator[Waiting]:
    for service, limits in declared_limits(resource).items():
        known = {key for quota in services.quotas if quota.service == service for key in quota.limits}
        if known and (unknown := sorted(limits.keys() - known)):
            why = f"the {service} service has no quota {', '.join(unknown)}. It has {join_limited(sorted(known), 40)}"
            yield Waiting("QuotaKeyUnknown", why, after=POLL)


def _below_use(resource: KeystoneProject, services: Services) -> Iterator[Waiting]:
    for quota in services.quotas:
        for key, limit in sorted(_targets(resource, quota).items()):
            if _nearest_possible(quota, key, limit) != limit:
                why = (
                    f"the project uses {quota.used[key]} {key} in {quota.endpoint}, which is above the limit of"
                    f" {limit}. It can add none. Free some, or raise the limit"
                )
                yield Waiting("QuotaBelowUsage", why, after=POLL)


def _lost_lines(services: Services) -> Iterator[Waiting]:
    for quota in services.quotas:
        for key, limit in sorted(_kept(quota).items()):
            why = (
                f"{key} is no longer declared, and stays at {limit} in {quota.endpoint}, because its default is higher."
                f" In spec.quotas.{quota.service}, write `{key}: {limit}` to keep the limit, or"
                f" `{key}: {quota.defaults[key]}` to lift it"
            )
            yield Waiting("QuotaLineRemoved", why, after=POLL * 10)


def managed_keys(resource: KeystoneProject, services: Services | None) -> set[str]:
    """Return the keys to record: the declared ones, and the removed ones until every region has their defaults."""
    keys = declared_keys(resource) | set(resource.applied.quotas or ())
    if services is None:
        return keys

    unread = services.partly_disabled | {fault.service for fault in services.quota_faults}
    for service in declared_limits(resource).keys() - unread:
        quotas = [quota for quota in services.quotas if quota.service == service]
        for key in removed_keys(resource, service):
            if all(quota.limits.get(key) == quota.defaults.get(key, quota.limits.get(key)) for quota in quotas):
                keys.discard(f"{service}.{key}")
    return keys


def type_step(resource: KeystoneProject, services: Services) -> SetTypeAccess | Waiting | None:
    declared = resource.spec.volume_types or ()
    failed = {fault.endpoint for fault in services.type_faults}

    private = [item for item in services.types if not item.is_public and item.endpoint not in failed]
    unwanted = [item for item in private if item.has_access and item.name not in declared]
    wanted = [item for item in private if not item.has_access and item.name in declared and not item.is_removed]
    if changes := (*unwanted, *wanted):
        return SetTypeAccess(changes[0])

    if services.type_faults:  # a region that was not read may have the missing types
        return joined(tuple(fault.obstacle for fault in services.type_faults))

    usable = {item.name for item in services.types if not item.is_removed}
    if missing := [repr(name) for name in declared if name not in usable]:
        why = (
            f"Cinder has no volume type {join_limited(missing, 5)}. Correct the name, or declare it on a CinderBackend"
        )
        return Waiting("VolumeTypeNotFound", why, after=POLL)
    return None


def managed_types(resource: KeystoneProject, services: Services | None) -> set[str]:
    """Return the types to record: the declared ones, and the removed ones that the project may still be able to use.

    That includes a public type. Cinder hides its access list, which applies again once the type is private.
    """
    recorded = set(resource.applied.volume_types or ())
    if services is not None and not services.type_faults and "volume" not in services.partly_disabled:
        recorded &= {item.name for item in services.types if item.has_access}
    return recorded | set(resource.spec.volume_types or ())


def joined(obstacles: tuple[Waiting, ...]) -> Waiting | None:
    """Report all obstacles at once, under the reason of the first."""
    if not obstacles:
        return None

    first = obstacles[0]
    message = join_limited([item.message for item in obstacles], 4, ". Also: ")
    return Waiting(first.reason, message, after=first.after, keep=all(item.keep for item in obstacles))
