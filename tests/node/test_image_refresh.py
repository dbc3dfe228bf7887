"""Refreshing cached images, and their age."""

import json
import os
import subprocess
import time
from unittest.mock import AsyncMock

import pytest
from tests.cli.runner import run_moorage

from moorage.app.machine.cached_images import image_age, images_to_refresh, refresh
from moorage.app.machine.run import IMAGES
from moorage.core.errors import ExternalError
from moorage.node.images.build import Build, ImageBuildError
from moorage.node.images.store import ImageStore, Recipe, default_cache, find_recipe, runs_replaced_build

DAY = 24 * 3600


@pytest.fixture
def store(tmp_path, monkeypatch):
    monkeypatch.delenv("MOORAGE_CACHE", raising=False)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    (tmp_path / "image.toml").write_text('name = "own"\ntag = "1"\nkind = "host"\n')
    return ImageStore([Recipe(("own",), tmp_path)], default_cache(), print)


@pytest.fixture
async def old_file(store):
    """A file that only the first build has."""
    path = (await store.prepare("own")).root / "old"
    path.write_text("old\n")
    return path


async def test_failed_refresh_keeps_the_image_and_the_next_starts_again(store, old_file, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(Build, "_finish", AsyncMock(side_effect=ImageBuildError("own", "failed")))
        with pytest.raises(ExternalError, match="own:1"):
            await refresh(store.recipes, print)
    assert old_file.exists()

    lines = []
    await refresh(store.recipes, lines.append)
    assert "own:1: base" in lines
    assert store.lookup("own").rootfs.root == old_file.parent
    assert not old_file.exists()


async def test_crash_between_the_renames_needs_no_download(store, old_file, monkeypatch):
    rename = os.rename

    def crash(source, target):
        rename(source, target)
        raise OSError("crashed")

    with monkeypatch.context() as patch:
        patch.setattr(os, "rename", crash)
        with pytest.raises(ExternalError):
            await refresh(store.recipes, print)

    monkeypatch.setattr(Build, "_host", AsyncMock(side_effect=ImageBuildError("own", "offline")))
    assert ((await store.prepare("own")).root / "etc/passwd").exists()


@pytest.mark.e2e
async def test_replaced_image_stays_while_a_pod_uses_it(store, old_file):
    script = "echo started; read go; cat /mnt/old"
    argv = ["bwrap", "--ro-bind", "/", "/", "--ro-bind", old_file.parent, "/mnt", "sh", "-c", script]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as pod:  # noqa: ASYNC220
        pod.stdout.readline()
        for _ in range(2):
            await refresh(store.recipes, print)
        assert runs_replaced_build(old_file.parents[1])
        assert pod.communicate("\n")[0] == "old\n"

    assert not runs_replaced_build(old_file.parents[1])
    await refresh(store.recipes, print)
    assert len(list(store.cache.glob("*.replaced-*"))) == 1


def test_images_of_an_earlier_release_are_built_ahead(store):
    (store.cache / "moorage-mariadb-0123456789abcdef").mkdir(parents=True)
    assert [recipe.reference for recipe in images_to_refresh(IMAGES)] == ["moorage/mariadb:10.11"]


@pytest.mark.slow
def test_command_refreshes_own_images(store, old_file, tmp_path):
    words = ["up", f"--data={tmp_path}/data", f"--image=own={tmp_path}", "--refresh-images"]
    assert run_moorage(words, tmp_path, env=dict(os.environ)).returncode == 0
    assert not old_file.exists()
    assert image_age(find_recipe(store.recipes, "own")) < DAY


@pytest.mark.slow
def test_doctor_shows_the_age_and_the_fix(store, tmp_path):
    recipe = find_recipe(IMAGES, "moorage/keystone")
    marker = store.cache / recipe.folder_name / "done-base"
    marker.parent.mkdir(parents=True)
    marker.touch()
    os.utime(marker, (0, time.time() - 45 * DAY))

    checks = json.loads(run_moorage(["doctor", "-o", "json"], tmp_path, env=dict(os.environ)).stdout)["checks"]
    [check] = [check for check in checks if check["name"].startswith("moorage/")]
    assert check["ok"]
    assert "45d" in check["detail"]
    assert "--refresh-images" in check["detail"]


def test_moorage_cache_moves_the_images(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "xdg"))
    monkeypatch.setenv("MOORAGE_CACHE", str(tmp_path / "own"))
    (tmp_path / "xdg/moorage/images").mkdir(parents=True)

    assert default_cache() == tmp_path / "own" / "images"
