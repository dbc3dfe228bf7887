"""A grant as the table shows it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from django.utils import timezone
from django.utils.dateparse import parse_datetime
from django.utils.translation import gettext_lazy as _

from moorage_auth.osc.client import Workload
from moorage_auth.transport import Json

from .api import refusal_of

_DISABLED: Final = {
    "expired": _("Expired"),
    "role_lost": _("Disabled: the user lost these roles, or the project was deleted"),
    "grantor_disabled": _("Disabled: the user or their domain was disabled or deleted"),
    "grantee_removed": _("Disabled: the service was removed"),
    "revoked": _("Disabled: the application credential that created it was deleted"),
}
_PAUSED: Final = {
    "role_lost": _("Paused: the user lacks these roles, or the project is missing"),
    "grantor_disabled": _("Paused: the user or their domain is disabled or missing"),
    "membership_lapsed": _("Paused: the user's group membership lapsed, and their next single sign-on renews it"),
    "project_disabled": _("Paused: the project or its domain is disabled"),
    "client_disabled": _("Paused: the service is disabled"),
    "service_grants_off": _("Paused: the service may not use grants"),
    "cross_domain_off": _("Paused: the service no longer serves this domain"),
    "role_above_ceiling": _("Paused: the service may hold none of these roles"),
    "foreign_domain": _("Paused: the cloud no longer allows grants on another domain's project"),
    "workloads_off": _("Paused: grants to workloads are turned off"),
    "issuer_not_accepted": _("Paused: the cloud no longer accepts this issuer or its keys"),
}


@dataclass(frozen=True)
class GrantRow:
    id: str
    service: str
    project: str
    user: str
    roles: str
    description: str | None
    expires_at: datetime | None
    last_used_at: datetime | None
    status: str
    created_at: datetime | None = None
    workload: Workload | None = None
    issuer: str | None = None
    subject: str | None = None
    grantee_name: str = ""
    """The name in `service`, without what the table adds to it."""
    revocable: bool = True

    @classmethod
    def of(cls, grant: Json, names: Mapping[str, str], *, revocable: bool = True) -> GrantRow:
        """Build the table row of a grant.

        `names` has the names that the session knows, which are more current than those in the grant.
        """
        grantee = grant["grantee"]
        project = grant["target"]["project_id"]
        expires_at = parse_datetime(grant["expires_at"] or "")
        if client_id := grantee.get("client_id"):
            service = names.get(client_id) or grant.get("grantee_name") or client_id
        elif grantee["type"] == "workload":
            service = _("Workload %s") % grantee["name"]
        else:
            service = _("User %s") % grantee["user_id"]
        return cls(
            id=grant["id"],
            service=service,
            project=names.get(project) or grant.get("project_name") or project,
            user=names.get(grant["grantor_user_id"]) or grant.get("grantor_name") or grant["grantor_user_id"],
            roles=_roles_and_limit(grant),
            description=grant["description"],
            expires_at=expires_at,
            last_used_at=parse_datetime(grant["last_redeemed_at"] or ""),
            status=_status(grant, expires_at),
            created_at=parse_datetime(grant["created_at"]),
            workload=Workload.of(grant),
            issuer=grantee.get("issuer"),
            subject=grantee.get("subject"),
            grantee_name=grant.get("grantee_name") or "",
            revocable=revocable,
        )

    @property
    def name(self) -> str:
        """How Horizon's confirmation and messages refer to the grant."""
        name = str(_("%(service)s on %(project)s, grant %(id)s") % vars(self))
        return f"{self.description}: {name}" if self.description else name


def _roles_and_limit(grant: Json) -> str:
    roles = ", ".join(_role(grant, role) for role in grant["roles"])
    if "services" not in grant:
        return roles
    return str(_("%(roles)s (only %(services)s)") % {"roles": roles, "services": ", ".join(grant["services"])})


def _role(grant: Json, role: Json) -> str:
    check = grant.get("check")
    is_known = check and check["refusal"] in (None, "role_lost")
    if is_known and role["id"] not in grant["check"]["role_ids"]:
        return str(_("%s (not usable)") % role["name"])
    return str(role["name"])


def _status(grant: Json, expires_at: datetime | None) -> str:
    if reason := grant["disabled_reason"]:
        return str(_DISABLED.get(reason, reason))
    if expires_at and expires_at <= timezone.now():
        return str(_DISABLED["expired"])  # the service marks it a little later
    if reason := refusal_of(grant):
        return str(_PAUSED.get(reason) or _DISABLED.get(reason, reason))
    return str(_("Active") if "check" in grant else _("Unknown: the user's access could not be checked"))
