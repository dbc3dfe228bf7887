"""List the group roles that a domain has before its backend enters a state.

They may be those of a lost state or of an operator. The new state cannot tell, and so never revokes them.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from contextlib import suppress

from moorage.core.meta import JsonObject
from moorage.keystone.backend.assignments import assignments_of
from moorage.keystone.types.backend import KIND, KeystoneIdentityBackend
from moorage.openstack.identity.errors import IdentityError, NotFound
from moorage.openstack.identity.requests import quoted

from .cloud import Cloud


def undeclared_roles(cloud: Cloud, backends: Sequence[JsonObject]) -> Iterator[str]:
    for backend in map(KIND.parse, backends):
        try:
            yield from _of_backend(cloud, backend)
        except IdentityError as error:
            yield f"{backend.key}: its groups may have roles that it does not declare, which cannot be read: {error}"


def _of_backend(cloud: Cloud, backend: KeystoneIdentityBackend) -> Iterator[str]:
    domains = [item["id"] for item in cloud.read("/domains", {"name": backend.spec.domain.name})["domains"]]
    if not domains:
        return

    declared = {
        (item.group.casefold(), item.role, item.project and (item.project.name, item.project.domain.casefold()))
        for item in assignments_of(backend.spec)
    }

    for item in cloud.read("/role_assignments", {})["role_assignments"]:
        group = _object(cloud, "group", item["group"]["id"]) if "group" in item else {}
        kind = next((name for name in ("project", "domain") if name in item["scope"]), "")
        if group.get("domain_id") not in domains or not kind or "OS-INHERIT:inherited_to" in item["scope"]:
            continue

        role = _object(cloud, "role", item["role"]["id"])
        target = _object(cloud, kind, item["scope"][kind]["id"])
        project = None
        if "domain_id" in target:
            project = (target["name"], _object(cloud, "domain", target["domain_id"])["name"].casefold())

        if (group["name"].casefold(), role["name"], project) not in declared:
            removal = ["openstack", "role", "remove", "--group", group["id"], f"--{kind}", target["id"], role["id"]]
            yield (
                f"{backend.key}: role {role['name']} of group {group['name']} on {kind} {target['name']} is not"
                f" declared, and stays. To revoke it: {shlex.join(removal)}"
            )


def _object(cloud: Cloud, kind: str, id: str) -> JsonObject:
    with suppress(NotFound):
        return dict(cloud.read(f"/{kind}s/{quoted(id)}", {})[kind])
    return {"id": id, "name": id}
