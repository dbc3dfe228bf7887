"""A deployed instance with all five controllers, whose access is judged by requests to the fake."""

import contextlib
import copy
from dataclasses import dataclass, field, fields

import aiohttp
from tests.crashpoints import Fence, cached_context, reconcile_until_stable
from tests.fakes.pocketid import probes
from tests.fakes.pocketid.model import Store
from tests.pocketid.admission import BY_KIND, admit, complete
from tests.pocketid.base_harness import create_namespace, decoded_data, install_crds
from tests.pocketid.instance import harness as instance
from tests.real.prepared_apiserver import prepared_apiserver

from moorage.core.meta import Key, key_of
from moorage.kube.errors import NotFound
from moorage.kube.resources import SECRETS
from moorage.pocketid import SYSTEM
from moorage.pocketid.types.instance import PORT

HOME = "pocket-id"
CALLBACK = "https://app.example.org/cb"
_KINDS = {kind.kind.removeprefix("PocketID"): kind for kind in SYSTEM.kinds}


@dataclass
class Site(instance.Harness):
    """The simulated pod finds its data only where it has left it. Names are `namespace/name`, or a name in `HOME`."""

    http: aiohttp.ClientSession = None
    databases: dict = field(default_factory=dict)
    database: tuple = ()

    @classmethod
    @contextlib.asynccontextmanager
    async def open(cls, folder):
        async with (
            prepared_apiserver(folder, _prepare) as client,
            instance.harness(client, folder, HOME) as base,
            aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as http,
        ):
            yield cls(client, base.fake, base.address, HOME, http=http)

    @property
    def url(self):
        return f"http://{self.address}:{PORT}"

    async def _start(self, workload):
        await super()._start(workload)

        pod = workload["spec"]["template"]["spec"]
        [volume] = (item for item in pod["volumes"] if item["name"] == "data")
        location = (str(volume), pod["containers"][0]["volumeMounts"][0].get("subPath"))
        url = self.pod_env.get("DB_CONNECTION_STRING", "")
        database = (url.rpartition("@")[2],) if url.startswith("postgres") else location

        self.databases[self.database] = copy.copy(self.fake.store)
        store = self.databases.get(database, Store())
        for item in fields(store):
            setattr(self.fake.store, item.name, getattr(store, item.name))
        self.database = database

    async def apply(self, kind, name, spec):
        """Create the resource or replace its spec. Return False if admission refuses it."""
        resource = _KINDS[kind].resource
        key = _key(name)
        try:
            old = await self.client.get(resource, key)
        except NotFound:
            old = None

        metadata = {"namespace": key.namespace, "name": key.name}
        new = {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": metadata} | (old or {})
        admission = BY_KIND[resource.kind]
        new = complete(admission, {**new, "spec": spec})
        if admit(admission, new, old)[1]:
            return False

        await (self.client.replace if old else self.client.create)(resource, new)
        return True

    async def remove(self, kind, name):
        await self.client.delete(_KINDS[kind].resource, _key(name))

    def context(self, fence=None):
        resolver = instance.FakeResolver(self.address)
        return cached_context(self.client, SYSTEM.controllers, fence or Fence(), resolver=resolver)

    async def reconcile(self, kind, name):
        [controller] = (item for item in SYSTEM.controllers if item.kind is _KINDS[kind])
        async with self.context() as ctx:
            await reconcile_until_stable(controller, ctx, _key(name))

    async def settle(self):
        """Reconcile everything until nothing changes. Each round is a newly started operator."""
        for _ in range(12):
            before = await self._versions()
            async with self.context() as ctx:
                for controller in SYSTEM.controllers:
                    for obj in (await self.client.list(controller.kind.resource)).items:
                        await reconcile_until_stable(controller, ctx, key_of(obj), events=self.events)
                if not await self.kubelet(ctx) and await self._versions() == before:
                    return
        raise AssertionError("the resources do not converge")

    async def _versions(self):
        lists = [await self.client.list(kind.resource) for kind in SYSTEM.kinds]
        return [obj["metadata"]["resourceVersion"] for listed in lists for obj in listed.items]

    async def status_of(self, kind, name):
        return (await self.client.get(_KINDS[kind].resource, _key(name)))["status"]

    async def ready(self, kind, name):
        """The reason and message of Ready."""
        [condition] = (await self.status_of(kind, name))["conditions"]
        return condition["reason"], condition["message"]

    async def credentials(self, client):
        key = _key(client)
        try:
            data = decoded_data(await self.client.get(SECRETS, Key(key.namespace, f"{key.name}-oidc-credentials")))
        except NotFound:
            data = {}
        return data.get("client_id", "unknown"), data.get("client_secret", "")

    async def admin(self, method, path, body=None):
        headers = {"X-API-Key": self.fake.api_key}
        async with self.http.request(method, self.url + self.fake.path(path), headers=headers, json=body) as response:
            response.raise_for_status()
            return await response.json()

    async def users(self):
        return {user["username"]: user for user in (await self.admin("GET", "users"))["data"]}

    async def browser(self, username):
        """Sign a user in at Pocket-ID, or return None if that is refused."""
        user = (await self.users()).get(username)
        with contextlib.suppress(KeyError):  # a refusal sets no cookie
            return user and await probes.log_in(self.http, self.url, self.fake.api_key, user["id"])
        return None

    async def logs_in(self, username, client, *, pkce=True):
        browser = await self.browser(username)
        if browser is None:
            return False
        return (await probes.code_flow(browser, *await self.credentials(client), CALLBACK, pkce)).granted

    async def gets_token(self, client, **form):
        return (await probes.machine_token(self.http, self.url, *await self.credentials(client), **form)).granted

    async def offers_setup(self):
        """Whether a visitor could sign up as the first administrator."""
        async with self.http.get(f"{self.url}/api/signup/setup") as response:
            return response.status == 204


def _key(name):
    namespace, _, plain = name.rpartition("/")
    return Key(namespace or HOME, plain)


async def _prepare(client):
    await install_crds(client, SYSTEM.kinds)
    for namespace in ("shop", "blog", "forum"):
        await create_namespace(client, namespace)
