"""Do the work of a Cinder's administrator."""

import json
import os
import subprocess
import sys
from pathlib import Path

from tests.real.process import poll
from tests.real.volumes import CLOUD


def shell(volumes, script, check=True, **variables):
    """Run commands as the administrator of this deployment."""
    deployment = volumes.deployment
    client = deployment.openstack.client
    env = {
        "PATH": f"{Path(sys.executable).parent}:{client.program.parent}:{os.defpath}",
        "HOME": str(client.folder),
        "KUBECONFIG": str(deployment.kubeconfig),
        "CEPH_CONF": str(deployment.ceph.conf),
        "OS_CLOUD": CLOUD,
        **client.variables,
        **variables,
    }

    done = subprocess.run(["bash", "-ec", script], env=env, capture_output=True, text=True, check=False, timeout=180)
    assert not (check and done.returncode), done.stdout + done.stderr
    return done


def start_slow_move(volumes, name, backend, bytes_per_second):
    """Start a move from `fast`, and return the volume's ID."""
    deployment = volumes.deployment
    id = deployment.openstack.json("volume", "show", name)["id"]

    throttle(volumes, id, bytes_per_second)
    deployment.openstack("volume", "set", "--type", backend, "--migration-policy", "on-demand", id)
    return id


def throttle(volumes, id, bytes_per_second):
    limit = ("rbd_qos_read_bps_limit", str(bytes_per_second))
    volumes.deployment.ceph.run("rbd", "config", "image", "set", f"fast/volume-{id}", *limit)


def findings_about(volumes, subject, *options):
    done = shell(volumes, f"moorage cinder audit --os-cloud {CLOUD} -o json {' '.join(options)}", check=False)
    assert done.stdout, done.stderr
    return [item for item in json.loads(done.stdout)["findings"] if subject in item["object"]]


def printed_repair(volumes, finding_id, subject):
    """Wait until the audit prints commands, since Ceph remembers a dead client for 30 seconds."""
    repairs = []

    def is_printed():
        found = findings_about(volumes, subject, "--compare-storage")
        print(found)
        repairs.extend(item["repair"] for item in found if item["id"] == finding_id and "repair" in item)
        return repairs

    poll(is_printed, what=f"the audit prints a repair for {finding_id}", limit=90)
    [repair] = repairs
    return repair
