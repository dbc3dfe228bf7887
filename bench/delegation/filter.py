"""The filter runs in process with its default options, in front of an empty application.

Keystone and the service run as in `delegation`. Rates are per CPU-second of the filter's process, or of Keystone's. They
include the filter's polls of the revocation list, and `revocation` measures what those cost the service.

The catalog has ten services with three endpoints each. Keystone returns it with each validation, as `auth_token`
requests by default. The filter verifies a token's signature once; the rows for new tokens clear that cache each time.
The catalog is warm once a worker has had a token of the same user and project. That first request is an online check.

For the overhead, both filters find the Keystone token in their in-process cache, where the added share is largest.
They take turns request by request, and their median times are compared.
"""

import statistics
import time
from collections.abc import Callable
from functools import partial
from unittest.mock import patch

import aiohttp
import psutil
import requests
import uvloop
import webob
from keystonemiddleware import auth_token
from tests.delegation.bounds import OUTAGE_BOUND
from tests.delegation.integrations.wsgi import protect
from tests.real.delegation.cloud import Cloud, running_cloud

from bench.delegation.delegation import compare, local_rate, rate, service_process
from bench.harness.machine import cpu_seconds
from bench.harness.plan import Plan
from bench.harness.table import Row, paired, spread
from moorage_auth.middleware import filter_factory
from moorage_auth.middleware.changes import Changes
from moorage_auth.middleware.claims import v3_token
from moorage_auth.middleware.issuers import Issuers
from moorage_auth.middleware.validator import Validator, cached_peek, verified_payload
from moorage_auth.transport import Transport

Work = Callable[[], None]
SERVICES = 10
CALLS = 200


def measure(plan: Plan) -> list[Row]:
    with running_cloud(plan.folder / "keystone") as cloud:
        for number in range(SERVICES):
            service_id = cloud.create("service", type=f"service-{number}")
            for interface in ("public", "internal", "admin"):
                url = f"https://{interface}.example.test/{number}/%(project_id)s"
                cloud.create("endpoint", service_id=service_id, interface=interface, url=url, region_id="RegionOne")

        return uvloop.run(_measure(plan, cloud))


async def _measure(plan: Plan, cloud: Cloud) -> list[Row]:
    async def validate_online(query: str) -> aiohttp.ClientResponse:
        headers = {"X-Auth-Token": cloud.account.token, "X-Subject-Token": cloud.bob.token}
        async with service.session.get(f"{cloud.url}/auth/tokens{query}", headers=headers) as response:
            await response.read()
            return response

    def validate_offline() -> None:
        cached_peek.cache_clear()
        verified_payload.cache_clear()
        assert v3_token(validator.validate(token).claims)

    def first_request() -> None:
        cached_peek.cache_clear()
        verified_payload.cache_clear()
        delegated()

    def keystone_cpu() -> float:
        return sum(cpu_seconds(each.pid) for each in keystone_processes)

    keystone_processes = psutil.Process(cloud.server.process.pid).children(recursive=True)
    command = ("moorage.cli", "delegation", "serve", "--config")
    async with service_process(cloud, plan.folder / "service", *command) as (service, _):
        token = (await service.redeem(await service.grant(cloud.bob))).token
        validator = Validator(Issuers(Transport(service.public), Changes(), OUTAGE_BOUND), service.public)
        through_filter = partial(_request, cloud, filter_factory, delegation_public_endpoint=service.public)
        delegated = through_filter(token)

        rows = [_requests_per_call(delegated)]
        for title, work, query, goal in (
            (
                "offline validation of new tokens against Keystone's, without a catalog",
                validate_offline,
                "?nocatalog",
                15,
            ),
            ("whole requests through the filter with a warm catalog against Keystone's validation", delegated, "", 10),
            ("whole requests through the filter with a warm catalog, new tokens only", first_request, "", 5),
        ):
            online = partial(rate, plan, [partial(validate_online, query)] * 2, keystone_cpu)
            rows.append(await compare(plan, title, partial(local_rate, plan, work, time.process_time), online, goal))

        stock = _request(cloud, auth_token.filter_factory, cloud.bob.token)
        return [*rows, _overhead(plan, through_filter(cloud.bob.token), stock)]


def _request(cloud: Cloud, factory: Callable, token: str, **options: str) -> Work:
    """Build a filter, fill its caches, and return a function that sends one request through it."""

    def application(environ: dict, start_response: Callable) -> object:
        assert "example.test" in environ["HTTP_X_SERVICE_CATALOG"]
        return webob.Response()(environ, start_response)

    def send() -> None:
        assert call(token).status_code == 200

    call = protect(factory, application, token_cache_time=OUTAGE_BOUND, **cloud.authtoken_options, **options)
    send()
    return send


def _requests_per_call(work: Work) -> Row:
    with patch.object(requests.Session, "send", autospec=True, side_effect=requests.Session.send) as send:
        for _ in range(CALLS):
            work()

    count = f"{send.call_count / CALLS:g}"
    title = "requests that the filter sends per call between its polls, with a warm catalog"
    return Row(title, count, "-", count, "0", not send.called)


def _overhead(plan: Plan, ours: Work, stock: Work) -> Row:
    our_times, stock_times = zip(*[median_times(plan, ours, stock) for _ in range(plan.repetitions)], strict=True)
    ratio = paired(our_times, stock_times)

    raw = {"ours": spread(our_times, "µs"), "peer": spread(stock_times, "µs")}
    title = "time through the filter for a request with a cached Keystone token, against auth_token"
    return Row(title, *ratio.sides("µs"), str(ratio), "< 1.05 x", ratio.median < 1.05, raw)


def median_times(plan: Plan, *sides: Work) -> list[float]:
    microseconds: dict[Work, list[float]] = {work: [] for work in sides}
    deadline = time.monotonic() + plan.seconds
    while time.monotonic() < deadline:
        for work, samples in microseconds.items():
            started = time.perf_counter()
            work()
            samples.append((time.perf_counter() - started) * 1e6)

    return [statistics.median(samples) for samples in microseconds.values()]
