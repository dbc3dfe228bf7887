"""Planned and emergency rotation of signing keys."""

import time
import uuid
from collections.abc import Callable
from typing import Annotated, Final, Self

from pydantic import Field, model_validator

from moorage.delegation.audit.events import Event
from moorage.delegation.context import Context
from moorage.delegation.errors import forbidden, invalid_request, not_found
from moorage.delegation.identity.caller import Caller
from moorage.delegation.identity.keystone import require_domain
from moorage.delegation.models import Id, Name, Record, RequestBody
from moorage.delegation.store.base import Transaction

from .keys import RETIREMENT_DELAY, EmergencyRotation, Keyring

_CONFIRMATION_SECONDS: Final = 900
TokenIds = Annotated[tuple[Name, ...], Field(max_length=1000)]


class RotateBody(RequestBody):
    emergency: bool = False
    """Stage a rotation that another administrator must confirm within 15 minutes."""
    revoke_jtis: TokenIds = ()
    withdraw_previous: bool | None = None
    """Stop publishing the old keys at once. Only this invalidates tokens forged with a stolen key. An emergency
    rotation does so by default, unless this request has `revoke_jtis`."""

    @property
    def withdraws(self) -> bool:
        return not self.revoke_jtis if self.withdraw_previous is None else self.withdraw_previous

    @model_validator(mode="after")
    def _check(self) -> Self:
        if not self.emergency and (self.revoke_jtis or self.withdraw_previous):
            raise ValueError("revoke_jtis and withdraw_previous require emergency: true")
        return self


class ConfirmBody(RequestBody):
    rotation_id: Id
    revoke_jtis: TokenIds = ()


class KeyStatus(Record):
    """A keyring without its key material."""

    domain_id: str
    kid: str
    next_kid: str
    published_kids: list[str]
    rotated_at: int
    emergency: EmergencyRotation | None


def key_status(keyring: Keyring) -> KeyStatus:
    return KeyStatus(
        domain_id=keyring.domain_id,
        kid=keyring.primary.kid,
        next_kid=keyring.next.kid,
        published_kids=[key.kid for key in keyring.published(time.time())],
        rotated_at=keyring.rotated_at,
        emergency=keyring.emergency,
    )


async def ensure_key(ctx: Context, caller: Caller, domain_id: str) -> Keyring:
    await ctx.policy.enforce_change("signing_key:ensure", caller, {"domain_id": domain_id})
    await require_domain(ctx.keystone, domain_id)
    return await ctx.keys.ensure(domain_id)


async def rotate_key(ctx: Context, caller: Caller, domain_id: str, request: RotateBody) -> Keyring:
    await ctx.policy.enforce_change("signing_key:rotate", caller, {"domain_id": domain_id})
    if not request.emergency:
        return await _change(ctx, caller, domain_id, "signing_key.rotate", lambda old: _promote_next(ctx, old))
    staged = EmergencyRotation(
        rotation_id=uuid.uuid4().hex,
        staged_by=caller.user_id,
        expires_at=int(time.time()) + _CONFIRMATION_SECONDS,
        revoke_jtis=request.revoke_jtis,
        withdraw_previous=request.withdraws,
    )
    return await _change(
        ctx, caller, domain_id, "signing_key.stage_emergency", lambda old: old.model_copy(update={"emergency": staged})
    )


async def confirm_rotation(ctx: Context, caller: Caller, domain_id: str, request: ConfirmBody) -> Keyring:
    await ctx.policy.enforce_change("signing_key:rotate", caller, {"domain_id": domain_id})

    def confirm(old: Keyring) -> Keyring:
        staged = old.emergency
        now = int(time.time())
        if staged is None or staged.rotation_id != request.rotation_id or staged.expires_at <= now:
            raise invalid_request("rotation_id: no such rotation is waiting; stage it again")
        if staged.staged_by == caller.user_id:
            raise forbidden("another administrator must confirm this rotation", "dual_control")
        # Whoever stole the primary key may have the next one too, so both are replaced.
        primary = ctx.keys.generate(domain_id)
        next_key = ctx.keys.generate(domain_id)
        new = old.rotated(primary, next_key, now, withdraw=staged.withdraw_previous)
        revoked = dict.fromkeys((*staged.revoke_jtis, *request.revoke_jtis), now + RETIREMENT_DELAY)
        return new.model_copy(update={"emergency": None, "revoked_jtis": new.revoked_jtis | revoked})

    return await _change(ctx, caller, domain_id, "signing_key.confirm_emergency", confirm)


async def rotate_old_keys(ctx: Context) -> None:
    cutoff = time.time() - ctx.config.oauth2.signing_key_rotation_days * 86400

    def rotate(old: Keyring) -> Keyring:
        return _promote_next(ctx, old) if old.rotated_at <= cutoff else old  # another node may have been first

    for keyring in await ctx.keys.all():
        if keyring.rotated_at <= cutoff:
            await _change(ctx, None, keyring.domain_id, "signing_key.rotate", rotate)


def _promote_next(ctx: Context, keyring: Keyring) -> Keyring:
    return keyring.rotated(keyring.next, ctx.keys.generate(keyring.domain_id), int(time.time()))


async def _change(
    ctx: Context, caller: Caller | None, domain_id: str, event_name: str, update: Callable[[Keyring], Keyring]
) -> Keyring:
    async def prepare(transaction: Transaction) -> Event | None:
        old = await ctx.keys.get(domain_id, transaction)
        if old is None:
            await require_domain(ctx.keystone, domain_id)
            raise not_found("signing key")
        new = update(old)
        if new is old:
            return None
        ctx.keys.save(transaction, new)
        details = {"old": key_status(old).model_dump(), "new": key_status(new).model_dump()}
        return Event(event_name, caller, domain_id, details | {"revoked_jtis": sorted(new.revoked_jtis)})

    await ctx.keystone.check_clock()
    await ctx.audit.transact(ctx.store, prepare)
    return await ctx.keys.ensure(domain_id)
