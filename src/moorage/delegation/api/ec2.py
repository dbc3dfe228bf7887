"""Handlers for EC2 credentials under a grant, at Keystone's paths. Requests with its own tokens are passed on."""

from typing import Any

from aiohttp import web
from pydantic import AliasChoices, Field

from moorage.core.meta import JsonObject
from moorage.delegation.context import Context
from moorage.delegation.ec2 import credentials
from moorage.delegation.ec2.signatures import verify_ec2, verify_s3
from moorage.delegation.errors import forbidden, invalid_request
from moorage.delegation.models import Id, Record
from moorage.delegation.tokens.claims import Claims
from moorage.delegation.tokens.signing import InvalidToken, is_delegated_token
from moorage.delegation.tokens.validation import caller_from_claims, unauthorized, validate

from .facade import token_body
from .passthrough import forward, pass_through
from .requests import bearer_token, identified, read_json, user
from .responses import json_response


class CredentialBody(Record):
    """Other fields, including `service_grant_id`, are discarded."""

    tenant_id: Id


class SignedRequestBody(Record):
    credentials: dict[str, Any] = Field(validation_alias=AliasChoices("credentials", "credential", "ec2Credentials"))


async def create_ec2_credential(ctx: Context, request: web.Request) -> web.Response:
    """Create an EC2 credential under the grant of the caller's token. The secret is shown only here."""
    if not is_delegated_token(ctx, bearer_token(request)):
        return await pass_through(ctx, request)
    body = await read_json(request, CredentialBody)
    claims = await _grant_token(ctx, request)
    if body.tenant_id != claims.subject.project_id:
        raise forbidden("tenant_id: must be the grant's project")
    access, secret = await credentials.create_credential(ctx, claims)
    return json_response({"credential": _view(claims, access) | {"secret": secret}}, 201)


async def list_ec2_credentials(ctx: Context, request: web.Request) -> web.Response:
    """List the EC2 credentials under the grant of the caller's token."""
    if not is_delegated_token(ctx, bearer_token(request)):
        return await pass_through(ctx, request)
    claims = await _grant_token(ctx, request)
    keys = await credentials.access_keys(ctx, credentials.grant_of(claims))
    return json_response({"credentials": [_view(claims, access) for access in keys]})


async def delete_ec2_credential(ctx: Context, request: web.Request) -> web.Response:
    """Delete an EC2 credential under the grant of the caller's token."""
    if not is_delegated_token(ctx, bearer_token(request)):
        return await pass_through(ctx, request)
    await credentials.delete_credential(ctx, await _grant_token(ctx, request), request.match_info["access"])
    return web.Response(status=204)


async def authenticate_ec2(ctx: Context, request: web.Request) -> web.Response:
    """Exchange a signed EC2 request for a token. Other access keys are passed on to Keystone."""
    return await _authenticate(ctx, request, "/ec2tokens", verify_ec2)


async def authenticate_s3(ctx: Context, request: web.Request) -> web.Response:
    """Identify the signer of an S3 request. Other access keys are passed on to Keystone."""
    response = await _authenticate(ctx, request, "/s3tokens", verify_s3)
    response.headers.popall("X-Subject-Token", None)  # a presigned URL must not be exchangeable for a token
    return response


async def _authenticate(ctx: Context, request: web.Request, path: str, verify: credentials.Verifier) -> web.Response:
    body = await read_json(request, SignedRequestBody)
    if not isinstance(body.credentials.get("access"), str):
        raise invalid_request("credentials.access: required")
    await ctx.policy.enforce("token:validate", await user(ctx, request), {})
    enabled = ctx.config.delegation.ec2_credentials
    token = await credentials.redeem_credential(ctx, body.credentials, verify) if enabled else None
    if token is None:
        response = await forward(ctx, request, path, body.to_bytes())
        if response.status == 404:  # includes our own credentials once their grant is purged
            raise credentials.refused()
        return response
    return json_response(await token_body(ctx, request, token.claims), headers={"X-Subject-Token": token.text})


async def _grant_token(ctx: Context, request: web.Request) -> Claims:
    if not ctx.config.delegation.ec2_credentials:
        raise forbidden("EC2 credentials under a grant are turned off in this cloud (ec2_credentials)")
    try:
        # A token with a narrowed audience is refused: the credential would reach further than the token.
        claims = await validate(ctx, bearer_token(request), service_types=())
    except InvalidToken:
        raise unauthorized() from None
    identified(caller_from_claims(claims))
    if claims.sub != request.match_info["user_id"]:
        raise forbidden("user_id: must be the grantor")
    return claims


def _view(claims: Claims, access: str) -> JsonObject:
    return {
        "access": access,
        "user_id": claims.sub,
        "tenant_id": claims.subject.project_id,
        "service_grant_id": credentials.grant_of(claims),
    }
