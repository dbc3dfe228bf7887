"""Handlers of discovery, JWKS and key rotation."""

import time
from typing import get_args

from aiohttp import web

from moorage.core.meta import JsonObject
from moorage.delegation.clients.models import SERVICE_GRANT, TOKEN_EXCHANGE, AuthMethod
from moorage.delegation.context import Context
from moorage.delegation.errors import not_found
from moorage.delegation.tokens import rotation
from moorage.delegation.tokens.keys import JWKS_MAX_AGE, Keyring
from moorage.delegation.tokens.revocation_list import RevocationQuery

from .requests import read_json, read_query, user
from .responses import json_response


async def discovery(ctx: Context, request: web.Request) -> web.Response:
    """Describe a domain's endpoints. Not found until the domain has a signing key."""
    domain_id = (await _keyring(ctx, request)).domain_id
    issuer = ctx.config.issuer(domain_id)
    document: JsonObject = {
        "issuer": issuer,
        "jwks_uri": f"{issuer}/jwks",
        "token_endpoint": f"{issuer}/token",
        "introspection_endpoint": f"{issuer}/introspect",
        "grant_types_supported": [SERVICE_GRANT, TOKEN_EXCHANGE],
        "response_types_supported": [],
        "token_endpoint_auth_methods_supported": get_args(AuthMethod),
        "token_endpoint_auth_signing_alg_values_supported": [
            f"{family}{bits}" for family in ("ES", "RS", "PS") for bits in (256, 384, 512)
        ],
    }

    if ctx.config.oauth2.internal_endpoint:
        internal = f"{ctx.config.oauth2.internal_endpoint}/v4/oauth2/{domain_id}"
        document["mtls_endpoint_aliases"] = {
            "token_endpoint": f"{internal}/token",
            "introspection_endpoint": f"{internal}/introspect",
        }
    return _cacheable(document, JWKS_MAX_AGE)


async def server_metadata(ctx: Context, request: web.Request) -> web.Response:
    """The discovery document at the address of RFC 8414. The issuer's whole path follows the well-known name."""
    return await discovery(ctx, request)


async def jwks(ctx: Context, request: web.Request) -> web.Response:
    """List a domain's public keys: the current one, the next one and those still retiring."""
    keys = (await _keyring(ctx, request)).published(time.time())
    return _cacheable({"keys": [key.jwk() for key in keys]}, JWKS_MAX_AGE)


async def revoked_tokens(ctx: Context, request: web.Request) -> web.Response:
    """List the token IDs that emergency rotations revoked. With `after`, add the key IDs and recent changes."""
    cursor = read_query(request, RevocationQuery).after
    if cursor is None:
        return _cacheable({"revoked_jtis": (await _keyring(ctx, request)).revoked(time.time())}, 60)

    ctx.keystone.clock.check()
    body = await ctx.revocations.since(request.match_info["domain_id"], cursor, ctx.keystone.clock.earliest())
    if body is None:
        raise not_found("signing key")
    return json_response(body)


async def ensure_key(ctx: Context, request: web.Request) -> web.Response:
    """Create a domain's signing key if it has none. The first client, grant or token does so too."""
    return _status(await rotation.ensure_key(ctx, await user(ctx, request), request.match_info["domain_id"]))


async def rotate_key(ctx: Context, request: web.Request) -> web.Response:
    """Switch to the next signing key, or stage an emergency rotation."""
    body = await read_json(request, rotation.RotateBody)
    return _status(await rotation.rotate_key(ctx, await user(ctx, request), request.match_info["domain_id"], body))


async def confirm_rotation(ctx: Context, request: web.Request) -> web.Response:
    """Carry out an emergency rotation that another administrator staged."""
    body = await read_json(request, rotation.ConfirmBody)
    caller = await user(ctx, request)
    return _status(await rotation.confirm_rotation(ctx, caller, request.match_info["domain_id"], body))


async def _keyring(ctx: Context, request: web.Request) -> Keyring:
    ctx.keystone.clock.check()  # this needs no login, because offline validators need the keys while Keystone is down
    keyring = await ctx.keys.get(request.match_info["domain_id"])
    if keyring is None:
        raise not_found("signing key")
    return keyring


def _cacheable(body: object, seconds: int) -> web.Response:
    return json_response(body, headers={"Cache-Control": f"public, max-age={seconds}"})


def _status(keyring: Keyring) -> web.Response:
    return json_response({"signing_key": rotation.key_status(keyring).model_dump()})
