"""Call the delegation service with the token of the user who is logged in."""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Final

from django.conf import settings
from django.http import HttpRequest
from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy
from horizon.exceptions import ServiceCatalogException
from keystoneauth1.exceptions import ClientException, HttpError
from keystoneauth1.session import Session
from keystoneauth1.token_endpoint import Token
from openstack_dashboard.api.base import url_for

from moorage_auth.osc.client import Client, Workload
from moorage_auth.osc.responses import Absent, Unrouted
from moorage_auth.transport import Json, TlsAdapter

_TIMEOUT: Final = 15
_ADMIN_ROLES: Final = frozenset({"admin", "manager"})
_GRANTOR_LEFT: Final = frozenset({"grantor_disabled", "membership_lapsed", "role_lost"})
_FIELD_LABELS: Final = {
    "description": gettext_lazy("Description"),
    "expires_at": gettext_lazy("Expiration Date"),
    "grantee_client_id": gettext_lazy("Service"),
    "project_id": gettext_lazy("Project"),
    "roles": gettext_lazy("Roles"),
    "services": gettext_lazy("Limit to APIs"),
}
_log = logging.getLogger(__name__)


class RequestFailed(Exception):
    """The message is meant for the user. `status` is the HTTP status, if the service refused the request."""

    def __init__(self, message: str, status: int | None = None) -> None:
        super().__init__(message)
        self.status = status


class NotFound(RequestFailed):
    """The service itself reports that the object is gone, or that the user may not see it."""


def endpoint(request: HttpRequest) -> str:
    """Return the service's URL, or "" if this cloud has none."""
    if url := getattr(settings, "MOORAGE_DELEGATION_URL", ""):
        return str(url)
    for interface in (settings.OPENSTACK_ENDPOINT_TYPE, "publicURL"):
        with suppress(ServiceCatalogException):
            return str(url_for(request, "delegation", interface))
    return ""


def domain_token(request: HttpRequest) -> str:
    """Return the domain-scoped token that Horizon obtained at login, or "" unless the user administers the domain."""
    access = request.session.get("domain_token")
    return str(access.auth_token) if access and _ADMIN_ROLES & {name.lower() for name in access.role_names} else ""


def refusal_of(grant: Json) -> str | None:
    """Why an enabled grant does not work: as the service has just checked, or else as it last saw."""
    refusal: str | None = grant["check"]["refusal"] if "check" in grant else grant.get("paused_reason")
    return refusal


def may_revoke(request: HttpRequest, grant: Json) -> bool:
    """Whether the default policy lets the session's token delete a grant that it can see. The service decides."""
    if request.user.id in (grant["grantor_user_id"], grant["grantee"].get("user_id")):
        return True
    if request.user.system_scoped:
        return "admin" in _roles(request)

    if not grant["enabled"] or refusal_of(grant) in _GRANTOR_LEFT:
        return True

    # Members see each other's grants to workloads. Other grants are visible only to users who may delete them.
    return Workload.of(grant) is None or bool(_ADMIN_ROLES & _roles(request))


def sees_all_grants(request: HttpRequest, workload: Workload) -> bool:
    """Whether the default policy shows every grant of the workload to the session's token."""
    if request.user.system_scoped:
        return bool({"admin", "reader"} & _roles(request))
    return request.user.project_id == workload.project_id and bool({"member", *_ADMIN_ROLES} & _roles(request))


def _roles(request: HttpRequest) -> set[str]:
    return {role["name"].lower() for role in request.user.roles}


@contextmanager
def client(
    request: HttpRequest, *, for_domain: bool = False, timeout: float = _TIMEOUT, patience: float = 0
) -> Iterator[Client]:
    """Yield a client, and turn its failures into RequestFailed. A request waits `patience` seconds for a rate limit."""
    url = endpoint(request)
    token = domain_token(request) if for_domain else request.user.token.id
    if not token:
        raise RequestFailed(_("You do not administer your domain."))
    verify = False if settings.OPENSTACK_SSL_NO_VERIFY else settings.OPENSTACK_SSL_CACERT or True
    headers = {"X-Check-Access": "true"}
    session = Session(Token(url, token), verify=verify, timeout=timeout, redirect=False, additional_headers=headers)
    session.session.mount("https://", TlsAdapter())
    try:
        yield Client(session, url, patience)
    except (ClientException, LookupError, TypeError, ValueError) as error:  # a proxy may send any body
        _log.warning("A request to the delegation service at %s failed: %s", url, error)
        kind = NotFound if isinstance(error, Absent) else RequestFailed
        raise kind(_describe(error), getattr(error, "http_status", None)) from error
    finally:
        session.session.close()


def _describe(error: Exception) -> str:
    if not isinstance(error, HttpError) or isinstance(error, Unrouted) or error.http_status >= 500:
        return str(_("The delegation service is unavailable. Try again later."))
    if error.http_status == 401:
        return str(_("The delegation service did not accept your session. Log in again."))

    message = str(error.message).partition(" (HTTP ")[0]
    field, _separator, problem = message.removeprefix("service_grant.").partition(": ")
    if field == "Idempotency-Key":
        return str(_("An earlier submission already created a grant. Reload the table to see it."))
    return f"{_FIELD_LABELS[field]}: {problem}" if field in _FIELD_LABELS else message


def session_names(request: HttpRequest) -> dict[str, str]:
    """Return the names of the user and of their projects by ID."""
    user = request.user
    return {project.id: project.name for project in user.authorized_tenants} | {user.id: user.username}


def service_names(delegation: Client, feature: str = "") -> dict[str, str]:
    """Return the names of the services by client ID, or only of those that have `feature` turned on.

    Services can choose the same name, so an ambiguous one includes the ID.
    """
    services = list(delegation.services())
    uses = Counter(service["display_name"] for service in services)
    names = {}
    for service in services:
        if not feature or service[feature]:
            client_id = service["client_id"]
            name = service["display_name"]
            names[client_id] = name if name and uses[name] == 1 else f"{name or ''} ({client_id})".strip()
    return names
