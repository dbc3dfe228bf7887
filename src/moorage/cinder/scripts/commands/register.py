"""Create Cinder's service user and catalog entry in Keystone.

Usage: register.py SETTINGS_JSON, with ADMIN_PASSWORD and SERVICE_PASSWORD in the environment.

Objects that this script creates carry a marker as their description. Others are used if they fit, and never changed.
"""

from __future__ import annotations

import json
import os
import sys
import time
from typing import Any

from keystoneauth1 import adapter, exceptions, session
from keystoneauth1.identity import v3

SERVICE_TYPE = "block-storage"
LEGACY_TYPE = "volumev3"
"""The only type that some clients look up, such as gophercloud 1."""
WAIT_SECONDS = 240
"""Keystone is often deployed at the same time as Cinder."""

Settings = dict[str, str]


def log_in(settings: Settings) -> adapter.Adapter:
    auth = v3.Password(
        settings["url"],
        username=settings["admin"],
        password=os.environ["ADMIN_PASSWORD"].rstrip("\r\n"),
        project_name="admin",
        user_domain_id="default",
        project_domain_id="default",
    )
    connection = session.Session(auth, timeout=30)
    deadline = time.monotonic() + WAIT_SECONDS
    while True:
        try:
            connection.get_token()
        except (exceptions.ConnectionError, exceptions.HttpServerError):
            if time.monotonic() > deadline:
                raise
            time.sleep(2)
        else:
            return adapter.Adapter(connection, endpoint_override=settings["url"])


def find(api: adapter.Adapter, kind: str, **query: str) -> Any:
    return next(iter(api.get(f"/{kind}s", params=query).json()[f"{kind}s"]), None)


def find_or_create(api: adapter.Adapter, kind: str, query: Settings, **fields: str) -> Any:
    return find(api, kind, **query) or api.post(f"/{kind}s", json={kind: {**query, **fields}}).json()[kind]


def domain_id(api: adapter.Adapter, name: str) -> str:
    domain = find(api, "domain", name=name)
    if domain is None:
        sys.exit(f'domain "{name}" does not exist; create it or correct spec.serviceUser')
    return str(domain["id"])


def register_user(api: adapter.Adapter, settings: Settings) -> None:
    password, marker = os.environ["SERVICE_PASSWORD"].rstrip("\r\n"), settings["marker"]
    in_domain = {"name": settings["project"], "domain_id": domain_id(api, settings["projectDomain"])}
    project = find_or_create(api, "project", in_domain)
    in_domain = {"name": settings["user"], "domain_id": domain_id(api, settings["userDomain"])}
    user = find_or_create(api, "user", in_domain, password=password, description=marker)
    try:
        session.Session(v3.Password(settings["url"], user_id=user["id"], password=password), timeout=30).get_token()
    except exceptions.Unauthorized:
        if user.get("description") != marker:
            sys.exit(f'user "{user["name"]}" exists with another password; put that one in spec.serviceUser.secretRef')
        api.patch(f"/users/{user['id']}", json={"user": {"password": password}})
    role = find_or_create(api, "role", {"name": "service"})
    api.put(f"/projects/{project['id']}/users/{user['id']}/roles/{role['id']}")


def has_foreign_endpoints(api: adapter.Adapter, settings: Settings, service_type: str) -> bool:
    service = find(api, "service", type=service_type)
    if service is None:
        return False

    query = {"service_id": service["id"], "region_id": settings["region"]}
    endpoints = api.get("/endpoints", params=query).json()["endpoints"]
    return any(endpoint.get("description") != settings["marker"] for endpoint in endpoints)


def register_endpoints(api: adapter.Adapter, settings: Settings, service_type: str, name: str) -> None:
    marker = settings["marker"]
    service = find_or_create(api, "service", {"type": service_type}, name=name, description=marker)
    for interface in ("internal", "public"):
        url = settings[interface]
        query = {"service_id": service["id"], "interface": interface, "region_id": settings["region"]}
        endpoint = find_or_create(api, "endpoint", query, url=url, description=marker)
        if endpoint["url"] == url:
            continue
        if endpoint.get("description") != marker:
            sys.exit(
                f"the {interface} endpoint already points to {endpoint['url']}; delete it or set another spec.region"
            )
        api.patch(f"/endpoints/{endpoint['id']}", json={"endpoint": {"url": url}})


def main(settings: Settings) -> None:
    try:
        api = log_in(settings)
        register_user(api, settings)
        register_endpoints(api, settings, SERVICE_TYPE, "cinder")
        if not has_foreign_endpoints(api, settings, LEGACY_TYPE):
            register_endpoints(api, settings, LEGACY_TYPE, "cinderv3")
    except exceptions.Unauthorized:
        sys.exit(f'Keystone rejects the password of "{settings["admin"]}"; check spec.bootstrap.adminPasswordSecretRef')
    except exceptions.ClientException as error:
        sys.exit(f"Keystone at {settings['url']}: {' '.join(str(error).split())}")


if __name__ == "__main__":
    main(json.loads(sys.argv[1]))
