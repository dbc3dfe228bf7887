"""Read a project's quotas and volume types from every service that has them."""

from dataclasses import replace
from datetime import timedelta

from moorage.core.outcome import Waiting
from moorage.keystone.project.cloud import Cloud
from moorage.keystone.types.project import KeystoneProject, Service
from moorage.openstack.catalog import Endpoint
from moorage.openstack.identity.errors import IdentityError

from .decide import POLL, declared_limits, removed_keys
from .quotas import APIS, read_quota
from .state import Quota, Services
from .volume_types import read_types


async def read_services(cloud: Cloud, resource: KeystoneProject, project: str, max_age: timedelta) -> Services:
    catalog = await cloud.endpoints(max_age)

    quotas: list[Quota] = []
    faults: dict[Service, Waiting] = {}
    for service, limits in declared_limits(resource).items():
        removed = removed_keys(resource, service)
        endpoints = [item for item in catalog if item.type == APIS[service].type] if limits or removed else []
        if limits and not endpoints:
            faults[service] = _absent(service)

        for endpoint in endpoints:
            try:
                quotas.append(await read_quota(cloud, service, endpoint, project, removed))
            except IdentityError as error:
                faults[service] = unavailable(endpoint, error)

    services = Services(tuple(quotas), faults)
    return await _with_types(services, cloud, resource, project, max_age)


async def _with_types(
    services: Services, cloud: Cloud, resource: KeystoneProject, project: str, max_age: timedelta
) -> Services:
    names = resource.applied.volume_types
    if not names:
        return services

    endpoints = [item for item in await cloud.endpoints(max_age) if item.type == APIS["volume"].type]
    if not endpoints and resource.spec.volume_types:
        return replace(services, type_fault=_absent("volume"))

    for endpoint in endpoints:
        try:
            services = replace(
                services, types=(*services.types, *await read_types(cloud, endpoint, project, names, max_age))
            )
        except IdentityError as error:
            return replace(services, type_fault=unavailable(endpoint, error))
    return services


def _absent(service: Service) -> Waiting:
    return Waiting("ServiceNotInCatalog", f"Keystone's catalog has no {APIS[service].type} service", after=POLL / 3)


def unavailable(endpoint: Endpoint, error: IdentityError) -> Waiting:
    return Waiting("ServiceUnavailable", f"{endpoint} cannot be used: {error.why}", after=POLL / 2, keep=True)
