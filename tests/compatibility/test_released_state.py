"""`apply` continues from the state files of earlier releases. `record_state.py` records them."""

import json
from pathlib import Path

import pytest
from tests.compatibility.record_state import ADDRESS, TEAM, tables
from tests.compatibility.releases import RELEASES
from tests.keystone.state.harness import directory, open_site

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]


@pytest.fixture(params=RELEASES[4:])  # state files began with 0.5.0
async def site(request, tmp_path):
    recorded = json.loads(Path(__file__).with_name(f"state-{request.param}.json").read_text())

    async with open_site(tmp_path, **ADDRESS) as opened:
        opened.state.write_text(json.dumps(recorded["state"]))
        opened.cloud.federated.grants.update(map(tuple, recorded["grants"]))
        for name, table in tables(opened.cloud).items():
            table.clear()
            table.update(recorded["tables"].get(name, {}))

        yield opened


async def test_a_role_that_the_release_granted_is_revoked(site):
    teams = [TEAM] if site.cloud.federated.projects else []  # projects began with 0.9.0
    assert site.roles == {"member", "reader"}

    await site.apply(directory("reader"), *teams)
    assert site.roles == {"reader"}
    assert all(project["enabled"] for project in site.cloud.federated.projects.values())

    await site.change("delete", "--yes")
    assert (site.cloud.configs, site.cloud.services) == ({}, {})
    assert [project["enabled"] for project in site.cloud.federated.projects.values()] == [False] * len(teams)
