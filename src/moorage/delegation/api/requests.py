"""Read bodies, queries and credentials from HTTP requests."""

import asyncio
import time
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Final

from aiohttp import web
from aiohttp.http import HttpProcessingError
from pydantic import ValidationError

from moorage.delegation.clients.authentication import (
    AuthenticatedClient,
    authenticate_assertion,
    authenticate_svid,
    caller_from_svid,
)
from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError, describe, invalid_client, invalid_request
from moorage.delegation.identity.caller import Caller
from moorage.delegation.models import Record
from moorage.delegation.spiffe.ids import SpiffeId
from moorage.delegation.spiffe.tls import ServerTls
from moorage.delegation.tokens.request import MAX_FORM_BYTES, Form
from moorage.delegation.tokens.signing import is_delegated_token
from moorage.delegation.tokens.validation import authenticate_user

from .anonymous import AnonymousLimits

MAX_JSON_BYTES: Final = 256 * 1024
FORM: Final = "application/x-www-form-urlencoded"
ASSERTION_HEADER: Final = "X-Client-Assertion"
_BODY_TIMEOUT: Final = 10


@dataclass(frozen=True, slots=True)
class Listener:
    endpoint: str
    """The configured URL. URLs are never built from the Host header, which the caller controls."""
    mutual_tls: ServerTls | None = None
    """Set on the internal listener only."""
    anonymous: AnonymousLimits | None = None
    """Set on the public listener only."""


LISTENER: Final = web.AppKey("listener", Listener)
authenticated: ContextVar[Caller | None] = ContextVar("authenticated", default=None)
"""The caller of the current request, once it is known."""


def identified(caller: Caller) -> Caller:
    """Remember the caller, so that a later refusal can be audited."""
    authenticated.set(caller)
    return caller


def anonymous_limits(request: web.Request) -> AnonymousLimits | None:
    return request.app[LISTENER].anonymous if LISTENER in request.app else None


async def read_body(request: web.Request, content_type: str, limit: int = MAX_JSON_BYTES) -> bytes:
    if request.body_exists and request.content_type != content_type:
        raise invalid_request(f"Content-Type: must be {content_type}")
    body = b""
    try:
        async with asyncio.timeout(None if request.content.is_eof() else _BODY_TIMEOUT):
            while max(len(body), request.content_length or 0) <= limit:
                if request.content.at_eof():
                    return body
                body += await request.content.readany()
    except OSError, HttpProcessingError, web.RequestPayloadError:
        raise invalid_request("the request body is incomplete") from None
    raise invalid_request(f"the request body must be at most {limit} bytes")


async def read_form(request: web.Request) -> Form:
    if request.query_string:
        raise invalid_request("send the parameters in the request body, not in the URL")
    return Form(await read_body(request, FORM, MAX_FORM_BYTES))


async def read_json[M: Record](request: web.Request, model: type[M]) -> M:
    try:
        return model.model_validate_json(await read_body(request, "application/json") or b"{}")
    except ValidationError as error:
        raise invalid_request(describe(error)) from None


def read_query[M: Record](request: web.Request, model: type[M]) -> M:
    values = dict(request.query)
    if len(values) != len(request.query):
        raise invalid_request("send each query parameter only once")
    try:
        return model.model_validate(values)
    except ValidationError as error:
        raise invalid_request(describe(error)) from None


def peer_svid(request: web.Request) -> SpiffeId | None:
    """The verified ID of the TLS peer. Certificates forwarded in headers are never trusted."""
    tls = request.app[LISTENER].mutual_tls
    return tls.peer_id(request.get_extra_info("ssl_object"), time.time()) if tls else None


def bearer_token(request: web.Request) -> str:
    scheme, _, value = request.headers.get("Authorization", "").partition(" ")
    tokens = {*request.headers.getall("X-Auth-Token", ()), value if scheme.lower() == "bearer" else ""} - {""}
    if len(tokens) > 1:
        raise ApiError(400, "invalid_request", "X-Auth-Token and Authorization differ; send one token")
    return tokens.pop() if tokens else ""


async def user(ctx: Context, request: web.Request) -> Caller:
    token = bearer_token(request)
    limits = anonymous_limits(request)
    if limits is None or not token or is_delegated_token(ctx, token):
        return identified(await authenticate_user(ctx, token))
    async with limits.keystone_call(token) as attempt:
        try:
            caller = await authenticate_user(ctx, token)
        except ApiError as error:
            attempt.refused = error.status == 401
            if error.status == 403:  # valid, but of a kind that only Keystone accepts
                limits.remember(token)
            raise
        limits.remember(token)
        return identified(caller)


async def user_or_service(ctx: Context, request: web.Request) -> Caller:
    """Authenticate the caller by a token, or else as a service by its SVID.

    A token takes precedence, because services pass on users' requests over their own TLS connections.
    """
    if not bearer_token(request) and ASSERTION_HEADER in request.headers:
        return identified((await service(ctx, request)).caller)
    if not bearer_token(request) and (spiffe_id := peer_svid(request)):
        return identified(await caller_from_svid(ctx, spiffe_id))
    return await user(ctx, request)


async def service(ctx: Context, request: web.Request) -> AuthenticatedClient:
    """Identify a registered client by its JWT-SVID, or else by its X.509-SVID."""
    if assertion := request.headers.get(ASSERTION_HEADER):
        return await authenticate_assertion(ctx, assertion, None, "")
    if spiffe_id := peer_svid(request):
        return await authenticate_svid(ctx, spiffe_id, "tls_client_auth", None, "")
    raise invalid_client(f"present an X.509-SVID at the internal endpoint, or a JWT-SVID in {ASSERTION_HEADER}")
