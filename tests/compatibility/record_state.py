"""Record a state file of `apply` as this checkout writes it, with the contents of its stub cloud.

    .venv/bin/python -m tests.compatibility.record_state VERSION

Its passwords and keys are those of the tests, and protect nothing.
"""

import asyncio
import json
import sys
import tempfile
from pathlib import Path

from tests.keystone.project.harness import entry, project
from tests.keystone.state.harness import directory, open_site

ADDRESS = {"host": "127.0.5.1", "port": 15000}
"""Fixed, because a state file is valid only for its cloud's URL."""
TEAM = project(groups=[entry("staff", "reader")])


def tables(cloud):
    """The stub's dictionaries that an LDAP backend with roles and a project use."""
    return {
        "domains": cloud.domains,
        "configs": cloud.configs,
        "services": cloud.services,
        "groups": cloud.federated.groups,
        "projects": cloud.federated.projects,
        "roles": cloud.federated.roles,
    }


async def record(folder):
    async with open_site(folder, **ADDRESS) as site:
        await site.apply(directory("member", "reader"), TEAM)

        return {
            "state": json.loads(site.state.read_text()),
            "tables": tables(site.cloud),
            "grants": sorted(site.cloud.federated.grants),
        }


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="moorage-fixture-") as scratch:
        recorded = asyncio.run(record(Path(scratch)))

    Path(__file__).with_name(f"state-{sys.argv[1]}.json").write_text(f"{json.dumps(recorded, indent=1)}\n")
