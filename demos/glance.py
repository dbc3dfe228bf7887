"""`make demo DEMO=glance`: a service acts for a user at an unmodified Glance, with a real Keystone.

KEEP=1 leaves everything running and prints how to use it.
"""

import json
import sys
from contextlib import ExitStack
from pathlib import Path

import requests
from keystoneauth1.adapter import Adapter
from keystoneauth1.session import Session

from moorage_auth.exceptions import GrantDisabled
from moorage_auth.plugins import OnBehalfOf, ServiceGrant

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from tests.real.delegation.cloud import running_cloud
from tests.real.delegation.deployment import HEAT, Deployment
from tests.real.glance import OpenStackClient

from demos.steps import expect, keep_running, log, run_demo, show_audit_trail


class Demo(Deployment):
    @property
    def heat(self) -> dict[str, str]:
        """The options of Heat's plugins."""
        return self.svid | {"auth_url": f"https://127.0.0.1:{self.internal_port}", "domain_id": "default"}

    def glance_status(self, token: str) -> int:
        return requests.get(f"{self.glance_url}/v2/images", headers={"X-Auth-Token": token}).status_code

    def create_grant(self) -> str:
        log("The administrator registers Heat by its SPIFFE ID; Heat gets no password")
        self.run(
            f"moorage delegation client create heat --os-cloud admin --spiffe-id {HEAT} --display-name Heat "
            "--service-grants --on-behalf-of --max-operation-lifetime 6h --max-role member --max-role reader"
        )
        log("Alice grants Heat the member role on her project")
        grant = json.loads(self.run("openstack --os-cloud alice service grant create Heat --role member -f json"))
        expect(grant["enabled"], f"grant {grant['id']} is enabled")
        return grant["id"]

    def upload_image(self, session: Session) -> None:
        log("Heat redeems the grant over mutual TLS and uploads an image")
        images, data = Adapter(session, service_type="image"), bytes(range(256)) * 4096
        fields = {"name": "from-heat", "disk_format": "raw", "container_format": "bare"}
        image = images.post("/v2/images", json=fields).json()
        images.put(image["file"], data=data, headers={"Content-Type": "application/octet-stream"})
        expect(image["owner"] == self.alice.project_id, "the image belongs to Alice's project")
        download = requests.get(self.glance_url + image["file"], headers={"X-Auth-Token": self.alice.token})
        expect(download.content == data, "Alice downloads the same bytes with her Keystone token")

    def renew_on_behalf_of(self) -> None:
        log("Heat exchanges Alice's token for a long operation, and renews the result")
        root = self.alice.login(self.alice.scope)
        first = Session(OnBehalfOf(token=root, audience="image", **self.heat)).get_token()
        renewed = Session(OnBehalfOf(token=first, token_type="access_token", **self.heat)).get_token()
        expect(renewed != first and self.glance_status(renewed) == 200, "Glance accepts the renewed token")
        other = Session(OnBehalfOf(token=root, audience="compute", **self.heat)).get_token()
        expect(self.glance_status(other) == 401, "Glance rejects a token that is narrowed to compute")

    def remove_role(self, session: Session) -> None:
        log("The administrator removes Alice's role in Keystone")
        token = session.get_token()
        self.alice.unassign("member")
        session.invalidate()
        try:
            session.get_token()
        except GrantDisabled as error:
            log(f"  the next redemption fails with {error}")
        else:
            expect(False, "the next redemption fails with grant_disabled")
        expect(self.glance_status(token) == 401, "Glance rejects the token that Heat already has")


def scenario(folder: Path, stack: ExitStack) -> None:
    log("Install Glance and the openstack command (cached after the first run)")
    client = OpenStackClient.install(folder)
    log("Start Keystone")
    demo = Demo(folder, stack.enter_context(running_cloud(folder / "keystone")), client, log)
    demo.add_cloud("heat", auth_type="v4servicegrant", auth=demo.heat)
    stack.enter_context(demo.servers())
    session = Session(ServiceGrant(grant_id=demo.create_grant(), audience="image", **demo.heat))
    demo.upload_image(session)
    demo.renew_on_behalf_of()
    demo.remove_role(session)
    show_audit_trail(demo)
    demo.alice.assign("member")
    keep_running(
        demo,
        "Alice has her role back.",
        "grant=$(openstack --os-cloud alice service grant create Heat --role member -f value -c id)",
        'openstack --os-cloud heat --os-grant-id "$grant" image list',
        'moorage delegation audit --grant "$grant"',
    )


if __name__ == "__main__":
    run_demo(scenario)
