"""The chart and examples of the previous release, which `tools/testbeds/cluster/prepare.py` unpacks."""

import os
from pathlib import Path

import yaml
from tests.cluster.cluster import SYSTEM


def install_release(cluster, release, **values):
    """Install or reconfigure a release's chart with its own image, and return the release's source tree."""
    tree = Path(os.environ["CLUSTER_HOME"], release)
    values["image"] = {"repository": f"{cluster.registry}/moorage", "tag": release}
    helm = ("helm", "upgrade", "--install", "moorage", tree / "deploy", "--namespace", SYSTEM, "--wait")
    cluster.run(*helm, "--values", "-", given=yaml.safe_dump(values))
    return tree
