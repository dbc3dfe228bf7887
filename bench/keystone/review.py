"""Time and peak memory of `moorage keystone review`, against `openstack role assignment list --effective --names`.

Both run once on the large cloud of `tests/real/large`, and on a tenth of it. Each starts from a restarted Keystone and
an empty cache. The baseline is stopped once it has taken twice the review's time, because it can run for hours.
"""

import os
import socket
import subprocess
import time
from collections.abc import Iterator

from tests.real import glance
from tests.real.existing_cloud import CLOUD, ExistingCloud
from tests.real.large.keystone import large_keystone
from tests.real.large.keystone_site import Site

from bench.cli.startup import cached_environment
from bench.harness.plan import Plan
from bench.harness.table import Row, format_number, paired

SPEED_GOAL = 2
MEMORY_GOAL = 300
INCOMPLETE = 3
"""The cloud's provider has no authorization_ttl, so the review cannot see its mapped groups."""


def measure(plan: Plan) -> list[Row]:
    scale = max(plan.scale, 0.1)
    return [row for size in (scale / 10, scale) for row in _measure(plan, size)]


def _measure(plan: Plan, scale: float) -> Iterator[Row]:
    folder = plan.folder / f"{scale:g}"
    with large_keystone(folder, scale) as large:
        site = Site(large, folder, cached_environment(plan.folder))
        site.moorage("keystone review --project admin")  # writes bytecode

        _start_cold(large.cloud)
        started = time.perf_counter()
        review = site.moorage("keystone review -o json", status=INCOMPLETE)
        seconds = time.perf_counter() - started

        _start_cold(large.cloud)
        title = f"keystone review of {len(large.truth.assignments)} role assignments"
        yield _against_openstack(f"{title}, speed against openstack", seconds, large.cloud)

    memory = f"{format_number(review.rss)} MiB"
    yield Row(f"{title}, peak RSS", memory, "-", memory, f"<= {MEMORY_GOAL} MiB", review.rss <= MEMORY_GOAL)


def _start_cold(cloud: ExistingCloud) -> None:
    cloud.restart()
    with socket.create_connection(("127.0.0.1", cloud.memcached_port)) as memcached:
        memcached.sendall(b"flush_all\r\n")
        assert memcached.recv(16) == b"OK\r\n"


def _against_openstack(label: str, ours: float, cloud: ExistingCloud) -> Row:
    argv = [glance.environment() / "bin/openstack", "role", "assignment", "list", "--effective", "--names"]
    variables = {"PATH": os.defpath, "OS_CLOUD": CLOUD, "OS_CLIENT_CONFIG_FILE": str(cloud.clouds_yaml)}
    own, goal = f"{format_number(ours)} s", f">= {SPEED_GOAL} x"

    started = time.perf_counter()
    try:
        done = subprocess.run(argv, env=variables, capture_output=True, timeout=SPEED_GOAL * ours, check=False)
    except subprocess.TimeoutExpired:
        return Row(label, own, f"over {format_number(SPEED_GOAL * ours)} s", f"over {SPEED_GOAL} x", goal, met=True)

    seconds = time.perf_counter() - started
    if done.returncode:
        return Row(label, own, f"fails after {format_number(seconds)} s", "-", goal, met=None)
    return Row(label, own, f"{format_number(seconds)} s", str(paired([seconds], [ours])), goal, met=False)
