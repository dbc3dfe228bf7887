"""The delegation service and an unmodified Glance beside a real Keystone, set up with the commands that users run."""

import contextlib
import json
import os
import shlex
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import requests
import yaml
from tests.real.delegation.cloud import Cloud, User
from tests.real.glance import OpenStackClient, glance
from tests.real.keystone import PASSWORD
from tests.real.ports import free_port
from tests.real.process import Command, running

BIN = Path(sys.executable).parent
HEAT = "spiffe://dev.example/service/heat"


class Deployment:
    """`say` receives each step and command."""

    init_options = "--dev"
    spiffe_note = "with a local CA in place of SPIRE"
    delegation_launcher: tuple[str, ...] = ()
    glance_conf = ""

    def __init__(
        self,
        folder: Path,
        cloud: Cloud,
        client: OpenStackClient,
        report_progress: Callable[[str], None] = lambda _: None,
    ) -> None:
        self.folder, self.cloud, self.report_progress = folder, cloud, report_progress
        self.alice = cloud.user("member", name="alice", project_id=cloud.create("project", name="demo"))
        self.public_address, self.internal_port = f"127.0.0.1:{free_port()}", free_port()
        self.config = folder / "delegation" / "delegation.conf"
        files = {"svid_cert": "heat.pem", "svid_key": "heat.key", "bundle": "ca.pem"}
        self.svid = {option: str(folder / "delegation" / "dev" / name) for option, name in files.items()}
        self.svid_options = " ".join(f"--{option.replace('_', '-')} {path}" for option, path in self.svid.items())
        self.variables = client.variables | {
            "PATH": f"{client.program.parent}:{BIN}:{os.environ['PATH']}",
            "MOORAGE_DELEGATION_CONFIG": str(self.config),
        }
        self._clouds: dict[str, object] = {}
        self.add_cloud("admin", auth=self.account("admin", system_scope="all"))
        self.add_cloud("alice", auth=self.account("alice", project_id=self.alice.project_id))
        self._delegation = contextlib.ExitStack()

    def account(self, name: str, **more: str) -> dict[str, str]:
        return {"auth_url": self.cloud.url, "username": name, "password": PASSWORD, "user_domain_id": "default", **more}

    def service_account(self, name: str) -> dict[str, str]:
        """Create a service's user, and return its `[keystone_authtoken]` options."""
        project_id = self.cloud.account.project_id
        self.cloud.user("service", name=name, project_id=project_id)
        return self.account(name, project_id=project_id, auth_type="password", www_authenticate_uri=self.cloud.url)

    def add_cloud(self, name: str, **entry: object) -> None:
        self._clouds[name] = entry
        (self.folder / "clouds.yaml").write_text(yaml.safe_dump({"clouds": self._clouds}))

    def add_endpoint(self, service_id: str, url: str) -> None:
        self.cloud.create("endpoint", service_id=service_id, url=url, interface="public", region_id="RegionOne")

    def run(self, command: str, *, quiet: bool = False, status: int = 0) -> str:
        """Show a command, run it without the caller's OS_* variables, and return its output."""
        if not quiet:
            self.report_progress(f"  $ {command}")
        env = {"HOME": str(self.folder), **self.variables}
        result = subprocess.run(shlex.split(command), cwd=self.folder, env=env, capture_output=True, text=True)
        if result.returncode != status:
            raise RuntimeError(f"{command} failed:\n{result.stdout}{result.stderr}")
        return result.stdout

    def audit(self, name: str) -> list[dict]:
        events = json.loads(self.run("moorage delegation audit --limit 0 -o json", quiet=True))
        return [event for event in events if (event["name"], event["outcome"]) == (name, "success")]

    @contextlib.contextmanager
    def servers(self) -> Iterator[None]:
        self.report_progress("Start an unmodified Glance, whose auth_token middleware points at the delegation service")
        options = self.service_account("glance")
        options |= {"auth_url": f"http://{self.public_address}/services/image/v3", "token_cache_time": "-1"}
        with glance(self.folder / "glance", options, self.glance_conf) as self.glance_url, self._delegation:
            self.add_endpoint(self.cloud.services["image"], self.glance_url)
            self.deploy_delegation()
            yield

    def deploy_delegation(self) -> None:
        self.add_endpoint(self.cloud.create("service", type="delegation"), f"http://{self.public_address}")
        self.report_progress(f"Start the delegation service {self.spiffe_note}")
        (self.folder / "password").write_text(PASSWORD)
        self.run(
            f"moorage delegation init delegation {self.init_options} --auth-url {self.cloud.url} "
            f"--password-file password --project-name service --public-address {self.public_address} "
            f"--internal-address 127.0.0.1:{self.internal_port}"
        )
        self.start_delegation()

    def start_delegation(self) -> None:
        argv = [*self.delegation_launcher, str(BIN / "moorage"), "delegation", "serve", "--config", str(self.config)]
        command = Command("delegation", argv, self.folder)
        self.delegation_process = self._delegation.enter_context(running(command, port=self.internal_port))

    def stop_delegation(self) -> None:
        self._delegation.close()

    def grants(self, user: User) -> list[dict]:
        """The grants on the user's project."""
        url = f"http://{self.public_address}/v4/service-grants?project_id={user.project_id}"
        return requests.get(url, headers={"X-Auth-Token": self.cloud.system_token}).json()["service_grants"]

    def trusts(self, user: User) -> list[dict]:
        return self.cloud.call("GET", f"/OS-TRUST/trusts?trustor_user_id={user.id}", token=user.token)["trusts"]
