"""The findings and repairs that rest on the storage. tests/e2e/cinder/test_repairs.py runs the repairs."""

import re
import shlex
from datetime import UTC, datetime

import pytest
from tests.cinder.audit.fake_cinder import TYPE, FakeCinder, volume_id
from tests.cinder.audit.running import json_result, run
from tests.fakes.keystone.permissive import serving

pytestmark = [pytest.mark.integration, pytest.mark.slow]
GIB = 2**30
HOST = "os-vol-host-attr:host"
FIRST, SECOND, THIRD = map(volume_id, range(3))
RESTARTED = {"moorage_started_at": datetime.now(UTC).isoformat()}


def record(status="available", on="a", migration=None, name_id=None, **more):
    place = {HOST: on and f"cinder@{on}#{on}", "os-vol-mig-status-attr:name_id": name_id}
    return {"status": status, "migration_status": migration, "attachments": [], **place, **more}


def image(id=FIRST, suffix="", gib=10, is_idle=True, **facts):
    """With `facts`, the entry is that of a service that Moorage runs."""
    extra = {
        key: str(value)
        for key, value in ({"bytes": gib * GIB, "watchers": 0, "clones": 0, "snapshots": 0} | facts).items()
    }
    reference = {"source-name": f"volume-{id}{suffix}"}
    return {"reference": reference, "size": gib, "safe_to_manage": is_idle, "extra_info": extra if facts else None}


def ceph(pool, fsid="one"):
    return {"storage_protocol": "ceph", "location_info": f"ceph:ceph.conf:{fsid}:cinder:{pool}"}


@pytest.fixture
def fake():
    with serving(fake=FakeCinder(page_size=2)) as running:
        running.capabilities = {"a": ceph("fast") | RESTARTED, "b": ceph("slow") | RESTARTED}
        running.services.append(running.services[1] | {"host": "cinder@b"})
        yield running


@pytest.fixture
def cinder(fake, tmp_path):
    return lambda *words: json_result(tmp_path, fake.environment, *words)[1]


def arrange(fake, records, on_a=(), on_b=()):
    fake.count = len(records)
    fake.changed = dict(enumerate(records))
    fake.images = {"a": on_a, "b": on_b}


def outcome(findings):
    return " ".join(f"{item['id']}:{item['repair']['id']}" if "repair" in item else item["id"] for item in findings)


def audit(cinder):
    return outcome(cinder("audit", "--compare-storage")["findings"])


def unseen(report):
    return [gap["object"] for gap in report["notSeen"]]


MOVED = record(on="b", migration="success")
LEFTOVER = record(migration="deleting", name_id=FIRST)
MOVING = record("retyping", migration="migrating")
TARGET = record(on="b", migration=f"target:{FIRST}")
KEY = {"encrypted": True, "encryption_key_id": "key"}
ATTACHED = {"attachments": [{"server_id": "server"}]}
CASES = {
    "healthy": ([record()], [image()], [], ""),
    "own name template": ([record()], [image() | {"reference": {"source-name": FIRST}, "cinder_id": FIRST}], [], ""),
    "larger": ([record()], [image(gib=11)], [], "image-larger:record-size"),
    "header": ([record(**KEY)], [image(gib=11, bytes=10 * GIB + 2_068_480)], [], ""),
    "encrypted and larger": ([record(**KEY)], [image(gib=11, bytes=11 * GIB)], [], "image-larger:record-size"),
    "smaller": ([record()], [image(gib=9)], [], "image-smaller:grow-image"),
    "a block smaller": ([record()], [image(bytes=10 * GIB - 512)], [], "image-smaller:grow-image"),
    "missing": ([record()], [], [], "image-missing"),
    "renamed": ([record()], [image(suffix="-old")], [], "image-missing image-unknown"),
    "only a backup": ([record()], [image(suffix=".backup.base")], [], "image-missing image-unknown"),
    "smaller copy": ([record()], [image(), image(suffix="_before", gib=1)], [], "image-unknown"),
    "second copy": ([record()], [image()], [image()], "image-of-other-backend"),
    "unknown": ([record()], [image(), image(SECOND)], [], "image-unknown:adopt-image"),
    "unknown and open": ([record()], [image(), image(SECOND, is_idle=False)], [], "image-unknown"),
    "control character": ([record()], [image(), image("a\nb")], [], "image-unknown"),
    "deleted": ([record()], [image(), image(SECOND, ".deleted")], [], "image-of-deleted-volume:trash-image"),
    "deleted source": ([record(source_volid=SECOND)], [image(), image(SECOND, ".deleted")], [], ""),
    "deleted with clones": ([record()], [image(), image(SECOND, ".deleted", clones=1)], [], ""),
    "deleted source of a deleted source": (
        [record(source_volid=SECOND)],
        [image(), image(SECOND, ".deleted"), image(THIRD, ".deleted")],
        [],
        "",
    ),
    "deleted after the backup": (
        [record(name_id=THIRD)],
        [image(THIRD, ".deleted")],
        [],
        "image-missing:undelete-image",
    ),
    "moved after the backup": (
        [record()],
        [image(suffix=".deleted")],
        [image()],
        "image-missing image-of-other-backend",
    ),
    "leftover": ([MOVED, LEFTOVER], [image()], [image()], "volume-move-leftover:delete-leftover"),
    "leftover with the only image": ([MOVED, LEFTOVER], [image()], [], "image-missing volume-move-leftover"),
    "leftover of a second move with the only image": (
        [MOVED, record(migration="deleting", name_id=THIRD, description=f"migration src for {FIRST}")],
        [image(THIRD)],
        [],
        "image-missing volume-move-leftover",
    ),
    "leftover with the live image": ([record(), LEFTOVER], [image()], [], "volume-move-leftover"),
    "leftover with the live key": ([MOVED | KEY, LEFTOVER | KEY], [image()], [image()], "volume-move-leftover"),
    "open leftover": ([MOVED, LEFTOVER], [image(is_idle=False)], [image()], "volume-move-leftover"),
    "attached leftover": ([MOVED, LEFTOVER | ATTACHED], [image()], [image()], "volume-move-leftover"),
    "leftover with snapshots": ([MOVED, LEFTOVER], [image(snapshots=1)], [image()], "volume-move-leftover"),
    "dead move": ([MOVING | KEY, TARGET | KEY], [image()], [image(SECOND)], "volume-move-stuck:cancel-move"),
    "move with an open copy": ([MOVING], [image()], [image(watchers=1)], "volume-move-stuck"),
    "move without a source": ([MOVING], [], [image()], "volume-move-stuck"),
    "move that finished after the backup": ([MOVING, TARGET], [image()], [image()], "volume-move-stuck"),
    "move by Nova": ([MOVING | ATTACHED, TARGET], [image()], [image(SECOND)], "volume-move-stuck"),
    "completing move": ([record(migration="completing"), TARGET], [image()], [image(SECOND)], "volume-move-stuck"),
    "never placed": ([record("creating", on=None)], [], [], "volume-stuck:delete-empty-volume"),
    "available nowhere": ([record(on=None)], [], [], "volume-without-backend:delete-empty-volume"),
    "lost its host": ([record(on=None)], [image()], [], "volume-without-backend image-of-other-backend"),
    "partly downloaded": ([record("downloading")], [image()], [], "volume-stuck"),
    "partly restored": ([record("error_restoring")], [image()], [], "volume-error"),
    "backup that may run": ([record("backing-up")], [image()], [], "volume-stuck"),
    "not extended": ([record("error_extending")], [image()], [], "volume-error:reset-status"),
    "not extended and missing": ([record("error_extending")], [], [], "image-missing volume-error"),
}


@pytest.mark.parametrize(("records", "on_a", "on_b", "expected"), CASES.values(), ids=CASES)
def test_findings_and_repairs(fake, cinder, records, on_a, on_b, expected):
    arrange(fake, records, on_a, on_b)

    findings = cinder("audit", "--compare-storage")["findings"]

    assert outcome(findings) == expected
    assert [item for item in findings if "`openstack" in item["fix"] and "repair" not in item] == []


def test_leftover_is_traced_to_its_volume(fake, cinder, tmp_path):
    arrange(fake, [MOVED, LEFTOVER], [image()], [image()])

    [cause] = cinder("explain-volume", FIRST, "--compare-storage")["causes"]

    command = cause["repair"]["command"]
    assert f"fast/volume-{FIRST}" in shlex.split(command)
    assert "slow/" not in command
    assert command in " ".join(run(tmp_path, fake.environment, "audit", "--compare-storage").stdout.split())
    assert outcome(cinder("audit")["findings"]) == "volume-move-leftover"


def test_old_move_is_cancelled_only_once_it_is_known_to_have_stopped(fake, cinder):
    arrange(fake, [MOVING], [image()], [image()])
    fake.capabilities["a"] = ceph("fast")

    [finding] = cinder("audit", "--compare-storage")["findings"]
    assert outcome([finding]) == "volume-move-stuck"

    printed = finding["fix"].split("`")[1]
    explanation = cinder(*printed.removeprefix("moorage cinder ").split())
    assert outcome(explanation["causes"]) == "volume-move-stuck:cancel-move"


def test_backends_on_one_pool_share_its_images(fake, cinder):
    arrange(fake, [MOVED, LEFTOVER], [image()], [image()])
    fake.capabilities["b"] = ceph("fast")

    assert audit(cinder) == "volume-move-leftover"


def test_pools_of_one_name_in_two_clusters_are_distinct(fake, cinder):
    arrange(fake, [record(), record(on="b")], [image()], [image(SECOND)])
    fake.capabilities["b"] = ceph("fast", fsid="two")

    assert audit(cinder) == ""


@pytest.mark.parametrize(
    ("before", "after", "images"),
    [
        ([], [record()], [image(SECOND)]),
        ([], [record()], []),
        ([record()], [], [image(SECOND)]),
        ([record()], [record(size=20)], [image(SECOND)]),
    ],
    ids=["created and listed", "created", "deleted", "extended"],
)
def test_volume_that_changes_during_the_listing_is_not_judged(fake, cinder, before, after, images):
    def change_at_listing(request):
        if "manageable_volumes" in request:
            arrange(fake, [record(), *after], [image(), *images])

    arrange(fake, [record(), *before])
    fake.intercept = change_at_listing

    assert audit(cinder) == ""


def test_rounded_size_of_an_encrypted_volume_is_named_as_unchecked(fake, cinder):
    arrange(fake, [record(**KEY)], [image(gib=11)])

    report = cinder("audit", "--compare-storage")

    assert report["findings"] == []
    assert "sizes of encrypted volumes" in unseen(report)


@pytest.mark.parametrize(
    ("fields", "extra_bytes", "expected"),
    [(KEY, 2**21, ""), ({}, 2**21, "volume-not-encrypted"), ({}, GIB, "image-larger:record-size volume-not-encrypted")],
)
def test_volume_of_an_encrypted_type_needs_a_key(fake, cinder, fields, extra_bytes, expected):
    fake.encryption = {"provider": "luks"}
    arrange(fake, [record(**fields)], [image(gib=11, bytes=10 * GIB + extra_bytes)])

    assert audit(cinder) == expected


@pytest.mark.parametrize(
    ("protocol", "format", "expected"),
    [
        ("ceph", "luks", ""),
        ("ceph", "qcow2", "image-wrong-format"),
        ("nfs", "qcow2", ""),
        ("nfs", "luks", "image-wrong-format"),
    ],
)
def test_encrypted_volume_needs_the_format_of_its_backend(fake, cinder, protocol, format, expected):
    fake.capabilities["a"]["storage_protocol"] = protocol
    arrange(fake, [record(**KEY)], [image(format=format)])

    assert audit(cinder) == expected


@pytest.mark.parametrize(
    ("facts", "expected"), [({"bytes": str(9 * GIB)}, "image-smaller"), ({"bytes": str(10 * GIB)}, ""), ({}, "")]
)
def test_file_is_too_small_only_if_the_size_of_its_disk_is_known(fake, cinder, facts, expected):
    fake.capabilities["a"]["storage_protocol"] = "nfs"
    arrange(fake, [record()], [image(gib=1) | {"extra_info": facts}])

    assert audit(cinder) == expected


def test_listed_export_is_not_called_unread(fake, cinder):
    fake.capabilities["a"]["storage_protocol"] = "nfs"
    arrange(fake, [record()], [image()])

    report = cinder("audit", "--compare-storage")

    assert report["complete"]
    assert "could not read" not in str(report["checks"])


def test_explanation_says_whether_it_saw_the_storage(fake, cinder):
    arrange(fake, [record()])

    explanation = cinder("explain-volume", FIRST)

    assert (explanation["result"], unseen(explanation)) == ("ok", ["storage"])
    assert outcome(cinder("explain-volume", FIRST, "--compare-storage")["causes"]) == "image-missing"


def test_stranded_cluster_is_renamed_to_the_one_with_its_images(fake, cinder):
    arrange(fake, [record(cluster_name="ceph@a#a")], [image()])
    fake.capabilities = {"a": ceph("fast"), "b": ceph("slow")}
    fake.services[1] |= {"host": "node@a", "cluster": "cinder@a"}

    finding = cinder("audit", "--compare-storage")["findings"][0]

    assert finding["object"] == "cluster ceph@a"
    assert finding["repair"]["command"] == "cinder-manage cluster rename ceph@a cinder@a"


@pytest.mark.parametrize(("shown", "required"), [("NFS", "nfs"), ("FC", "fibre_channel"), ("iSCSI", "<or> iscsi")])
def test_every_spelling_of_a_protocol_matches(fake, cinder, monkeypatch, shown, required):
    fake.capabilities["a"] = {"storage_protocol": shown}
    monkeypatch.setitem(TYPE["extra_specs"], "storage_protocol", required)

    assert cinder("audit")["findings"] == []


def test_answer_names_the_filter_that_it_did_not_evaluate(fake, cinder):
    fake.capabilities["a"] = {"filter_function": "volume.size < 10"}

    assert "filter_function of cinder@a#a" in unseen(cinder("explain-volume", "--size", "20"))


def test_array_without_a_size_is_not_called_full(fake, cinder):
    fake.capabilities["b"] = {"storage_protocol": "iSCSI", "total_capacity_gb": 0, "free_capacity_gb": 0}

    assert outcome(cinder("audit")["findings"]) == "storage-unreachable"


@pytest.mark.parametrize(
    ("name", "owner"),
    [
        (f"{SECOND}_disk", "Nova"),
        (f"{SECOND}_disk.config", "Nova"),
        (SECOND, "Glance"),
        (f"volume-{FIRST}.backup.{SECOND}", "a backup"),
        (f"csi-vol-{SECOND}", "Ceph CSI"),
        (f"copy-of-volume-{SECOND}", "another user"),
    ],
)
def test_foreign_image_gets_its_likely_owner_and_no_command(fake, cinder, name, owner):
    arrange(fake, [record()], [image(), image() | {"reference": {"source-name": name}}])

    [finding] = cinder("audit", "--compare-storage")["findings"]

    assert outcome([finding]) == "image-unknown"
    assert owner in finding["fix"]


@pytest.mark.parametrize(
    ("records", "suffix", "expected"),
    [
        ([], "", "image-of-deleted-volume:finish-removal"),
        ([], "_disk", "image-of-deleted-volume"),
        ([record()], "", "image-missing image-of-deleted-volume"),
        ([record("deleting")], "", "volume-stuck:finish-deletion"),
    ],
)
def test_removal_is_finished_only_for_a_deleted_volume(fake, cinder, records, suffix, expected):
    half_removed = image(SECOND, suffix) | {"extra_info": {"trash_id": "10ab"}}
    arrange(fake, [record(), *records], [image(), half_removed])

    assert audit(cinder) == expected


def backup(id, status="available", volume=FIRST, day=1, **facts):
    facts |= {"name": "", "status": status, "volume": volume, "created": f"2020-01-{day:02} 00:00 UTC"}
    return {"reference": {"source-name": f"backup/{id}"}, "cinder_id": id, "extra_info": facts}


def add_backups(fake, *entries):
    fake.services.append(fake.services[0] | {"binary": "cinder-backup"})
    fake.backups = list(entries)


@pytest.mark.parametrize(
    ("entry", "expected", "result"),
    [
        (backup("c", missing=""), "", "not-affected"),
        (backup("c", "creating"), "", "not-affected"),
        (backup("c", missing="its image is gone"), "backup-data-missing", "affected"),
        (backup("c", missing="", missing_metadata="backups/backup.c.meta"), "backup-metadata-missing", "affected"),
        (backup("c", "error"), "backup-error", "affected"),
        (backup(None, path="backups/image"), "backup-data-unknown", "affected"),
        (backup("c", unchecked="another target"), "", "not-checked"),
    ],
)
def test_backups_are_compared_with_their_target(fake, cinder, entry, expected, result):
    arrange(fake, [record()], [image()])
    add_backups(fake, backup("a", missing=""), backup("b", missing=""), entry)

    report = cinder("audit", "--compare-storage")

    results = {check["id"]: check["result"] for check in report["checks"]}
    assert (outcome(report["findings"]), results["backups"], results["storage"]) == (expected, result, "not-affected")


def test_backups_of_an_unpatched_cinder_are_not_seen_and_fail_nothing(fake, tmp_path):
    arrange(fake, [record()], [image()])
    add_backups(fake, backup("a"))
    fake.lists_backups = False

    status, report = json_result(tmp_path, fake.environment, "audit", "--compare-storage")

    assert (status, report["complete"], unseen(report)) == (0, True, ["backups", "cinder.conf"])


@pytest.mark.parametrize(("status", "images"), [("error_restoring", [image()]), ("available", [])])
def test_only_a_backup_with_data_is_advised(fake, cinder, status, images):
    arrange(fake, [record(status)], images)
    add_backups(
        fake,
        backup("id-whole", missing=""),
        backup("id-lost", missing="its image is gone"),
        backup("id-unchecked", unchecked="another target"),
        backup("id-foreign", volume=SECOND, missing=""),
    )

    [fix] = [item["fix"] for item in cinder("audit", "--compare-storage")["findings"] if FIRST in item["object"]]

    assert [item["cinder_id"] for item in fake.backups if item["cinder_id"] in fix] == ["id-whole"]


def test_newest_backups_are_advised_first(fake, cinder):
    arrange(fake, [record("error_restoring")], [image()])
    days = {"id-a": 2, "id-b": 1, "id-c": 3, "id-d": 11}
    add_backups(fake, *(backup(id, day=day, missing="") for id, day in days.items()))

    [finding] = cinder("audit", "--compare-storage")["findings"]

    assert re.findall(r"id-\w", finding["fix"]) == ["id-d", "id-c", "id-a"]
