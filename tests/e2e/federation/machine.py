"""Run `moorage up` with a fake provider and a TLS gateway, initially without backends."""

import base64
import contextlib
import ssl
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from tests.e2e.cloud import BACKEND, KEYSTONE, Cloud, cloud, condition, holds
from tests.e2e.databases.support import DB_SECRET
from tests.e2e.example import ADMIN_PASSWORD, NO_SCHEDULED_WORK, QUICK
from tests.e2e.federation import manifests
from tests.e2e.federation.federated_keystone import CORP, DASHBOARD, FederatedKeystone, realms
from tests.e2e.kubernetes.cluster import Cluster, cluster
from tests.e2e.one_machine.machine import Machine, machine
from tests.fakes.idp import FakeIdp, ServiceProvider, fake_idp
from tests.real.certificates import Authority
from tests.real.database import NAME, Database
from tests.real.gateway import gateway
from tests.real.http_probe import probe
from tests.real.ports import free_port
from tests.real.process import poll

from moorage.core.meta import JsonObject
from moorage.kube import resources

GATEWAY = "127.0.0.40"
SP_METADATA = "keystone-saml-sp-metadata"


@dataclass
class FederatedMachine:
    """A machine or cluster, a provider and a gateway. `serve` sets `federated_keystone`."""

    up: Machine | Cluster
    idp: FakeIdp
    base: str
    authority: Authority
    stack: contextlib.ExitStack
    """Holds the running gateway."""
    named: Callable[[str], None] = lambda address: None
    """Called with the address of Keystone's Service, to register its name where there is no cluster DNS."""
    fetched: frozenset[str] = frozenset()
    """Providers whose discovery document the operator fetches by itself."""
    federated_keystone: FederatedKeystone | None = field(default=None, init=False)

    @property
    def kubeconfig(self) -> Path:
        return self.up.api.kubeconfig if isinstance(self.up, Cluster) else self.up.kubeconfig

    @property
    def trust(self) -> ssl.SSLContext:
        return ssl.create_default_context(cadata=self.authority.pem.decode())

    async def serve(self, api: Cloud, *more: JsonObject, keystone: JsonObject | None = None) -> FederatedKeystone:
        """Apply the Keystone with these spec overrides, and put the gateway in front of its Service."""
        *first, declared = manifests.keystone_manifests(self.base, DASHBOARD)
        declared["spec"] |= NO_SCHEDULED_WORK | {"extraConfig": QUICK["extraConfig"], **(keystone or {})}
        await api.apply([*first, *more, declared])
        await api.until(KEYSTONE, "keystone", lambda obj: bool(condition(obj, "KeystoneAPIReady")[0]))
        url = await api.url()
        self.named(url.removeprefix("http://").partition(":")[0])
        await api.until(KEYSTONE, "keystone", holds("KeystoneAPIReady"))
        self.route_gateway_to([url.removesuffix("/v3")])
        self.federated_keystone = FederatedKeystone(self.base, url, self.idp, self.trust, ADMIN_PASSWORD)
        return self.federated_keystone

    def route_gateway_to(self, behind: Sequence[str]) -> None:
        """Restart the gateway in front of these servers, which it uses round-robin."""
        self.stack.pop_all().close()
        port = int(self.base.rpartition(":")[2])
        place = self.up.folder / "gateway"
        self.stack.enter_context(gateway(place, self.authority, behind, host=GATEWAY, port=port))

    def documents(self, name: str) -> list[JsonObject]:
        """One of the three standard backends, with its Secrets."""
        found = manifests.backends(self.idp)[name]
        return manifests.fetched(found) if name in self.fetched else found

    async def attach(self, api: Cloud, *names: str) -> None:
        """Apply backends, register the SAML service provider if needed, and wait until they are Ready."""
        for name in names:
            await api.apply(self.documents(name))
        if CORP in names:
            await self.register(api)
        for name in names:
            await api.until(BACKEND, name, holds("Ready"))

    async def register(self, api: Cloud) -> None:
        """Hand the exported SP metadata to the provider."""
        found = await api.until(resources.SECRETS, SP_METADATA, lambda obj: bool(obj.get("data")))
        document = content(found, "sp-metadata.xml")
        realm = self.idp.realm(CORP)
        realm.providers[:] = [ServiceProvider.of(document)]

    async def detach(self, api: Cloud, *names: str) -> None:
        """Delete backends and wait until they are gone."""
        for name in names:
            await api.client.delete(BACKEND, api.key(name))
        for name in names:
            await api.gone(BACKEND, name)


def on_server(database: Database, replicas: int) -> JsonObject:
    """Keystone spec overrides for a database server. `tests.e2e.databases.support.credentials` builds its Secret."""
    where = {"engine": database.engine, "host": "127.0.0.1", "port": database.port, "database": NAME}
    return {
        "database": {**where, "secretRef": {"name": DB_SECRET}},
        "deployment": {"replicas": replicas},
    }


def content(secret: JsonObject, key: str) -> bytes:
    """A value of a Secret."""
    return base64.b64decode(secret["data"][key])


def _is_ready(port: int) -> bool:
    status, _ = probe(f"http://127.0.0.1:{port}/readyz")
    return status == 200


@contextlib.contextmanager
def federated_cluster(folder: Path, *arguments: str, authority: Authority | None = None) -> Iterator[FederatedMachine]:
    """Start a provider and two operator replicas on a real kube-apiserver. `arguments` go to `moorage run`."""
    base = f"https://{GATEWAY}:{free_port(GATEWAY)}"
    authority = authority or Authority()
    with contextlib.ExitStack() as stack:
        idp = stack.enter_context(fake_idp(folder / "idp", realms(base), authority))
        up = stack.enter_context(cluster(folder, *arguments))
        for replica in up.replicas:
            poll(partial(_is_ready, replica.health), what=f"{replica.name} ready", limit=120)
        before = stack.enter_context(contextlib.ExitStack())
        named = partial(up.name, "keystone.openstack.svc.cluster.local")
        yield FederatedMachine(up, idp, base, authority, before, named)


@contextlib.contextmanager
def federated_machine(
    folder: Path, *arguments: str, fetched: frozenset[str] = frozenset(), authority: Authority | None = None
) -> Iterator[FederatedMachine]:
    """Start a provider and a machine. `arguments` go to `moorage up`."""
    base = f"https://{GATEWAY}:{free_port(GATEWAY)}"
    authority = authority or Authority()
    with contextlib.ExitStack() as stack:
        idp = stack.enter_context(fake_idp(folder / "idp", realms(base), authority))
        up = stack.enter_context(machine(folder, *arguments))
        before = stack.enter_context(contextlib.ExitStack())
        yield FederatedMachine(up, idp, base, authority, before, fetched=fetched)


@contextlib.asynccontextmanager
async def client(of: FederatedMachine) -> AsyncIterator[Cloud]:
    """A client of its API."""
    async with cloud(of.kubeconfig) as opened:
        yield opened
