"""Admission of CinderBackupBackend."""

import pytest
from tests.cinder.harness import example

from moorage.cinder import SYSTEM
from moorage.runtime.manifests.offline import lint

EXPORT = {"server": "nfs.example.com", "path": "/backups"}


def target(name="vault", **spec):
    spec = {"cinderRef": {"name": "cinder"}, "type": "NFS", "nfs": EXPORT, **spec}
    return {
        **example("cinder-backends/backup-rbd.yaml")[0],
        "metadata": {"name": name, "namespace": "openstack"},
        "spec": spec,
    }


def findings(obj, *stored):
    return {(item.severity, item.path) for item in lint([("", 1, obj)], stored, SYSTEM.admissions).findings}


@pytest.mark.parametrize(
    ("spec", "severity", "path"),
    [
        ({"type": "RBD"}, "error", "spec"),
        ({"fileSize": 32768}, "error", "spec.fileSize"),
        ({"fileSize": 2**20 + 1}, "error", "spec.fileSize"),
        ({"compression": "gzip"}, "error", "spec.compression"),
        ({"nfs": {**EXPORT, "path": "/a\\040b"}}, "error", "spec.nfs.path"),
        ({"nfs": {**EXPORT, "mountOptions": "nfsvers=4.1,hard"}}, "warning", "spec.nfs.mountOptions"),
        ({"extraOptions": {"Backup_Share": "other:/x"}}, "error", "spec.extraOptions[Backup_Share]"),
        ({"extraOptions": {"auth_strategy": "noauth"}}, "error", "spec.extraOptions[auth_strategy]"),
        ({"extraOptions": {"backup_container": "a\n[b]"}}, "error", "spec.extraOptions[backup_container]"),
        ({"extraOptions": {"backup_mount_attempts": "often"}}, "error", "spec.extraOptions[backup_mount_attempts]"),
        ({"extraOptions": {"backup_contaner": "a"}}, "warning", "spec.extraOptions[backup_contaner]"),
    ],
)
def test_a_bad_field_is_named(spec, severity, path):
    assert findings(target(**spec)) == {(severity, path)}


def test_both_types_are_accepted():
    assert findings(target(fileSize=2**20, compression="none")) == set()
    assert findings(*example("cinder-backends/backup-rbd.yaml")) == set()


def test_a_cinder_has_one_target():
    assert findings(target(), target("first")) == {("error", "spec.cinderRef.name")}
    assert findings(target(), target("first", cinderRef={"name": "other"})) == set()


def test_a_target_beside_the_backup_block_gets_a_warning():
    [cinder] = example("cinder/40-cinder.yaml")
    cinder["spec"] |= example("cinder/backup.patch")[0]["spec"]
    assert findings(target(), cinder) == {("warning", "spec.cinderRef.name")}


def test_moving_the_target_warns_about_its_backups():
    assert findings(target(nfs={**EXPORT, "path": "/new"}), target()) == {("warning", "spec.nfs.path")}


@pytest.mark.parametrize("file", ["rbd.yaml", "backup-rbd.yaml"])
@pytest.mark.parametrize(
    ("monitor", "warned"),
    [
        ("rook-ceph-mon-a.rook-ceph.svc.cluster.local", True),
        ("rook-ceph-mon-ab:3300", True),
        ("rook-ceph-active-mons.rook-ceph.svc.cluster.local", False),
        ("rook-ceph-mon-all-sites.example.org", False),
    ],
)
def test_the_name_of_one_rook_monitor_gets_a_warning(file, monitor, warned):
    objects = example(f"cinder-backends/{file}")
    [backend] = (obj for obj in objects if obj["kind"] != "Secret")
    backend["spec"]["rbd"]["monitors"] = ["192.0.2.1", monitor]

    assert findings(*objects) == ({("warning", "spec.rbd.monitors[1]")} if warned else set())
