"""The cost of one project does not depend on the others."""

from dataclasses import replace

import pytest
from tests.crashpoints import cached_context, reconcile_until_stable
from tests.keystone.external.harness import LOOPBACK, NAMESPACE, probing_with
from tests.keystone.project.harness import entry
from tests.runtime.running import QUICK, running_operator
from tests.waiting import until

from moorage.app.resources.status import state_of
from moorage.core.meta import Key
from moorage.keystone.backend.controller import CONTROLLER as BACKEND_CONTROLLER
from moorage.keystone.external.controller import CONTROLLER as EXTERNAL_CONTROLLER
from moorage.keystone.project.controller import CONTROLLER
from moorage.runtime.operator import Options

pytestmark = pytest.mark.slow


async def onboard(teams, count):
    names = [f"team-{number}" for number in range(count)]
    for name in names:
        await teams.declare(name)
    await teams.env.settle()
    return names


async def test_edit_of_one_project_reconciles_no_other(teams):
    names = await onboard(teams, 3)
    observed = []

    async def observe(ctx, key):
        observed.append(key.name)
        return await CONTROLLER.observe(ctx, key)

    async def edit(name, *roles):
        await teams.declare(name, groups=[entry("staff", *roles)])

        async def is_ready():
            return state_of(await teams.stored(name)).ready

        await until(is_ready)

    controllers = (EXTERNAL_CONTROLLER, BACKEND_CONTROLLER, replace(CONTROLLER, observe=observe))
    options = Options(pace=QUICK, allowed=LOOPBACK)
    async with probing_with(teams.env.probe), running_operator(teams.env.client, controllers, options):
        await until(lambda: set(observed) == set(names))
        await edit("team-0", "reader")
        observed.clear()

        await edit("team-0", "member", "reader")

    assert set(observed) == {"team-0"}
    assert {role for _, role, project in teams.granted() if project == "team-0"} == {"member", "reader"}


async def test_requests_of_a_resync_do_not_grow_with_the_projects(teams):
    async def requests_with(count):
        names = await onboard(teams, count)
        controllers = (EXTERNAL_CONTROLLER, BACKEND_CONTROLLER, CONTROLLER)

        async with (
            probing_with(teams.env.probe),
            cached_context(teams.env.client, controllers, allowed=LOOPBACK) as ctx,
        ):
            teams.env.cloud.requests.clear()
            await reconcile_until_stable(BACKEND_CONTROLLER, ctx, Key(NAMESPACE, "corp"))
            for name in names:
                await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, name))
        return len(teams.env.cloud.requests)

    assert await requests_with(20) == await requests_with(40)


async def test_refused_bind_is_tried_once_however_many_groups_there_are(teams):
    names = [f"group-{number}" for number in range(50)]
    teams.env.cloud.directory_groups |= {name: name for name in names}
    teams.env.cloud.fail("GET /v3/groups", 500, times=-1)
    teams.env.cloud.requests.clear()

    await teams.apply(groups=[entry(name) for name in names])

    assert sum(request[1].startswith("/v3/groups") for request in teams.env.cloud.requests) == 1
