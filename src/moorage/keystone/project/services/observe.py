"""Read a project's quotas and volume types from every service that has them."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import timedelta

from moorage.core.outcome import Waiting
from moorage.keystone.project.cloud import Cloud
from moorage.keystone.types.project import KeystoneProject, Service
from moorage.openstack.identity.catalog import Endpoint, types_with_disabled_region
from moorage.openstack.identity.errors import IdentityError

from .decide import POLL, declared_limits, removed_keys
from .quotas import APIS, read_defaults, read_quota
from .state import Quota, ServiceFault, Services, TypeAccess
from .volume_types import read_types


async def read_services(
    cloud: Cloud, resource: KeystoneProject, project: str, max_age: timedelta, capped: Mapping[Service, frozenset[str]]
) -> Services:
    """`capped` are the keys that must not exceed the cloud's default."""
    disabled = types_with_disabled_region(await cloud.catalog(max_age))
    partly_disabled = frozenset(service for service, api in APIS.items() if api.type in disabled)

    quotas: list[Quota] = []
    faults: list[ServiceFault] = []
    for service, limits in declared_limits(resource).items():
        removed = removed_keys(resource, service)
        endpoints = await _endpoints(cloud, service, max_age) if limits or removed else []
        if limits and not endpoints:
            faults.append(_absent(service))

        for endpoint in endpoints:
            try:
                quota = await read_quota(cloud, service, endpoint, project, removed)
                defaults = await read_defaults(cloud, service, endpoint) if capped.get(service) else {}
                quotas.append(
                    replace(quota, ceilings={key: defaults[key] for key in defaults if key in capped[service]})
                )
            except IdentityError as error:
                faults.append(ServiceFault(service, endpoint, unavailable(endpoint, error)))

    services = Services(tuple(quotas), tuple(faults), partly_disabled=partly_disabled)
    return await _with_types(services, cloud, resource, project, max_age)


async def _with_types(
    services: Services, cloud: Cloud, resource: KeystoneProject, project: str, max_age: timedelta
) -> Services:
    names = resource.applied.volume_types
    if not names:
        return services

    endpoints = await _endpoints(cloud, "volume", max_age)
    if not endpoints and resource.spec.volume_types:
        return replace(services, type_faults=(_absent("volume"),))

    types: list[TypeAccess] = []
    faults: list[ServiceFault] = []
    for endpoint in endpoints:
        try:
            types += await read_types(cloud, endpoint, project, names, max_age)
        except IdentityError as error:
            faults.append(ServiceFault("volume", endpoint, unavailable(endpoint, error)))

    return replace(services, types=tuple(types), type_faults=tuple(faults))


async def _endpoints(cloud: Cloud, service: Service, max_age: timedelta) -> list[Endpoint]:
    return [item for item in await cloud.endpoints(max_age) if item.type == APIS[service].type]


def _absent(service: Service) -> ServiceFault:
    why = f"Keystone's catalog has no {APIS[service].type} service"
    return ServiceFault(service, None, Waiting("ServiceNotInCatalog", why, after=POLL / 3))


def unavailable(endpoint: Endpoint, error: IdentityError) -> Waiting:
    return Waiting("ServiceUnavailable", f"{endpoint} cannot be used: {error.why}", after=POLL / 2, keep=True)
