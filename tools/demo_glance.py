"""`make demo GLANCE=1`: a service acts for a user at an unmodified Glance, beside a real Keystone.

KEEP=1 leaves everything running and prints how to use it.
"""

from __future__ import annotations

import contextlib
import json
import os
import shlex
import signal
import subprocess
import sys
import tempfile
import textwrap
from collections.abc import Iterator
from pathlib import Path

import requests
import yaml
from keystoneauth1.adapter import Adapter
from keystoneauth1.session import Session

from moorage.demo.console import Console
from moorage_auth.exceptions import GrantDisabled
from moorage_auth.plugins import OnBehalfOf, ServiceGrant

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from tests.delegation.cloud import Cloud, running_cloud
from tests.real.glance import OpenStackClient, glance
from tests.real.keystone import PASSWORD
from tests.real.ports import free_port
from tests.real.process import Command, running

CONSOLE = Console(verbose=True)
say = CONSOLE.log
BIN = Path(sys.executable).parent
HEAT = "spiffe://dev.example/service/heat"


def expect(condition: object, outcome: str) -> None:
    if not condition:
        raise SystemExit(f"The demo failed. Expected: {outcome}")
    say(f"  {outcome}")


class Demo:
    def __init__(self, folder: Path, cloud: Cloud, client: OpenStackClient) -> None:
        self.folder, self.cloud = folder, cloud
        self.alice = cloud.user("member", name="alice", project_id=cloud.create("project", name="demo"))
        self.internal_port = free_port()
        self.internal = f"https://127.0.0.1:{self.internal_port}"
        self.config = folder / "delegation" / "delegation.conf"
        files = {"svid_cert": "heat.pem", "svid_key": "heat.key", "bundle": "ca.pem"}
        self.heat = {option: str(folder / "delegation" / "dev" / name) for option, name in files.items()}
        self.heat |= {"auth_url": self.internal, "domain_id": "default"}
        self.variables = client.variables | {
            "PATH": f"{client.program.parent}:{BIN}:{os.environ['PATH']}",
            "MOORAGE_DELEGATION_CONFIG": str(self.config),
        }
        clouds = {
            "admin": {"auth": self.account("admin", system_scope="all")},
            "alice": {"auth": self.account("alice", project_id=self.alice.project_id)},
            "heat": {"auth_type": "v4servicegrant", "auth": self.heat},
        }
        (folder / "clouds.yaml").write_text(yaml.safe_dump({"clouds": clouds}))

    def account(self, name: str, **more: str) -> dict[str, str]:
        return {"auth_url": self.cloud.url, "username": name, "password": PASSWORD, "user_domain_id": "default", **more}

    def run(self, command: str) -> str:
        """Show a command, run it without the caller's OS_* variables, and return its output."""
        say(f"  $ {command}")
        env = {"HOME": str(self.folder), **self.variables}
        result = subprocess.run(shlex.split(command), cwd=self.folder, env=env, capture_output=True, text=True)
        if result.returncode:
            raise SystemExit(f"The command failed:\n{result.stdout}{result.stderr}")
        return result.stdout

    @contextlib.contextmanager
    def servers(self) -> Iterator[None]:
        address = f"127.0.0.1:{free_port()}"
        say("Start an unmodified Glance, whose auth_token middleware points at the delegation service")
        project_id = self.cloud.account.project_id
        self.cloud.user("service", name="glance", project_id=project_id)
        options = self.account("glance", project_id=project_id, auth_url=f"http://{address}/services/image/v3")
        options |= {"auth_type": "password", "www_authenticate_uri": self.cloud.url, "token_cache_time": "-1"}
        with glance(self.folder / "glance", options) as self.glance_url:
            self.add_endpoint(self.cloud.services["image"], self.glance_url)
            self.add_endpoint(self.cloud.create("service", type="delegation"), f"http://{address}")
            say("Start the delegation service with a local CA in place of SPIRE")
            (self.folder / "password").write_text(PASSWORD)
            self.run(
                f"moorage delegation init delegation --dev --auth-url {self.cloud.url} --password-file password "
                f"--project-name service --public-address {address} --internal-address 127.0.0.1:{self.internal_port}"
            )
            argv = [str(BIN / "moorage"), "delegation", "serve", "--config", str(self.config)]
            with running(Command("delegation", argv, self.folder), port=self.internal_port):
                yield

    def add_endpoint(self, service_id: str, url: str) -> None:
        self.cloud.create("endpoint", service_id=service_id, url=url, interface="public", region_id="RegionOne")

    def glance_status(self, token: str) -> int:
        return requests.get(f"{self.glance_url}/v2/images", headers={"X-Auth-Token": token}).status_code

    def create_grant(self) -> str:
        say("The administrator registers Heat by its SPIFFE ID; Heat gets no password")
        self.run(
            f"moorage delegation client create heat --os-cloud admin --spiffe-id {HEAT} --display-name Heat "
            "--service-grants --on-behalf-of --max-operation-lifetime 6h --max-role member --max-role reader"
        )
        say("Alice grants Heat the member role on her project")
        grant = json.loads(self.run("openstack --os-cloud alice service grant create Heat --role member -f json"))
        expect(grant["enabled"], f"grant {grant['id']} is enabled")
        return grant["id"]

    def upload_image(self, session: Session) -> None:
        say("Heat redeems the grant over mutual TLS and uploads an image")
        images, data = Adapter(session, service_type="image"), bytes(range(256)) * 4096
        fields = {"name": "from-heat", "disk_format": "raw", "container_format": "bare"}
        image = images.post("/v2/images", json=fields).json()
        images.put(image["file"], data=data, headers={"Content-Type": "application/octet-stream"})
        expect(image["owner"] == self.alice.project_id, "the image belongs to Alice's project")
        download = requests.get(self.glance_url + image["file"], headers={"X-Auth-Token": self.alice.token})
        expect(download.content == data, "Alice downloads the same bytes with her Keystone token")

    def renew_on_behalf_of(self) -> None:
        say("Heat exchanges Alice's token for a long operation, and renews the result")
        root = self.alice.login(self.alice.scope)
        first = Session(OnBehalfOf(token=root, audience="image", **self.heat)).get_token()
        renewed = Session(OnBehalfOf(token=first, token_type="access_token", **self.heat)).get_token()
        expect(renewed != first and self.glance_status(renewed) == 200, "Glance accepts the renewed token")
        other = Session(OnBehalfOf(token=root, audience="compute", **self.heat)).get_token()
        expect(self.glance_status(other) == 401, "Glance rejects a token that is narrowed to compute")

    def remove_role(self, session: Session) -> None:
        say("The administrator removes Alice's role in Keystone")
        token = session.get_token()
        self.alice.unassign("member")
        session.invalidate()
        try:
            session.get_token()
        except GrantDisabled as error:
            say(f"  the next redemption fails with {error}")
        else:
            expect(False, "the next redemption fails with grant_disabled")
        expect(self.glance_status(token) == 401, "Glance rejects the token that Heat already has")

    def show_audit_trail(self) -> None:
        say(f"The audit trail for Alice ({self.alice.id})")
        trail = self.run(f"moorage delegation audit --user {self.alice.id}")
        print(textwrap.indent(trail, "    "), end="")
        uses = [line for line in trail.splitlines() if "service_grant.redeem" in line or "on_behalf_of." in line]
        expect(uses and all(self.alice.id in line and HEAT in line for line in uses), "every use names both parties")

    def keep_running(self) -> None:
        self.alice.assign("member")
        exports = "".join(f"export {name}={shlex.quote(value)}\n" for name, value in self.variables.items())
        (self.folder / "demorc").write_text('unset "${!OS_@}"\n' + exports)
        say("Alice has her role back. Try this in another Bash terminal:")
        print(f"  source {self.folder / 'demorc'}")
        print("  grant=$(openstack --os-cloud alice service grant create Heat --role member -f value -c id)")
        print('  openstack --os-cloud heat --os-grant-id "$grant" image list')
        print('  moorage delegation audit --grant "$grant"')
        say("Press Ctrl-C to stop the demo and delete its data")
        with contextlib.suppress(KeyboardInterrupt):
            signal.pause()


def main() -> None:
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="moorage-demo-")))
        say("Install Glance and the openstack command (cached after the first run)")
        client = OpenStackClient.install(folder)
        say("Start Keystone")
        demo = Demo(folder, stack.enter_context(running_cloud(folder / "keystone")), client)
        stack.enter_context(demo.servers())
        session = Session(ServiceGrant(grant_id=demo.create_grant(), audience="image", **demo.heat))
        demo.upload_image(session)
        demo.renew_on_behalf_of()
        demo.remove_role(session)
        demo.show_audit_trail()
        if os.environ.get("KEEP"):
            demo.keep_running()
    say("Stopped; nothing is left running")


if __name__ == "__main__":
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    with contextlib.suppress(KeyboardInterrupt):
        main()
