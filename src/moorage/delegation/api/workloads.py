"""A workload's login, which looks like that of an application credential, and the deletion of a workload."""

from typing import Any, Final

import structlog
from aiohttp import web

from moorage.delegation import metrics
from moorage.delegation.audit.events import request_id
from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError, Unavailable
from moorage.delegation.grants import operations
from moorage.delegation.ratelimit import Limit
from moorage.delegation.tokens.signing import IssuedToken
from moorage.delegation.workloads import login
from moorage.delegation.workloads.models import CREDENTIAL_PREFIX, WorkloadId

from .requests import anonymous_limits, user

_LOG_LIMIT: Final = Limit(burst=100, per_minute=60)
"""Anyone can be refused, so refusals must not fill the log."""
_log = structlog.get_logger(__name__)


def is_workload_login(body: Any, content: bytes) -> bool:
    """Whether a login's secret is a workload's token, which must not reach Keystone even if the login is mistyped.

    Args:
        body: the parsed `content`, or None if it is not JSON.
    """
    if body is None:
        return f'"{CREDENTIAL_PREFIX}'.encode() in content

    try:
        return bool(
            body["auth"]["identity"]["application_credential"]["id"].strip().lower().startswith(CREDENTIAL_PREFIX)
        )
    except AttributeError, LookupError, TypeError:
        return False


async def log_in(ctx: Context, request: web.Request, body: Any) -> IssuedToken:
    """Issue a token for a login that `is_workload_login` has recognized."""
    limits = anonymous_limits(request)
    workload = None
    try:
        workload, secret = _read_login(body)
        token = await login.log_in(ctx, workload, secret)
    except ApiError as error:
        metrics.WORKLOAD_LOGINS.labels(error.code).inc()
        if error.status == 401:
            _log_refusal(ctx, workload, error)
        if limits and not isinstance(error, Unavailable):
            await limits.delay_refusal()
        raise

    metrics.WORKLOAD_LOGINS.labels("ok").inc()
    if limits:
        limits.credit(request.protocol)
    return token


async def delete_workload(ctx: Context, request: web.Request) -> web.Response:
    """Revoke all grants of a workload. Nothing is revoked unless the caller may revoke each of them."""
    workload = WorkloadId(request.match_info["project_id"], request.match_info["workload_name"])
    await operations.delete_workload(ctx, await user(ctx, request), workload)
    return web.Response(status=204)


def _read_login(body: Any) -> tuple[WorkloadId, str]:
    """Extract the workload and its token from a login request. The errors depend only on the request."""
    if body is None:
        raise _malformed("the body must be JSON")

    identity = body["auth"]["identity"]
    credential = identity["application_credential"]
    workload = WorkloadId.from_credential_id(credential["id"])
    if workload is None:
        raise _malformed(f"application_credential.id: must be {CREDENTIAL_PREFIX}PROJECT_ID.NAME")
    if not isinstance(credential.get("secret"), str):
        raise _malformed("application_credential.secret: must be the workload's token")
    if identity.get("methods") != ["application_credential"]:
        raise _malformed("methods: a workload logs in with application_credential alone")
    if body["auth"].get("scope") not in (None, {"project": {"id": workload.project_id}}):
        raise _malformed("scope: a workload always acts on its own project; unset the project and domain settings")

    return workload, credential["secret"]


def _malformed(message: str) -> ApiError:
    return ApiError(401, "unauthorized", message)


def _log_refusal(ctx: Context, workload: WorkloadId | None, error: ApiError) -> None:
    try:
        ctx.limiter.charge("workload refusal log", _LOG_LIMIT)
    except ApiError:
        return

    reason = error.reason if isinstance(error, login.TokenRefused) else str(error)
    _log.info("workload_refused", workload=workload and str(workload), reason=reason, request_id=request_id.get())
