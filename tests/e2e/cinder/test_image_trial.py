"""The trial of an image, in real images and on a schema that Cinder 29 created."""

import asyncio
import contextlib
import shutil
import sqlite3
import subprocess

import pytest
from tests.e2e.cinder import ceph_releases
from tests.e2e.cinder.image_python import python
from tests.e2e.cinder.other_images import CURRENT, NAME, PREVIOUS, WITHOUT_CEPH, variant

from moorage.app.machine.run import IMAGES
from moorage.cinder.scripts.commands.try_image import DRIVERS
from moorage.node.images.store import ImageStore, default_cache

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1200)]
CEPH_20 = ceph_releases.CURRENT
SERVICE = "INSERT INTO services (binary, deleted, report_count, rpc_current_version, object_current_version) VALUES"


@pytest.fixture(scope="module")
def images(tmp_path_factory):
    folder = tmp_path_factory.mktemp("recipes")
    current = asyncio.run(ImageStore(IMAGES, default_cache(), print).prepare(NAME)).root
    return {CURRENT: current, CEPH_20.tag: CEPH_20.image_root()} | {
        tag: variant(folder, tag) for tag in (PREVIOUS, WITHOUT_CEPH)
    }


@pytest.fixture(scope="module")
def schema(images, tmp_path_factory):
    folder = tmp_path_factory.mktemp("schema")
    (folder / "cinder.conf").write_text("[database]\nconnection = sqlite:////mnt/cinder.db\n")

    sandbox = ["bwrap", "--ro-bind", images[CURRENT], "/", "--proc", "/proc", "--dev", "/dev", "--tmpfs", "/tmp"]
    sync = ["/usr/local/bin/cinder-manage", "--config-file", "/mnt/cinder.conf", "db", "sync"]
    subprocess.run([*sandbox, "--bind", folder, "/mnt", *sync], check=True)
    return folder / "cinder.db"


@pytest.fixture
def objection(images, schema, tmp_path, monkeypatch):
    monkeypatch.setenv("OS_DATABASE__CONNECTION", "sqlite:////mnt/cinder.db")
    monkeypatch.setenv("PATH", "/usr/sbin:/usr/bin")

    def run(tag, *drivers, sql="", option="", renamed=None):
        (tmp_path / "cinder.conf").write_text(f"[DEFAULT]\n{option}\n")
        with contextlib.closing(sqlite3.connect(shutil.copy(schema, tmp_path))) as database:
            database.executescript(sql)

        overrides = {}
        if renamed:
            module, name = renamed
            path = f"usr/local/lib/python3/dist-packages/cinder/{module}"
            (tmp_path / "changed.py").write_text((images[tag] / path).read_text().replace(name, f"{name}2"))
            overrides[f"/{path}"] = tmp_path / "changed.py"

        result = python(images[tag], tmp_path, "try_image.py", "/mnt/cinder.conf", *drivers, overrides=overrides)
        return result.stderr.splitlines()[-1] if result.returncode else None

    return run


@pytest.mark.parametrize("tag", [PREVIOUS, CURRENT])
def test_complete_image_passes(objection, tag):
    assert objection(tag, *DRIVERS, sql=f"{SERVICE} ('cinder-volume', 0, 1, '3.9', '1.38')") is None


def test_aes256k_keys_need_a_new_client(objection):
    assert objection(CEPH_20.tag, *DRIVERS, "aes256k") is None
    assert CEPH_20.tag in objection(CURRENT, "aes256k")


def test_only_drivers_in_use_count(objection):
    assert objection(WITHOUT_CEPH, "NFS volume", "NFS backup") is None
    assert objection(WITHOUT_CEPH, "RBD backup") == "the RBD backup driver cannot be loaded: No module named 'rados'"


@pytest.mark.parametrize("option", ["scheduler_default_filters", "scheduler_default_weighers"])
def test_missing_scheduler_plugin_is_named(objection, option):
    assert objection(CURRENT, option=f"{option} = Absent") == f"the image lacks Absent of {option}"


@pytest.mark.parametrize(
    ("sql", "cause"),
    [
        ("UPDATE alembic_version SET version_num = 'later'", "the schema has revision later"),
        (f"{SERVICE} ('cinder-volume', 0, 1, '3.100', '1.38')", "cinder-volume uses RPC version 3.100"),
        (f"{SERVICE} ('cinder-backup', 0, 1, '2.0', '1.100')", "cinder-backup uses object version 1.100"),
    ],
)
def test_database_of_a_later_release_is_refused(objection, sql, cause):
    assert objection(PREVIOUS, sql=sql).startswith(cause)


@pytest.mark.parametrize(
    ("module", "name", "patch"),
    [
        ("backup/drivers/ceph.py", "_check_restore_vol_size", "whole-backups"),
        ("backup/drivers/ceph.py", "restore_length", "whole-backups"),
        ("volume/drivers/rbd.py", "vol.resize", "never-shrink"),
        ("db/api.py", "def worker_update", "database-failover"),
        ("api/v3/services.py", "ServiceController", "service-switches"),
    ],
)
def test_image_without_a_patchs_target_is_refused_until_that_is_turned_off(objection, module, name, patch):
    assert objection(CURRENT, renamed=(module, name)).startswith(f"patch {patch} ")
    assert objection(CURRENT, renamed=(module, name), option=f"[moorage]\ndisabled_patches = {patch}") is None


def test_both_patches_need_a_restore_that_does_not_truncate(objection):
    def without(patches):
        option = f"[moorage]\ndisabled_patches = {patches}"
        return objection(CURRENT, renamed=("backup/manager.py", "with open"), option=option)

    assert without("checked-restores").startswith("patch whole-backups ")
    assert without("whole-backups").startswith("patch checked-restores ")
    assert without("whole-backups,checked-restores") is None
