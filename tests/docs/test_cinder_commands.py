"""Run the commands of the Cinder pages against `moorage up` and a real Ceph cluster."""

import asyncio
import re

import pytest
from tests.docs.commands import CINDER, ROOT, commands
from tests.docs.reader import Reader, copy
from tests.e2e.one_machine.machine import machine
from tests.real.glance import OpenStackClient, environment
from tests.real.volumes import VolumeClient

from moorage.cinder.backend.report import REASONS, SERVICE_UP
from moorage.demo.servers.ceph import ceph


@pytest.mark.e2e
@pytest.mark.timeout(1200)
@pytest.mark.acceptance
def test_page_commands_succeed(tmp_path):
    export, checkout = tmp_path / "export", copy(tmp_path)
    export.mkdir()
    export.chmod(0o1777)
    (checkout / "clouds.yaml").symlink_to("moorage-clouds.yaml")  # for the checks between the commands
    openstack = VolumeClient(OpenStackClient(environment() / "bin" / "openstack", checkout))
    with (
        ceph(tmp_path / "ceph") as cluster,
        machine(tmp_path, "--nfs-mount", f"nfs.example.com:/volumes={export}") as up,
    ):
        variables = {"CEPH_CONF": str(cluster.conf), **openstack.client.variables}
        reader = Reader(up, checkout, variables, {"ceph-mon.example.com": cluster.monitor}, ["examples/cinder"])
        reader.exported.append(f"export PATH=$PATH:{openstack.client.program.parent}")
        for command in (command for page in CINDER for command in commands(page)):
            if shown := re.match(r"openstack (volume (?:backup )?show \S+)", command):
                openstack.wait(*shown[1].split())
            else:
                asyncio.run(reader.run(command))

        hosts = {row["Host"] for row in openstack.json("volume", "service", "list") if row["Binary"] == "cinder-volume"}
        assert hosts == {"cinder@nfs-a"}
        assert len(cluster.images("backups")) == 1
        assert cluster.images("volumes") == [], "the volume has moved to the export"
        assert len(list(export.glob("volume-*"))) == 2


def test_guide_explains_every_service_fault():
    index = (ROOT / "docs/reference/reasons.md").read_text()
    page = index.split("\n## Cinder's volume and backup services\n")[1].split("\n## ")[0]
    assert set(REASONS[SERVICE_UP]) - {"ServiceUp"} <= set(re.findall(r"^\| `(\w+)`", page, re.MULTILINE))
