"""The printed commands move an image to the trash only after Ceph has said that nothing needs it."""

import os
import subprocess

import pytest

from moorage.cinder.audit.images import Image, Store
from moorage.cinder.audit.repairs.commands import trash

pytestmark = pytest.mark.integration
IMAGE = Image(Store(("a",), is_ceph=True, fsid="cluster", pool="volumes"), "volume-v", 1)


@pytest.mark.parametrize(("children", "is_moved"), [("true", True), ("echo volumes/clone", False), ("false", False)])
def test_image_is_moved_only_if_ceph_lists_no_clones(children, is_moved):
    stand_ins = f"""
        ceph() {{ echo cluster; }}
        rbd() {{ case $1 in status) echo 'Watchers: none';; children) {children};; trash) echo moved;; esac; }}
    """
    script = stand_ins + " && ".join(trash(IMAGE))
    done = subprocess.run(["sh", "-c", script], env={"PATH": os.defpath}, capture_output=True, text=True, check=False)

    assert ("moved" in done.stdout) == is_moved
