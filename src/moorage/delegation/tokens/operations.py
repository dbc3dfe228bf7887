"""Let users end the operations that services continue on their behalf, even after their own token has expired."""

from typing import Annotated, Self

from pydantic import Field, model_validator

from moorage.delegation.audit.events import Event
from moorage.delegation.config import MAX_TOKEN_LIFETIME
from moorage.delegation.context import Context
from moorage.delegation.errors import invalid_request, not_found
from moorage.delegation.identity.caller import Caller
from moorage.delegation.models import Id, Name, RequestBody
from moorage.delegation.store.base import Transaction

from . import chain_revocations
from .chain_revocations import ChainRevocation


class OperationRevocation(RequestBody):
    root_jti: Annotated[str, Field(pattern=r"^[A-Za-z0-9_=-]{1,64}$")] | None = None
    """End the chains that started from the Keystone token with this audit ID, or from another of the same login."""
    client_id: Id | None = None
    """End this service's chains that started from any token issued until now."""
    user_id: Name | None = None
    """Whose chains to end; default: the caller's. Required for administrators. Naming another needs system scope."""

    @model_validator(mode="after")
    def _check_target(self) -> Self:
        if (self.root_jti is None) == (self.client_id is None):
            raise ValueError("set exactly one of root_jti and client_id")
        return self


class OperationRevocationBody(RequestBody):
    operation_revocation: OperationRevocation


async def revoke_operations(ctx: Context, caller: Caller, request: OperationRevocation) -> None:
    user_id = request.user_id or caller.user_id
    # The rule for grants, so that a customized policy needs no new one. It is the same decision for every project.
    await ctx.policy.enforce_change("service_grant:delete", caller, {"grantor_user_id": user_id})
    # Chains cannot be listed, so nobody would notice a revocation for the wrong user.
    is_administrator = caller.system or "admin" in map(str.lower, caller.roles.values())
    if is_administrator and not request.user_id:
        raise invalid_request(
            "user_id: an administrator must name the user (--user); naming another user needs a system-scoped token"
        )

    if request.user_id and ((user := await ctx.keystone.user(user_id)) is None or user.id != user_id):
        raise not_found("user_id: user with this ID")
    if request.client_id and await ctx.clients.get(request.client_id) is None:
        raise not_found("client_id: service")
    ctx.limiter.charge(("revoke", caller.user_id), ctx.default_limit)  # any audit ID is accepted, and takes up a key
    await ctx.keystone.check_clock()
    now = max(
        int(ctx.keystone.clock.latest()), caller.issued_at
    )  # Keystone dates the tokens, and its clock may be ahead
    revocation = ChainRevocation(
        user_id=user_id,
        root_jti=request.root_jti and await chain_revocations.login_of(ctx.store, user_id, request.root_jti),
        client_id=request.client_id,
        issued_before=now,
        keep_until=now + ctx.config.delegation.max_operation_lifetime_limit + 2 * MAX_TOKEN_LIFETIME,
    )
    details = {"revocation": revocation.model_dump(), "actor": {"client_id": request.client_id}}

    async def prepare(transaction: Transaction) -> Event:
        await chain_revocations.save(ctx.store, transaction, revocation)
        return Event("on_behalf_of.revoke", caller, user_id, details)

    await ctx.audit.transact(ctx.store, prepare)
