"""A backend with only its required fields ends and withholds access as that of `init` does. Real logins are the judge.

test_bearer.py has the tests of old tokens and sessions, because Keycloak issues no token with another time.
"""

import asyncio
import json
import secrets

import pytest
import requests
import yaml
from click.testing import CliRunner
from tests.e2e.federation import manifests, realms
from tests.e2e.federation.federated_keystone import ACME, CORP
from tests.e2e.sign_on.site import Deployed, Existing, sign_on_site
from tests.fakes.idp import ServiceProvider
from tests.real.keycloak import keycloak, users
from tests.real.providers.simplesamlphp import simplesamlphp

from moorage.cli.init import command as init

pytestmark = [pytest.mark.e2e, pytest.mark.conformance, pytest.mark.timeout(900)]
ACCEPTANCE = pytest.mark.acceptance


def run_init(site, arguments):
    words = f"{arguments} --ca-file {site.ca_file} --group eng --project admin".split()
    *_, backend = yaml.safe_load_all(CliRunner().invoke(init, words, catch_exceptions=False).stdout)
    return backend["spec"]


def plain_rules(domain, prefix, subject, name):
    """Rules as a newcomer writes them, without any precaution."""
    user = {
        "remote": [{"type": prefix + subject}, {"type": prefix + name}],
        "local": [{"user": {"id": "{0}", "name": "{1}"}}],
    }
    groups = {"remote": [{"type": f"{prefix}GROUPS"}], "local": [{"groups": "{0}", "domain": {"name": domain}}]}
    return [user, groups]


class KeycloakPeople:
    def __init__(self, site, server):
        self.site = site
        self.server = server

    async def manage(self, method, path, body=None):
        return await self.server.manage(method, f"/{self.name}{path}", body)

    async def id_of(self, login):
        (user,) = await self.manage("GET", f"/users?exact=true&username={login}")
        return user["id"]

    async def add(self, login, groups):
        known = {group["name"] for group in await self.manage("GET", "/groups")}
        for group in set(groups) - known:
            await self.manage("POST", "/groups", {"name": group})
        await self.manage("POST", "/users", *users((login, groups)))

    async def leave_groups(self, login):
        path = f"/users/{await self.id_of(login)}/groups"
        for group in await self.manage("GET", path):
            await self.manage("DELETE", f"{path}/{group['id']}")

    async def remove(self, login):
        await self.manage("DELETE", f"/users/{await self.id_of(login)}")

    async def log_in(self, login):
        return await self.site.env.token_of(self.name, login)


class KeycloakOIDC(KeycloakPeople):
    name = ACME

    def serve(self, from_init):
        issuer = self.server.issuer(ACME)
        documents = self.site.oidc(ACME, issuer)
        spec = documents[-1]["spec"]
        needed = ("issuer", "clientID", "clientSecretRef", "caBundleSecretRef", "endpoints")
        spec["oidc"] = {field: spec["oidc"][field] for field in needed}
        spec["mappings"] = plain_rules(ACME, "HTTP_OIDC_", "SUB", "PREFERRED_USERNAME")

        if from_init:
            written = run_init(self.site, f"oidc --name {ACME} --issuer {issuer}")
            spec |= {"oidc": written["oidc"] | spec["oidc"], "mappings": written["mappings"]}
        self.site.serve(documents)


class SAML:
    name = CORP

    def serve(self, from_init):
        metadata = requests.get(self.metadata_url, verify=self.site.ca_file, timeout=60).content
        documents = manifests.saml(CORP, self.entity_id, metadata)
        spec = documents[-1]["spec"]
        spec["saml"] = {field: spec["saml"][field] for field in ("idpEntityID", "idpMetadata")}
        spec["saml"]["attributeAliases"] = self.aliases
        spec["mappings"] = plain_rules(CORP, "HTTP_MELLON_", "SUBJECT", "USERNAME")

        if from_init:
            claims = "--id-claim {subject} --name-claim {username} --groups-claim {groups}".format(**self.aliases)
            written = run_init(self.site, f"saml --name {CORP} --metadata {self.metadata_url} {claims}")
            spec |= {"saml": written["saml"] | spec["saml"], "mappings": written["mappings"]}
        self.register(self.site.serve(documents))


class KeycloakSAML(SAML, KeycloakPeople):
    aliases = {name: name for name in ("subject", "username", "groups")}

    def __init__(self, site, server):
        super().__init__(site, server)
        self.entity_id = server.issuer(CORP)
        self.metadata_url = f"{self.entity_id}/protocol/saml/descriptor"

    def register(self, metadata):
        asyncio.run(realms.register(self.server, ServiceProvider.of(metadata.encode())))


class SimpleSAMLphp(SAML):
    aliases = {
        "subject": "urn:oid:2.5.4.3",
        "username": "urn:oid:0.9.2342.19200300.100.1.1",
        "groups": "urn:oid:1.3.6.1.4.1.5923.1.5.1.1",
    }

    def __init__(self, site, server):
        self.site = site
        self.server = server
        self.entity_id = server.entity_id
        self.metadata_url = server.metadata_url
        self.register = server.register

    async def add(self, login, groups):
        self.server.people.put(login, {"cn": [f"id-{login}"], "uid": [login], "isMemberOf": groups})

    async def leave_groups(self, login):
        await self.add(login, [])

    async def remove(self, login):
        self.server.people.remove(login)

    async def log_in(self, login):
        return (await self.server.sign_in(self.site.env.new_browser(), self.site.env.websso(CORP), login)).token


@pytest.fixture(scope="module", params=[Deployed, pytest.param(Existing, marks=ACCEPTANCE)])
def site(request, tmp_path_factory):
    with sign_on_site(request.param, tmp_path_factory.mktemp("site")) as created:
        yield created


@pytest.fixture(scope="module")
def keycloak_server(site):
    with keycloak(site.folder, realms.realms(site.base), site.authority) as started:
        yield started


@pytest.fixture(scope="module")
def php_server(site):
    with simplesamlphp(site.folder / "saml", site.authority) as started:
        yield started


ROWS = [
    pytest.param(
        (kind, from_init),
        id=f"{kind.__name__}-{'init' if from_init else 'required'}",
        marks=ACCEPTANCE if from_init or kind is SimpleSAMLphp else (),
    )
    for kind in (KeycloakOIDC, KeycloakSAML, SimpleSAMLphp)
    for from_init in (False, True)
]


@pytest.fixture(scope="class", params=ROWS)
def provider(request, site):
    kind, from_init = request.param
    attached = kind(site, request.getfixturevalue("php_server" if kind is SimpleSAMLphp else "keycloak_server"))
    attached.serve(from_init)
    asyncio.run(site.update_provider(attached.name))
    return attached


async def new_user(provider, *groups):
    login = secrets.token_hex(4)
    await provider.add(login, list(groups))
    return login


async def is_member(provider, login):
    """Log in, which must work, and return whether the token has the role of the group `eng`."""
    token = await provider.log_in(login)
    assert token, "the login is refused"
    return "member" in await provider.site.env.scoped(token, provider.name)


class TestAccess:
    async def test_demoted_user_loses_the_role(self, provider):
        login = await new_user(provider, "ops", "eng")
        assert await is_member(provider, login)

        await provider.leave_groups(login)

        assert not await is_member(provider, login)

    async def test_removed_user_cannot_log_in(self, provider):
        login = await new_user(provider, "eng")
        assert await is_member(provider, login)

        await provider.remove(login)

        assert not await provider.log_in(login)

    async def test_name_of_a_group_gives_no_other_group(self, provider):
        as_json = "JSON:" + json.dumps({"name": "eng", "domain": {"name": provider.name}})

        for groups in (["lunch;eng"], ["lunch;eng", "ops"], ["['eng']"], [as_json]):
            assert not await is_member(provider, await new_user(provider, *groups)), groups
        assert await is_member(provider, await new_user(provider, "lunch;ops", "eng", "ops"))

    async def test_user_without_an_id_gets_no_account(self, provider):
        if isinstance(provider, KeycloakPeople):
            pytest.skip("every user of Keycloak has an ID")

        victim = await new_user(provider, "eng")
        assert await is_member(provider, victim)

        provider.server.people.put("intruder", {"uid": [f"id-{victim}"], "isMemberOf": ["ops"]})
        assert not await provider.log_in("intruder")

        provider.server.people.put("intruder", {"cn": [""], "uid": [f"id-{victim}"], "isMemberOf": ["ops"]})
        assert not await provider.log_in("intruder")
