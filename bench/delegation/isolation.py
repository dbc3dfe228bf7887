"""One failure must stay with its owner. Keystone and the service run as in `delegation`.

Another process simulates the clients of a revoked workload. Once each has been refused, another project's workload logs
in repeatedly, for a whole cycle of their retries.

The filter runs on one worker. A request with a cached Keystone token arrives every 5 ms, and its time includes its wait
for the worker. A delegated caller polls once per second. One filter's service is stopped with SIGSTOP, and its caches
are empty. Its first request waits for the timeout, which has a row of its own and is not part of the p95.
"""

import statistics
import time
from collections.abc import Callable, Sequence
from functools import partial

import psutil
import uvloop
from tests.delegation.harness import Service
from tests.delegation.integrations.wsgi import protect
from tests.delegation.workloads import harness
from tests.real.delegation.cloud import Cloud, running_cloud

from bench.delegation.delegation import Call, service_process
from bench.delegation.workloads import SETTINGS
from bench.harness.plan import Plan, alternated
from bench.harness.subprocesses import serving
from bench.harness.table import Row, paired, spread
from moorage_auth.middleware import filter_factory

CLIENTS = 400
RETRY_CYCLE = 6
ARRIVALS_PER_SECOND = 200


def measure(plan: Plan) -> list[Row]:
    with running_cloud(plan.folder / "keystone") as cloud:
        return uvloop.run(_with_keystone(plan, cloud))


async def _with_keystone(plan: Plan, cloud: Cloud) -> list[Row]:
    command = ("moorage.cli", "delegation", "serve", "--config")
    sections = {"workloads": SETTINGS, "keystone": {"timeout": 5}}

    async with service_process(cloud, plan.folder / "service", *command, **sections) as (service, _):
        rows = await _retries(plan, cloud, service)

        token = (await service.redeem(await service.grant(cloud.bob))).token
        options = cloud.authtoken_options | {"token_cache_time": 300, "delegation_public_endpoint": service.public}
        build = partial(protect, **options)

        async with service_process(cloud, plan.folder / "frozen", *command) as (frozen, process):
            process.suspend()
            try:
                stalled = build(filter_factory, delegation_endpoint=frozen.public)
                rows += _frozen(plan, stalled, build(filter_factory), cloud.bob.token, token)
            finally:
                process.resume()

    return rows


async def _retries(plan: Plan, cloud: Cloud, service: Service) -> list[Row]:
    cluster = harness.Issuer(algorithm="RS256")
    revoked, valid = cloud.alice, cloud.bob
    await harness.grant(service, valid, cluster.grantee())
    await service.delete(await harness.grant(service, revoked, cluster.grantee()), token=revoked.token)

    def token(project_id: str) -> str:
        return cluster.token(harness.audience(service, project_id), lifetime=3600)

    log_in = partial(harness.present, service, valid.project_id, token(valid.project_id))
    await log_in()

    body = harness.login_body(revoked.project_id, token(revoked.project_id))
    spec = {"url": f"{service.public}/v3/auth/tokens", "body": body, "clients": plan.count(CLIENTS)}
    quiet: list[float] = []
    flooded: list[float] = []
    statuses: list[int] = []

    for repetition in range(plan.long_repetitions):
        quiet.append(await _login_p95(plan, log_in, []))

        ready = plan.folder / f"retrying-{repetition}"
        with serving("delegation.retrying_clients", spec | {"ready": str(ready)}, plan.folder, ready=ready) as clients:
            flooded.append(await _login_p95(plan, log_in, statuses))
            assert psutil.Process(clients.pid).status() != psutil.STATUS_ZOMBIE

    case = f"while {spec['clients']} clients of a revoked workload retry"
    refused = sum(status != 201 for status in statuses)
    return [
        Row(f"valid logins refused {case}", f"{refused} of {len(statuses)}", "-", str(refused), "0", not refused),
        time_row(f"p95 of valid logins {case}, against a quiet service", flooded, quiet, "ms", 2),
    ]


async def _login_p95(plan: Plan, log_in: Call, statuses: list[int]) -> float:
    times: list[float] = []
    while sum(times) < RETRY_CYCLE * plan.seconds or len(times) < 2:
        started = time.perf_counter()
        statuses.append((await log_in()).status)
        times.append(time.perf_counter() - started)
    return _p95(times) * 1e3


def _frozen(plan: Plan, stalled: Callable, normal: Callable, ordinary: str, delegated: str) -> list[Row]:
    for call, token in ((normal, delegated), (normal, ordinary), (stalled, ordinary)):
        assert call(token).status_code == 200

    started = time.perf_counter()
    assert stalled(delegated).status_code == 503
    first_wait = f"{time.perf_counter() - started:.1f} s"

    times: dict[Callable, list[float]] = {stalled: [], normal: []}
    for repetition in range(plan.repetitions):
        for call in alternated(list(times), repetition):
            times[call].append(_worker_p95(plan, call, ordinary, delegated))

    title = "p95 of ordinary users through the filter while the delegation service hangs, against normal"
    return [
        Row(
            "one-time wait of each API process when the delegation service hangs",
            first_wait,
            "-",
            first_wait,
            "-",
            None,
        ),
        time_row(title, times[stalled], times[normal], "µs", 1.2),
    ]


def _worker_p95(plan: Plan, call: Callable, ordinary: str, delegated: str) -> float:
    times = []
    started = time.perf_counter()

    for number in range(int(2 * plan.seconds * ARRIVALS_PER_SECOND)):
        arrival = started + number / ARRIVALS_PER_SECOND
        if (idle := arrival - time.perf_counter()) > 0:
            time.sleep(idle)
            arrival = time.perf_counter()  # a late wake-up is not the filter's time

        if number % ARRIVALS_PER_SECOND == 0:
            call(delegated)
        assert call(ordinary).status_code == 200
        times.append(time.perf_counter() - arrival)

    return _p95(times) * 1e6


def _p95(times: Sequence[float]) -> float:
    return statistics.quantiles(times, n=20, method="inclusive")[-1]


def time_row(title: str, ours: Sequence[float], peer: Sequence[float], unit: str, goal: float) -> Row:
    ratio = paired(ours, peer)
    raw = {"ours": spread(ours, unit), "peer": spread(peer, unit)}
    return Row(title, *ratio.sides(unit), str(ratio), f"<= {goal} x", ratio.at_most(goal), raw)
