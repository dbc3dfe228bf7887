"""Run the commands of the Cinder pages against `moorage up` and a real Ceph cluster."""

import asyncio
import re

import pytest
from tests.docs.commands import CINDER, ROOT, blocks, commands
from tests.docs.newcomer import Newcomer
from tests.docs.reader import Reader, copy
from tests.e2e.one_machine.machine import machine
from tests.real.glance import OpenStackClient, environment
from tests.real.volumes import VolumeClient

from moorage.cinder.backend.report import REASONS, SERVICE_UP
from moorage.demo.servers.ceph import ceph

BACKUPS = "docs/guides/cinder-backups.md"
MAINTENANCE = "docs/guides/cinder-maintenance.md"
RESTORE = "docs/guides/cinder-restore.md"
TROUBLESHOOTING = "docs/guides/cinder-troubleshooting.md"


def run_further_commands(reader, openstack, export):
    """Run the `shell` blocks, with the manual steps that they need, and leave the volumes and backups as they were."""
    reader.run("export OS_CLIENT_CONFIG_FILE=~/moorage-clouds.yaml OS_CLOUD=moorage")
    reader.addresses["--os-cloud production"] = "--os-cloud moorage"

    reader.do(MAINTENANCE, "The backup user's key", "Check an encrypted volume for a lost end")
    reader.do(BACKUPS, "1. Prepare the target")
    for _ in reader.follow(BACKUPS, "shell", "3. Back up and restore"):
        openstack.wait("volume", "show", "restored")
        openstack.wait("volume", "backup", "show", "first-backup")
    openstack.wait("volume", "show", "first")
    restored = openstack.wait("volume", "show", "restored")["id"]

    reader.addresses |= {"VOLUME_ID": restored, "--size 20 ID": f"--size 2 {restored}"}
    reader.do(BACKUPS, "4. Check your backups", "A restore is refused", "Incremental backups")
    openstack.wait("volume", "backup", "show", "second-backup")
    reader.do(BACKUPS, "If the pool is full", "Delete old backups", "Troubleshooting")

    reader.addresses |= {"--long POOL": "--long volumes", "EXPORT_DIRECTORY": str(export)}
    reader.do(RESTORE, "1. Run the audit")
    for block in blocks(RESTORE, "2. Compare the rest yourself", "shell")[:2]:  # the third needs Nova
        reader.run(block)
    reader.do(RESTORE, "3. Repair each difference")
    assert openstack.wait("volume", "show", restored)["size"] == 2

    reader.try_out(MAINTENANCE, "Repair a volume")
    reader.do(TROUBLESHOOTING, "The Cinder is failing", "The volume service is down", "Audit any Cinder", "Warnings")
    openstack("volume", "delete", restored)

    openstack("volume", "type", "create", "--property", "volume_backend_name=rdb-a", "typo")
    openstack("volume", "create", "--type", "typo", "--size", "1", "mistake")
    openstack.wait("volume", "show", "mistake", status="error")
    assert "backend-name" in reader.run(blocks(TROUBLESHOOTING, "A volume goes to `error`", "shell")[0], status=1)
    openstack("volume", "delete", "mistake")

    reader.addresses["cinder-db -n"] = "cinder-service-user -n"  # Moorage sets this password on the server
    reader.do(MAINTENANCE, "Change a password")
    reader.do("docs/guides/cinder-neighbours.md", "Nova", "Barbican")
    reader.do("docs/guides/cinder-upgrade.md", "2. Change the image")


@pytest.mark.e2e
@pytest.mark.timeout(2400)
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
        for page in CINDER:
            if page == MAINTENANCE:  # which ends by detaching the Ceph backend
                newcomer = Newcomer(checkout, exports=[f"export KUBECONFIG={up.kubeconfig} CEPH_CONF={cluster.conf}"])
                run_further_commands(newcomer, openstack, export)

            for command in commands(page):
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
