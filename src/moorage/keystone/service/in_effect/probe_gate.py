"""Keep the value in effect of a probed setting while it works and the declared one does not."""

from dataclasses import replace

from moorage.core.digest import json_digest
from moorage.core.edits import HeldChange, is_forced
from moorage.core.gate import Decision, decide
from moorage.core.health import PROBE_PENDING
from moorage.keystone.service.render import Inputs
from moorage.keystone.types.service import KIND, Keystone
from moorage.runtime.context import ReconcileContext
from moorage.schema.status import stored_rejection

from .probed_settings import PROBED_SETTINGS, ProbedSetting, Values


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
    revision = f"{setting.revision_prefix}-{json_digest([*values])[:8]}"
    if values.in_effect == values.declared or is_forced(keystone.metadata.annotations, revision):
        return None

    rejection = stored_rejection(keystone.status, revision)
    subject = (KIND.resource, keystone.key)
    old = await ctx.probes.check(ctx, subject, setting.probe(ctx, setting.name, values.in_effect, False))
    new = await ctx.probes.check(ctx, subject, setting.probe(ctx, _declared_name(setting), values.declared, True))

    decision = decide(old.result, new.result, was_rejected=rejection is not None)
    if decision is Decision.ROLL_OUT:
        return None
    if decision is Decision.WAIT:
        return HeldChange(PROBE_PENDING, "", f"the new {setting.field} is being tested")
    if not new.fails:
        return rejection

    message = f"Keystone keeps {old.target}, because {new.message}"
    return HeldChange(new.reason, revision, message, (setting.field,), rejects=revision)


def _stop_probes(ctx: ReconcileContext, keystone: Keystone, setting: ProbedSetting) -> None:
    subject = (KIND.resource, keystone.key)
    ctx.probes.forget(subject, _declared_name(setting))
    if not setting.is_monitored:
        ctx.probes.forget(subject, setting.name)


def _declared_name(setting: ProbedSetting) -> str:
    return f"Declared{setting.name}"
