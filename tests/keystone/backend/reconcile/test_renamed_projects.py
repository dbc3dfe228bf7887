"""A project that `spec.groups` names is renamed by hand."""

import pytest
from tests.crashpoints import cached_context, reconcile_until_stable
from tests.keystone.external.harness import LOOPBACK, NAMESPACE, probing_with
from tests.keystone.roles import granted, opened

from moorage.app.resources.status import state_of
from moorage.core.meta import Key
from moorage.keystone.backend.controller import CONTROLLER
from moorage.keystone.external.controller import CONTROLLER as EXTERNAL_CONTROLLER


def on_web(group):
    return {"name": group, "roleAssignments": [{"role": "member", "project": {"name": "web", "domainName": "Default"}}]}


@pytest.fixture
async def env(tmp_path):
    async with opened(tmp_path) as env:
        env.cloud.federated.project("web", "default")
        await env.attach_groups("corp", [on_web("staff")])
        await env.settle()
        yield env


def rename(env, name):
    (project,) = env.cloud.federated.projects.values()
    project["name"] = name


@pytest.mark.parametrize("change", ["an edit", "a role that was removed by hand"])
async def test_running_operator_grants_nothing_on_the_project_that_had_the_name(env, change):
    key = Key(NAMESPACE, "corp")

    async with (
        probing_with(env.probe),
        cached_context(env.client, (EXTERNAL_CONTROLLER, CONTROLLER), allowed=LOOPBACK) as ctx,
    ):
        await reconcile_until_stable(CONTROLLER, ctx, key)
        rename(env, "web-archive")
        env.cloud.federated.project("web", "default")
        env.cloud.requests.clear()

        if change == "an edit":
            await env.edit(groups=[on_web("staff"), on_web("ops")])
        else:
            env.cloud.federated.grants.clear()
        await reconcile_until_stable(CONTROLLER, ctx, key)

    assert {project for _, _, project in granted(env)} == {"web"}


async def test_message_gives_the_new_name_and_the_role_stays(env):
    rename(env, "quantum")

    await env.settle()

    message = state_of(await env.get()).message
    assert "'quantum'" in message
    assert "project create" not in message
    assert granted(env) == {("staff", "member", "quantum")}
