"""A plan as a pull request's comment."""

import pytest
from tests.keystone.plan.clouds import oidc, prerequisites
from tests.keystone.state.harness import directory, open_site

from moorage.app.plan.report import PlanReport
from moorage.openstack.audit.findings import Gap


@pytest.mark.parametrize("name", ["@all", "[a](https://example.org)", "<img src=a>", "a\n```\n# b", "`````", "\r~~~"])
def test_names_stay_in_the_code_block(name):
    plan = PlanReport(name, [], [], [Gap("failed", name, name)], warnings=[name], remaining_access=[name])

    _, _, summary, _, opening, *body, fence = plan.to_markdown().splitlines()

    assert summary == "**no changes through its API; the plan is incomplete; not seen: 1**"
    assert opening == f"{fence}diff"
    assert not any(fence in line for line in body)


async def test_comment_has_signs_and_marks(env):
    plan = await env.plan([*prerequisites(env.auth_url), oidc()], cluster=False)

    lines = plan.to_markdown().splitlines()

    assert "widens access" in lines[2]
    assert "+   create role member of group staff on domain acme  [WIDENS ACCESS]" in lines


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:Support for InfluxDB")
async def test_command_keeps_its_exit_status(tmp_path):
    async with open_site(tmp_path / "site") as site:
        site.declare(directory("member"))

        assert "```diff" in await site.change("plan", "-o", "markdown", status=4)
