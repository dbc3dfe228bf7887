"""Audit a Cinder that Moorage did not deploy."""

import json

import pytest
from tests.delegation.whole_cloud.deployment import WholeCloud
from tests.real.delegation.cloud import running_cloud
from tests.real.process import poll

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(1800)]


def test_a_hand_run_cinder_is_audited(tmp_path):
    with running_cloud(tmp_path / "keystone") as keystone, WholeCloud(tmp_path, keystone).servers() as whole:
        member = keystone.user("member")

        def cinder(command, status):
            return json.loads(whole.run(f"moorage cinder {command} --os-cloud operator -o json", status=status))

        def create(status, **fields):
            id = whole.call(member, "POST", "cinder", "/volumes", {"volume": {"size": 1, **fields}})["volume"]["id"]
            poll(
                lambda: whole.call(member, "GET", "cinder", f"/volumes/{id}")["volume"]["status"] == status,
                what=f"the volume is {status}",
                limit=60,
            )

        create("available")
        report = cinder("audit", 0)
        assert (report["findings"], report["complete"]) == ([], True)

        wrong = {"name": "wrong", "extra_specs": {"volume_backend_name": "typo"}}
        whole.call(whole.admin, "POST", "cinder", "/types", {"volume_type": wrong})
        create("error", name="theirs", volume_type="wrong")

        assert [item["id"] for item in cinder("audit", 1)["findings"]] == ["type-backend-unknown", "volume-not-placed"]
        explanation = cinder("explain-volume theirs", 1)
        assert [cause["id"] for cause in explanation["causes"]] == ["backend-name"]
        assert explanation["messages"]
