"""Store and redeem EC2 credentials. They never confer more than the token that created them.

Keystone does not accept delegated tokens, so these credentials live here:

ec2/{sha256(access)}   the record, with its secret encrypted
ec2-grant/{grant id}   the access keys of a grant, separated by spaces
"""

import hashlib
import secrets
import time
from collections.abc import Callable
from dataclasses import replace
from typing import Final

from moorage.core.meta import JsonObject
from moorage.delegation.audit.events import Event
from moorage.delegation.clients.authentication import AuthenticatedClient, reload_client
from moorage.delegation.clients.models import SERVICE_GRANT
from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError, Unavailable, forbidden, not_found
from moorage.delegation.grants.creation import QuotaExceeded
from moorage.delegation.grants.rules import is_held_by
from moorage.delegation.models import Record
from moorage.delegation.roles import NO_CEILING, effective_roles
from moorage.delegation.spiffe.ids import parse_id
from moorage.delegation.store.base import Transaction, iterate
from moorage.delegation.tokens.claims import Actor, Claims, GrantContext
from moorage.delegation.tokens.redemption import authorize_grant, issue_for_grant
from moorage.delegation.tokens.request import RedemptionRequest
from moorage.delegation.tokens.signing import IssuedToken
from moorage.delegation.tokens.validation import caller_from_claims

type Verifier = Callable[[JsonObject, str, float], bool]
MAX_PER_GRANT: Final = 10
_BY_GRANT: Final = "ec2-grant/"


class Credential(Record):
    type: str
    access: str
    encrypted_secret: str
    service_grant_id: str
    actor: Actor
    role_ids: tuple[str, ...]


def storage_key(access: str) -> str:
    return f"ec2/{hashlib.sha256(access.encode()).hexdigest()}"


def secret_owner(access: str, grant_id: str) -> str:
    return f"{storage_key(access)}/{grant_id}"


def grant_of(claims: Claims) -> str:
    """Return the grant under which a token may manage EC2 credentials."""
    if not isinstance(claims.delegation_context, GrantContext) or claims.client_id is None:
        raise forbidden("EC2 credentials require a token that a service redeemed from a grant", "delegated_chain")
    return claims.delegation_context.grant_id


async def access_keys(ctx: Context, grant_id: str, transaction: Transaction | None = None) -> list[str]:
    (entry,) = await ctx.store.get(_BY_GRANT + grant_id)
    if transaction is not None:
        transaction.expect(_BY_GRANT + grant_id, entry)
    return entry.value.decode().split() if entry else []


async def create_credential(ctx: Context, claims: Claims) -> tuple[str, str]:
    """Return a new access key and its secret."""
    grant_id, access, secret = grant_of(claims), secrets.token_hex(16), secrets.token_hex(16)

    async def prepare(transaction: Transaction) -> Event:
        existing = await access_keys(ctx, grant_id, transaction)
        if len(existing) >= MAX_PER_GRANT:
            raise QuotaExceeded(MAX_PER_GRANT, "EC2 credentials per grant")
        await ctx.master_key.follow(ctx.store, transaction)
        credential = Credential(
            type="ec2",
            access=access,
            encrypted_secret=ctx.master_key.encrypt(secret.encode(), secret_owner(access, grant_id)),
            service_grant_id=grant_id,
            actor=claims.act,
            role_ids=tuple(claims.roles),
        )
        transaction.put(_BY_GRANT + grant_id, " ".join([*existing, access]).encode())
        transaction.put(storage_key(access), credential.to_bytes())
        return Event("ec2_credential.create", caller_from_claims(claims), access, claims.audit_details())

    await ctx.writability.require_room()
    await ctx.audit.transact(ctx.store, prepare)
    return access, secret


async def delete_credential(ctx: Context, claims: Claims, access: str) -> None:
    grant_id = grant_of(claims)

    async def prepare(transaction: Transaction) -> Event:
        existing = await access_keys(ctx, grant_id, transaction)
        if access not in existing:
            raise not_found("EC2 credential")
        transaction.put(_BY_GRANT + grant_id, " ".join(key for key in existing if key != access).encode())
        transaction.delete(storage_key(access))
        return Event("ec2_credential.delete", caller_from_claims(claims), access, claims.audit_details())

    await ctx.audit.transact(ctx.store, prepare)


async def redeem_credential(ctx: Context, request: JsonObject, verify: Verifier) -> IssuedToken | None:
    """Issue a token for a signed request, or return None if the access key is not one of ours."""
    (entry,) = await ctx.store.get(storage_key(request["access"]))
    if entry is None:
        return None
    credential = Credential.model_validate_json(entry.value)
    if credential.type != "ec2" or credential.access != request["access"]:
        raise refused()
    owner = secret_owner(credential.access, credential.service_grant_id)
    secret = ctx.master_key.decrypt(credential.encrypted_secret, owner)
    await ctx.keystone.check_clock()
    if not verify(request, secret.decode(), time.time()):
        raise refused()
    try:
        return await _issue(ctx, credential)
    except Unavailable:
        raise
    except ApiError:
        raise refused() from None


async def _issue(ctx: Context, credential: Credential) -> IssuedToken:
    grant = await ctx.grants.get(credential.service_grant_id)
    client = await ctx.clients.get(credential.actor.client_id or "")
    if grant is None or client is None or not is_held_by(grant, client):
        raise refused()
    service = AuthenticatedClient(client, parse_id(credential.actor.sub))
    authorization = await authorize_grant(ctx, grant, credential.actor, NO_CEILING, RedemptionRequest(grant.id))
    client = await reload_client(ctx, service, grant.domain_id, SERVICE_GRANT)
    roles = effective_roles(credential.role_ids, authorization.access.roles, client.ceiling)
    if not roles:
        raise refused()
    narrowed = replace(authorization, access=replace(authorization.access, roles=roles))
    return await issue_for_grant(ctx, grant.id, narrowed, service.caller, "ec2_credential.redeem")


async def purge_orphans(ctx: Context) -> None:
    """Delete the credentials of deleted grants, which are already unusable."""
    async for entry in iterate(ctx.store, _BY_GRANT):
        if await ctx.grants.get(entry.key.removeprefix(_BY_GRANT)) is None:
            keys = [entry.key, *map(storage_key, entry.value.decode().split())]
            await ctx.store.commit(Transaction({entry.key: entry.revision}, dict.fromkeys(keys)))


def refused() -> ApiError:
    return ApiError(401, "unauthorized", "the signature is invalid, or the credential's grant can no longer be used")
