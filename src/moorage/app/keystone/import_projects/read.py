"""Read a cloud's ordinary projects, with the controller's own readers and the credentials of clouds.yaml."""

from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

from openstack.config.cloud_region import CloudRegion

from moorage.app.keystone.read_only_cloud import endpoints_of, read_only_cloud
from moorage.app.state.cloud import Cloud as Reader
from moorage.app.state.record import read_records
from moorage.core.errors import InputError
from moorage.keystone.backend_settings.federation.sidecar import provider_name
from moorage.keystone.backend_settings.markers import owner_of
from moorage.keystone.importing.projects import (
    Draft,
    add_place,
    add_quotas,
    add_roles,
    add_volume_types,
    common_defaults,
    why_not_ordinary,
)
from moorage.keystone.project.cloud import Cloud
from moorage.keystone.project.lookup import protected_projects
from moorage.keystone.project.membership.holders import Holders
from moorage.keystone.project.services.quotas import APIS
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.openstack.identity.client import Domain, Identity, IdentityError
from moorage.openstack.identity.names import folded

from .folder import Folder


@dataclass
class Found:
    """`skipped` has a line for each project that gets no file, and `unread` has one for each service that failed.

    `operated` names the backends that an operator has applied.
    """

    drafts: list[Draft] = field(default_factory=list)
    skipped: list[str] = field(default_factory=list)
    unread: list[str] = field(default_factory=list)
    operated: set[str] = field(default_factory=set)
    defaults: dict[str, dict[str, int]] = field(default_factory=dict)


async def read_projects(
    region: CloudRegion, folder: Folder, domain_names: Sequence[str], always: Collection[str] = ()
) -> Found:
    """Raises IdentityError if Keystone fails. The failure of another service is only recorded.

    `always` are the quota keys to declare even where they equal the default.
    """
    reader = Reader(region)
    async with read_only_cloud(reader, allows_cleartext=folder.allows_cleartext) as cloud:
        found = await _from_keystone(cloud, reader, folder, domain_names)
        await _add_services(cloud, region, found, always)
    return found


async def _from_keystone(cloud: Cloud, reader: Reader, folder: Folder, domain_names: Sequence[str]) -> Found:
    identity = cloud.identity
    domains = {item["id"]: item["name"] for item in await identity.pages("/domains", "domains", {})}
    if unknown := set(domain_names) - set(domains.values()):
        raise InputError("--domain", f"Keystone has no domain {min(unknown)!r}", "See `openstack domain list`")

    projects = {project.id: project for project in await identity.projects.search()}
    drafts = [Draft(project, domains[project.domain_id]) for project in projects.values()]
    found = await _select(
        identity, folder, [item for item in drafts if item.domain in domain_names or not domain_names]
    )

    backends = defaultdict(list)
    for backend in folder.backends:
        if domain := await identity.domain_named(backend.spec.domain.name):
            backends[domain.id].append(backend)
            if await _is_operated(backend, domain, identity, reader):
                found.operated.add(backend.metadata.name)

    for draft in found.drafts:
        add_place(draft, projects)

    label = f"{folder.kind} {folder.keystone.name}"
    await add_roles(Holders(cloud, folder.keystone), found.drafts, backends, folder.allowed_roles, label)
    return found


async def _is_operated(backend: KeystoneIdentityBackend, domain: Domain, identity: Identity, reader: Reader) -> bool:
    """Whether the backend's Keystone is an operator's, or its objects have an owner that no state file knows."""
    if not backend.spec.keystone_ref.is_external:
        return True

    owner = owner_of(domain)
    if owner is None and backend.spec.ldap is None:
        owner = owner_of(await identity.federation.provider(provider_name(backend)))
    return owner is not None and all(domain.name.lower() not in item.domains for item in read_records(reader.api))


async def _select(identity: Identity, folder: Folder, drafts: list[Draft]) -> Found:
    protected = await protected_projects(identity)
    declared = {(folded(item.spec.domain_name), folded(item.project_name)): item for item in folder.projects}

    found = Found()
    for draft in sorted(drafts, key=str):
        other = declared.get((folded(draft.domain), folded(draft.project.name)))
        why = (
            f"KeystoneProject {other.metadata.name} declares this name" if other else why_not_ordinary(draft, protected)
        )
        if why:
            found.skipped.append(f"skipped {draft}: {why}")
        else:
            found.drafts.append(draft)
    return found


async def _add_services(cloud: Cloud, region: CloudRegion, found: Found, always: Collection[str]) -> None:
    for service, api in APIS.items():
        endpoints = await endpoints_of(service, cloud, region)
        try:
            if always and endpoints:
                found.defaults[service] = await common_defaults(cloud, service, endpoints, always)
            for draft in found.drafts:
                await add_quotas(cloud, draft, service, endpoints, always)
                if service == "volume":
                    await add_volume_types(cloud, draft, endpoints)
        except IdentityError as error:
            found.unread.append(
                f"the {api.type} service cannot be read, so the files may lack its settings: {error.why}"
            )
