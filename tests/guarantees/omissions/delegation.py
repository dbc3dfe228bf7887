"""DelegatableService on the real delegation service, judged by requests for grants and tokens."""

from contextlib import asynccontextmanager
from datetime import timedelta

import pytest
from tests.crashpoints import cached_context, reconcile_until_stable
from tests.delegation.harness import spiffe_id
from tests.delegation.static_keystone import ROLES, SERVICE_TYPES, static_user
from tests.guarantees.delegation import KEY, USERS, delegation_site

from moorage.delegation.controller.controller import CONTROLLER
from moorage.delegation.controller.types import KIND
from moorage.delegation.models import utcnow
from moorage.kube.errors import Invalid

from .example import Example

OWNER, APPLICANT = map(static_user, USERS)
WORKLOADS = ("heat", "heat-standby", "stranger")
UNMANAGED = "an unmanaged client redeems"


class LimitedService(Example):
    kind = KIND
    marks = (pytest.mark.slow,)
    spec = {
        "credentialsSecretRef": {"name": "admin"},
        "name": "heat",
        "domainID": "services",
        "spiffeIDs": [spiffe_id("heat"), spiffe_id("heat-standby")],
        "serviceGrants": True,
        "onBehalfOf": True,
        "crossDomain": True,
        "serviceTypes": ["image"],
        "maxRoles": ["member", "reader"],
        "maxGrantLifetimeSeconds": 86400,
        "maxOperationLifetimeSeconds": 3600,
        "maxGrantsPerProject": 1,
    }
    outlives_deletion = frozenset({UNMANAGED})

    def __init__(self, site):
        self.kube = site.client
        self.service = site.service

    @classmethod
    @asynccontextmanager
    async def open(cls, folder):
        async with delegation_site(folder) as site:
            example = cls(site)
            await example.create_grants()
            await example.restore()
            yield example

    async def create_grants(self):
        """Grant every role while the client may hold them all, so that only its later limits narrow the tokens."""
        service = self.service
        service.ctx.keystone.live = set(ROLES)

        assert await self.apply(LimitedService.spec | {"maxRoles": list(ROLES)})
        service.client_ids["heat"] = (await self.kube.get(KIND.resource, KEY))["status"]["clientID"]
        self.grant = await service.grant(OWNER)

        await service.register("unmanaged")
        self.unmanaged_grant = await service.grant(OWNER, "unmanaged")

    async def apply(self, spec):
        manifest = {"apiVersion": KIND.resource.api_version, "kind": KIND.kind, "metadata": KEY._asdict(), "spec": spec}
        try:
            await self.kube.apply(KIND.resource, manifest)
        except Invalid:
            return False

        await self.settle()
        return True

    async def delete(self):
        await self.kube.delete(KIND.resource, KEY)
        await self.settle()

    async def settle(self):
        async with cached_context(self.kube, [CONTROLLER]) as ctx:
            await reconcile_until_stable(CONTROLLER, ctx, KEY)

    async def access(self):
        return {name for probe in (self.tokens, self.new_grants, self.introspections) async for name in probe()}

    async def tokens(self):
        for workload in WORKLOADS:
            svid = spiffe_id(workload)
            redeemed = await self.service.redeem(self.grant, svid=svid)
            exchanged = await self.service.exchange(OWNER.token, svid=svid)

            for action, response in (("redeems", redeemed), ("exchanges", exchanged)):
                for role in response.body.get("scope", "").split():
                    yield f"{workload} {action} {role}"

    async def new_grants(self):
        next_year = (utcnow() + timedelta(days=365)).isoformat()
        requests = {role: (APPLICANT, {"roles": [{"name": role}]}) for role in ROLES}
        requests["a year"] = APPLICANT, {"expires_at": next_year}
        requests["a second grant"] = OWNER, {}

        for name, (user, fields) in requests.items():
            response = await self.service.create_grant(user, **fields)
            if response.status == 201:
                await self.service.delete(response["service_grant"], token=user.token)
                yield f"is granted {name}"

    async def introspections(self):
        for audience in SERVICE_TYPES:
            issued = await self.service.redeem(self.unmanaged_grant, svid=spiffe_id("unmanaged"), audience=audience)
            if issued.token:
                yield UNMANAGED

            if (await self.service.introspect(issued.token)).body.get("active"):
                yield f"introspects {audience}"

    async def data(self):
        grants = (await self.service.request("GET", "/v4/service-grants", token=OWNER.token))["service_grants"]
        return {grant["id"]: (grant["enabled"], grant["grantee"], grant["role_ids"]) for grant in grants}


class SuspendedService(LimitedService):
    spec = LimitedService.spec | {"enabled": False}


EXAMPLES = (LimitedService, SuspendedService)
UNJUDGED = {
    KIND.kind: {
        "It is immutable, so omitting a value other than the default is refused": "authMethod",
        "It is only shown to users": "displayName",
        "They delay requests, and decide about none": "tokenRateLimit.burst tokenRateLimit.perMinute",
        "The examples omit it, so that their deletion judges the default": "deletionPolicy",
    }
}
