"""Find out whether the grant or trust that Heat stored for a stack still works."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from heat.common.context import RequestContext
from keystoneauth1.exceptions import HttpError

from moorage_auth.exceptions import Unavailable
from moorage_auth.plugins.trustee import SHARED, StoredGrant, Unusable
from moorage_auth.transport import Json

from .errors import reason
from .options import delegation_session, grant_client
from .records import stored_credential


@dataclass(frozen=True)
class Problem:
    cause: str
    dead: bool
    """A dead grant never works again. Any other is paused, and resumes when an administrator reverts a change."""

    def __str__(self) -> str:
        if self.dead:
            return f"Heat can no longer act for the stack's owner ({self.cause}). Update the stack to repair this"
        return (
            f"Heat's grant for the stack is paused ({self.cause}). It resumes when an administrator reverts that."
            " The owner's access must return within the grace period"
        )


def without_labels(role_names: Iterable[str]) -> frozenset[str]:
    """The role names without the actor's labels.

    Only a delegated token has the actor's labels among its roles, and they confer nothing.
    """
    return frozenset(name for name in role_names if not name.lower().startswith("actor:"))


def stored_trust_id(context: Any, stack: Any) -> str | None:
    """The trust ID or grant reference of a stack's database record."""
    credential = stored_credential(context, stack)
    return credential.trust_id if credential else None


def find_problem(trust_id: str) -> Problem | None:
    """Raise Unavailable if the result is unknown. A trust is left to Heat, unless Heat has no password for it."""
    if not isinstance(_context(trust_id).auth_plugin, (StoredGrant, Unusable)):
        return None
    result = redeem_grant(trust_id)
    return result if isinstance(result, Problem) else None


def redeem_grant(trust_id: str) -> frozenset[str] | Problem:
    """Redeem a grant afresh, leave the token for the work that follows, and return its role names."""
    plugin = _context(trust_id).auth_plugin
    if isinstance(plugin, Unusable):
        return Problem(plugin.reason, dead=True)

    SHARED.forget(plugin.reference)
    context = _context(trust_id)
    try:
        return without_labels(context.auth_plugin.get_access(delegation_session(context)).role_names)
    except Unavailable:
        raise
    except HttpError as refusal:
        return _explain(context, plugin.grant_id, refusal)


def _explain(context: Any, grant_id: str, refusal: HttpError) -> Problem:
    """Find out why a grant was refused, and whether it is dead.

    Paused and dead grants get the same OAuth errors, so only the grant's record can tell them apart.
    """
    try:
        grant = grant_client(context).show(grant_id)
    except Unavailable:
        raise
    except HttpError:  # Heat's client is disabled or not registered, which says nothing about the grant
        return Problem(reason(refusal), dead=False)
    if grant is None:
        return Problem(f"grant {grant_id} was deleted", dead=True)
    if grant.get("enabled") is False:
        cause = f"grant {grant_id} is disabled: {grant.get('disabled_reason')}"
        if credential_id := application_credential_of(grant):
            cause += f"; it depended on application credential {credential_id}"
        return Problem(cause, dead=True)
    return Problem(grant.get("paused_reason") or reason(refusal), dead=False)


def application_credential_of(grant: Json) -> str | None:
    credential_id: str | None = grant.get("created_via", {}).get("app_cred_id")
    return credential_id


def _context(trust_id: str) -> Any:
    return RequestContext(trust_id=trust_id, is_admin=False, overwrite=False)
