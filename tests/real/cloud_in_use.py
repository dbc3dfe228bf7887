"""A hand-run Keystone that has users before Moorage arrives.

It has the stored LDAP domain `corp`, and the provider `acme` with the protocols `openid` and `mapped`. No identity
provider runs: Apache turns the header X-Test-User into the variables that its OIDC and SAML modules would set.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, Directory, corp
from tests.real.existing_cloud import ExistingCloud, Response, existing_cloud

ISSUER = "https://127.0.0.1:1/acme"
ENTITY_ID = "https://127.0.0.1:1/saml"
CLIENT_ID = "keystone"
ENDPOINTS = {name: f"{ISSUER}/{name}" for name in ("authorizationEndpoint", "tokenEndpoint", "jwksURI")}
"""For `spec.oidc.endpoints`, so that nothing is fetched."""
USER_FILTER = "(!(uid=u2))"
CLAIMS = {"openid": "OIDC-email", "mapped": "MELLON_uid"}
PROVIDERS = "/OS-FEDERATION/identity_providers"
SCOPE = {"project": {"name": "research", "domain": {"id": "default"}}}

_KEYSTONE_CONF = """\
[auth]
methods = password,token,mapped,application_credential,openid
[openid]
remote_id_attribute = OIDC-iss
[mapped]
remote_id_attribute = MELLON_IDP
"""
_APACHE_CONF = f"""\
<LocationMatch /acme/protocols/openid/auth$>
    SetEnvIf X-Test-User (.+) OIDC-email=$1@example.org OIDC-preferred_username=$1 OIDC-iss={ISSUER}
</LocationMatch>
<LocationMatch /acme/protocols/mapped/auth$>
    SetEnvIf X-Test-User (.+) MELLON_uid=$1 MELLON_IDP={ENTITY_ID}
</LocationMatch>
RewriteEngine on
RewriteRule /acme/protocols/openid/websso$ {ENDPOINTS["authorizationEndpoint"]}?client_id={CLIENT_ID} [R=302,L]
"""


@dataclass
class CloudInUse:
    cloud: ExistingCloud
    directory: Directory

    def federated_login(self, user: str, protocol: str = "openid") -> Response:
        return self.cloud.request("GET", f"{PROVIDERS}/acme/protocols/{protocol}/auth", headers={"X-Test-User": user})

    def user_ids(self) -> dict[str, str]:
        """Log one user of each kind in to the project, and return their IDs. Raises AssertionError if a login fails."""
        logins = {
            "u0": self.cloud.login("u0", "u0-password", "corp"),
            "alice": self.federated_login("alice"),
            "carol": self.federated_login("carol", "mapped"),
        }
        for login in logins.values():
            auth = {"identity": {"methods": ["token"], "token": {"id": login.token}}, "scope": SCOPE}
            assert self.cloud.request("POST", "/auth/tokens", {"auth": auth}).token
        return {name: login.body["token"]["user"]["id"] for name, login in logins.items()}


def cloud_objects(cloud: ExistingCloud) -> dict[str, Any]:
    """Return the cloud's objects by API path, for a comparison. Users are reduced to their IDs and names."""

    def listed(path: str) -> list[Any]:
        items = cloud.admin("GET", path)[path.partition("?")[0].rpartition("/")[2]]
        return sorted(items, key=lambda item: item.get("id") or json.dumps(item, sort_keys=True))

    paths = ("/domains", "/projects", "/roles", "/role_assignments", "/endpoints", "/OS-FEDERATION/mappings", PROVIDERS)
    objects: dict[str, Any] = {path: listed(path) for path in paths}
    for provider in objects[PROVIDERS]:
        provider["remote_ids"].sort()
        path = f"{PROVIDERS}/{provider['id']}/protocols"
        objects[path] = listed(path)

    for id in (domain["id"] for domain in objects["/domains"]):
        objects[f"/domains/{id}/config"] = cloud.admin_request("GET", f"/domains/{id}/config").body.get("config")
        objects[f"/groups?domain_id={id}"] = listed(f"/groups?domain_id={id}")
        objects[f"/users?domain_id={id}"] = {user["id"]: user["name"] for user in listed(f"/users?domain_id={id}")}
    return objects


def _create(cloud: ExistingCloud, kind: str, **fields: Any) -> str:
    return cloud.admin("POST", f"/{kind}s", {kind: fields})[kind]["id"]


def _add_directory(cloud: ExistingCloud, directory: Directory) -> list[str]:
    """Return the paths of its users."""
    ldap = {
        "url": directory.url,
        "user": CORP_READER,
        "password": CORP_PASSWORD.replace("$", "$$"),
        "suffix": CORP,
        "user_tree_dn": f"ou=people,{CORP}",
        "user_filter": USER_FILTER,
        "user_id_attribute": "uid",
        "user_name_attribute": "uid",
        "group_tree_dn": f"ou=empty,{CORP}",
        "pool_retry_max": 2,
    }
    domain = _create(cloud, "domain", name="corp", description="Employees", tags=["production"])
    config = {"identity": {"driver": "ldap", "list_limit": 500}, "ldap": ldap}
    cloud.admin("PUT", f"/domains/{domain}/config", {"config": config})
    return [f"users/{user['id']}" for user in cloud.admin("GET", f"/users?domain_id={domain}")["users"]]


def _add_provider(cloud: ExistingCloud) -> str:
    """Return the path of its users' group."""
    domain = _create(cloud, "domain", name="acme")
    provider = {
        "domain_id": domain,
        "enabled": True,
        "description": "Acme single sign-on",
        "remote_ids": [ISSUER, ENTITY_ID],
        "authorization_ttl": 60,
    }
    cloud.admin("PUT", f"{PROVIDERS}/acme", {"identity_provider": provider})

    local = [{"user": {"name": "{0}"}, "group": {"name": "staff", "domain": {"name": "acme"}}}]
    for protocol, claim in CLAIMS.items():
        rules = [{"remote": [{"type": claim}], "local": local}]
        cloud.admin("PUT", f"/OS-FEDERATION/mappings/acme_{protocol}", {"mapping": {"rules": rules}})
        cloud.admin("PUT", f"{PROVIDERS}/acme/protocols/{protocol}", {"protocol": {"mapping_id": f"acme_{protocol}"}})
    return f"groups/{_create(cloud, 'group', name='staff', domain_id=domain)}"


@contextmanager
def cloud_in_use(folder: Path, *, release: int = 30) -> Iterator[CloudInUse]:
    """Serve the cloud and its directory. The users of `user_ids` have logged in, and the filter excludes u2."""
    options = {"release": release, "domain_configurations_from_database": True, "start": False}
    with corp(folder / "directory") as directory, existing_cloud(folder / "cloud", **options) as cloud:
        (cloud.settings / "federation.conf").write_text(_KEYSTONE_CONF)
        (cloud.includes / "federation.conf").write_text(_APACHE_CONF)
        cloud.start()

        project = _create(cloud, "project", name="research", domain_id="default")
        role = cloud.admin("GET", "/roles?name=member")["roles"][0]["id"]
        for holder in (*_add_directory(cloud, directory), _add_provider(cloud)):
            cloud.admin("PUT", f"/projects/{project}/{holder}/roles/{role}")

        in_use = CloudInUse(cloud, directory)
        in_use.user_ids()
        yield in_use
