"""The filter with default options, in the forked workers of a real uWSGI."""

from asyncio import Event, gather, sleep, to_thread
from contextlib import ExitStack
from time import monotonic

import pytest
from aiohttp.test_utils import RawTestServer
from tests.delegation.bounds import KEYSTONE_BOUND, RETRY_BOUND, SERVICE_BOUND
from tests.delegation.deadlines import keep_using, status
from tests.delegation.harness import RecordingProxy
from tests.real.delegation.uwsgi_api import uwsgi_api

pytestmark = pytest.mark.e2e
THREADS = ("--threads", "4")
LIKE_NOVA = {"eventlet": True, "flags": ("--enable-threads", "--lazy-apps")}


@pytest.fixture
def serve(service, cloud, tmp_path):
    """Start uWSGI from a thread, because its first requests need the delegation service on this event loop."""
    options = cloud.authtoken_options | {"delegation_public_endpoint": service.public}

    with ExitStack() as stack:

        async def serve(name="api", overrides=(), **arguments):
            api = uwsgi_api(tmp_path / name, options | dict(overrides), **arguments)
            return await to_thread(stack.enter_context, api)

        yield serve


@pytest.fixture
async def route(service):
    """Stands between the filter and the service."""
    proxy = RecordingProxy(service.public, service.session)
    async with RawTestServer(proxy.handle) as server:
        proxy.options = {"delegation_endpoint": str(server.make_url(""))}
        yield proxy


@pytest.mark.parametrize(
    ("flags", "serves_before_fork"),
    [
        pytest.param((), True, id="no threads, warm master"),
        pytest.param((), False, id="no threads, cold master", marks=pytest.mark.acceptance),
        pytest.param(THREADS, True, id="threads, warm master", marks=pytest.mark.acceptance),
        pytest.param(THREADS, False, id="threads, cold master", marks=pytest.mark.acceptance),
    ],
)
async def test_no_worker_accepts_a_deleted_grant_after_five_seconds(service, cloud, serve, flags, serves_before_fork):
    user = cloud.user("member")
    deleted, kept = [await service.grant(user) for _ in range(2)]
    revoked, unseen, valid = [(await service.redeem(grant)).token for grant in (deleted, deleted, kept)]

    workers = await serve(workers=5, flags=flags, before_fork=[valid, revoked] if serves_before_fork else [])
    busy, idle, serving_other_grant, _unused, replaced = workers
    assert await status(serving_other_grant.url, valid) == 200
    for worker in (replaced, idle, busy):
        assert [await status(worker.url, token) for token in (valid, revoked)] == [200, 200]

    assert (await service.delete(deleted, token=user.token)).status == 204
    deadline = monotonic() + SERVICE_BOUND

    await to_thread(replaced.replace)
    await gather(
        keep_using(busy.url, revoked=[revoked], valid=[valid], until=deadline),
        keep_using(serving_other_grant.url, revoked=[], valid=[valid], until=deadline),
    )

    async def statuses(worker):
        # The revoked token comes first, so that no other request can have refreshed an idle worker.
        return [await status(worker.url, token) for token in (revoked, unseen, valid)]

    assert await gather(*map(statuses, workers)) == [[401, 401, 200]] * len(workers)


async def test_eventlet_worker_recovers_from_a_hung_service(service, cloud, serve, route):
    token = (await service.redeem(await service.grant(cloud.alice))).token
    [worker] = await serve(overrides=route.options | {"delegation_timeout": 2}, **LIKE_NOVA)

    is_repaired = Event()

    async def hang():
        await is_repaired.wait()

    route.hooks["/"] = hang
    assert await status(worker.url, token) == 503

    route.hooks.clear()
    is_repaired.set()
    await sleep(RETRY_BOUND)  # the worker must be idle, because a request would let its green threads run
    assert await status(worker.url, token) == 200


@pytest.mark.acceptance
async def test_eventlet_worker_keeps_its_bounds_between_sparse_requests(service, cloud, serve, route):
    """Real time passes here, because the fault was a timeout that ran out while the worker was idle."""
    workers = [
        *await serve("default", route.options, **LIKE_NOVA),
        *await serve("short", route.options | {"token_cache_time": 30}, **LIKE_NOVA),
    ]
    route.hooks["/v3/auth/tokens"] = lambda: sleep(0.2)
    leaver = cloud.user("member")
    revoked, valid = [(await service.exchange(user.token)).token for user in (leaver, cloud.user("member"))]

    async def statuses(token):
        return await gather(*(status(worker.url, token) for worker in workers))

    assert await statuses(valid) == await statuses(revoked) == [200, 200]
    cloud.update("user", leaver.id, enabled=False)
    deadline = monotonic() + KEYSTONE_BOUND

    await sleep(46)
    assert set(await statuses(revoked)) <= {200, 401}

    await sleep(deadline - monotonic())
    assert await statuses(revoked) == [401, 401]
    assert await statuses(valid) == [200, 200]
