"""The subject for DelegatableService, on the real delegation service with a stub Keystone."""

from contextlib import asynccontextmanager
from types import SimpleNamespace

from tests.crashpoints import cached_context, reconcile_until_stable
from tests.delegation.harness import running_service, spiffe_id
from tests.delegation.static_keystone import DOMAIN, ROLES, STATIC_CLOUD, StaticKeystone
from tests.fakes.keystone.strict import StubKeystone
from tests.pocketid.base_harness import install_crds
from tests.real.prepared_apiserver import prepared_apiserver

from moorage.core.meta import Key
from moorage.delegation.controller.controller import CONTROLLER
from moorage.delegation.controller.types import KIND
from moorage.kube.resources import SECRETS

from .faults import Outage, Typo, broken
from .subject import Guarantee, Subject

KEY = Key("default", "heat")
USERS = ("owner", "applicant")
NO_THROTTLE = {"token_rate_limit_burst_size": 100_000}
"""Refused SVIDs are throttled, which would hide that one is accepted again."""
SPEC = {
    "name": "heat",
    "spiffeIDs": [spiffe_id("heat"), spiffe_id("former")],
    "maxRoles": ["member", "operator"],
    "serviceGrants": True,
    "crossDomain": True,
    "credentialsSecretRef": {"name": "admin"},
    "deletionPolicy": "Delete",
}


class AdministeredKeystone(StaticKeystone):
    """Treats the stub's tokens as the administrator's, and has every domain."""

    async def validate(self, token):
        return await super().validate(token if token in USERS else STATIC_CLOUD.system_token)

    async def domain(self, domain_id):
        return DOMAIN.model_copy(update={"id": domain_id})


async def _prepare(client):
    await install_crds(client, [KIND])


@asynccontextmanager
async def delegation_site(folder):
    """Yield an API server with the Secret `admin`, and the service and Keystone that this Secret names."""
    async with (
        prepared_apiserver(folder, _prepare) as client,
        StubKeystone() as keystone,
        running_service(STATIC_CLOUD, folder / "service", facts=AdministeredKeystone(), oauth2=NO_THROTTLE) as service,
    ):
        keystone.federated.roles = {name: {"id": name, "name": name, "domain_id": None} for name in ROLES}
        login = {"authURL": keystone.url, "username": "admin", "password": keystone.password}
        metadata = {"name": "admin", "namespace": KEY.namespace}
        await client.create(SECRETS, {"metadata": metadata, "stringData": {"endpoint": service.public, **login}})
        yield SimpleNamespace(client=client, keystone=keystone, service=service)


class Service(Subject):
    kind = KIND
    faults = (
        *broken("credentialsSecretRef.name", delays=True),
        Typo("maxRoles.0", delays={"operator"}),
        Outage("password_changed", delays=True),
    )
    exempt = {Guarantee.DATA: "this subject asks for its grants to be deleted; Retain never deletes the client"}
    edits = {"spiffeIDs.1": None, "maxRoles.1": None, "crossDomain": False}
    removed = {spiffe_id("former"), "operator", "other domains"}

    @classmethod
    @asynccontextmanager
    async def open(cls, folder):
        async with delegation_site(folder) as site:
            await site.client.create(KIND.resource, {"metadata": KEY._asdict(), "spec": SPEC})
            yield cls(site, KEY)

    async def settle(self):
        async with cached_context(self.client, [CONTROLLER]) as ctx:
            await reconcile_until_stable(CONTROLLER, ctx, KEY)

    @asynccontextmanager
    async def password_changed(self):
        password = self.harness.keystone.password
        self.harness.keystone.password = "another"
        yield
        self.harness.keystone.password = password

    async def served(self):
        return await self.harness.service.ctx.clients.all()

    async def access(self):
        found = set()

        for client in await self.served():
            found |= set(client.spiffe_ids)
            found |= set(client.policy.max_role_ids or ROLES)
            if client.policy.cross_domain:
                found.add("other domains")

        return found


SUBJECTS = (Service,)
