"""Run the operator with OIDC backends of a stub cloud, each with an issuer of its own."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

from aiohttp import web
from tests.fakes import idp
from tests.fakes.idp.oidc import discovery
from tests.keystone.external.stub_cloud import StubCloud

from bench.harness import kopf_comparison
from bench.harness.plan import Plan
from bench.harness.servers import ApiServer, embedded_server
from bench.keystone import converge
from moorage.core.meta import JsonObject
from moorage.keystone import SYSTEM
from moorage.keystone.types.external import KIND as EXTERNAL
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import NAMESPACES, SECRETS

NAMESPACE = "ours"
CLIENT = idp.Client("keystone")
CONTROLLERS = "moorage.keystone.backend.controller moorage.keystone.external.controller"


class _Cloud(StubCloud):
    provider: idp.FakeIdp

    async def _websso(self, request: web.Request) -> web.Response:
        issuer = self.provider.issuer(request.match_info["path"].split("/")[1])
        return web.Response(status=302, headers={"Location": discovery(issuer)["authorization_endpoint"]})


@asynccontextmanager
async def ready_backends(folder: Path, count: int) -> AsyncIterator[tuple[int, ApiServer]]:
    """Yield the operator's process ID and its API server, once every backend is Ready."""
    realms = [idp.Realm(f"{NAMESPACE}-{number:08d}", clients=(CLIENT,)) for number in range(count)]

    with embedded_server(folder) as api, idp.fake_idp(folder / "idp", realms) as provider:
        async with _Cloud() as cloud:
            cloud.provider = provider
            await _attach(api, cloud)

            setup = kopf_comparison.Setup(api, count, folder)
            comparison = replace(
                converge.BACKENDS, controllers=CONTROLLERS, build=lambda _, number: _backend(provider, number)
            )
            with kopf_comparison.operator(Plan(folder), comparison, setup, NAMESPACE) as operator:
                await asyncio.to_thread(asyncio.run, kopf_comparison.converge(comparison, setup, NAMESPACE))
                yield operator.pid, api


async def _attach(api: ApiServer, cloud: _Cloud) -> None:
    metadata = {"name": "cloud", "namespace": NAMESPACE}
    data = {"password": cloud.password, "clientSecret": CLIENT.secret, "ca.crt": cloud.provider.authority.pem.decode()}
    spec = {"authURL": cloud.url, "adminCredential": {"passwordSecretRef": {"name": "cloud"}}}

    async with Client(load_kubeconfig(str(api.kubeconfig))) as client:
        await kopf_comparison.install_crds(client, *SYSTEM.kinds)
        await client.create(NAMESPACES, {"metadata": {"name": NAMESPACE}})
        await client.create(SECRETS, {"metadata": metadata, "stringData": data})
        await client.create(EXTERNAL.resource, {"metadata": metadata, "spec": spec})


def _backend(provider: idp.FakeIdp, number: str) -> JsonObject:
    name = f"{NAMESPACE}-{number}"
    secrets = {"clientSecretRef": {"name": "cloud"}, "caBundleSecretRef": {"name": "cloud"}}
    spec = {
        "keystoneRef": {"kind": EXTERNAL.kind, "name": "cloud"},
        "domain": {"name": name},
        "type": "OIDC",
        "oidc": {"issuer": provider.issuer(name), "clientID": CLIENT.id, **secrets},
        "mappings": [{"remote": [{"type": "OIDC-sub"}], "local": [{"user": {"name": "{0}"}}]}],
    }
    return converge.backend(NAMESPACE, number) | {"spec": spec}
