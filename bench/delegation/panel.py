"""A project's administrator opens the Horizon panel in Chromium, with 10 grants on the project and with 10,000.

Horizon and Keystone are real. A proxy counts Horizon's requests to the delegation service, and the time is the whole page's.
"""

import asyncio
import time
import uuid

from aiohttp.test_utils import RawTestServer
from tests.delegation.harness import RecordingProxy, Service, running_service
from tests.delegation.horizon.panel import Panel, horizon_with_panel
from tests.real.chromium import chromium, profile
from tests.real.delegation.cloud import Cloud, running_cloud
from tests.real.keystone import PASSWORD

from bench.harness.plan import Plan
from bench.harness.table import Row, paired
from moorage.delegation.grants.models import Grant
from moorage.delegation.store.base import Transaction

FEW = 10


def measure(plan: Plan) -> list[Row]:
    many = plan.count(10_000)
    with running_cloud(plan.folder / "keystone") as cloud:
        (few_requests, few_times), (requests, times) = asyncio.run(_open_panel(plan, cloud, many))
    title, more = f"Horizon panel with {many} grants against {FEW}", requests - few_requests
    ratio = paired(times, few_times)
    return [
        Row(f"{title}: API requests", f"{requests:g}", f"{few_requests:g}", f"{more:g} more", "0 more", not more),
        Row(f"{title}: time", *ratio.sides("ms"), str(ratio), "-", None),
    ]


async def _open_panel(plan: Plan, cloud: Cloud, many: int) -> list[tuple[float, list[float]]]:
    """Return the requests per page and the times, for each size."""
    user, results = cloud.user("manager"), []
    async with running_service(cloud, plan.folder / "service") as service, chromium() as browser:
        await service.register()
        template = await service.ctx.grants.get((await service.grant(user))["id"])
        proxy = RecordingProxy(service.public, service.session)
        async with RawTestServer(proxy.handle) as server, profile(browser) as page:
            files = {"local_settings.d/_50_bench.py": f"MOORAGE_DELEGATION_URL = {str(server.make_url(''))!r}\n"}
            with horizon_with_panel(plan.folder / "horizon", cloud.url, files) as url:
                panel = Panel(page, url)
                await panel.log_in(user.name, PASSWORD)
                for added in (FEW - 1, many - FEW):
                    await _copy(service, template, added)
                    proxy.paths.clear()
                    times = [await _load(panel) for _ in range(plan.repetitions)]
                    results.append((len(proxy.paths) / plan.repetitions, times))
    return results


async def _load(panel: Panel) -> float:
    started = time.perf_counter()
    await panel.open()
    elapsed = time.perf_counter() - started
    assert len(await panel.rows()) >= FEW
    return elapsed * 1000


async def _copy(service: Service, template: Grant, count: int) -> None:
    """Store copies that other users have granted."""
    for _ in range(count):
        transaction = Transaction()
        grant = template.model_copy(update={"id": uuid.uuid4().hex, "grantor_user_id": uuid.uuid4().hex})
        await service.ctx.grants.replace(transaction, None, grant)
        assert await service.ctx.store.commit(transaction)
