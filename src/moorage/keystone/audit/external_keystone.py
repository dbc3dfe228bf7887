"""Build the ExternalKeystone for an audited cloud. The audit's own credential is never copied."""

import ipaddress
from collections.abc import Iterable
from urllib.parse import urlsplit

from moorage.core.meta import JsonObject, Key
from moorage.core.unfilled import placeholder
from moorage.keystone.access.api import Api
from moorage.keystone.importing.host_files import HostFiles
from moorage.keystone.importing.result import Imported
from moorage.keystone.types.external import KIND

from .snapshot import Snapshot


def build(
    snapshot: Snapshot, key: Key, api: Api, ca_bundle: str | None, backends: Iterable[Imported], host: HostFiles
) -> tuple[JsonObject, list[JsonObject]]:
    """Return the resource and its Secrets. `ca_bundle` is None if the system's CAs suffice."""
    holder = Imported(key, key.name, "")
    spec: JsonObject = {"authURL": snapshot.url if _is_protected(snapshot.url) else placeholder("an https URL")}
    if host.deployed_by and not _is_protected(snapshot.url):  # that tool's default, which the audit reports
        spec = {"authURL": snapshot.url, "allowCleartext": True}

    if ca_bundle is not None and not host.deployed_by:
        bundle = ca_bundle or placeholder("the PEM certificates of Keystone's CAs")
        spec["caBundleSecretRef"] = holder.add_secret("api-ca", {"ca.crt": bundle})
    spec["adminCredential"] = _admin_credential(api, holder)
    if host.deployed_by:
        holder.secrets.clear()  # without a cluster, clouds.yaml supplies the credential and the CA
        spec["deployedBy"] = host.deployed_by
        for url in api.access.service_catalog.get_urls(service_type="identity", interface="public")[:1]:
            spec["publicEndpoint"] = url
    if host.auth_methods:
        spec["authMethods"] = list(host.auth_methods)

    directories = [backend for backend in backends if backend.spec["type"] == "LDAP"]
    spec["domainConfig"] = "API" if host.uses_database else "Files"
    if files := {backend.ldap_ca_file for backend in directories} - {None}:
        shared = files.pop() if len(files) == 1 else ""
        spec["ldapCAFile"] = shared or placeholder("the path of one CA bundle for all directories")
    elif host.deployed_by and host.system_cas:  # for the cloud's first directory
        spec["ldapCAFile"] = host.system_cas
    metadata = {"name": key.name, "namespace": key.namespace}
    return {
        "apiVersion": KIND.resource.api_version,
        "kind": KIND.kind,
        "metadata": metadata,
        "spec": spec,
    }, holder.secrets


def _admin_credential(api: Api, holder: Imported) -> JsonObject:
    access = api.access
    is_admin = "admin" in map(str.lower, access.role_names or ()) and not access.domain_scoped
    if is_admin and api.has_application_credential:
        values = {"id": placeholder("the application credential's ID"), "secret": placeholder("its secret")}
        return {"applicationCredentialSecretRef": holder.add_secret("admin", values)}
    reference = {
        "passwordSecretRef": holder.add_secret("admin", {"password": placeholder("the administrator's password")})
    }
    if not is_admin:
        return reference | {
            "userName": placeholder("the name of an administrator"),
            "domainName": "Default",
            "projectName": "admin",
        }
    project = {"projectName": access.project_name, "projectDomainName": access.project_domain_name}
    scope: JsonObject = {"systemScope": True} if access.system_scoped else project
    return reference | {"userName": access.username, "domainName": access.user_domain_name} | scope


def _is_protected(url: str) -> bool:
    """Whether the URL uses https or a loopback address. The operator sends its credential to no other URL."""
    host = urlsplit(url).hostname or ""
    try:
        return url.startswith("https://") or host == "localhost" or ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False
