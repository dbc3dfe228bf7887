"""Call the OS-TRUST routes as Aodh does."""

from contextlib import asynccontextmanager

from tests.delegation.harness import running_service, spiffe_id

AODH = spiffe_id("aodh")


class Trusts:
    """The OS-TRUST routes of the service type `alarming`, which stands for the client `name` and the user `trustee_id`."""

    def __init__(self, service, name, trustee_id):
        self.service, self.svid, self.trustee_id = service, spiffe_id(name), trustee_id

    def request(self, method, path, *, prefix="/services/alarming", **options):
        return self.service.request(method, f"{prefix}/v3{path}", **options)

    def create(self, user, *roles, token=None, prefix="/services/alarming", path="/OS-TRUST/trusts", **fields):
        trust = {"trustor_user_id": user.id, "trustee_user_id": self.trustee_id, "project_id": user.project_id}
        trust |= {"impersonation": True, "roles": [{"name": role} for role in roles or ("member",)], **fields}
        return self.request("POST", path, prefix=prefix, json={"trust": trust}, token=token or user.token)

    async def trust_id(self, user, *roles, **fields):
        return (await self.create(user, *roles, **fields))["trust"]["id"]

    def log_in(self, trust_id, *, password="unused", identity=None, scope=None, **options):
        identity = identity or {"password": {"user": {"id": self.trustee_id, "password": password}}}
        scope = {"OS-TRUST:trust": {"id": trust_id}, **(scope or {})}
        body = {"auth": {"identity": {"methods": list(identity), **identity}, "scope": scope}}
        return self.request("POST", "/auth/tokens", json=body, **{"svid": self.svid} | options)

    async def token(self, trust_id, **options):
        response = await self.log_in(trust_id, **options)
        assert response.status == 201, response.body
        return response.headers["X-Subject-Token"]

    def delete(self, trust_id, **options):
        return self.request("DELETE", f"/OS-TRUST/trusts/{trust_id}", **options)


def as_grant(trust_id):
    """Return enough of a grant for the `/v4` shortcuts."""
    _, grant_id, domain_id = trust_id.split(".")
    return {"id": grant_id, "domain_id": domain_id}


def as_trust_id(grant):
    return f"sg.{grant['id']}.{grant['domain_id']}"


@asynccontextmanager
async def running_with_trusts(cloud, directory, trustee_id, name="aodh", **options):
    """Register a client, and restart the service with `alarming` opted in for it."""
    async with running_service(cloud, directory, **options) as first:
        client_id = (await first.register(name))["oauth2_client"]["client_id"]
    opt_in = {"services": f"alarming:{client_id}:{trustee_id}"}
    async with running_service(cloud, directory, os_trust=opt_in, **options) as service:
        service.client_ids[name] = client_id
        yield Trusts(service, name, trustee_id)
