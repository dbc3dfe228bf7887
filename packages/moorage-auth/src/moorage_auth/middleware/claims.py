"""Rules for the claims of a token whose signature is valid, and their Identity v3 form."""

from __future__ import annotations

import re
from datetime import datetime, timezone
from functools import lru_cache
from typing import Any

from moorage_auth.exceptions import TokenRejected
from moorage_auth.transport import Json

MAX_TOKEN_LIFETIME = 3600
_UNSAFE_IN_HEADER = re.compile(r"[\x00-\x1f\x7f]")


def require(condition: object, reason: str) -> None:
    if not condition:
        raise TokenRejected(reason)


def _object(parent: Json, name: str) -> Json:
    value = parent.get(name)
    if not isinstance(value, dict):
        raise TokenRejected(f"{name}: must be an object")
    return value


def _is_text(value: object) -> bool:
    return isinstance(value, str) and bool(value) and not _UNSAFE_IN_HEADER.search(value)


def _require_text(parent: Json, *names: str) -> None:
    for name in names:
        require(_is_text(parent.get(name)), f"{name}: must be text without control characters")


def _list(parent: Json, name: str) -> list[Any]:
    value = parent.get(name)
    if not isinstance(value, list) or not value:
        raise TokenRejected(f"{name}: must be a non-empty list")
    return value


def check_claims(claims: Json, domain_id: str) -> None:
    require(claims.get("token_use") == "access", "token_use: must be access")
    _require_text(claims, "sub", "jti")
    require(all(map(_is_text, _list(claims, "amr"))), "amr: must contain text")
    context = _object(claims, "openstack_context")
    _check_context(context)
    require(context["user_id"] == claims["sub"], "user_id: differs from sub")
    # Otherwise one domain's key could sign for the users of every domain.
    require(context["user_domain_id"] == domain_id, "user_domain_id: differs from the issuer's domain")
    delegation = _object(claims, "delegation_context")
    if "act" in claims:
        _check_actor(claims)
    _check_delegation(claims, delegation)
    if "delegated_project_id" in delegation:
        require(context["project_id"] == delegation["delegated_project_id"], "project_id: not the delegated project")


def _check_context(context: Json) -> None:
    require(context.get("scope_type") == "project", "scope_type: must be project")
    _require_text(context, "user_id", "user_name", "user_domain_id", "user_domain_name")
    _require_text(context, "project_id", "project_name", "project_domain_id", "project_domain_name")
    for role in _list(context, "scope_roles"):
        require(isinstance(role, dict), "scope_roles: must contain objects")
        _require_text(role, "id", "name")
        # Services split X-Roles at commas and strip each part, which would turn such a name into other roles.
        require("," not in role["name"] and role["name"] == role["name"].strip(), "scope_roles: ambiguous role name")
    names = _list(context, "roles")
    require(all(map(_is_text, names)), "roles: must contain text")
    require(set(names) == {role["name"] for role in context["scope_roles"]}, "roles: differs from scope_roles")


def _check_actor(claims: Json) -> None:
    actor = _object(claims, "act")
    require("act" not in actor, "act: must not be nested")
    _require_text(actor, "sub")

    kind = actor.get("sub_type")
    if kind == "spiffe":
        _require_text(actor, "client_id")
    else:
        require(kind in ("user_id", "workload") and actor.get("client_id") is None, "act: unknown kind of actor")
    require(actor.get("client_id") == claims.get("client_id"), "client_id: differs from the actor")

    if kind == "workload":
        project_id = actor["sub"].partition("/")[0]
        require(project_id == claims["openstack_context"]["project_id"], "act: the workload belongs to another project")
        require(claims["delegation_context"].get("auth_method") == "service_grant", "act: a workload needs a grant")


def _check_delegation(claims: Json, delegation: Json) -> None:
    method = delegation.get("auth_method")
    require(method == "service_grant" or "grant_id" not in delegation, "grant_id: only allowed for service_grant")
    if method == "plain":
        require("delegated_project_id" not in delegation and "act" not in claims, "auth_method: plain, yet delegated")
    elif method in ("app_cred", "trust", "ec2"):
        _require_text(delegation, "delegated_project_id")
    elif method == "service_grant":
        _require_text(delegation, "grant_id", "delegated_project_id")
        require("act" in claims, "act: required")
        require(claims["amr"] == ["service_grant"], "amr: must be service_grant alone")
    elif method == "on_behalf_of":
        _require_text(delegation, "actor_client_id", "root_jti")
        require(type(delegation.get("auth_time")) is int, "auth_time: must be an integer")
        actor = _object(claims, "act")
        require(delegation["actor_client_id"] == actor.get("client_id"), "actor_client_id: differs from the actor")
    else:
        raise TokenRejected("auth_method: unknown")


@lru_cache(maxsize=256)
def _timestamp(seconds: int) -> str:
    return datetime.fromtimestamp(seconds, timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.000000Z")


def _entity(context: Json, kind: str) -> Json:
    domain = {"id": context[f"{kind}_domain_id"], "name": context[f"{kind}_domain_name"]}
    return {"id": context[f"{kind}_id"], "name": context[f"{kind}_name"], "domain": domain}


def _v3_actor(actor: Json) -> Json:
    if actor["sub_type"] == "spiffe":
        return {"client_id": actor["client_id"], "spiffe_id": actor["sub"]}
    if actor["sub_type"] == "workload":
        return {"client_id": None, "spiffe_id": None, "user_id": None, "workload": actor["sub"]}
    return {"user_id": actor["sub"]}


def v3_token(claims: Json) -> Json:
    """The `token` member of an Identity v3 validation response, for claims that passed `check_claims`."""
    context = claims["openstack_context"]
    delegation = dict(claims["delegation_context"])
    if actor := claims.get("act"):
        delegation["actor"] = _v3_actor(actor)
    return {
        "methods": claims["amr"],
        "user": _entity(context, "user"),
        "project": _entity(context, "project"),
        "is_domain": False,
        # auth_token assumes True when this member is missing.
        "is_admin_project": False,
        "roles": [{"id": role["id"], "name": role["name"]} for role in context["scope_roles"]],
        "audit_ids": [claims["jti"]],
        "issued_at": _timestamp(claims["iat"]),
        "expires_at": _timestamp(claims["exp"]),
        "OS-DELEGATION": delegation,
    }
