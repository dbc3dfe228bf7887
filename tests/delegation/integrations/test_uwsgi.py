"""The filter with default options, in the forked workers of a real uWSGI."""

from asyncio import gather, to_thread
from contextlib import ExitStack
from time import monotonic

import pytest
from tests.delegation.bounds import SERVICE_BOUND
from tests.delegation.deadlines import keep_using, status
from tests.real.delegation.uwsgi_api import uwsgi_api

pytestmark = pytest.mark.e2e
THREADS = ("--threads", "4")


@pytest.fixture
def serve(service, cloud, tmp_path):
    """Start uWSGI from a thread, because its first requests need the delegation service on this event loop."""
    options = cloud.authtoken_options | {"delegation_public_endpoint": service.public}

    with ExitStack() as stack:

        async def serve(**arguments):
            api = uwsgi_api(tmp_path / "api", options, **arguments)
            return await to_thread(stack.enter_context, api)

        yield serve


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
