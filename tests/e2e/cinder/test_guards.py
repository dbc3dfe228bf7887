"""Each release's real code with Moorage's patches, and with one turned off. A control shows when its patch can go."""

import json
import shutil
from pathlib import Path

import pytest
from tests.e2e.cinder.ceph_releases import CURRENT, DEFAULT, NEWER_CLIENT
from tests.e2e.cinder.image_python import python
from tests.real.environments import UV, run

from moorage.cinder.scripts.patches.catalog import PATCHES

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1200)]
HERE = Path(__file__).parent
SEARCH_PATH = 'import sys; sys.path[:0] = ["/mnt/release", "/mnt"]\n'
OLDER = {"28.0.0": "1cd127a4618327e1d23b21b98d623f9c4670326b929d7d84b07e906d19ffbe24"}
"""The hash of each older release's wheel. It runs on the libraries of the image."""
VARIANTS = [(release, DEFAULT) for release in OLDER] + [("29.0.0", pair) for pair in (DEFAULT, CURRENT, NEWER_CLIENT)]
SHRINKING = ("extend to 2", "clone", "full copy", "from a snapshot")
HARMLESS = {"extend to 3": [3, True], "extend to 4": [4, True], "revert": [3, True]}
CONTROLS = {
    "whole-backups": ["restore_keeps_the_end_of_an_encrypted_volume"],
    "separate-backups": [
        "each_snapshot_has_its_own_backup",
        "existing_backup_survives_failed_ones",
        "deleting_a_lost_backup_keeps_its_successor",
        "interrupted_deletion_of_a_backup_finishes",
    ],
    "backup-chains": [
        "deleted_incremental_backup_leaves_no_data",
        "simultaneous_backups_keep_their_own_data",
        "unusable_parent_is_explained",
        "lost_parent_is_explained",
        "damaged_chain_is_not_continued",
        "administrator_cannot_delete_a_parent",
    ],
    "backup-containers": ["backup_stays_in_the_export", "backup_in_another_pool_restores"],
    "checked-restores": [
        "lost_backup_does_not_restore_other_data",
        "damaged_chain_overwrites_nothing",
        "restore_into_another_type_overwrites_nothing",
        "restore_does_not_drop_the_encryption",
        "qcow2_backup_needs_a_qcow2_volume_of_its_size",
        "encrypted_backup_needs_its_metadata",
        "chain_of_two_encrypted_types_restores",
        "owner_sees_why_a_restore_was_refused",
        "next_restore_withdraws_the_refusal",
    ],
    "finish-backups": [
        "interrupted_restores_fail_their_new_volumes",
        "owner_can_repeat_an_interrupted_deletion",
        "simultaneous_backups_free_their_volume",
        "simultaneous_restores_do_not_mix",
    ],
    "stalled-pools": [
        "full_pool_refuses_backups_and_allows_deletions",
        "volume_and_snapshot_are_deleted_from_a_full_pool",
        "waiting_for_a_pool_stops_no_other_request",
    ],
    "nfs-formats": [
        "hypervisor_gets_the_format_of_an_encrypted_file",
        "extension_grows_the_disk_in_an_encrypted_file",
        "larger_clone_of_a_file_has_its_size",
        "clone_of_an_encrypted_file_keeps_its_format",
    ],
    "create-once": ["repeated_request_keeps_the_volume"],
    "finish-deletions": [
        "interrupted_deletion_of_a_volume_finishes",
        "busy_copy_for_a_backup_is_deleted_once_closed",
        "copy_for_a_backup_that_stays_busy_shows_an_error",
        "deletion_fails_during_an_nfs_outage",
    ],
    "free-clone-sources": ["interrupted_deletion_of_a_clone_frees_its_source"],
    "free-backup-snapshots": ["volume_keeps_only_snapshots_of_existing_backups"],
    "spool-checksums": ["checksums_need_no_memory"],
}
"""The rules of backup_faults.py that need each patch."""


@pytest.fixture(scope="module", params=VARIANTS, ids="{0[0]}-{0[1]}".format)
def variant(request):
    return request.param


@pytest.fixture(scope="module")
def pair(variant):
    return variant[1]


@pytest.fixture(scope="module")
def ceph_conf(pair, tmp_path_factory):
    with pair.server(tmp_path_factory.mktemp("ceph")) as cluster:
        cluster.create_pool("volumes")
        cluster.create_pool("backups")
        cluster.create_pool("full")
        cluster.run("ceph", "config", "set", "osd", "osd_client_watch_timeout", "10")  # of a killed client
        key = cluster.create_user("cinder", "volumes", "backups", "full")
        owner = cluster.run("ceph", "auth", "get-or-create-key", "client.owner", "mon", "allow *", "osd", "allow *")
        aged = "rbd_atime_update_interval = 1"  # a new image behaves like one that is over a minute old
        yield f"[global]\nmon_host = {cluster.monitor}\nkey = {key}\n{aged}\n[client.owner]\nkey = {owner.strip()}\n"


@pytest.fixture(scope="module")
def release(variant):
    return variant[0]


@pytest.fixture(scope="module")
def outcomes(release, pair, ceph_conf, tmp_path_factory):
    root = pair.image_root()
    folder = tmp_path_factory.mktemp("cinder")
    (folder / "ceph").mkdir()
    (folder / "ceph" / "ceph.conf").write_text(ceph_conf)
    for name in ("in_image.py", "interrupt_removal.py", "set_quota.py"):
        shutil.copy(HERE / name, folder)

    if release in OLDER:
        lock = folder / "lock.txt"
        lock.write_text(f"cinder=={release} --hash=sha256:{OLDER[release]}\n")
        run(UV, "pip", "install", "--target", folder / "release", "--no-deps", "--require-hashes", "-r", lock)

    def of_script(script, *arguments, without=""):
        turn_off = f"import os; os.environ['OS_MOORAGE__DISABLED_PATCHES'] = {without!r}\n"
        result = python(root, folder, "-c", SEARCH_PATH + turn_off + (HERE / script).read_text(), *arguments)
        assert result.returncode == 0, result.stderr

        found = json.loads(result.stdout)
        assert found.pop("release") == release
        return found

    return of_script


def test_guarded_rbd_driver_never_shrinks(outcomes):
    assert outcomes("outdated_sizes.py") == HARMLESS | {name: [3, True] for name in SHRINKING}


def test_unguarded_rbd_driver_still_shrinks(outcomes):
    """The control. `grow_only` can go once this fails on every supported release."""
    assert outcomes("outdated_sizes.py", without="never-shrink") == HARMLESS | {name: [2, False] for name in SHRINKING}


def test_guarded_copies_are_whole(outcomes):
    assert [*outcomes("whole_copies.py").values()] == [True] * 3


def broken(outcomes):
    return [name for name, holds in outcomes.items() if not holds]


def test_unguarded_moves_still_lose_data(outcomes):
    lost = broken(outcomes("whole_copies.py", without="whole-moves"))
    assert lost == ["move_of_a_full_qcow2_file", "move_within_one_directory"]


def test_unguarded_restore_of_an_older_release_still_shifts_data(outcomes, release):
    lost = broken(outcomes("whole_copies.py", without="restore-zeros"))
    assert lost == (["restore_with_zeros"] if release in OLDER else [])


def test_patched_backups_keep_every_rule(outcomes, release):
    """An older release fails every clone of an encrypted file, because qemu-img refuses its temporary snapshot."""
    found = outcomes("backup_faults.py")

    assert found.keys() >= {rule for rules in CONTROLS.values() for rule in rules}
    assert broken(found) == (["clone_of_an_encrypted_file_keeps_its_format"] if release in OLDER else [])


@pytest.mark.parametrize("patch", CONTROLS)
def test_rules_break_without_their_patch(outcomes, patch):
    assert outcomes("backup_faults.py", *CONTROLS[patch], without=patch) == dict.fromkeys(CONTROLS[patch], False)


def test_conversions_wait_for_their_turn(outcomes):
    limited = outcomes("conversions.py")
    unlimited = outcomes("conversions.py", without="limit-conversions")
    print(limited, unlimited)

    assert (limited["finished"], limited["at once"]) == (20, 4)
    assert limited["peak"] < min(1024, unlimited["peak"])
    assert unlimited["at once"] > 4


def test_each_patch_that_guards_data_has_a_control():
    with_own_test = {"never-shrink", "whole-moves", "restore-zeros", "volume-types"}  # the last in test_backends.py
    assert {patch.name for patch in PATCHES if patch.guards_data} <= with_own_test | CONTROLS.keys()


def test_nfs_driver_refuses_an_outdated_size(outcomes):
    """Moves and backups connect the volume first."""
    assert outcomes("outdated_sizes.py", "nfs") == {
        "connect": ["refused", 3, True],
        "extend to 2": ["refused", 3, True],
        "extend to 3": ["done", 3, True],
        "extend to 4": ["done", 4, True],
        "connect after the repair": ["done", 4, True],
    }


@pytest.mark.parametrize(("without", "is_up"), [("", True), ("first-reports", False)])
def test_first_report_of_a_backup_service(outcomes, without, is_up):
    assert outcomes("backup_start.py", without=without) == {"slow driver": is_up, "broken driver": False}


def test_guarded_deletion_frees_sources(outcomes):
    assert outcomes("deleted_clones.py") == {
        "source first": [3, 2, 0],
        "clone first": [1, 0],
        "chain": [3, 3, 0],
        "together": [0],
        "clone of an earlier release": [0],
        "clone in the trash": [1],
        "clone in progress": ["next.clone_snap"],
    }


def test_repeated_deletion_frees_sources_after_any_interruption(outcomes):
    left = outcomes("interrupted_cleanups.py")

    assert left.pop("unrelated image")
    assert {"before remove_snap", "during remove_snap", "during remove"} <= {name.rpartition(" ")[0] for name in left}
    assert left == dict.fromkeys(left, 0)


def test_unguarded_deletion_still_leaves_sources(outcomes):
    """The control. clone_guards.py can go once this fails on every supported release."""
    left = outcomes("deleted_clones.py", without="free-clone-sources")
    assert (left["source first"], left["clone first"], left["chain"]) == ([3, 2, 1], [1, 1], [3, 3, 2])


def test_guarded_api_switches_services_for_administrators(outcomes):
    assert outcomes("switched_services.py") == {"disable": True, "enable": False, "as a member": False}


def test_unguarded_api_still_switches_nothing(outcomes):
    """The control. The patch can go once this fails on every supported release."""
    assert outcomes("switched_services.py", without="service-switches") == {
        "disable": False,
        "enable": True,
        "as a member": False,
    }
