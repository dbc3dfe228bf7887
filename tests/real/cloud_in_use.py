"""A hand-run Keystone that has users before Moorage arrives.

It has the stored LDAP domain `corp`, and the provider `acme` with the protocols `openid` and `mapped`. No identity
provider runs: Apache turns the header X-Test-User into the variables that its OIDC and SAML modules would set.

With kolla-ansible's defaults, `corp` is a domain file and has a group, and `acme` has only the protocol `openid`.
"""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote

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

GROUP = "engineers"
"""With kolla-ansible's defaults, a directory group that has u0 as its member, and no role."""
GROUP_LDIF = f"""\
dn: ou=groups,{CORP}
objectClass: organizationalUnit
ou: groups

dn: cn={GROUP},ou=groups,{CORP}
objectClass: groupOfNames
cn: {GROUP}
member: uid=u0,ou=people,{CORP}
"""
_KOLLA_KEYSTONE_CONF = """\
[oslo_middleware]
enable_proxy_headers_parsing = true
[token]
revoke_by_id = false
expiration = 86400
allow_expired_window = 172800
[federation]
trusted_dashboard = https://127.0.0.1:1/auth/websso/
sso_callback_template = /etc/keystone/sso_callback_template.html
[openid]
remote_id_attribute = HTTP_OIDC_ISS
[auth]
methods = password,token,openid,application_credential
"""
_KOLLA_APACHE_CONF = f"""\
OIDCClaimPrefix "OIDC-"
OIDCClaimDelimiter ";"
OIDCResponseType "id_token"
OIDCScope "openid email profile"
OIDCMetadataDir /etc/apache2/metadata
OIDCCryptoPassphrase passphrase
OIDCRedirectURI /redirect_uri
<LocationMatch /acme/protocols/openid/auth$>
    SetEnvIf X-Test-User .+ HTTP_OIDC_ISS={ISSUER}
</LocationMatch>
"""


@dataclass
class CloudInUse:
    cloud: ExistingCloud
    directory: Directory
    kolla: bool = False

    def federated_login(self, user: str, protocol: str = "openid") -> Response:
        return self.cloud.request("GET", f"{PROVIDERS}/acme/protocols/{protocol}/auth", headers={"X-Test-User": user})

    def user_ids(self) -> dict[str, str]:
        """Log one user of each kind in to the project, and return their IDs. Raises AssertionError if a login fails."""
        logins = {
            "u0": self.cloud.login("u0", "u0-password", "corp"),
            "alice": self.federated_login("alice"),
        }
        if not self.kolla:
            logins["carol"] = self.federated_login("carol", "mapped")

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


def _ldap_options(directory: Directory) -> dict[str, Any]:
    return {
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


def _write_kolla_files(cloud: ExistingCloud, directory: Directory) -> None:
    (cloud.settings / "federation.conf").write_text(_KOLLA_KEYSTONE_CONF)
    (cloud.includes / "federation.conf").write_text(_KOLLA_APACHE_CONF + _APACHE_CONF)

    ldap = _ldap_options(directory) | {"group_tree_dn": f"ou=groups,{CORP}", "group_name_attribute": "cn"}
    options = "".join(f"{name} = {value}\n" for name, value in ldap.items())
    (cloud.domains / "keystone.corp.conf").write_text(f"[identity]\ndriver = ldap\n[ldap]\n{options}")

    endpoints = zip(("authorization_endpoint", "token_endpoint", "jwks_uri"), ENDPOINTS.values(), strict=True)
    documents = {
        "provider": {"issuer": ISSUER, **dict(endpoints)},
        "client": {"client_id": CLIENT_ID, "client_secret": "acme-client-secret"},
        "conf": {},
    }
    stem = quote(ISSUER.removeprefix("https://"), safe="")
    (cloud.apache / "metadata").mkdir()
    for suffix, document in documents.items():
        (cloud.apache / "metadata" / f"{stem}.{suffix}").write_text(json.dumps(document))


def _add_directory(cloud: ExistingCloud, directory: Directory) -> list[str]:
    """Return the paths of its users."""
    domain = _create(cloud, "domain", name="corp", description="Employees", tags=["production"])
    if cloud.domain_configurations_from_database:
        config = {"identity": {"driver": "ldap", "list_limit": 500}, "ldap": _ldap_options(directory)}
        cloud.admin("PUT", f"/domains/{domain}/config", {"config": config})
    else:
        cloud.restart()  # Keystone skipped the file while the domain did not exist
    return [f"users/{user['id']}" for user in cloud.admin("GET", f"/users?domain_id={domain}")["users"]]


def _add_provider(cloud: ExistingCloud, remote_ids: dict[str, str]) -> str:
    """Return the path of its users' group. `remote_ids` has an entry for each protocol."""
    domain = _create(cloud, "domain", name="acme")
    provider = {
        "domain_id": domain,
        "enabled": True,
        "description": "Acme single sign-on",
        "remote_ids": list(remote_ids.values()),
        "authorization_ttl": 60,
    }
    cloud.admin("PUT", f"{PROVIDERS}/acme", {"identity_provider": provider})

    local = [{"user": {"name": "{0}"}, "group": {"name": "staff", "domain": {"name": "acme"}}}]
    for protocol in remote_ids:
        rules = [{"remote": [{"type": CLAIMS[protocol]}], "local": local}]
        cloud.admin("PUT", f"/OS-FEDERATION/mappings/acme_{protocol}", {"mapping": {"rules": rules}})
        cloud.admin("PUT", f"{PROVIDERS}/acme/protocols/{protocol}", {"protocol": {"mapping_id": f"acme_{protocol}"}})
    return f"groups/{_create(cloud, 'group', name='staff', domain_id=domain)}"


@contextmanager
def cloud_in_use(folder: Path, *, release: int = 30, kolla: bool = False, list_limit: int = 0) -> Iterator[CloudInUse]:
    """Serve the cloud and its directory. The users of `user_ids` have logged in, and the filter excludes u2."""
    options = {"prefix": ""} if kolla else {"domain_configurations_from_database": True}
    remote_ids = {"openid": ISSUER} if kolla else {"openid": ISSUER, "mapped": ENTITY_ID}
    with (
        corp(folder / "directory", more_ldif=GROUP_LDIF if kolla else "") as directory,
        existing_cloud(folder / "cloud", release=release, start=False, **options) as cloud,
    ):
        if kolla:
            _write_kolla_files(cloud, directory)
        else:
            (cloud.settings / "federation.conf").write_text(_KEYSTONE_CONF)
            (cloud.includes / "federation.conf").write_text(_APACHE_CONF)
        if list_limit:
            (cloud.settings / "limit.conf").write_text(f"[DEFAULT]\nlist_limit = {list_limit}\n")
        cloud.start()

        project = _create(cloud, "project", name="research", domain_id="default")
        role = cloud.admin("GET", "/roles?name=member")["roles"][0]["id"]
        for holder in (*_add_directory(cloud, directory), _add_provider(cloud, remote_ids)):
            cloud.admin("PUT", f"/projects/{project}/{holder}/roles/{role}")

        in_use = CloudInUse(cloud, directory, kolla)
        in_use.user_ids()
        yield in_use
