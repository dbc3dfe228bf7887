"""The service runs as its own process on SQLite, with mutual TLS over keep-alive connections and durable audit.

Keystone 30 has one uWSGI worker, an in-memory cache and its default bcrypt cost; the service uses a project-scoped
account, and Keystone's tokens are requested without a catalog. With Keystone simulated in process, rates are per CPU-second of the
service, and the ES256 baseline is `cryptography` without JOSE.

The facade validates with the token of one service user, as `auth_token` does. Hydra runs on PostgreSQL with `private_key_jwt`.
"""

import asyncio
import random
import re
import sys
import time
import uuid
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any

import aiohttp
import psutil
import uvloop
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from tests.delegation.harness import Service, configure
from tests.delegation.static_keystone import STATIC_CLOUD, static_user
from tests.real.delegation.cloud import Cloud, User, running_cloud
from tests.real.keystone import PASSWORD
from tests.real.ports import free_port
from tests.real.process import Command, running

from bench.delegation import sizing
from bench.delegation.peer_hydra import Hydra, hydra
from bench.harness.plan import Plan, alternated
from bench.harness.subprocesses import ENVIRONMENT
from bench.harness.table import Row, format_number, paired, spread
from moorage.delegation.bootstrap import create_store
from moorage.delegation.context import open_context
from moorage.delegation.grants.models import Target
from moorage.delegation.models import utcnow
from moorage.delegation.store.base import Transaction

Call = Callable[[], Awaitable[Any]]
Measurement = Callable[[], Awaitable[float]]
_UNLIMITED = {"token_rate_limit": {"burst": 10**7, "per_minute": 10**7}}
GRANTORS = 32
LOGINS = 4
"""Application credentials are checked with bcrypt, so more logins at once would only queue."""


def measure(plan: Plan) -> list[Row]:
    with running_cloud(plan.folder / "keystone", "[identity]\npassword_hash_rounds = 12\n") as cloud:
        rows = uvloop.run(_against_keystone(plan, cloud))
    with hydra(plan.folder / "hydra") as peer:
        rows.append(uvloop.run(_against_hydra(plan, peer)))
    return rows + uvloop.run(_in_isolation(plan))


@asynccontextmanager
async def service_process(
    cloud: Any, directory: Path, *command: str, **sections: Any
) -> AsyncIterator[tuple[Service, psutil.Process]]:
    port = free_port()
    config = configure(directory, cloud.url, interface_metrics={"tcp_address": f"127.0.0.1:{port}"}, **sections)
    await create_store(config)
    argv = [sys.executable, "-m", *command, str(directory / "delegation.conf")]
    environment = {"PYTHONPATH": ENVIRONMENT["PYTHONPATH"]}
    with running(Command("delegation", argv, directory, environment), port=port) as process:
        async with open_context(config) as ctx, aiohttp.ClientSession() as session:
            service = Service(ctx, cloud, directory, session)
            await service.register(delegation=_UNLIMITED)
            yield service, psutil.Process(process.pid)


async def keystone_requests(service: Service, method: str = r"\w+") -> float:
    """Return the number of requests that the service has sent to Keystone, by default with any method."""
    port = service.ctx.config.interface_metrics.tcp_address.port
    async with service.session.get(f"http://127.0.0.1:{port}/metrics") as response:
        counts = re.findall(rf'keystone_requests_total{{method="{method}"}} (\S+)', await response.text())

    assert counts
    return sum(map(float, counts))


async def rate(plan: Plan, workers: Sequence[Call], clock: Callable[[], float] = time.perf_counter) -> float:
    """Let each worker repeat its call, and return the successful calls per second of `clock`."""

    async def repeat(call: Call) -> int:
        count = 0
        while time.monotonic() < deadline:
            assert (await call()).status < 300
            count += 1
        return count

    await asyncio.gather(*(call() for call in workers))  # connect, and fill Keystone's cache
    deadline, started = time.monotonic() + plan.seconds, clock()
    return sum(await asyncio.gather(*map(repeat, workers))) / (clock() - started)


async def local_rate(plan: Plan, work: Callable[[], None], clock: Callable[[], float] = time.perf_counter) -> float:
    work()
    count, started = 0, clock()
    while clock() - started < plan.seconds / 2:
        work()
        count += 1
    return count / (clock() - started)


async def compare(plan: Plan, title: str, ours: Measurement, peer: Measurement, goal: float | None) -> Row:
    our_rates: list[float] = []
    peer_rates: list[float] = []
    for repetition in range(plan.repetitions):
        for measure_rate, rates in alternated([(ours, our_rates), (peer, peer_rates)], repetition):
            rates.append(await measure_rate())

    ratio = paired(our_rates, peer_rates)
    raw = {"ours": spread(our_rates, "/s"), "peer": spread(peer_rates, "/s")}
    goal_text, met = (f">= {format_number(goal)} x", ratio.at_least(goal)) if goal else ("-", None)
    return Row(title, *ratio.sides("/s"), str(ratio), goal_text, met, raw)


async def _against_keystone(plan: Plan, cloud: Cloud) -> list[Row]:
    async def keystone(method: str, **options: Any) -> aiohttp.ClientResponse:
        async with service.session.request(method, f"{cloud.url}/auth/tokens?nocatalog", **options) as response:
            await response.read()
            return response

    def login(method: str, credentials: dict[str, str], **scope: Any) -> Call:
        return partial(
            keystone, "POST", json={"auth": {"identity": {"methods": [method], method: credentials}, **scope}}
        )

    async def reads_of(call: Call) -> float:
        """The least of three, because cached values are renewed now and then."""
        counts = []
        for _ in range(3):
            before = await keystone_requests(service, "GET")
            assert (await call()).status < 300
            counts.append(await keystone_requests(service, "GET") - before)
        return min(counts)

    users, trustee = [cloud.user("member") for _ in range(GRANTORS)], cloud.user("member")
    trusts = [
        login("token", {"id": trustee.token}, scope={"OS-TRUST:trust": {"id": user.trust(trustee)}}) for user in users
    ]
    secrets = [
        login("application_credential", {"id": user.application_credential()[0], "secret": PASSWORD})
        for user in users[:LOGINS]
    ]
    async with service_process(cloud, plan.folder / "real", "moorage.cli", "delegation", "serve", "--config") as (
        service,
        _,
    ):
        grants = [partial(service.redeem, await service.grant(user)) for user in users]
        tokens = [(await redeem()).token for redeem in grants]
        validation = {"token": cloud.account.token, "headers": {"X-Subject-Token": tokens[0]}}
        count = await reads_of(grants[0])
        rows = [Row("Keystone reads per redemption, one domain", f"{count:g}", "-", f"{count:g}", "<= 5", count <= 5)]
        rows += sizing.keystone_load(
            count,
            await reads_of(partial(service.request, "GET", "/v3/auth/tokens?nocatalog", **validation)),
        )
        title = f"redemptions against trust tokens, {GRANTORS} distinct grantors"
        rows.append(await compare(plan, title, partial(rate, plan, grants), partial(rate, plan, trusts), 2))
        # Measured now, because the events of few grantors would compress better than a real log.
        rows += sizing.audit_log(service.ctx.config.delegation.audit_directory)
        for title, ours, peer, goal in (
            (
                f"redemptions against application-credential logins, {LOGINS} distinct grantors",
                grants[:LOGINS],
                secrets,
                5,
            ),
            ("redemptions against trust tokens, 64 at once for one grantor", grants[:1] * 64, trusts[:1] * 64, 3),
            ("redemptions against trust tokens, one at a time", grants[:1], trusts[:1], None),
        ):
            rows.append(await compare(plan, title, partial(rate, plan, ours), partial(rate, plan, peer), goal))
        return rows + await _through_facade(plan, cloud, service, users, tokens)


async def _through_facade(
    plan: Plan, cloud: Cloud, service: Service, users: Sequence[User], delegated: Sequence[str]
) -> list[Row]:
    async def get(url: str, headers: dict[str, str]) -> aiohttp.ClientResponse:
        async with service.session.get(url, headers=headers) as response:
            await response.read()
            return response

    def validations(base: str, tokens: Sequence[str]) -> Measurement:
        url = f"{base}/auth/tokens?nocatalog"
        return partial(rate, plan, [partial(get, url, validation | {"X-Subject-Token": token}) for token in tokens])

    user = users[0]
    validation = {"X-Auth-Token": cloud.account.token, "X-Subject-Token": user.token}
    rows = []
    for title, path, headers in (
        ("validations of a Keystone token", "/auth/tokens", validation),
        ("project reads", f"/projects/{user.project_id}", {"X-Auth-Token": user.token}),
    ):
        facade, direct = (
            partial(rate, plan, [partial(get, base + path, headers)] * 4)
            for base in (f"{service.public}/services/image/v3", cloud.url)
        )
        rows.append(await compare(plan, f"{title} through the facade against directly", facade, direct, 0.9))
    for case, count in ((f"{len(users)} distinct users", len(users)), ("one at a time", 1)):
        title = f"delegated tokens validated by the facade against Keystone validating its own, {case}"
        ours = validations(f"{service.public}/v3", delegated[:count])
        keystones = validations(cloud.url, [user.token for user in users[:count]])
        rows.append(await compare(plan, title, ours, keystones, 0.33))
    return rows


async def _against_hydra(plan: Plan, peer: Hydra) -> Row:
    """Both servers verify an ES256 assertion, store its ID durably, and sign an ES256 token."""
    async with service_process(STATIC_CLOUD, plan.folder / "jwt", "bench.delegation.delegation_server") as (service, _):
        await service.register("magnum", jwt=True, delegation=_UNLIMITED)
        grant = await service.grant(static_user("alice"), "magnum")
        ours = partial(rate, plan, [lambda: service.redeem(grant, assertion=service.assertion("magnum"))] * 32)
        theirs = partial(rate, plan, [partial(peer.token, service.session)] * 32)
        return await compare(plan, "JWT-SVID redemptions, Keystone simulated, against Hydra", ours, theirs, 2.5)


async def _fill(service: Service, count: int) -> list[dict[str, str]]:
    """Store `count` recently used grants, 200 per user and project."""
    ctx = service.ctx
    template = await ctx.grants.get((await service.grant(static_user("template")))["id"])

    async def store(number: int) -> dict[str, str]:
        name, transaction = f"{number:032x}", Transaction()
        changes = {"id": uuid.uuid4().hex, "grantor_user_id": name, "target": Target(project_id=name)}
        grant = template.model_copy(update=changes | {"last_redeemed_at": utcnow()})
        await ctx.grants.replace(transaction, None, grant)
        assert await ctx.store.commit(transaction)
        return {"id": grant.id, "domain_id": grant.domain_id, "user": name}

    return [grant for _ in range(200) for grant in await asyncio.gather(*map(store, range(max(1, count // 200))))]


async def _in_isolation(plan: Plan) -> list[Row]:
    key, algorithm, message = ec.generate_private_key(ec.SECP256R1()), ec.ECDSA(SHA256()), bytes(1200)
    public_key = key.public_key()

    def sign_and_verify() -> None:
        public_key.verify(key.sign(message, algorithm), message, algorithm)

    async def start(name: str, count: int) -> tuple[Measurement, Measurement, psutil.Process]:
        service, process = await stack.enter_async_context(
            service_process(STATIC_CLOUD, plan.folder / name, "bench.delegation.delegation_server")
        )
        pick = partial(random.choice, await _fill(service, count))
        per_cpu_second = partial(rate, plan, clock=lambda: sum(process.cpu_times()[:2]))
        redeem = partial(per_cpu_second, [lambda: service.redeem(pick())] * 64)
        return (
            redeem,
            partial(per_cpu_second, [lambda: service.request("GET", "/v4/service-grants", token=pick()["user"])] * 2),
            process,
        )

    few, many = int(10_000 * plan.scale), int(100_000 * plan.scale)
    async with AsyncExitStack() as stack:
        redeem_many, list_many, process = await start("many", many)
        redeem_few, list_few, _ = await start("few", few)
        baseline = partial(local_rate, plan, sign_and_verify, time.process_time)
        rows = [
            await compare(
                plan,
                "redemptions, Keystone simulated in process, against ES256 sign and verify",
                redeem_few,
                baseline,
                0.25,
            ),
            await compare(plan, f"redemptions with {many} grants against {few}", redeem_many, redeem_few, 1 / 1.2),
            await compare(plan, f"list pages with {many} grants against {few}", list_many, list_few, 1 / 1.2),
        ]
        size = process.memory_info().rss / 2**20
    rows.append(sizing.store(plan.folder / "many" / "delegation.db", many))
    return [*rows, Row(f"RSS with {many} grants", f"{size:.0f} MiB", "-", f"{size:.0f} MiB", "< 200 MiB", size < 200)]
