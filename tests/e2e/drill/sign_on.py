"""The drill's OIDC and SAML rows, on Keystone, Apache and Keycloak.

`acme` declares its endpoints and accepts bearer tokens, `beta` uses discovery, and `corp` fetches SAML metadata.
"""

import asyncio
import json
import secrets
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial, reduce

from tests.e2e.cloud import BACKEND, holds
from tests.e2e.example import QUICK
from tests.e2e.federation import manifests
from tests.e2e.federation.federated_keystone import ACME, BETA, CORP, USERS
from tests.e2e.federation.machine import SP_METADATA, FederatedMachine, client, content, federated_machine
from tests.e2e.federation.realms import backends, realms, register
from tests.fakes.idp import ServiceProvider
from tests.keystone.service.federated import CRT
from tests.real.certificates import Authority
from tests.real.keycloak import Keycloak, keycloak
from tests.real.process import poll

from moorage.kube.resources import PODS, SECRETS

from .drill import MACHINE_ARGUMENTS, Row, Site

KIND = "KeystoneIdentityBackend"
HOST = "127.0.0.11"


@dataclass
class SignOn(Site):
    """`backend` names the backend that is edited, and whose users are the judge."""

    running: FederatedMachine
    provider: Keycloak
    backend: str = ACME

    @property
    def machine(self):
        return self.running.up

    def call(self, function):
        async def run():
            async with client(self.running) as api:
                return await function(api)

        return asyncio.run(run())

    def users_succeed(self):
        try:
            return asyncio.run(self._log_in())
        except AssertionError, OSError:  # no login form, or no connection
            return False

    async def _log_in(self):
        keystone = self.running.federated_keystone
        if not await keystone.token_of(self.backend):
            return False
        if self.backend != ACME:
            return True

        response = await keystone.bearer(await self.provider.token(ACME, USERS[ACME], "cli"))
        return response.status == 201

    def restart_pods(self):
        old = self._pods()
        for name in old:
            self.call(lambda api, name=name: api.client.delete(PODS, api.key(name)))

        def are_replaced():
            pods = self._pods()
            return pods and not pods.keys() & old.keys() and all(pods.values())

        poll(are_replaced, what="new Keystone pods", limit=180, interval=0.5)

    def _pods(self):
        """Whether each API pod is ready, by name."""
        listing = self.call(lambda api: api.client.list(PODS, self.namespace))
        return {
            pod["metadata"]["name"]: any(
                (item["type"], item["status"]) == ("Ready", "True") for item in pod["status"].get("conditions", ())
            )
            for pod in listing.items
            if pod["metadata"]["ownerReferences"][0]["kind"] != "Job"
        }

    def field(self, path):
        stored = self.call(lambda api: api.client.get(BACKEND, api.key(self.backend)))
        return reduce(lambda value, name: (value or {}).get(name), path.split("."), stored)

    def declare(self, path, value):
        patch = reduce(lambda value, name: {name: value}, reversed(path.split(".")), value)
        self.call(lambda api: api.client.patch(BACKEND, api.key(self.backend), patch))

    def set_secret(self, name, key, value):
        self.call(lambda api: api.set_secret(name, **{key: value}))

    def client_editor(self):
        """Return a function that changes the backend's client in Keycloak."""
        clients = f"/{self.realm}/clients"
        (found,) = asyncio.run(self.provider.manage("GET", f"{clients}?clientId={self.field('spec.oidc.clientID')}"))
        return lambda **changes: asyncio.run(self.provider.manage("PUT", f"{clients}/{found['id']}", found | changes))

    @property
    def realm(self):
        return CORP if self.backend == CORP else self.field("spec.oidc.issuer").rpartition("/")[2]

    def rename_realm(self, old, new):
        asyncio.run(self.provider.manage("PUT", f"/{old}", {"realm": new}))

    async def deploy(self, api):
        found = await backends(self.provider)
        url = f"{self.provider.issuer(CORP)}/protocol/saml/descriptor"
        documents = [
            *found[ACME],
            *manifests.fetched(found[BETA]),
            *manifests.by_url(found[CORP], url, self.provider.authority.pem.decode()),
            await self._wrong_values(),
        ]
        await self.running.serve(api, *documents, keystone={"uwsgi": QUICK["uwsgi"]})

        exported = await api.until(SECRETS, SP_METADATA, lambda obj: bool(obj.get("data")))
        await register(self.provider, ServiceProvider.of(content(exported, "sp-metadata.xml")))
        await self.provider.is_active(ACME, await self.provider.token(ACME, USERS[ACME], "cli"), "keystone")
        for name in found:
            await api.until(BACKEND, name, holds("Ready"))

    async def mistyped_metadata(self):
        return (await self.provider.descriptor(CORP)).decode().replace("/protocol/saml", "/protocol/smal")

    async def _wrong_values(self):
        data = {"ca.crt": CRT, "tls.crt": CRT, "tls.key": "no key", "idp-metadata.xml": await self.mistyped_metadata()}
        metadata = {"name": "wrong", "namespace": self.namespace}
        return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": data}


@contextmanager
def open_site(folder):
    with (
        federated_machine(folder, *MACHINE_ARGUMENTS, "--allow-private-networks", f"{HOST}/32") as running,
        keycloak(folder / "provider", realms(running.base), running.authority, host=HOST) as provider,
    ):
        site = SignOn(running, provider)
        site.call(site.deploy)
        yield site


# --- Typos


@contextmanager
def declared(path, value, site):
    before = site.field(path)
    site.declare(path, value)
    try:
        yield
    finally:
        site.declare(path, before)


def misspelled(path, site):
    return declared(path, f"{site.field(path)}x", site)


def wrong_metadata_url(site):
    return declared("spec.oidc.providerMetadataURL", f"{site.field('spec.oidc.issuer')}/.well-known/openid", site)


@contextmanager
def wrong_secret(name, key, value, site):
    before = content(site.call(lambda api: api.client.get(SECRETS, api.key(name))), key).decode()
    site.set_secret(name, key, value)
    try:
        yield
    finally:
        site.set_secret(name, key, before)


@contextmanager
def wrong_saml_source(name, site):
    path = "spec.saml.idpMetadata"
    before = site.field(path)
    value = asyncio.run(site.mistyped_metadata()) if name == "inline" else {"name": "wrong"}
    site.declare(path, dict.fromkeys(before) | {name: value})
    try:
        yield
    finally:
        site.declare(path, before | {name: None})


# --- Outages


@contextmanager
def changed_client(site, **changes):
    edit = site.client_editor()
    edit(**changes)
    try:
        yield
    finally:
        edit()


@contextmanager
def missing_realm(site):
    realm = site.realm
    site.rename_realm(realm, "gone")
    try:
        yield
    finally:
        site.rename_realm("gone", realm)


# --- Rotations


def new_secret(site):
    """These characters work only if the probe and Apache encode them alike."""
    secret = f"{secrets.token_hex(8)} +/:%41~"
    return partial(site.client_editor(), secret=secret), partial(site.set_secret, "acme-client", "clientSecret", secret)


def new_client_id(site):
    name = f"keystone-{secrets.token_hex(4)}"
    return partial(site.client_editor(), clientId=name), partial(site.declare, "spec.oidc.clientID", name)


def new_issuer(site):
    realm = f"{BETA}-{secrets.token_hex(4)}"
    spec = json.dumps(site.field("spec")).replace(site.field("spec.oidc.issuer"), site.provider.issuer(realm))
    return partial(site.rename_realm, site.realm, realm), partial(site.declare, "spec", json.loads(spec))


def new_authority(site):
    authority = Authority(f"Authority {secrets.token_hex(4)}")
    site.running.federated_keystone.trust.load_verify_locations(cadata=authority.pem.decode())

    def reissue():
        with site.provider.down():
            authority.issue(site.machine.folder / "provider", "keycloak", (HOST,))
            site.provider.authority = authority

    def declare():
        for name in (ACME, CORP, BETA):
            site.set_secret(f"{name}-ca", "ca.crt", authority.pem.decode())

    return reissue, declare


ONE_SERVER = "Keycloak serves all endpoints of a realm or none, which another row exercises"
ONE_ADDRESS = "Keycloak moves its endpoints only with the issuer, whose row rotates them"
METADATA_ONLY = "logins use the served copy of the metadata, whatever happens to its source"
NO_TEST = "SAML offers no way to test which certificate the provider has registered"


def row(name, field, *, typo=None, outage=ONE_SERVER, rotation=ONE_ADDRESS, **options):
    return Row(KIND, name, field, typo or partial(misspelled, field), outage, rotation, **options)


ROWS = (
    row(
        ACME,
        "spec.oidc.clientSecretRef",
        typo=partial(wrong_secret, "acme-client", "clientSecret", "keystone-secert"),
        outage=partial(changed_client, secret="expired"),
        rotation=new_secret,
    ),
    row(ACME, "spec.oidc.endpoints.tokenEndpoint", outage=missing_realm),
    *(row(ACME, f"spec.oidc.endpoints.{name}") for name in manifests.ENDPOINTS if name != "tokenEndpoint"),
    row(CORP, "spec.saml.idpEntityID", rotation="it is a name that must match the metadata, and is never contacted"),
    row(CORP, "spec.saml.idpMetadata.url", outage=missing_realm, rotation=METADATA_ONLY),
    *(
        row(CORP, f"spec.saml.idpMetadata.{name}", typo=partial(wrong_saml_source, name), rotation=METADATA_ONLY)
        for name in ("inline", "secretRef")
    ),
    row(
        CORP,
        "spec.saml.idpMetadata.caBundleSecretRef",
        typo=partial(declared, "spec.saml.idpMetadata.caBundleSecretRef.name", "wrong"),
        outage=METADATA_ONLY,
        rotation=METADATA_ONLY,
    ),
    row(
        CORP,
        "spec.saml.sp.certificateSecretRef",
        typo=partial(declared, "spec.saml.sp", {"certificateSecretRef": {"name": "wrong"}}),
        outage=NO_TEST,
        rotation=NO_TEST,
    ),
    row(BETA, "spec.oidc.clientID", outage=partial(changed_client, enabled=False), rotation=new_client_id),
    row(BETA, "spec.oidc.providerMetadataURL", typo=wrong_metadata_url),
    row(BETA, "spec.oidc.issuer", outage=lambda site: site.provider.down(), rotation=new_issuer, needs_force=True),
    row(
        BETA,
        "spec.oidc.caBundleSecretRef",
        typo=partial(wrong_secret, "beta-ca", "ca.crt", CRT),
        rotation=new_authority,
    ),
)
EXEMPT = {}
