"""Each version's routes and their access rules. A client ID may be given as `~` followed by a base64url-encoded URL."""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import cache

from . import apis, clients, configuration, custom_scopes, groups, logins, logos, scim, secrets, tokens, users
from .access import Access
from .exchange import Call, Response
from .jose import unb64
from .versions import V3, Level, admin_path

Handler = Callable[[Call], Response | Awaitable[Response]]


@dataclass(frozen=True)
class Route:
    """One route. 2.x checks `access`, and 3.x checks `scopes`, which are None for a public route."""

    method: str
    template: str
    handler: Handler
    access: Access = Access.ANYBODY
    scopes: tuple[str, ...] | None = None


def _public() -> list[Route]:
    return [
        Route("GET", "/healthz", configuration.health),
        Route("GET", "/.well-known/openid-configuration", configuration.discovery),
        Route("GET", "/.well-known/oauth-authorization-server", configuration.discovery),
        Route("GET", "/.well-known/jwks.json", configuration.jwks),
        Route("GET", "/api/application-configuration", configuration.read_public),
        Route("GET", "/api/signup/setup", users.check_setup),
        Route("POST", "/api/signup/setup", users.set_up),
        Route("GET", "/authorize", logins.authorize),
        Route("GET", "/api/oidc/interactions/{iid}", logins.read_interaction),
        Route("POST", "/api/oidc/token", tokens.token),
        Route("POST", "/api/oidc/par", logins.push),
        Route("POST", "/api/oidc/device/authorize", logins.authorize_device),
        Route("POST", "/api/oidc/introspect", tokens.introspect),
        Route("GET", "/api/oidc/userinfo", tokens.userinfo),
        Route("POST", "/api/oidc/userinfo", tokens.userinfo),
        Route("GET", "/api/oidc/end-session", logins.end_session),
    ]


def _account(level: Level) -> list[Route]:
    revoker = Access.USER if level >= (2, 19) else Access.SESSION
    complete = "/api/oidc/interactions/{iid}/complete"
    update_key = Route("PATCH", "/api/api-keys/{id}", users.update_key, Access.SESSION, ("account:api-keys:create",))
    return [
        *([update_key] if level >= V3 else []),
        Route("GET", "/api/version/current", configuration.version, Access.USER, ()),
        Route("GET", "/api/users/me", users.read_me, Access.USER, ("account:read",)),
        Route("GET", "/api/api-keys", users.list_keys, Access.USER, ("account:api-keys",)),
        Route("POST", "/api/api-keys", users.create_key, Access.SESSION, ("account:api-keys:create",)),
        Route("DELETE", "/api/api-keys/{id}", users.delete_key, revoker, ("account:api-keys",)),
        Route("POST", "/api/webauthn/logout", users.log_out, Access.SESSION, ("account:session",)),
        Route("POST", complete, logins.complete_interaction, Access.SESSION, ("account:authorize",)),
    ]


def _admin(level: Level) -> list[Route]:
    """The administrative routes. `UPDATE` stands for PUT and, since 3.0, PATCH."""
    syncing = "clients:write users:read groups:read" if level >= (3, 3) else "clients:write"
    previewing = "clients:read users:read" if level >= (3, 5) else "users:read"
    assigning = "groups:write clients:write" if level >= (3, 5) else "groups:write"
    rows: list[tuple[str, str, Handler, str]] = [
        ("UPDATE", "application-configuration", configuration.replace, "config:write"),
        ("GET", "clients", clients.list_all, "clients:read"),
        ("POST", "clients", clients.create, "clients:write"),
        ("GET", "clients/{id}", clients.read, "clients:read"),
        ("UPDATE", "clients/{id}", clients.update, "clients:write"),
        ("DELETE", "clients/{id}", clients.delete, "clients:write"),
        ("POST", "clients/{id}/refresh", clients.refresh, "clients:write"),
        ("PUT", "clients/{id}/allowed-user-groups", clients.set_groups, "clients:write"),
        ("GET", "clients/{id}/secrets", secrets.read_all, "clients:read"),
        ("POST", "clients/{id}/secrets", secrets.create, "clients:write"),
        ("DELETE", "clients/{id}/secrets/{sid}", secrets.delete, "clients:write"),
        ("POST", "clients/{id}/logo", logos.upload, "clients:write"),
        ("DELETE", "clients/{id}/logo", logos.delete, "clients:write"),
        ("GET", "clients/{id}/preview/{u}", logins.preview, previewing),
        ("GET", "clients/{id}/scim-service-provider", scim.read_of_client, "clients:read"),
        ("POST", "scim/service-provider", scim.create, syncing),
        ("UPDATE", "scim/service-provider/{id}", scim.update, syncing),
        ("DELETE", "scim/service-provider/{id}", scim.delete, "clients:write"),
        ("POST", "scim/service-provider/{id}/sync", scim.sync, syncing),
        ("GET", "user-groups", groups.list_all, "groups:read"),
        ("POST", "user-groups", groups.create, "groups:write"),
        ("GET", "user-groups/{id}", groups.read, "groups:read"),
        ("UPDATE", "user-groups/{id}", groups.update, "groups:write"),
        ("DELETE", "user-groups/{id}", groups.delete, "groups:write"),
        ("PUT", "user-groups/{id}/users", groups.set_users, "groups:write"),
        ("PUT", "custom-claims/user-group/{id}", groups.set_claims, "groups:write"),
        ("PUT", "custom-claims/user/{id}", users.set_claims, "users:write"),
        ("GET", "users", users.list_all, "users:read"),
        ("POST", "users", users.create, "users:write"),
        ("GET", "users/{id}", users.read, "users:read"),
        ("UPDATE", "users/{id}", users.update, "users:write"),
        ("DELETE", "users/{id}", users.delete, "users:write"),
        ("PUT", "users/{id}/user-groups", users.set_groups, "users:write"),
        ("POST", "users/{id}/one-time-access-token", users.create_login_code, "users:login-codes"),
        ("GET", "apis", apis.list_all, "apis:read"),
        ("POST", "apis", apis.create, "apis:write"),
        ("GET", "apis/{id}", apis.read, "apis:read"),
        ("UPDATE", "apis/{id}", apis.update, "apis:write"),
        ("DELETE", "apis/{id}", apis.delete, "apis:write"),
        ("PUT", "apis/{id}/permissions", apis.set_permissions, "apis:write"),
        ("PUT", "apis/{id}/cimd-access", apis.set_cimd_access, "apis:write"),
        ("GET", "apis/{id}/clients", apis.list_clients, "apis:read"),
        ("PUT", "apis/{id}/clients/{cid}", apis.set_grant, "apis:write"),
        ("DELETE", "apis/{id}/clients/{cid}", apis.remove_grant, "apis:write"),
        ("GET", "api-access/{cid}/apis", apis.list_grants, "apis:read"),
    ]
    if level < V3:
        rows += [
            ("GET", "application-configuration/all", configuration.read_all, ""),
            ("PUT", "user-groups/{id}/allowed-oidc-clients", groups.set_clients, ""),
        ]
    else:
        rows += [
            ("GET", "application-configuration", configuration.read_all, "config:read"),
            ("PUT", "user-groups/{id}/allowed-clients", groups.set_clients, assigning),
        ]
        for target in ("custom-scopes", "claim-mapping-policies"):
            rows += [
                ("GET", target, custom_scopes.list_all, "claim-mapping-policies:read"),
                ("POST", target, custom_scopes.create, "claim-mapping-policies:write"),
                ("DELETE", f"{target}/{{id}}", custom_scopes.delete, "claim-mapping-policies:write"),
            ]
    if level >= (3, 5):
        rows += [
            ("POST", "user-groups/{id}/users", groups.add_users, "groups:write"),
            ("DELETE", "user-groups/{id}/users/{u}", groups.remove_user, "groups:write"),
        ]

    updates = ("PUT", "PATCH") if level >= V3 else ("PUT",)
    return [
        Route(method, admin_path(level, target), handler, Access.ADMIN, tuple(scopes.split()))
        for named, target, handler, scopes in rows
        for method in (updates if named == "UPDATE" else (named,))
    ]


def _moved(level: Level) -> list[Route]:
    """The public routes that differ between the major versions."""
    if level < V3:
        return [
            Route("GET", "/api/oidc/clients/{id}/meta", clients.read_meta),
            Route("GET", "/api/oidc/clients/{id}/logo", logos.read),
            Route("POST", "/api/one-time-access-token/{token}", users.exchange_login_code),
        ]
    return [
        Route("GET", "/livez", configuration.health),
        Route("GET", "/api/clients/{id}/logo", logos.read),
        Route("POST", "/api/one-time-access-token", users.exchange_login_code),
    ]


@cache
def routes(level: Level) -> dict[Route, re.Pattern[str]]:
    """A version's routes, each with the pattern of its path."""
    table = _public() + _moved(level) + _account(level) + _admin(level)
    return {route: re.compile(re.sub(r"\{(\w+)\}", r"(?P<\1>[^/]+)", route.template)) for route in table}


def route_of(level: Level, method: str, path: str) -> tuple[Route, dict[str, str]] | None:
    """Find the route, treating HEAD as GET."""
    requested = "GET" if method == "HEAD" else method
    for route, pattern in routes(level).items():
        if route.method == requested and (found := pattern.fullmatch(path)):
            return route, {name: _id(value) for name, value in found.groupdict().items()}
    return None


def _id(text: str) -> str:
    """`~` and unpadded base64url of an URL, or the id as it is."""
    if not text.startswith("~"):
        return text
    try:
        return unb64(text[1:]).decode() if re.fullmatch(r"[A-Za-z0-9_-]+", text[1:]) else text
    except ValueError:
        return text
