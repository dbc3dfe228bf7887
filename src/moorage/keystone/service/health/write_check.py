"""Find out whether Keystone can write to its database, without changing anything.

The probe revokes a role from a group that does not exist. Keystone sends the DELETE statement without looking for the
assignment first. It matches no row, so Keystone responds with 404, unless a read-only server refuses the statement.
"""

import asyncio
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Final

from moorage.core.health import Check, Result
from moorage.keystone.types.service import PROFILE
from moorage.openstack.database.sessions import RECYCLE_SECONDS
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import IdentityError, NotConnected, NotFound, ServerFailed, Unreachable
from moorage.openstack.identity.requests import quoted
from moorage.runtime.context import ReconcileContext
from moorage.runtime.probes import Probe, Subject

WRITES: Final = "DatabaseWrites"
INTERVAL: Final = 10.0
"""Seconds between probes. The usual interval would miss a switchover."""
RECOVERY_TIME: Final = timedelta(seconds=RECYCLE_SECONDS + INTERVAL)
"""How long after a refused write some worker may still be connected to the old primary. A probe reaches only one."""
_TIMEOUT: Final = 5.0
"""Shorter than the client's own limit, whose error looks like a dropped connection."""


@dataclass(frozen=True, slots=True)
class _Refusal(Check):
    refused_at: datetime | None = field(default=None, compare=False)


def write_probe(
    ctx: ReconcileContext, subject: Subject, identity: Identity, inputs: object, database: str, next_command: str
) -> Probe:
    """Build the probe. Its result is UNTESTABLE if Keystone gives no evidence either way."""
    at_reconcile = ctx.probes.latest(subject, WRITES)  # new inputs discard the stored result

    async def run() -> Check:
        result = await _try_write(identity)
        if result is Result.FAILED:
            message = (
                f"Keystone can read its database ({database}), but a write failed within the last"
                f" {RECOVERY_TIME.seconds} seconds. After a switchover, this clears by itself. Otherwise, check that"
                " the server is not read-only, and that this address leads to the primary"
            )
            return _Refusal(
                WRITES, result, "DatabaseNotWritable", message, next_command=next_command, refused_at=ctx.now()
            )

        previous = ctx.probes.latest(subject, WRITES) or at_reconcile
        if isinstance(previous, _Refusal) and previous.refused_at and ctx.now() < previous.refused_at + RECOVERY_TIME:
            return previous

        return Check(WRITES, result, "DatabaseWritable" if result is Result.PASSED else "ProbeNotPossible")

    return Probe(WRITES, run, inputs, interval=INTERVAL)


async def _try_write(identity: Identity) -> Result:
    """Test whether Keystone can write to its database.

    A failed write counts only if a read then works. Other checks report an outage.
    """
    try:
        async with asyncio.timeout(_TIMEOUT):
            if await _write_succeeds(identity):
                return Result.PASSED

            await identity.domain_named("Default")
            return Result.FAILED
    except TimeoutError, IdentityError:
        return Result.UNTESTABLE


async def _write_succeeds(identity: Identity) -> bool:
    """Whether Keystone can run a database write, tested by revoking a role assignment that does not exist.

    Keystone looks the role up first, so the role itself must exist. Raises IdentityError if the request proves nothing.
    """
    role_id = next(iter(await identity.own_role_ids()), "")

    try:
        await identity.call("DELETE", PROFILE.write_check_path.removeprefix("/v3") + quoted(role_id))
    except NotFound:
        return True
    except NotConnected:
        raise
    except ServerFailed, Unreachable:  # Keystone drops the connection on a database error
        return False

    return True
