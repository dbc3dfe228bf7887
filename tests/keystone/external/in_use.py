"""Give the stub cloud a directory or a provider that was there before Moorage, and declare the same as backend `corp`."""

import copy

from tests.keystone.external.stub_cloud import BIND_PASSWORD

from moorage.apiserver.patch import merge_patch
from moorage.keystone.types.backend import ADOPT, ADOPT_CONFIG

DOMAIN = "c" * 32
ISSUER = "https://idp.example.org/realms/acme"
ENTITY_ID = "https://idp.example.org/saml"
LOGIN_PAGE = f"{ISSUER}/authorizationEndpoint"
FILTER = "(memberOf=cn=cloud)"


def rules(claim="OIDC-sub", *conditions):
    local = {"user": {"name": "{0}"}, "group": {"name": "staff", "domain": {"name": "corp"}}}
    return [{"remote": [{"type": claim}, *conditions], "local": [local]}]


NARROWER = {
    "LDAP": {"ldap": {"users": {"filter": f"(&{FILTER}(ou=narrow))"}}, "extraOptions": {"page_size": "50"}},
    "OIDC": {"mappings": rules("OIDC-sub", {"type": "OIDC-ou", "anyOneOf": ["narrow"]})},
}


def populate(cloud, kind):
    """Return the cloud's objects."""
    cloud.add("corp", id=DOMAIN)["tags"] = ["production"]
    (_add_directory if kind == "LDAP" else _add_provider)(cloud)
    return objects(cloud)


def _add_directory(cloud):
    ldap = {
        "url": "ldap://directory.test:389/",
        "user": "cn=svc,dc=corp,dc=example,dc=org",
        "password": BIND_PASSWORD,
        "suffix": "dc=corp,dc=example,dc=org",
        "user_tree_dn": "OU=People, dc=corp,dc=example,dc=org",
        "user_filter": FILTER,
        "user_id_attribute": "uid",
        "user_name_attribute": "uid",
        "pool_size": 10,
        "tls_req_cert": "allow",
    }
    cloud.configs[DOMAIN] = {"identity": {"driver": "ldap", "list_limit": 50}, "ldap": ldap}


def _add_provider(cloud):
    """Its two protocols share one mapping, which has the name that Moorage gives to its own."""
    found = cloud.federated
    cloud.redirect = LOGIN_PAGE
    found.providers["corp"] = {
        "id": "corp",
        "domain_id": DOMAIN,
        "enabled": True,
        "description": "Single sign-on",
        "remote_ids": [ISSUER, ENTITY_ID],
        "authorization_ttl": 60,
    }
    found.mappings["corp-mapping"] = {"id": "corp-mapping", "rules": rules()}
    for id in ("openid", "mapped"):
        found.protocols["corp", id] = {"id": id, "mapping_id": "corp-mapping", "remote_id_attribute": None}

    found.groups["staff"] = {"id": "staff", "name": "staff", "domain_id": DOMAIN}
    found.role("reader")
    found.grants |= {("domains", DOMAIN, "staff", role) for role in found.roles}


async def declare(env, kind, **spec):
    spec = {"domain": {"mode": "Adopt"}} | spec
    if kind == "LDAP":
        spec = merge_patch({"ldap": {"users": {"filter": FILTER}}}, spec)
        await env.add_ldap(annotations={ADOPT_CONFIG: "true"}, **spec)
    else:
        await env.add_oidc("corp", annotations={ADOPT: "true"}, **spec)


async def adopt(env, kind, **spec):
    await declare(env, kind, **spec)
    await env.converge()


async def remove(env, **spec):
    await env.edit(**spec)
    await env.delete()
    await env.converge()
    assert await env.get() is None


def objects(cloud):
    found = cloud.federated
    tables = {name: getattr(found, name) for name in ("domains", "providers", "mappings", "protocols", "groups")}
    return copy.deepcopy(tables | {"configs": cloud.configs, "grants": sorted(found.granted())})


def settings_in_effect(cloud):
    found = cloud.federated
    return repr(cloud.configs or found.mappings[found.protocols["corp", "openid"]["mapping_id"]])
