"""Let a command read a cloud with the project controller's own readers, and the credentials of clouds.yaml."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace

from openstack.config.cloud_region import CloudRegion

from moorage.app.plan.overlay import Overlay
from moorage.app.plan.store import Store
from moorage.app.plan.transport import Reader
from moorage.core.secret import SecretText
from moorage.core.timestamps import utc_now
from moorage.http.sessions import Sessions
from moorage.keystone.project.cloud import SHARED_FOR, Cloud, Reads
from moorage.keystone.project.controller import CONTROLLER
from moorage.keystone.project.services.quotas import APIS
from moorage.keystone.types.external import KIND as EXTERNAL
from moorage.keystone.types.project import Service
from moorage.openstack.identity.catalog import Endpoint
from moorage.openstack.identity.client import Identity, Login, Tokens
from moorage.runtime.context import ReconcileContext


@asynccontextmanager
async def read_only_cloud(reader: Reader, *, allows_cleartext: bool = False) -> AsyncIterator[Cloud]:
    overlay = Overlay(reader)  # it sends no write
    now = utc_now()
    identity = Identity(overlay, Login(reader.url, "", SecretText("")), Tokens(lambda: now))

    spec = {
        "authURL": reader.url,
        "allowCleartext": allows_cleartext or reader.url.startswith("http://"),
        "adminCredential": {"passwordSecretRef": {"name": "unused"}},
    }
    keystone = EXTERNAL.parse({"metadata": {"name": "cloud"}, "spec": spec})

    store = Store((CONTROLLER,), ())
    async with Sessions(guarded=overlay) as http:
        ctx = ReconcileContext(store.client, store.cache, http, clock=lambda: now, is_command=True)
        yield Cloud(ctx, identity, Reads(), "", keystone)


async def endpoints_of(service: Service, cloud: Cloud, region: CloudRegion) -> list[Endpoint]:
    """Return the service's endpoint in each region. The only one may be overridden in clouds.yaml."""
    type_ = APIS[service].type
    endpoints = [item for item in await cloud.endpoints(SHARED_FOR) if item.type == type_]
    if len(endpoints) == 1 and (override := region.get_endpoint(type_)):
        return [replace(endpoints[0], url=override.rstrip("/"))]
    return endpoints
