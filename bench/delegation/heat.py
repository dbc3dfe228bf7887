"""Released Heat scales two equal stacks in turn, one with an old trust and one with a grant. Each step adds a Glance image.

The time runs from the webhook's request to the scaling policy's event, and includes Heat's own one-second polling. There is
one engine worker, Keystone has its default bcrypt cost, and Glance validates every token of both sides through the facade.
"""

import time

from tests.real.delegation.cloud import running_cloud
from tests.real.delegation.heat_deployment import HeatDeployment, Stack

from bench.harness.plan import Plan
from bench.harness.table import Row, paired, spread


def measure(plan: Plan) -> list[Row]:
    with (
        running_cloud(plan.folder / "keystone", "[identity]\npassword_hash_rounds = 12\n") as cloud,
        (site := HeatDeployment(plan.folder, cloud)).servers(),
    ):
        site.add_trustee()
        site.heat.start()
        with_trust = site.new_stack()
        site.use_grants()
        site.heat.start()
        with_grant = site.new_stack()
        for stack in (with_trust, with_grant):  # the first signal loads code
            _scale_up(stack)
        before = len(site.audit("service_grant.redeem"))
        trust, grant = zip(
            *[(_scale_up(with_trust), _scale_up(with_grant)) for _ in range(plan.repetitions)], strict=True
        )
        each = (len(site.audit("service_grant.redeem")) - before) / plan.repetitions
    ours, peer, ratio = spread(grant, "s"), spread(trust, "s"), paired(grant, trust)
    raw = {"grant": ours, "trust": peer, "ratio": ratio}
    return [
        Row("Heat scale-up, against a trust", *ratio.sides("s"), str(ratio), "<= 1 x", ratio.at_most(1), raw),
        Row("Redemptions per Heat scale-up", f"{each:g}", "-", f"{each:g}", "1", each == 1),
    ]


def _scale_up(stack: Stack) -> float:
    webhook, started = stack.webhook(), time.perf_counter()
    stack.scale_up(webhook).raise_for_status()
    return time.perf_counter() - started
