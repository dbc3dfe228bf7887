"""Check that the delegation service can issue tokens, and has the client.

The operator has no SVID of the client, so it cannot request a token itself.
"""

from functools import partial
from typing import Final

from moorage.core.health import Check, Result
from moorage.runtime.context import ReconcileContext
from moorage.runtime.probes import Probe

from .credentials import Credentials
from .errors import ReconcileError
from .registry import Registry
from .state import Observed
from .types import KIND

_SERVICE: Final = "Service"
_REJECTED: Final = "CredentialsRejected"
_OUTAGES: Final = ("ServiceUnavailable", "KeystoneUnavailable")


async def check_service(ctx: ReconcileContext, state: Observed, registry: Registry, credentials: Credentials) -> Check:
    target = f"{credentials.endpoint} {credentials.login.url}"
    if state.failure and state.failure.reason == _REJECTED:  # a probe would add to the failed logins
        return Check(_SERVICE, Result.FAILED, _REJECTED, state.failure.message, target)

    inputs = (credentials, state.failure is None)
    probe = Probe(_SERVICE, partial(_probe, registry, target), inputs, target)
    return await ctx.probes.check(ctx, (KIND.resource, state.service.key), probe)


async def _probe(registry: Registry, target: str) -> Check:
    """Check the service's readiness, and then look up the client.

    Readiness covers the store, the audit log and the trust bundle. The lookup covers Keystone.
    """
    try:
        await registry.check_readiness()
        await registry.get()
    except ReconcileError as error:
        result = Result.UNREACHABLE if error.outcome.reason in _OUTAGES else Result.FAILED
        return Check(_SERVICE, result, error.outcome.reason, error.outcome.message, target)
    return Check(_SERVICE, Result.PASSED, "ServiceResponds", "the delegation service is ready", target)
