"""The Job that tests a changed export, on the kernel's NFS server and client."""

from datetime import UTC, datetime

import pytest
from tests.cinder.harness import example
from tests.e2e.nfs.pods import render
from tests.e2e.nfs.server import ADDRESS

from moorage.cinder.types.backend import Nfs
from moorage.cinder.types.service import KIND
from moorage.cinder.workload.baseline import baseline_of
from moorage.cinder.workload.storage_check import KEY_CHECK, Access, StorageChange, check_job

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(1800)]


def test_export_must_mount_and_be_writable(server, start_pod, tmp_path, monkeypatch):
    def objection(*paths):
        new, running = (Access(Nfs(server=ADDRESS, path=path), "") for path in paths)
        change = StorageChange(
            "spec.nfs",
            "cinder@nfs",
            new,
            running,
            has_new_key=False,
            revision="",
            now=datetime.now(UTC),
            status=cinder.status,
            key_version="",
        )
        job = check_job(cinder, baseline_of(rendered["Deployment", "cinder"]), None, "check", {}, change)
        return start_pod({**rendered, ("Deployment", "check"): job}, "check").output(KEY_CHECK)

    rendered = render(tmp_path, [])
    cinder = KIND.parse(example("cinder/40-cinder.yaml")[0])
    server.create("/running")
    server.create("/next")
    server.create("/foreign", owner=0)

    # Another export could strand volumes, and the virtual machine has no database in which to count them.
    assert "number of volumes is unknown" in objection("/next", "/running")

    monkeypatch.setattr(StorageChange, "location_fields", ())
    assert objection("/next", "/running") == ""
    assert "/mistyped cannot be mounted" in objection("/mistyped", "/running")
    assert "/foreign is not writable" in objection("/foreign", "/running")
    assert "/mistyped cannot be mounted" in objection("/mistyped", "/foreign")
