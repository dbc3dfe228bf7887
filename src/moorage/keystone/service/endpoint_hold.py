"""Keep publishing a public endpoint that works while the declared one does not. Every client follows the catalog."""

from __future__ import annotations

from dataclasses import replace
from typing import Final
from urllib.parse import urlsplit

from moorage.core.digest import json_digest
from moorage.core.edits import HeldChange, is_forced
from moorage.core.gate import Decision, decide
from moorage.core.health import PROBE_PENDING
from moorage.core.urls import url_fault
from moorage.keystone.types.service import KIND, Keystone
from moorage.openstack.public_endpoint import public_endpoint_probe
from moorage.runtime.context import ReconcileContext
from moorage.schema.status import stored_rejection

from .render import Inputs

_FIELD: Final = "spec.bootstrap.publicEndpoint"
_PROBE: Final = "DeclaredPublicEndpoint"


async def with_served_endpoint(ctx: ReconcileContext, inputs: Inputs) -> Inputs:
    hold = await _hold(ctx, inputs.keystone)
    if hold is None:
        ctx.probes.forget((KIND.resource, inputs.keystone.key), _PROBE)
    keystone = inputs.keystone.with_published_endpoint() if hold else inputs.keystone

    # The backends were read with the stored status, which this reconcile may change.
    backends = tuple(
        replace(item, inputs=replace(item.inputs, base=keystone.public_base)) if item.inputs.base else item
        for item in inputs.backends
    )
    return replace(inputs, keystone=keystone, backends=backends, endpoint_hold=hold)


async def _hold(ctx: ReconcileContext, keystone: Keystone) -> HeldChange | None:
    served = keystone.status.endpoint
    declared = keystone.public_endpoint
    if served is None or not _is_testable_change(keystone, served):
        return None

    revision = f"endpoint-{json_digest([served, declared])[:8]}"
    if is_forced(keystone.metadata.annotations, revision):
        return None

    rejection = stored_rejection(keystone.status, revision)
    subject = (KIND.resource, keystone.key)
    old = await ctx.probes.check(ctx, subject, public_endpoint_probe(ctx.http, served, settled=False))
    new = await ctx.probes.check(ctx, subject, public_endpoint_probe(ctx.http, declared, settled=True, name=_PROBE))

    decision = decide(old.result, new.result, was_rejected=rejection is not None)
    if decision is Decision.ROLL_OUT:
        return None
    if decision is Decision.WAIT:
        return HeldChange(PROBE_PENDING, "", f"the new {_FIELD} is being tested")
    if not new.fails:
        return rejection

    message = f"Keystone keeps publishing {old.target}, because {new.message}"
    return HeldChange(new.reason, revision, message, (_FIELD,), rejects=revision)


def _is_testable_change(keystone: Keystone, served: str) -> bool:
    """A route moves to its new host name at once, which leaves no working address to keep."""
    declared = keystone.public_endpoint
    if served == declared or keystone.internal_endpoint in (served, declared) or url_fault(served):
        return False

    gateway = keystone.spec.gateway
    return gateway is None or gateway.hostname == urlsplit(served).hostname
