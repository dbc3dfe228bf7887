"""The cost and the delay of revocation, with the filter's default options. Keystone and the service run as in `delegation`.

Each of 200 busy workers polls with the filter's own code, on a connection of its own, over plain HTTP. The store has 10,000
recent revocations, and gets new ones at the rate that keeps this number. The service's CPU time includes its background
tasks. A worker's first poll returns the whole list, and has a row of its own. Requests to Keystone are those of
the run with the fewest, because the service's periodic maintenance sends some with or without polls.

For the delays, access is revoked right after a filter's first request, when its knowledge lasts longest. The token is then
sent every 50 ms until it is refused, and the row shows the longest run. A token that is sent rarely misses the check in the
background, and can outlive its disabled user by ten seconds more. The baseline is a Keystone token behind `auth_token`
with its default options. Its clock is moved forward second by second, so that the run need not wait for minutes.
"""

import asyncio
import time
import uuid
from collections.abc import Awaitable, Callable
from functools import partial

import psutil
import time_machine
import uvloop
from keystonemiddleware import auth_token
from tests.delegation.bounds import KEYSTONE_BOUND, OUTAGE_BOUND, SERVICE_BOUND
from tests.delegation.harness import Service
from tests.delegation.integrations.wsgi import default_filter, protect
from tests.real.delegation.cloud import Cloud, User, running_cloud
from tests.real.process import poll

from bench.delegation.delegation import keystone_requests, service_process
from bench.harness.machine import cpu_seconds
from bench.harness.plan import Plan
from bench.harness.table import Row, format_number, spread
from moorage.delegation.access_changes import record_change
from moorage.delegation.config import MAX_TOKEN_LIFETIME
from moorage.delegation.store.base import Transaction
from moorage_auth.middleware.breaker import GuardedTransport
from moorage_auth.middleware.changes import Changes
from moorage_auth.middleware.issuers import LIST_MAX_AGE, Issuers

WORKERS = 200
REVOCATIONS = 10_000
INTERVAL = 0.05
LIMIT = 2 * OUTAGE_BOUND
"""The seconds after which a token that still works fails the run."""


def measure(plan: Plan) -> list[Row]:
    with running_cloud(plan.folder / "keystone") as cloud:
        return uvloop.run(_measure(plan, cloud))


async def _measure(plan: Plan, cloud: Cloud) -> list[Row]:
    command = ("moorage.cli", "delegation", "serve", "--config")
    async with service_process(cloud, plan.folder / "service", *command) as (service, process):
        return [*await _polling(plan, service, process), *await _delays(plan, cloud, service)]


async def _polling(plan: Plan, service: Service, process: psutil.Process) -> list[Row]:
    async def cpu_during(work: Awaitable) -> tuple[float, float]:
        """Return the service's CPU seconds, and the elapsed ones."""
        used, started = cpu_seconds(process.pid), time.monotonic()
        await work
        return cpu_seconds(process.pid) - used, time.monotonic() - started

    worker_count, revocation_count = plan.count(WORKERS), plan.count(REVOCATIONS)
    for revocations in range(0, revocation_count, 100):
        await asyncio.gather(*(_record_revocation(service) for _ in range(min(100, revocation_count - revocations))))

    changes = Changes()  # shared, because a copy for each worker would only cost this process memory
    key_id = (await service.ctx.keys.ensure("default")).primary.kid
    issuers = [Issuers(GuardedTransport(service.public), changes, OUTAGE_BOUND) for _ in range(worker_count)]
    workers = [partial(each.with_key, "default", key_id) for each in issuers]

    start_cpu, _ = await cpu_during(asyncio.to_thread(_start, workers))

    shares, request_counts = [], []
    revoking = asyncio.create_task(_keep_revoking(service, MAX_TOKEN_LIFETIME / revocation_count))
    polls_before, started = changes.version, time.monotonic()
    for _ in range(plan.long_repetitions):
        requests_before = await keystone_requests(service)
        used, elapsed = await cpu_during(asyncio.to_thread(_keep_busy, workers, 2 * LIST_MAX_AGE))
        shares.append(100 * used / elapsed)
        request_counts.append(await keystone_requests(service) - requests_before)

    polls = (changes.version - polls_before) / (time.monotonic() - started)
    assert revoking.cancel()
    assert polls > 0.9 * worker_count / LIST_MAX_AGE, "the machine is too busy to send every poll"
    requests = min(request_counts)

    case = f"{worker_count} API workers poll with {revocation_count} recent revocations"
    share, first_poll = spread(shares, "%"), f"{format_number(1e3 * start_cpu / worker_count)} ms"
    raw = {"ours": share, "polls": spread([polls], "/s")}
    return [
        Row(
            f"CPU of the service while {case}", str(share), "-", f"{share} of a core", "< 10 %", share.median < 10, raw
        ),
        Row(f"requests to Keystone while {case}", f"{requests:g}", "-", f"{requests:g}", "0", not requests),
        Row("CPU of the service for a new worker's first poll", first_poll, "-", first_poll, "-", None),
    ]


async def _record_revocation(service: Service) -> None:
    transaction = Transaction()
    record_change(transaction, f"grant/{uuid.uuid4().hex}")
    assert await service.ctx.store.commit(transaction)


async def _keep_revoking(service: Service, interval: float) -> None:
    while True:
        await _record_revocation(service)
        await asyncio.sleep(interval)


def _start(workers: list[Callable]) -> None:
    """Spread the first polls over one period, so that the later ones do not arrive together."""
    started = time.monotonic()
    for number, first_poll in enumerate(workers):
        time.sleep(max(0, started + LIST_MAX_AGE * number / len(workers) - time.monotonic()))
        first_poll()


def _keep_busy(workers: list[Callable], seconds: float) -> None:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        for poll_if_due in workers:
            poll_if_due()
        time.sleep(INTERVAL)


async def _delays(plan: Plan, cloud: Cloud, service: Service) -> list[Row]:
    async def delete_grant(user: User, grant: dict) -> None:
        assert (await service.delete(grant, token=user.token)).status == 204

    async def disable_user(user: User, _grant: dict) -> None:
        cloud.update("user", user.id, enabled=False)

    baseline = _keystone_delay(cloud)
    rows = []
    for subject, revoke, runs, bound in (
        ("a deleted grant's token", delete_grant, plan.long_repetitions, SERVICE_BOUND),
        ("a disabled user's delegated token", disable_user, 1, KEYSTONE_BOUND),
    ):
        delays = [await _delegated_delay(service, cloud.user("member"), revoke) for _ in range(runs)]

        title = f"time until an API refuses {subject}, against a revoked Keystone token"
        ours, met = f"{format_number(max(delays))} s", max(delays) <= bound
        rows.append(Row(title, ours, f"{baseline} s", ours, f"<= {bound} s", met, {"ours": spread(delays, "s")}))
    return rows


async def _delegated_delay(service: Service, user: User, revoke: Callable[[User, dict], Awaitable]) -> float:
    grant = await service.grant(user)
    token = (await service.redeem(grant)).token
    call = default_filter(service.public, service.public)
    assert call(token).status_code == 200

    await revoke(user, grant)
    revoked_at = time.monotonic()
    await asyncio.to_thread(
        poll, lambda: call(token).status_code == 401, what="the token's refusal", limit=LIMIT, interval=INTERVAL
    )
    return time.monotonic() - revoked_at


def _keystone_delay(cloud: Cloud) -> int:
    token = cloud.user("member").token
    call = protect(auth_token.filter_factory, token_cache_time=OUTAGE_BOUND, **cloud.authtoken_options)

    with time_machine.travel(time.time(), tick=False) as clock:
        assert call(token).status_code == 200
        cloud.revoke(token)

        for seconds in range(LIMIT):
            if call(token).status_code == 401:
                return seconds
            clock.shift(1)

    raise AssertionError("auth_token still accepts the revoked token")
