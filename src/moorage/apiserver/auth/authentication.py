"""Authenticate requests by client certificate or bearer token, and apply impersonation."""

from collections.abc import Callable, Mapping
from typing import Any
from urllib.parse import unquote

from moorage.apiserver.auth.tokens import Tokens
from moorage.apiserver.errors import bad_request, unauthorized
from moorage.apiserver.request import Target, User

AUTHENTICATED = "system:authenticated"
Require = Callable[[User, Target], None]
"""Raises a 403 error unless the user is authorized for the target."""
_GROUP = "authentication.k8s.io"


def certificate_user(certificate: Mapping[str, Any] | None) -> User | None:
    """Return the user named by a verified certificate, given in `getpeercert` format."""
    if not certificate:
        return None
    subject = [pair for part in certificate.get("subject", ()) for pair in part]
    name = next((value for kind, value in subject if kind == "commonName"), "")
    groups = tuple(value for kind, value in subject if kind == "organizationName")
    return User(name, (*groups, AUTHENTICATED)) if name else None


class Authenticator:
    def __init__(self, tokens: Tokens) -> None:
        self.tokens = tokens

    def user(self, headers: Mapping[str, str], peer: User | None) -> User:
        """Return the user before impersonation, or raise a 401 error."""
        scheme, _, token = headers.get("authorization", "").partition(" ")
        if scheme.lower() == "bearer" and token.strip():
            found = self.tokens.user(token.strip())
            if found is None:
                raise unauthorized()
            return found
        if peer is not None:
            return peer
        raise unauthorized()


def impersonated(user: User, headers: Mapping[str, str], require: Require) -> User:
    """Return the user that a request acts as.

    Raises 403 if impersonation is forbidden, and 400 if groups or extras are given without a user.
    """
    name = headers.get("impersonate-user", "")
    groups = tuple(headers["impersonate-group"].split("\n")) if "impersonate-group" in headers else ()
    extra = {
        unquote(key.removeprefix("impersonate-extra-")): tuple(value.split("\n"))
        for key, value in headers.items()
        if key.startswith("impersonate-extra-")
    }
    uid = headers.get("impersonate-uid", "")
    if not name:
        if groups or extra or uid:
            raise bad_request(f"requested {_go_user(uid, groups, extra)} without impersonating a user name")
        return user
    for required in (
        _identity(name),
        *(Target("", "impersonate", resource="groups", name=group) for group in groups),
        *([Target("", "impersonate", _GROUP, resource="uids", name=uid)] if uid else ()),
        *(
            Target("", "impersonate", _GROUP, resource="userextras", name=value, subresource=key)
            for key, values in extra.items()
            for value in values
        ),
    ):
        require(user, required)
    if name.startswith("system:serviceaccount:") and not groups:
        namespace = name.split(":")[2]
        groups = ("system:serviceaccounts", f"system:serviceaccounts:{namespace}")
    if AUTHENTICATED not in groups and name != "system:anonymous":
        groups = (*groups, AUTHENTICATED)
    return User(name, groups, uid, extra)


def _go_user(uid: str, groups: tuple[str, ...], extra: Mapping[str, tuple[str, ...]]) -> str:
    """Format a user as Go does."""
    listed = ", ".join(f'"{name}"' for name in groups)
    shown = f"[]string{{{listed}}}" if groups else "[]string(nil)"
    quoted = {key: ", ".join(f'"{value}"' for value in values) for key, values in extra.items()}
    pairs = ", ".join(f'"{key}":[]string{{{values}}}' for key, values in quoted.items())
    more = f"map[string][]string{{{pairs}}}" if extra else "map[string][]string(nil)"
    return f'&user.DefaultInfo{{Name:"", UID:"{uid}", Groups:{shown}, Extra:{more}}}'


def _identity(name: str) -> Target:
    """Build the authorization target for impersonating a user or ServiceAccount."""
    parts = name.split(":")
    if len(parts) == 4 and name.startswith("system:serviceaccount:"):
        return Target("", "impersonate", namespace=parts[2], resource="serviceaccounts", name=parts[3])
    return Target("", "impersonate", resource="users", name=name)
