"""A Keystone on MariaDB with mutual TLS and memcached. An ExternalKeystone names the same API by other addresses."""

import asyncio
import secrets
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from urllib.parse import urlsplit

import aiohttp
from tests.e2e import example
from tests.e2e.cloud import KEYSTONE, OURS, cloud, holds
from tests.e2e.databases.support import DB_SECRET, on_server
from tests.e2e.one_machine.machine import machine
from tests.real.certificates import Authority
from tests.real.mariadb import mariadb
from tests.real.ports import free_port
from tests.real.process import Command, poll, running
from tests.real.relay import Relay
from tests.real.unprivileged import program

from moorage.core.meta import key_of
from moorage.kube.resources import PODS, SECRETS
from moorage.runtime.failures.pod_failures import pod_condition

from .drill import MACHINE_ARGUMENTS, Row, Site

HARAKIRI = 10
"""Without its database, Keystone blocks each request for this many seconds."""
HOST, PORT = "spec.database.host", "spec.database.port"
CACHE, PUBLIC = "spec.cache.servers", "spec.bootstrap.publicEndpoint"
ADMIN = "spec.bootstrap.adminPasswordSecretRef"
VALUES = {
    HOST: lambda relay: relay.host,
    PORT: lambda relay: relay.port,
    CACHE: lambda relay: [relay.address],
    PUBLIC: lambda relay: f"http://{relay.address}/v3",
}


class KeystoneSite(Site):
    """Each address field names a relay, so that a server can move or become unreachable."""

    def __init__(self, stack, folder):
        self.stack = stack
        self.folder = folder
        self.database = stack.enter_context(mariadb(folder / "mariadb", Authority()))
        self.database.sql("ALTER USER 'keystone'@'%' REQUIRE X509")

        port = free_port()
        memcached = [program(Path("/usr/bin/memcached"), "memcached"), "--listen=127.0.0.1", "--user=nobody"]
        stack.enter_context(running(Command("memcached", [*memcached, f"--port={port}"], folder), port=port))

        self.relays = {
            PORT: self.relay(("127.0.0.1", self.database.port)).start(),
            CACHE: self.relay(("127.0.0.1", port)).start(),
            **{field: self.relay(None) for field in (PUBLIC, "spec.authURL", "spec.publicEndpoint")},
        }
        self.tls = self.tls_files(self.database.authority)
        arguments = (*MACHINE_ARGUMENTS, "--allow-private-networks", "127.0.0.0/8")
        self.machine = stack.enter_context(machine(folder, *arguments))
        self.call(self._deploy)

    async def _deploy(self, api):
        documents = on_server(self.database, self.machine.directory, 1)
        spec = example.of_kind(documents, "Keystone")["spec"]
        refs = {"caBundleSecretRef": {"name": "db-tls"}, "clientCertSecretRef": {"name": "db-tls"}}
        spec["database"] |= {"port": self.relays[PORT].port, "tls": {"mode": "verify-ca", **refs}}
        spec["cache"] = {"servers": [self.relays[CACHE].address]}
        spec["bootstrap"]["publicEndpoint"] = self.url(PUBLIC)
        spec["uwsgi"] = {"processes": 1, "harakiri": HARAKIRI}

        await api.apply([item for item in documents if item["kind"] != "KeystoneIdentityBackend"])
        await api.client.create(SECRETS, {"metadata": api.key("db-tls")._asdict(), "stringData": self.tls})
        await api.until(KEYSTONE, "keystone", _is_ready_without_failing, 200)

        service = urlsplit(await api.url())
        for relay in self.relays.values():
            if relay.target is None:
                relay.target = (service.hostname, service.port)
                relay.start()

        external = {
            "authURL": self.url("spec.authURL"),
            "publicEndpoint": self.url("spec.publicEndpoint"),
            "adminCredential": {"passwordSecretRef": {"name": "keystone-admin"}},
        }
        await api.client.create(OURS["ExternalKeystone"], {"metadata": api.key("cloud")._asdict(), "spec": external})
        for kind, name in (("Keystone", "keystone"), ("ExternalKeystone", "cloud")):
            await api.until(OURS[kind], name, lambda obj: _verdict(obj) == "Working", 60)

    def call(self, action):
        async def run():
            async with cloud(self.machine.kubeconfig) as api:
                return await action(api)

        return asyncio.run(run())

    def relay(self, *arguments):
        relay = Relay(*arguments)
        self.stack.callback(relay.stop)
        return relay

    def url(self, field):
        return f"http://{self.relays[field].address}/v3"

    def tls_files(self, authority):
        certificate, key = authority.issue(self.folder, "client")
        return {"ca.crt": authority.pem.decode(), "tls.crt": certificate.read_text(), "tls.key": key.read_text()}

    def declare(self, field, value):
        for name in reversed(field.split(".")):
            value = {name: value}
        self.call(lambda api: api.client.patch(KEYSTONE, api.key("keystone"), value))

    def store(self, secret, **values):
        self.call(lambda api: api.set_secret(secret, **values))

    def set_database_password(self, password):
        self.database.set_password(password)
        self.database.sql("KILL USER 'keystone'")

    def users_succeed(self):
        async def in_time(api):
            async with asyncio.timeout(2 * HARAKIRI):
                return await self._list_projects(api)

        try:
            return self.call(in_time)
        except aiohttp.ClientError, TimeoutError:
            return False

    async def _list_projects(self, api):
        """Follow the catalog as clients do, and also use the ExternalKeystone's addresses."""
        login = await api.project_admin_login()
        if login.status != 201:
            return False

        [public] = [item["url"] for item in login.body["catalog"][0]["endpoints"] if item["interface"] == "public"]
        async with aiohttp.ClientSession(headers={"X-Auth-Token": login.token}, raise_for_status=True) as session:
            for url in (public, self.url("spec.authURL"), self.url("spec.publicEndpoint")):
                async with session.get(f"{url}/auth/projects") as response:
                    assert (await response.json())["projects"]
        return True

    def restart_pods(self):
        old = {key_of(pod) for pod in self.pods()}
        self.call(lambda api: asyncio.gather(*(api.client.delete(PODS, key) for key in old)))

        def replaced():
            pods = self.pods()
            ready = all(pod_condition(pod, "Ready").get("status") == "True" for pod in pods)
            return pods and ready and old.isdisjoint(map(key_of, pods))

        poll(replaced, what="new Keystone pods", limit=120, interval=0.5)

    def pods(self):
        return self.call(
            lambda api: api.client.list(PODS, api.namespace, labels="app.kubernetes.io/component=api")
        ).items


def _verdict(obj):
    return obj.get("status", {}).get("health", {}).get("verdict")


def _is_ready_without_failing(keystone):
    assert _verdict(keystone) != "Failing", keystone["status"]
    return holds("Ready")(keystone)


@contextmanager
def keystone_site(folder):
    with ExitStack() as stack:
        yield KeystoneSite(stack, folder)


@contextmanager
def _changed(change, wrong, right):
    change(wrong)
    try:
        yield
    finally:
        change(right)


def _relay_name(field):
    return PORT if field == HOST else field


def _relays(site, field):
    """The relay in use, and a closed one whose address differs in this field."""
    old = site.relays[_relay_name(field)]
    if field == HOST:
        return old, site.relay(old.target, "127.0.0.2" if old.host == "127.0.0.1" else "127.0.0.1", old.port)
    return old, site.relay(old.target, old.host)


def wrong_address(field, site):
    right, wrong = map(VALUES[field], _relays(site, field))
    return _changed(partial(site.declare, field), wrong, right)


@contextmanager
def stopped(server):
    server.stop()
    try:
        yield
    finally:
        server.start()


def unreachable(field, site):
    return stopped(site.relays[field])


def new_address(field, site):
    old, new = _relays(site, field)

    def move():
        site.relays[_relay_name(field)] = new.start()
        old.stop()

    return move, partial(site.declare, field, VALUES[field](new))


def wrong_password(site):
    return _changed(lambda value: site.store(DB_SECRET, password=value), "mistyped", site.database.password)


def revoked_password(site):
    return _changed(site.set_database_password, "revoked", site.database.password)


def new_password(site):
    password = f"p@ss/$w:%41 {secrets.token_hex(4)}"
    return partial(site.set_database_password, password), partial(site.store, DB_SECRET, password=password)


def wrong_files(names, site):
    foreign = site.tls_files(Authority("Another authority"))
    return _changed(lambda files: site.store("db-tls", **{name: files[name] for name in names}), foreign, site.tls)


def new_authority(site):
    authority = Authority(f"Authority {secrets.token_hex(4)}")
    site.tls = site.tls_files(authority)

    def restart():
        with stopped(site.database):
            site.database.authority = authority

    return restart, partial(site.store, "db-tls", **site.tls)


def wrong_admin_secret(site):
    return _changed(partial(site.declare, f"{ADMIN}.name"), "keystone-admni", "keystone-admin")


keystone_row = partial(Row, "Keystone", "keystone", detection=4 * HARAKIRI)
external_row = partial(Row, "ExternalKeystone", "cloud")
SAME_OUTAGE = "the rows of the host and the password break the database"
OWNER_INSTALLS = "the cloud's owner reviews and installs the files that contain it"
ROWS = (
    keystone_row("spec.database.secretRef", wrong_password, revoked_password, new_password),
    keystone_row(HOST, partial(wrong_address, HOST), lambda site: stopped(site.database), partial(new_address, HOST)),
    keystone_row(PORT, partial(wrong_address, PORT), SAME_OUTAGE, "another port is a move, like another host"),
    keystone_row("spec.database.tls.caBundleSecretRef", partial(wrong_files, ["ca.crt"]), SAME_OUTAGE, new_authority),
    keystone_row(
        "spec.database.tls.clientCertSecretRef",
        partial(wrong_files, ["tls.crt", "tls.key"]),
        SAME_OUTAGE,
        "the CA's row also replaces the client certificate",
    ),
    *(
        keystone_row(field, partial(wrong_address, field), partial(unreachable, field), partial(new_address, field))
        for field in (CACHE, PUBLIC)
    ),
    keystone_row(ADMIN, wrong_admin_secret, "it has no outside part", "bootstrap sets whatever the Secret holds"),
    external_row("spec.authURL", "it is immutable", partial(unreachable, "spec.authURL"), "it is immutable"),
    external_row("spec.publicEndpoint", OWNER_INSTALLS, partial(unreachable, "spec.publicEndpoint"), OWNER_INSTALLS),
)

OTHER_OPERATOR = "it needs another operator; the address that it resolves to passes the same trial"
CATALOG_ONLY = "it is only published, for networks that neither the pods nor the operator need to reach"
OPERATOR_ONLY = "only the operator uses it, so a wrong value stops no login"
EXEMPT = {
    ("Keystone", "spec.database.database"): "it is immutable",
    ("Keystone", "spec.database.clusterRef"): OTHER_OPERATOR,
    ("Keystone", "spec.cache.clusterRef"): OTHER_OPERATOR,
    ("Keystone", "spec.bootstrap.internalEndpoint"): CATALOG_ONLY,
    ("Keystone", "spec.bootstrap.adminEndpoint"): CATALOG_ONLY,
    ("Keystone", "spec.gateway.hostname"): "it needs a Gateway; it is probed as the public endpoint, but not held",
    ("Keystone", "spec.federation.trustedDashboards"): "Keystone only compares these URLs, and a removal must not wait",
    ("Keystone", "spec.deployment.imagePullSecrets"): "only the kubelet uses them",
    ("Keystone", "spec.secretStoreRef"): "it only receives backups",
    ("Keystone", "spec.targetClusterRef"): "it is immutable",
    ("ExternalKeystone", "spec.caBundleSecretRef"): OPERATOR_ONLY,
    ("ExternalKeystone", "spec.adminCredential.passwordSecretRef"): OPERATOR_ONLY,
    ("ExternalKeystone", "spec.adminCredential.applicationCredentialSecretRef"): OPERATOR_ONLY,
}
