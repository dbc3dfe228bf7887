"""CPU time to render the sidecar's files for a Keystone with 50 OIDC backends, as its controller does in a reconcile.

Measured in-process after a warm-up run.
"""

import time

from tests.keystone.service.attached_backends import FIFTY_BACKENDS, SETTINGS

from bench.harness.plan import Plan
from bench.harness.table import Row, spread
from moorage.keystone.delivery.assembly.federation import project_all

GOAL = 50


def measure(plan: Plan) -> list[Row]:
    """The first run imports modules and is not counted."""
    project_all(FIFTY_BACKENDS, SETTINGS)
    cpu = spread([_timed() for _ in range(plan.repetitions)], "ms")
    label = f"files of {len(FIFTY_BACKENDS)} OIDC backends rendered, median CPU"
    return [Row(label, str(cpu), "", str(cpu), f"< {GOAL} ms", cpu.median < GOAL, {"CPU": cpu})]


def _timed() -> float:
    """Return the CPU milliseconds of one render."""
    started = time.process_time()
    project_all(FIFTY_BACKENDS, SETTINGS)
    return (time.process_time() - started) * 1000
