"""Audit the changes that authenticated callers were refused. The token endpoint audits its own refusals."""

from typing import Final

from aiohttp import web

from moorage.delegation import metrics
from moorage.delegation.audit.events import Event
from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError
from moorage.delegation.grants.trusts import parse_reference
from moorage.delegation.ratelimit import REFUSAL_LIMIT
from moorage.delegation.workloads.models import WorkloadId

from .requests import authenticated

EVENTS: Final = {
    "create_grant": "service_grant.create",
    "delete_grant": "service_grant.revoke",
    "delete_workload": "service_grant.revoke",
    "create_trust": "service_grant.create",
    "delete_trust": "service_grant.revoke",
    "revoke_operations": "on_behalf_of.revoke",
    "create_client": "oauth2_client.create",
    "update_client": "oauth2_client.delegation.update",
    "delete_client": "oauth2_client.delete",
    "ensure_key": "signing_key.rotate",
    "rotate_key": "signing_key.rotate",
    "confirm_rotation": "signing_key.confirm_emergency",
    "create_ec2_credential": "ec2_credential.create",
    "delete_ec2_credential": "ec2_credential.delete",
}
"""The event of each handler that changes something."""
LIMIT: Final = REFUSAL_LIMIT
_TARGETS: Final = ("grant_id", "access", "provider_id", "domain_id")
_MAX_MESSAGE: Final = 300


def audit_refusal(ctx: Context, request: web.Request, operation: str, error: ApiError) -> None:
    caller = authenticated.get()
    if caller is None or operation not in EVENTS or error.status >= 500:
        return
    try:
        ctx.limiter.charge(("refusal", caller.user_id or caller.client_id or caller.spiffe_id), LIMIT)
    except ApiError:
        metrics.REFUSALS_NOT_AUDITED.inc()
        return
    actor = {name: getattr(caller, name) or None for name in ("client_id", "spiffe_id", "user_id")}
    details = {
        "actor": actor,
        "auth_type": caller.auth_type.value,
        "operation": operation,
        "message": str(error)[:_MAX_MESSAGE],
    }
    ctx.audit.enqueue(Event(EVENTS[operation], caller, _target(request), details), "failure", error.code)


def _target(request: web.Request) -> str:
    path = request.match_info
    if reference := parse_reference(path.get("trust_id", "")):
        return reference.grant_id
    if "workload_name" in path:
        return str(WorkloadId(path["project_id"], path["workload_name"]))
    return next((path[name] for name in _TARGETS if name in path), "unknown")
