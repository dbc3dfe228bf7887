"""Each release's real code with and without Moorage's guards. The controls show when a guard can be removed."""

import json
import shutil
from pathlib import Path

import pytest
from tests.e2e.cinder.ceph_releases import CURRENT, DEFAULT, NEWER_CLIENT
from tests.e2e.cinder.image_python import python
from tests.real.environments import UV, run

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1200)]
HERE = Path(__file__).parent
SEARCH_PATH = 'import sys; sys.path[:0] = ["/mnt/release", "/mnt", "/opt"]\n'
OLDER = {"28.0.0": "1cd127a4618327e1d23b21b98d623f9c4670326b929d7d84b07e906d19ffbe24"}
"""The hash of each older release's wheel. It runs on the libraries of the image."""
VARIANTS = [(release, DEFAULT) for release in OLDER] + [("29.0.0", pair) for pair in (DEFAULT, CURRENT, NEWER_CLIENT)]
SHRINKING = ("extend to 2", "clone", "full copy", "from a snapshot")
HARMLESS = {"extend to 3": [3, True], "extend to 4": [4, True], "revert": [3, True]}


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
        yield f"[global]\nmon_host = {cluster.monitor}\nkey = {cluster.create_user('cinder', 'volumes')}\n"


@pytest.fixture(scope="module")
def release(variant):
    return variant[0]


@pytest.fixture(scope="module")
def outcomes(release, pair, ceph_conf, tmp_path_factory):
    root = pair.image_root()
    folder = tmp_path_factory.mktemp("cinder")
    (folder / "ceph").mkdir()
    (folder / "ceph" / "ceph.conf").write_text(ceph_conf)
    shutil.copy(HERE / "in_image.py", folder)

    if release in OLDER:
        lock = folder / "lock.txt"
        lock.write_text(f"cinder=={release} --hash=sha256:{OLDER[release]}\n")
        run(UV, "pip", "install", "--target", folder / "release", "--no-deps", "--require-hashes", "-r", lock)

    def of_mode(mode, script="outdated_sizes.py"):
        result = python(root, folder, "-c", SEARCH_PATH + (HERE / script).read_text(), mode)
        assert result.returncode == 0, result.stderr

        found = json.loads(result.stdout)
        assert found.pop("release") == release
        return found

    return of_mode


def test_guarded_rbd_driver_never_shrinks(outcomes):
    assert outcomes("guarded") == HARMLESS | {name: [3, True] for name in SHRINKING}


def test_unguarded_rbd_driver_still_shrinks(outcomes):
    """The control. `grow_only` can go once this fails on every supported release."""
    assert outcomes("unguarded") == HARMLESS | {name: [2, False] for name in SHRINKING}


def test_guarded_copies_are_whole(outcomes):
    assert [*outcomes("guarded", "whole_copies.py").values()] == [True] * 3


def test_unguarded_copies_still_lose_data(outcomes, release):
    assert outcomes("unguarded", "whole_copies.py") == {
        "move_of_a_full_qcow2_file": False,
        "move_within_one_directory": False,
        "restore_with_zeros": release not in OLDER,
    }


def test_nfs_driver_refuses_an_outdated_size(outcomes):
    """Moves and backups connect the volume first."""
    assert outcomes("nfs") == {
        "connect": ["refused", 3, True],
        "extend to 2": ["refused", 3, True],
        "extend to 3": ["done", 3, True],
        "extend to 4": ["done", 4, True],
        "connect after the repair": ["done", 4, True],
    }


@pytest.mark.parametrize(("mode", "is_up"), [("guarded", True), ("unguarded", False)])
def test_first_report_of_a_backup_service(outcomes, mode, is_up):
    assert outcomes(mode, "backup_start.py") == {"slow driver": is_up, "broken driver": False}


def test_guarded_deletion_frees_sources(outcomes):
    assert outcomes("guarded", "deleted_clones.py") == {
        "source first": [3, 2, 0],
        "clone first": [1, 0],
        "chain": [3, 3, 0],
        "together": [0],
        "clone of an earlier release": [0],
        "clone in the trash": [1],
        "clone in progress": ["next.clone_snap"],
    }


def test_unguarded_deletion_still_leaves_sources(outcomes):
    """The control. clone_guards.py can go once this fails on every supported release."""
    left = outcomes("unguarded", "deleted_clones.py")
    assert (left["source first"], left["clone first"], left["chain"]) == ([3, 2, 1], [1, 1], [3, 3, 2])


def test_guarded_api_switches_services_for_administrators(outcomes):
    assert outcomes("guarded", "switched_services.py") == {"disable": True, "enable": False, "as a member": False}


def test_unguarded_api_still_switches_nothing(outcomes):
    """The control. service_guards.py can go once this fails on every supported release."""
    assert outcomes("unguarded", "switched_services.py") == {"disable": False, "enable": True, "as a member": False}
