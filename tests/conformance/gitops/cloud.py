"""One resource of every kind, and the operator that reconciles them.

The operator and the LDAP directory are real, and so is the delegation service. Keystone and Pocket-ID are stubs. No pod
runs: a simulated node finishes every Job and rollout.
"""

import asyncio
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass

from aiohttp import web
from tests.cinder.harness import KEY, example
from tests.cinder.stub_api import StubApi
from tests.delegation.harness import running_service, spiffe_id
from tests.delegation.static_keystone import ROLES, STATIC_CLOUD
from tests.e2e import example as ldap_example
from tests.fakes.pocketid import API_KEY, Fake, serving
from tests.guarantees.delegation import AdministeredKeystone
from tests.keystone.external.harness import LOOPBACK
from tests.keystone.external.stub_cloud import StubCloud
from tests.keystone.service.harness import LoopbackResolver, finished_job_status, rolled_out_status
from tests.real.directory import Directory, slapd

from moorage.apiserver.patch import merge_patch
from moorage.app.systems import CONTROLLERS, KINDS
from moorage.app.wait.watch import objects
from moorage.core.meta import key_of
from moorage.http.sessions import Sessions
from moorage.kube.errors import NotFound
from moorage.kube.resources import DEPLOYMENTS, JOBS
from moorage.runtime.operator import Operator
from moorage.runtime.projection import rolled_out

RESOURCES = {kind.kind: kind.resource for kind in KINDS}
_MISSING = {"name": "missing"}
_NO_INSTANCE = {"instanceSelector": {"matchLabels": {"server": "missing"}}}
BREAKING_EDITS = {
    "Keystone": {"bootstrap": {"adminPasswordSecretRef": _MISSING}},
    "KeystoneIdentityBackend": {"ldap": {"bindCredentialsSecretRef": _MISSING}},
    "ExternalKeystone": {"adminCredential": {"passwordSecretRef": {"name": "cinder-db"}}},  # a wrong password
    "KeystoneProject": {"mode": "Adopt", "name": "missing"},
    "Cinder": {"database": {"secretRef": _MISSING}},
    "CinderBackend": {"rbd": {"keySecretRef": _MISSING}},
    "CinderBackupBackend": {"rbd": {"keySecretRef": _MISSING}},
    "PocketIDInstance": {"external": {"apiKeySecretRef": _MISSING}},
    "PocketIDUser": _NO_INSTANCE,
    "PocketIDUserGroup": _NO_INSTANCE,
    "PocketIDAPI": _NO_INSTANCE,
    "PocketIDOIDCClient": _NO_INSTANCE,
    "DelegatableService": {"credentialsSecretRef": _MISSING},
}


class StubOpenStack(StubCloud):
    """Also responds to the probes of Cinder's API."""

    @web.middleware
    async def _recorded(self, request, handler):
        if request.path in ("/healthcheck", "/v3/os-availability-zone"):
            return web.Response()
        if request.path == "/v3/auth/tokens" and '"cinder"' in await request.text():
            return await StubApi().log_in(request)
        return await super()._recorded(request, handler)


@dataclass
class Servers:
    openstack: StubOpenStack
    directory: Directory
    pocketid_url: str
    delegation_url: str

    def working(self, namespace):
        """The manifests of all kinds, and their Secrets."""
        found = [*self._keystone(), *self._cinder(), *self._pocketid(namespace), *self._delegation()]
        unique = {(item["kind"], item["metadata"]["name"]): item for item in found if item["kind"] != "Namespace"}
        return [merge_patch(item, {"metadata": {"namespace": namespace}}) for item in unique.values()]

    def broken(self, namespace):
        return [
            item if item["kind"] == "Secret" else merge_patch(item, {"spec": BREAKING_EDITS[item["kind"]]})
            for item in self.working(namespace)
        ]

    def _keystone(self):
        yield from ldap_example.manifests(self.directory)

        credential = {"passwordSecretRef": {"name": "keystone-admin"}}
        yield _resource("ExternalKeystone", "cloud", authURL=self.openstack.url, adminCredential=credential)
        yield _resource("KeystoneProject", "optics", keystoneRef={"name": "keystone"}, domainName="Default")

    def _cinder(self):
        yield from example("cinder/10-secrets.yaml")

        [cinder] = example("cinder/40-cinder.yaml")
        yield merge_patch(cinder, {"spec": {"database": {"host": "127.0.0.1"}, "messaging": {"hosts": ["127.0.0.1"]}}})

        for file in ("rbd", "backup-rbd"):
            [backend] = example(f"cinder-backends/{file}.yaml")
            yield _secret(backend["spec"]["rbd"]["keySecretRef"]["name"], userKey=KEY)
            yield merge_patch(backend, {"spec": {"rbd": {"monitors": ["127.0.0.1"]}}})

    def _pocketid(self, namespace):
        labels = {"server": namespace}
        external = {"url": self.pocketid_url, "apiKeySecretRef": {"name": "api-key", "key": "token"}}
        yield _secret("api-key", token=API_KEY)
        yield merge_patch(_resource("PocketIDInstance", "main", external=external), {"metadata": {"labels": labels}})

        bound = {"instanceSelector": {"matchLabels": labels}}
        yield _resource("PocketIDUser", "ann", **bound)
        yield _resource("PocketIDUserGroup", "staff", **bound)
        yield _resource("PocketIDAPI", "orders", resource="https://orders.example.org", **bound)
        yield _resource("PocketIDOIDCClient", "wiki", callbackUrls=["https://wiki.example.org/callback"], **bound)

    def _delegation(self):
        login = {"authURL": self.openstack.url, "username": "admin", "password": self.openstack.password}
        yield _secret("delegation", endpoint=self.delegation_url, **login)

        client = {"name": "heat", "spiffeIDs": [spiffe_id("heat")], "maxRoles": ["member"]}
        yield _resource("DelegatableService", "heat", credentialsSecretRef={"name": "delegation"}, **client)


def _resource(kind, name, /, **spec):
    return {"apiVersion": RESOURCES[kind].api_version, "kind": kind, "metadata": {"name": name}, "spec": spec}


def _secret(name, **values):
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": values}


@asynccontextmanager
async def running_servers(folder):
    pocketid = Fake()

    with slapd(folder / "slapd") as directory:
        async with (
            StubOpenStack(password="change-me-please") as openstack,
            serving(pocketid) as pocketid_url,
            running_service(STATIC_CLOUD, folder / "delegation", facts=AdministeredKeystone()) as delegation,
        ):
            openstack.federated.roles = {name: {"id": name, "name": name, "domain_id": None} for name in ROLES}
            yield Servers(openstack, directory, pocketid_url, delegation.public)


@asynccontextmanager
async def running_operator(client, servers):
    """Run all controllers. Every Service name resolves to the OpenStack stub."""
    operator = Operator(CONTROLLERS, client)
    await operator.ctx.http.close()
    operator.ctx.http = Sessions(resolver=LoopbackResolver(servers.openstack.port), allowed=LOOPBACK)

    stop = asyncio.Event()
    task = asyncio.create_task(operator.run(stop))
    try:
        yield
    finally:
        stop.set()
        await task


@asynccontextmanager
async def simulated_node(client, namespace):
    """Finish every Job and rollout, except one that a test has given a condition."""

    async def finish(resource, status_of):
        async for obj, exists in objects(client, resource, namespace):
            if obj is not None and exists and _is_unfinished(obj):
                with suppress(NotFound):
                    await client.patch(resource, key_of(obj), {"status": status_of(obj)}, subresource="status")

    tasks = [
        asyncio.create_task(finish(JOBS, lambda _: finished_job_status(failed=False))),
        asyncio.create_task(finish(DEPLOYMENTS, rolled_out_status)),
    ]
    try:
        yield
    finally:
        for task in tasks:
            task.cancel()
            with suppress(asyncio.CancelledError):
                await task


def _is_unfinished(workload):
    if workload["status"].get("conditions"):
        return False
    return workload["kind"] == "Job" or not rolled_out(workload)
