"""Images: recipes, references, builds, and the Containerfiles made from the same recipes."""

import asyncio
import fcntl
import os
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

import pytest

import moorage
from moorage.core.errors import InputError
from moorage.node.containerfile import containerfile
from moorage.node.images.build import Build, ImageBuildError
from moorage.node.images.recipe import load
from moorage.node.images.store import Found, ImageStore, Pending, Recipe, split_reference
from moorage.node.options import HOST_IMAGE

KEYSTONE = Path(moorage.__file__).parent / "keystone" / "service" / "image"
COMMITTED = Path(__file__).parents[2] / "deploy" / "images"


def store(cache: Path, *recipes: Recipe) -> ImageStore:
    return ImageStore(recipes or (HOST_IMAGE,), cache, lambda _: None)


@pytest.mark.parametrize(
    ("reference", "parts"),
    [
        ("a/b", ("a/b", "")),
        ("a/b:1", ("a/b", "1")),
        ("host:5000/a/b", ("host:5000/a/b", "")),
        ("host:5000/a:v2", ("host:5000/a", "v2")),
        ("a@sha256:00", ("a", "sha256:00")),
    ],
)
def test_reference_splits_into_repository_and_tag(reference: str, parts: tuple[str, str]) -> None:
    assert split_reference(reference) == parts


def test_recipe_serves_only_its_tag_without_a_wildcard() -> None:
    keystone = load(KEYSTONE)
    assert Recipe(("moorage/keystone",), KEYSTONE).serves("moorage/keystone:30.0.0-trixie", keystone)
    assert not Recipe(("moorage/keystone",), KEYSTONE).serves("moorage/keystone:29.0.0", keystone)
    assert Recipe(("example/*:*",), KEYSTONE).serves("example/keystone:2026.2", keystone)


def test_unknown_recipe_field_is_reported(tmp_path: Path) -> None:
    (tmp_path / "image.toml").write_text('name = "x"\ntag = "1"\npackage = ["a"]\n')
    with pytest.raises(InputError, match="package"):
        load(tmp_path)


def test_digest_changes_with_the_requirements(tmp_path: Path) -> None:
    text = 'name = "x"\ntag = "1"\n[python]\nversion = "3.11"\nrequirements = "r.txt"\ntarget = "/opt/x"\n'
    (tmp_path / "image.toml").write_text(text)
    (tmp_path / "r.txt").write_text("a==1\n")
    before = load(tmp_path).digest
    (tmp_path / "r.txt").write_text("a==2\n")
    assert load(tmp_path).digest != before


async def test_known_image_is_built_in_the_background(tmp_path: Path) -> None:
    changed = asyncio.Event()
    images = ImageStore((HOST_IMAGE,), tmp_path, lambda _: None, changed.set)
    first = images.lookup("moorage/host")
    assert isinstance(first, Pending)
    assert first.reason == "ImageBuilding"
    while not isinstance(found := images.lookup("moorage/host"), Found):
        await changed.wait()
        changed.clear()
    assert (found.rootfs.root / "bin").is_symlink()
    assert not [name for name in os.listdir(tmp_path) if name.endswith(".partial")]


async def test_pull_policy_never_reports_a_missing_image(tmp_path: Path) -> None:
    found = store(tmp_path).lookup("moorage/host", "Never")
    assert isinstance(found, Pending)
    assert found.reason == "ErrImageNeverPull"


async def test_concurrent_build_waits_for_the_lock(tmp_path: Path) -> None:
    output: list[str] = []
    waiting = asyncio.Event()

    def say(text: str) -> None:
        output.append(text)
        waiting.set()

    images = ImageStore((HOST_IMAGE,), tmp_path, say)
    recipe = load(HOST_IMAGE.folder)
    with (tmp_path / f"{recipe.folder_name}.lock").open("w") as other:
        fcntl.flock(other, fcntl.LOCK_EX)
        task = asyncio.create_task(images.prepare("moorage/host"))
        await waiting.wait()
        assert "another process is building it" in output[0]
        assert not (tmp_path / recipe.folder_name).exists()
    assert (await task).root.is_dir()


async def test_build_resumes_after_its_last_finished_stage(tmp_path: Path) -> None:
    output: list[str] = []
    recipe = load(HOST_IMAGE.folder)
    await Build(recipe, tmp_path / "w", output.append).run()
    (tmp_path / "w" / "done-finish").unlink()
    output.clear()
    await Build(recipe, tmp_path / "w", output.append).run()
    assert output == ["moorage/host:local: finish"]


async def test_failed_build_reports_the_tools_output(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "mmdebstrap").write_text('#!/bin/sh\ncat "$(dirname "$0")/w/sources.list"\nexit 1\n')
    (tmp_path / "mmdebstrap").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setattr("moorage.node.images.build.debian_sources", AsyncMock(side_effect=lambda suite: f"no {suite}"))
    (tmp_path / "image.toml").write_text('name = "x"\ntag = "1"\nsuite = "nosuchsuite"\n')
    with pytest.raises(ImageBuildError, match="mmdebstrap failed: no nosuchsuite"):
        await Build(load(tmp_path), tmp_path / "w", lambda _: None).run()


@pytest.fixture
def downloading(monkeypatch):
    """Is set while a download runs, which never ends by itself."""
    running = asyncio.Event()

    async def download(*_):
        running.set()
        try:
            await asyncio.Event().wait()
        finally:
            running.clear()

    monkeypatch.setattr(Build, "_install_wheels", download)
    return running


async def test_download_runs_beside_the_base_stage_and_ends_with_its_failure(tmp_path, monkeypatch, downloading):
    async def fail_during_download(_build):
        async with asyncio.timeout(30):
            await downloading.wait()
        raise ImageBuildError("image", "no mirror")

    monkeypatch.setattr(Build, "_debian", fail_during_download)
    with pytest.raises(ImageBuildError, match="no mirror"):
        await Build(load(KEYSTONE), tmp_path, print).run()

    assert not downloading.is_set()


async def test_failed_download_is_left_to_the_python_stage(tmp_path, monkeypatch):
    failed = asyncio.Event()

    async def fail_download(*_):
        failed.set()
        raise ImageBuildError("image", "no index")

    async def outlast_download(_build):
        async with asyncio.timeout(30):
            await failed.wait()

    monkeypatch.setattr(Build, "_install_wheels", fail_download)
    monkeypatch.setattr(Build, "_debian", outlast_download)
    for stage in ("_python", "_compile", "_finish", "_check"):
        monkeypatch.setattr(Build, stage, AsyncMock())

    await Build(load(KEYSTONE), tmp_path, print).run()

    assert (tmp_path / "done-check").exists()


@pytest.mark.parametrize(
    ("name", "folder"), [("keystone-trixie", "image"), ("keystone-federation-proxy-trixie", "sidecar")]
)
def test_committed_containerfile_matches_the_recipe(name: str, folder: str) -> None:
    """Regenerate it with `make generate`."""
    assert (COMMITTED / name / "Containerfile").read_text() == containerfile(load(KEYSTONE.with_name(folder)))


def test_host_recipe_has_no_containerfile() -> None:
    with pytest.raises(InputError, match="kind host"):
        containerfile(load(HOST_IMAGE.folder))


def test_requirements_name_no_index_and_pin_every_hash() -> None:
    lines = (KEYSTONE / "requirements.txt").read_text().splitlines()
    assert not [line for line in lines if "://" in line or line.startswith("--index")]
    pins = [index for index, line in enumerate(lines) if "==" in line and not line.lstrip().startswith("#")]
    assert pins
    assert all("--hash=sha256:" in lines[index + 1] for index in pins)


async def test_cancellation_as_a_tool_exits_is_not_a_build_failure(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    wait = asyncio.subprocess.Process.wait

    async def stopped(process: Any) -> None:
        monkeypatch.setattr(asyncio.subprocess.Process, "wait", wait)
        await wait(process)
        raise asyncio.CancelledError

    monkeypatch.setattr(asyncio.subprocess.Process, "wait", stopped)
    with pytest.raises(asyncio.CancelledError):
        await Build(load(HOST_IMAGE.folder), tmp_path, print)._tool_run(["true"])


def test_recipe_extends_a_built_in_one(tmp_path):
    (tmp_path / "image.toml").write_text('extends = "moorage:keystone/service/image"\napt_sources = "Types: deb"\n')
    own, built_in = load(tmp_path), load(KEYSTONE)
    assert (own.reference, own.requirements) == (built_in.reference, built_in.requirements)
    assert own.digest != built_in.digest


@pytest.mark.parametrize("parent", ['"."', "1"])
def test_recipe_cannot_extend_itself_or_a_number(tmp_path, parent):
    (tmp_path / "image.toml").write_text(f"extends = {parent}\n")
    with pytest.raises(InputError, match="extends"):
        load(tmp_path)


def test_unchanged_recipe_keeps_the_digest_of_earlier_releases(monkeypatch):
    monkeypatch.setattr("platform.machine", lambda: "x86_64")
    assert load(HOST_IMAGE.folder).digest == "65fb048175a75bb4"
