"""Define who can replace the last administrator, for both offboarding and role ownership.

A successor is an enabled user of an enabled domain, and no service account. They have `admin`, or a role that implies
it, on an enabled scope that is at least as powerful.
"""

from collections.abc import Iterable
from typing import Final

from moorage.core.meta import JsonObject

MAX_CANDIDATES: Final = 50
"""The search for a successor reads this many accounts at most."""
SERVICE_PROJECTS: Final = ("service", "services")
"""The names that deployment tools give to the project of the service accounts."""
RESERVED_PROJECTS: Final = ("admin", *SERVICE_PROJECTS)

CLOUD_WIDE_ROLES: Final = (
    "admin", "service", "advsvc", "ResellerAdmin", "key-manager:service-admin", "load-balancer_admin",
    "load-balancer_global_observer", "load-balancer_quota_admin",
)  # fmt: skip
"""The default policies of OpenStack's services let these roles reach beyond the project on which they are held."""

_DOMAIN_ADMINISTRATORS: Final = ("heat_domain_admin", "magnum_domain_admin")
_SCOPES: Final = ("system", "project", "domain")
"""The most powerful comes first."""


def replacing_scopes(held: Iterable[str]) -> tuple[str, ...]:
    """Return the kinds of scope on which a successor can replace an administrator of the `held` kinds."""
    return _SCOPES[: min(map(_SCOPES.index, held)) + 1]


def with_implying_roles(role_ids: Iterable[str], inferences: Iterable[JsonObject]) -> set[str]:
    ids = set(role_ids)
    implied = {rule["prior_role"]["id"]: {role["id"] for role in rule["implies"]} for rule in inferences}

    while priors := {prior for prior in implied.keys() - ids if implied[prior] & ids}:
        ids |= priors
    return ids


def service_convention(name: str, projects: Iterable[str], *, is_local: bool) -> str:
    """Return why the names of a user and their projects mark a service account, or nothing."""
    names = {project.lower() for project in projects}
    if names and names.issubset(SERVICE_PROJECTS):
        return "its only project is that of the services"
    if is_local and name in _DOMAIN_ADMINISTRATORS:
        return "a service manages the users of its own domain under this name"
    return ""
