"""Keep the value in effect of a probed setting while it works and the declared one does not."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Final, NamedTuple
from urllib.parse import urlsplit

from moorage.core.digest import json_digest
from moorage.core.edits import HeldChange
from moorage.core.gate import Decision, decide
from moorage.core.health import PROBE_PENDING, Check
from moorage.core.holds import unless_forced, untested
from moorage.core.urls import url_fault
from moorage.keystone.service.render import Inputs
from moorage.keystone.types.service import KIND, PROFILE, PUBLIC_ENDPOINT_READY, Keystone
from moorage.openstack.workloads import public_endpoint
from moorage.runtime.context import ReconcileContext
from moorage.runtime.probes import Probe
from moorage.schema.status import stored_rejection


class Values(NamedTuple):
    in_effect: str
    declared: str


@dataclass(frozen=True, slots=True)
class ProbedSetting:
    """Everything that differs between such settings.

    Args:
        name: one CamelCase word, which names the probes.
        condition: is False while an edit is tested or held back.
        revision_prefix: starts the value of the annotation that forces an edit.
        values: returns None if there is nothing to compare. It must read the value in effect from the cluster, so that
            a hold survives a restart.
        keep: returns the inputs with the value in effect in place of the declared one.
        probe: tests one value under the given name. Its last argument says whether that is the declared value.
        is_monitored: a health check probes the value in effect under the same name, so that probe must keep running.
    """

    name: str
    field: str
    condition: str
    revision_prefix: str
    values: Callable[[Inputs], Values | None]
    keep: Callable[[Inputs, str], Inputs]
    probe: Callable[[ReconcileContext, str, str, bool], Probe]
    is_monitored: bool = False


def url_probe(ctx: ReconcileContext, name: str, url: str, is_settled: bool) -> Probe:
    """Request Keystone's version document. With `is_settled`, a 404 is a definite error."""
    published = public_endpoint.is_published(ctx, url, PROFILE.port)
    return public_endpoint.public_endpoint_probe(ctx.http, url, settled=is_settled, name=name, published=published)


def _public_endpoints(inputs: Inputs) -> Values | None:
    keystone = inputs.keystone
    in_effect = keystone.status.endpoint
    declared = keystone.public_endpoint
    if in_effect is None or url_fault(in_effect) or keystone.internal_endpoint in (in_effect, declared):
        return None

    # A route moves to its new host name at once, which leaves no working address to keep.
    gateway = keystone.spec.gateway
    moves_route = gateway is not None and gateway.hostname != urlsplit(in_effect).hostname
    return None if moves_route else Values(in_effect, declared)


PROBED_SETTINGS: Final = (
    ProbedSetting(
        name=public_endpoint.NAME,
        field="spec.bootstrap.publicEndpoint",
        condition=PUBLIC_ENDPOINT_READY,
        revision_prefix="endpoint",
        values=_public_endpoints,
        keep=lambda inputs, _served: replace(inputs, keystone=inputs.keystone.with_endpoint_in_effect()),
        probe=url_probe,
        is_monitored=True,
    ),
)


async def with_probed_settings(ctx: ReconcileContext, inputs: Inputs) -> Inputs:
    for setting in PROBED_SETTINGS:
        values = setting.values(inputs)
        if values and (hold := await _hold(ctx, inputs.keystone, setting, values)):
            holds = {**inputs.probe_holds, setting.condition: hold}
            inputs = replace(setting.keep(inputs, values.in_effect), probe_holds=holds)
        else:
            _stop_probes(ctx, inputs.keystone, setting)

    # The backends were read with the stored status, which this reconcile may change.
    base = inputs.keystone.public_base
    backends = tuple(
        replace(item, inputs=replace(item.inputs, base=base)) if item.inputs.base else item for item in inputs.backends
    )
    return replace(inputs, backends=backends)


async def _hold(ctx: ReconcileContext, keystone: Keystone, setting: ProbedSetting, values: Values) -> HeldChange | None:
    """Probe both values and judge the results. A forced edit needs no probes."""
    revision = f"{setting.revision_prefix}-{json_digest([*values])[:8]}"
    if values.in_effect == values.declared or not unless_forced(untested(revision), keystone.metadata.annotations):
        return None

    subject = (KIND.resource, keystone.key)
    old = await ctx.probes.check(ctx, subject, setting.probe(ctx, setting.name, values.in_effect, False))
    new = await ctx.probes.check(ctx, subject, setting.probe(ctx, _declared_name(setting), values.declared, True))
    return _judge(setting.field, revision, old, new, stored_rejection(keystone.status, revision))


def _judge(path: str, revision: str, old: Check, new: Check, rejection: HeldChange | None) -> HeldChange | None:
    decision = decide(old.result, new.result, was_rejected=rejection is not None)
    if decision is Decision.ROLL_OUT:
        return None
    if decision is Decision.WAIT:
        return HeldChange(PROBE_PENDING, "", f"the new {path} is being tested")
    if not new.fails:  # an unclear or pending result does not lift an earlier rejection
        return rejection

    message = f"Keystone keeps {old.target}, because {new.message}"
    return HeldChange(new.reason, revision, message, (path,), rejects=revision)


def _stop_probes(ctx: ReconcileContext, keystone: Keystone, setting: ProbedSetting) -> None:
    subject = (KIND.resource, keystone.key)
    ctx.probes.forget(subject, _declared_name(setting))
    if not setting.is_monitored:
        ctx.probes.forget(subject, setting.name)


def _declared_name(setting: ProbedSetting) -> str:
    return f"Declared{setting.name}"
