"""Keycloak realms that behave like enterprise providers: long issuers, mandatory PKCE and URI-named attributes.

An ordinary realm is attached beside them, under another protocol so that each protocol has one provider.
"""

import json
from urllib.parse import urlencode

import aiohttp
from tests.e2e.cloud import BACKEND, Cloud, holds
from tests.e2e.federation import manifests
from tests.e2e.federation.admin import FEDERATION, Admin
from tests.e2e.federation.federated_keystone import ACME, REDIRECT, protected
from tests.e2e.federation.machine import SP_METADATA, content
from tests.e2e.federation.realms import KeycloakFederation
from tests.fakes.idp import ServiceProvider
from tests.real.keycloak import oidc_client, realm, saml_client, users

from moorage.core.meta import JsonObject
from moorage.kube import resources

OIDC, SAML = "grid.example", "campus"
BACKENDS = (OIDC, SAML, ACME)
REALMS = {name: f"{name}-00000000-1111-2222-3333-444444444444" for name in (OIDC, SAML)}
PROTOCOLS = {OIDC: "openid", SAML: "mapped", ACME: "saml2"}
UID = "urn:oid:0.9.2342.19200300.100.1.1"


async def attach(api: Cloud, keycloak_env: KeycloakFederation) -> None:
    provider = keycloak_env.provider
    client = oidc_client("keystone", [keycloak_env.base + REDIRECT], audience="keystone")
    client["attributes"]["pkce.code.challenge.method"] = "S256"
    for name, clients in ((OIDC, [client]), (SAML, [])):
        declared = realm(REALMS[name], users(("ann", ("eng", "tournament"))), clients)
        declared["groups"].append({"name": "tournament"})
        await provider.manage("POST", "", declared)
        assert len(provider.issuer(REALMS[name])) > 64
    oidc, ordinary = await _oidc(keycloak_env, OIDC, REALMS[OIDC]), await _oidc(keycloak_env, ACME, ACME)
    saml = manifests.saml(SAML, provider.issuer(REALMS[SAML]), await provider.descriptor(REALMS[SAML]))
    saml[-1]["spec"]["saml"] |= {"forwardAttributes": ["subject", "groups"], "attributeAliases": {"username": UID}}
    for documents in (oidc, saml):
        (rule,) = documents[-1]["spec"]["mappings"]
        del rule["remote"][-1]  # the example's own issuer check
        rule["remote"][1] |= {"regex": True, "blacklist": ["^.*name.*$"]}
    project = {"name": "sandbox", "domain": {"name": SAML}, "roles": [{"name": "reader"}]}
    oidc[-1]["spec"]["mappings"][0]["local"].append({"projects": [project]})
    oidc[-1]["spec"]["groups"][0]["roleAssignments"].append(
        {"role": "member", "project": {"name": "admin", "domainName": "Default"}}
    )
    await api.apply([*oidc, *saml, *ordinary])
    exported = await api.until(resources.SECRETS, SP_METADATA, lambda obj: bool(obj.get("data")))
    found = ServiceProvider.of(content(exported, "sp-metadata.xml"))
    registered = saml_client(found.entity_id, found.acs, found.logout)
    registered["protocolMappers"][1]["config"] |= {"attribute.name": UID, "attribute.nameformat": "URI Reference"}
    await provider.manage("POST", f"/{REALMS[SAML]}/clients", registered)
    for name in BACKENDS:
        await api.until(BACKEND, name, holds("Ready"))


async def _oidc(keycloak_env: KeycloakFederation, name: str, realm_name: str) -> list[JsonObject]:
    document = json.loads(await keycloak_env.provider.fetch(f"/realms/{realm_name}/.well-known/openid-configuration"))
    documents = manifests.oidc(name, document, keycloak_env.provider.authority.pem.decode(), bearer=name == OIDC)
    documents[-1]["spec"]["oidc"]["protocolID"] = PROTOCOLS[name]
    return documents


def _websso(keycloak_env: KeycloakFederation, name: str, path: str = "") -> str:
    return f"{keycloak_env.base}{path or protected(name, 'websso', PROTOCOLS[name])}?{urlencode({'origin': keycloak_env.origin})}"


async def check_logins(keycloak_env: KeycloakFederation) -> None:
    """Browsers log in on both paths that dashboards use, and the token leads to an application credential."""
    for name in (SAML, OIDC):
        for path in ("", f"/v3/auth/OS-FEDERATION/websso/{PROTOCOLS[name]}"):
            browser = keycloak_env.new_browser()
            page = await browser.open(_websso(keycloak_env, name, path))
            assert ("code_challenge_method=S256" in page.url) == (name == OIDC), page.history
            page = await browser.post_saml_response(await browser.sign_in(page, "ann"))
            assert page.token, (page.history, page.body[:500])
            user = (await keycloak_env.token_details(page.token))["user"]
            assert (user["name"], user["domain"]["name"]) == ("ann", name)
            assert await keycloak_env.scoped(page.token, name) == ["member", "reader"]
    identity = {"methods": ["token"], "token": {"id": page.token}}
    mapped = await keycloak_env.authenticated(identity, {"project": {"name": "sandbox", "domain": {"name": SAML}}})
    assert mapped.status == 201, mapped.text
    scoped = await keycloak_env.authenticated(identity, {"project": {"name": "admin", "domain": {"name": "Default"}}})
    async with aiohttp.ClientSession(headers={"X-Auth-Token": scoped.token}) as session:
        path, body = f"/users/{user['id']}/application_credentials", {"application_credential": {"name": "cli"}}
        created = (await Admin(keycloak_env.keystone, session).call("POST", path, body))["application_credential"]
    credential = {"id": created["id"], "secret": created["secret"]}
    login = await keycloak_env.authenticated(
        {"methods": ["application_credential"], "application_credential": credential}
    )
    assert (login.status, login.user) == (201, "ann"), login.text


async def check_other_provider_is_refused(keycloak_env: KeycloakFederation) -> None:
    """The ordinary realm's session and token are refused, although Keystone has no remote ID to check."""
    async with keycloak_env.administrator() as admin:
        for name in (OIDC, SAML):
            assert (await admin.call("GET", f"{FEDERATION}/{name}"))["identity_provider"]["remote_ids"] == []
    for realm_name, user, status in ((REALMS[OIDC], "ann", 201), (ACME, "alice", 401)):
        headers = {"Authorization": f"Bearer {await keycloak_env.provider.token(realm_name, user, 'keystone')}"}
        assert (await keycloak_env.raw("GET", protected(OIDC, "auth", "openid"), headers)).status == status
    browser = keycloak_env.new_browser()
    assert (await browser.sign_in(await browser.open(_websso(keycloak_env, ACME)), "alice")).token
    assert (await browser.once(keycloak_env.base + protected(OIDC, "auth", "openid"))).status in (401, 403)
    for name in (OIDC, SAML):
        page = await browser.open(_websso(keycloak_env, name))
        assert not page.token
        assert page.url.startswith(keycloak_env.provider.issuer(REALMS[name]))
