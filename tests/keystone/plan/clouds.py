"""A stub cloud that is in use, and manifests for it. Nothing listens at the addresses of their servers."""

from typing import Any

from tests.keystone.external.harness import BACKENDS, CLOUDS, NAMESPACE, REFERENCE
from tests.keystone.external.stub_cloud import BIND_PASSWORD, StubCloud

from moorage.apiserver.patch import merge_patch
from moorage.core.meta import JsonObject, ResourceType
from moorage.keystone.types.backend import ADOPT, ADOPT_CONFIG
from moorage.kube.resources import SECRETS

DIRECTORY = "ldap://127.0.0.1:1"
PROVIDER = "https://127.0.0.1:1"
SUFFIX = "dc=example,dc=org"
STAFF = "(ou=staff)"


def _manifest(resource: ResourceType, name: str, **fields: Any) -> JsonObject:
    metadata = {"name": name, "namespace": NAMESPACE}
    return {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": metadata, **fields}


def prerequisites(url: str, domain_config: str = "API", password: str = BIND_PASSWORD) -> list[JsonObject]:
    """The ExternalKeystone, and every Secret but the administrator's."""
    spec = {"authURL": url, "adminCredential": {"passwordSecretRef": {"name": "admin"}}, "domainConfig": domain_config}
    return [
        _manifest(CLOUDS, "cloud", spec=spec),
        _manifest(SECRETS, "bind", stringData={"username": f"cn=svc,{SUFFIX}", "password": password}),
        _manifest(SECRETS, "client", stringData={"clientSecret": "client-secret"}),
    ]


def ldap(name: str = "corp", **users: str | None) -> JsonObject:
    defaults = {"treeDN": SUFFIX, "idAttribute": "uid", "nameAttribute": "uid", "filter": STAFF}
    block = {"url": DIRECTORY, "bindCredentialsSecretRef": {"name": "bind"}, "suffix": SUFFIX}
    return _backend(name, type="LDAP", ldap=block | {"users": merge_patch(defaults, users)})


def with_roles(**roles):
    """An LDAP backend that gives each named group one role."""
    groups = [{"name": name, "roleAssignments": [{"role": role, "domain": True}]} for name, role in roles.items()]
    tree = {"treeDN": SUFFIX, "nameAttribute": "cn"}
    return merge_patch(ldap(), {"spec": {"ldap": {"groups": tree}, "groups": groups}})


def oidc(name: str = "acme", claim: str = "OIDC-sub", roles: tuple[str, ...] = ("member",), **block: str) -> JsonObject:
    defaults = {
        "issuer": f"{PROVIDER}/{name}",
        "clientID": "keystone",
        "clientSecretRef": {"name": "client"},
        "endpoints": {item: f"{PROVIDER}/{item}" for item in ("authorizationEndpoint", "tokenEndpoint", "jwksURI")},
    }
    groups = [{"name": "staff", "roleAssignments": [{"role": role, "domain": True} for role in roles]}]
    return _backend(name, type="OIDC", oidc=defaults | block, mappings=_rules(name, claim), groups=groups)


def _backend(name: str, **spec: Any) -> JsonObject:
    return _manifest(BACKENDS, name, spec={"keystoneRef": REFERENCE, "domain": {"name": name}, **spec})


def _rules(domain: str, claim: str) -> list[JsonObject]:
    group = {"name": "staff", "domain": {"name": domain}}
    return [{"remote": [{"type": claim}], "local": [{"user": {"name": "{0}"}, "group": group}]}]


def adopting(backend: JsonObject) -> JsonObject:
    annotation = ADOPT_CONFIG if backend["spec"]["type"] == "LDAP" else ADOPT
    return merge_patch(
        backend, {"metadata": {"annotations": {annotation: "true"}}, "spec": {"domain": {"mode": "Adopt"}}}
    )


def add_directory(cloud: StubCloud, name: str = "corp") -> None:
    options = {
        "url": DIRECTORY,
        "user": f"cn=svc,{SUFFIX}",
        "password": BIND_PASSWORD,
        "suffix": SUFFIX,
        "user_tree_dn": SUFFIX,
        "user_id_attribute": "uid",
        "user_name_attribute": "uid",
        "user_filter": STAFF,
    }
    cloud.configs[cloud.add(name)["id"]] = {"identity": {"driver": "ldap", "list_limit": 500}, "ldap": options}


def add_provider(cloud: StubCloud, name: str = "acme") -> None:
    """It has a second protocol, which no manifest declares."""
    objects = cloud.federated
    provider = {"id": name, "enabled": True, "description": "by hand", "remote_ids": [f"{PROVIDER}/{name}"]}
    objects.providers[name] = provider | {"domain_id": cloud.add(name)["id"]}

    for protocol in ("openid", "mapped"):
        mapping = f"{name}_{protocol}"
        objects.mappings[mapping] = {"id": mapping, "rules": _rules(name, "OIDC-sub")}
        objects.protocols[name, protocol] = {"id": protocol, "mapping_id": mapping, "remote_id_attribute": None}


def credentials(cloud: StubCloud) -> dict[str, str]:
    return {
        "OS_AUTH_URL": cloud.url,
        "OS_AUTH_TYPE": "v3password",
        "OS_USERNAME": "admin",
        "OS_USER_DOMAIN_NAME": "Default",
        "OS_PASSWORD": cloud.password,
        "OS_SYSTEM_SCOPE": "all",
    }
