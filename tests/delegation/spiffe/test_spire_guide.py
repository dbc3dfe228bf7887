"""Run the commands of the SPIRE guide against real SPIRE and Keystone. Only its first block of variables is replaced."""

import json
import os
import re
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest
from joserfc import jws
from tests.delegation.harness import TRUST_DOMAIN, spiffe_id
from tests.real.keystone import PASSWORD
from tests.real.ports import free_port
from tests.real.process import Command, poll, running
from tests.real.spire import BIN, spire

pytestmark = pytest.mark.conformance
GUIDE = Path(__file__).parents[3] / "docs" / "delegation" / "spire.md"


class Shell:
    """Runs blocks of commands, and keeps their variables."""

    def __init__(self, folder, variables):
        path = f"{BIN}:{Path(sys.executable).parent}:{os.environ['PATH']}"
        self.folder, self.environment = folder, {"PATH": path, "HOME": str(folder), **variables}

    def run(self, commands):
        def attempt():
            nonlocal result
            argv = ["bash", "-aeuo", "pipefail", "-c", f"{commands}env -0 >environment"]
            result = subprocess.run(argv, cwd=self.folder, env=self.environment, capture_output=True, text=True)
            return "no identity issued" not in result.stderr

        result = None
        poll(attempt, what=f"the agent issues an identity to: {commands}", limit=60)
        assert result.returncode == 0, commands + result.stdout + result.stderr
        self.environment = dict(
            item.split("=", 1) for item in (self.folder / "environment").read_text().split("\0")[:-1]
        )
        return result.stdout


def write_credentials(folder, cloud):
    common = {"auth_url": cloud.url, "password": PASSWORD, "user_domain_id": "default"}
    clouds = {
        "admin": {"auth": common | {"username": "admin", "system_scope": "all"}},
        "alice": {"auth": common | {"username": cloud.alice.name, "project_id": cloud.alice.project_id}},
    }
    (folder / "clouds.yaml").write_text(json.dumps({"clouds": clouds}))
    (folder / "password").write_text(PASSWORD)


@pytest.mark.case("B66")
def test_curl_redeems_with_both_kinds_of_svid(cloud, tmp_path):
    (examples, _), *steps = re.findall(r"```sh\n(.*?)```\n(?:\n```text\n(.*?)\n```)?", GUIDE.read_text(), re.DOTALL)
    write_credentials(tmp_path, cloud)
    account = cloud.user()
    for role in ("reader", "service"):
        account.assign(role, on="system")
    with spire(tmp_path / "spire", TRUST_DOMAIN) as real, ExitStack() as stack:
        variables = {
            "TRUST_DOMAIN": TRUST_DOMAIN,
            "AGENT_ID": real.agent_id,
            "SERVER_SOCKET": str(real.server_socket),
            "AGENT_SOCKET": str(real.agent_socket),
            # The test has only one Unix user, so it tells the workloads apart by their executables.
            "DELEGATION_SELECTOR": f"unix:path:{Path(sys.executable).resolve()}",
            "HEAT_SELECTOR": f"unix:path:{BIN.resolve()}/spire-agent",
            "REPORTS_SELECTOR": f"unix:path:{BIN.resolve()}/spire-agent",
            "KEYSTONE_URL": cloud.url,
            "KEYSTONE_USER": account.name,
            "PUBLIC_PORT": str(free_port()),
            "INTERNAL_PORT": str(free_port()),
        }
        assert re.findall(r"(\w+)=", examples) == list(variables)
        shell, tokens = Shell(tmp_path, variables), []
        for commands, expected in steps:
            if commands.startswith("moorage delegation serve"):
                server = Command("delegation", ["bash", "-c", f"exec {commands}"], tmp_path, shell.environment)
                stack.enter_context(running(server, port=int(variables["PUBLIC_PORT"])))
                continue
            output = shell.run(commands)
            assert re.match(".*".join(map(re.escape, expected.split("..."))), output), output
            if "curl" in commands:
                tokens.append(json.loads(jws.extract_compact(json.loads(output)["access_token"].encode()).payload))

        assert [token["sub"] for token in tokens] == [cloud.alice.id] * 2
        assert [token["act"]["sub"] for token in tokens] == [spiffe_id("heat"), spiffe_id("reports")]
        assert json.loads(shell.run(steps[-1][0]))["error"] == "invalid_client"
