"""The image cache. Lookups return at once, builds run in the background, and a file lock prevents duplicate builds."""

import asyncio
import fcntl
import os
import shutil
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from pathlib import Path

from moorage.core.errors import InputError, MoorageError
from moorage.node.images.build import Build
from moorage.node.images.recipe import LoadedRecipe, load
from moorage.node.images.rootfs import RootFs, finished
from moorage.process.files import sync_directory, sync_filesystem
from moorage.process.supervision import log_failure, spawn

_LOCK_POLL = 0.2
"""Seconds between attempts to take the build lock."""
_RETRY_AFTER = 30.0


def default_cache() -> Path:
    """`images` in `$MOORAGE_CACHE`, by default in `$XDG_CACHE_HOME/moorage` or `~/.cache/moorage`."""
    base = os.environ.get("XDG_CACHE_HOME") or str(Path.home() / ".cache")
    return Path(os.environ.get("MOORAGE_CACHE") or Path(base) / "moorage").absolute() / "images"


@dataclass(frozen=True, slots=True)
class Recipe:
    """A recipe available to pods.

    `names` are glob patterns for image references. A pattern without a tag matches the recipe's tag or no tag.
    `repository:*` matches any tag.
    """

    names: tuple[str, ...]
    folder: Path

    def serves(self, reference: str, recipe: LoadedRecipe) -> bool:
        repository, tag = split_reference(reference)
        for pattern in self.names:
            pattern_name, pattern_tag = split_reference(pattern)
            accepted = pattern_tag or recipe.file.tag
            if fnmatchcase(repository, pattern_name) and (not tag or fnmatchcase(tag, accepted)):
                return True
        return False


def find_recipe(recipes: Sequence[Recipe], reference: str) -> LoadedRecipe | None:
    """Load the first of `recipes` that provides an image."""
    for offered in recipes:
        recipe = load(offered.folder)
        if offered.serves(reference, recipe):
            return recipe
    return None


def split_reference(reference: str) -> tuple[str, str]:
    """Repository and tag (or digest) of an image reference; the tag is empty where there is none."""
    repository, at, digest = reference.partition("@")
    if at:
        return repository, digest
    head, colon, tag = reference.rpartition(":")
    return (head, tag) if colon and "/" not in tag else (reference, "")


@dataclass(frozen=True, slots=True)
class Found:
    rootfs: RootFs


@dataclass(frozen=True, slots=True)
class Pending:
    """The image is unavailable. `reason` is ImageBuilding, ImageBuildFailed, ImageNotFound or ErrImageNeverPull."""

    reason: str
    message: str


@dataclass(slots=True)
class _Job:
    task: asyncio.Task[None] | None = None
    last_progress: str = ""
    failed: str = ""
    retry_at: float = 0.0


@dataclass(slots=True)
class ImageStore:
    recipes: Sequence[Recipe]
    cache: Path
    report_progress: Callable[[str], None]
    changed: Callable[[], None] = lambda: None
    _jobs: dict[str, _Job] = field(default_factory=dict)

    def lookup(self, reference: str, policy: str = "IfNotPresent") -> Found | Pending:
        """Look up an image, and start building it if necessary."""
        try:
            recipe = find_recipe(self.recipes, reference)
        except InputError as error:
            return Pending("ImageNotFound", f"the recipe of {reference} cannot be used: {error}")
        if recipe is None:
            return Pending("ImageNotFound", self._unknown(reference))
        folder = self.cache / recipe.folder_name
        if (folder / "root").is_dir():
            return Found(finished(recipe, folder))
        if policy == "Never":
            return Pending("ErrImageNeverPull", f"image {reference} is not built and imagePullPolicy is Never")
        return self._build(recipe)

    async def prepare(self, reference: str) -> RootFs:
        """Return an image, building it first if necessary. Raises InputError or ImageBuildError."""
        recipe = find_recipe(self.recipes, reference)
        if recipe is None:
            raise InputError(f"image {reference}", self._unknown(reference))
        await self._build_image(recipe, self.report_progress)
        return finished(recipe, self.cache / recipe.folder_name)

    async def refresh(self, recipe: LoadedRecipe) -> None:
        """Build an image from today's packages. It replaces the cached one only once it is complete."""
        await self._build_image(recipe, self.report_progress, again=True)

    async def close(self) -> None:
        """Cancel running builds. Completed stages are kept."""
        tasks = [job.task for job in self._jobs.values() if job.task is not None]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def _unknown(self, reference: str) -> str:
        known = ", ".join(load(offered.folder).reference for offered in self.recipes) or "none"
        return (
            f"no recipe provides image {reference!r}; known: {known}. Write a folder with an image.toml and start with "
            "moorage up --image NAME=FOLDER"
        )

    def _build(self, recipe: LoadedRecipe) -> Pending:
        job = self._jobs.setdefault(recipe.digest, _Job())
        loop = asyncio.get_running_loop()
        if job.task is None and loop.time() >= job.retry_at:
            job.last_progress, job.failed = f"{recipe.reference}: waiting for the builder", ""
            job.task = spawn(self._watch(recipe, job), f"build-{recipe.reference}")
        if job.failed:
            return Pending("ImageBuildFailed", job.failed)
        return Pending("ImageBuilding", job.last_progress)

    async def _watch(self, recipe: LoadedRecipe, job: _Job) -> None:
        def last_progress(text: str) -> None:
            job.last_progress = text
            self.report_progress(text)
            self.changed()

        try:
            await self._build_image(recipe, last_progress)
        except Exception as error:  # noqa: BLE001  the pods report it, and the build is retried
            if not isinstance(error, MoorageError | OSError):
                log_failure(f"build-{recipe.reference}", error, retry_in=_RETRY_AFTER)
            job.failed = str(error) or repr(error)
            self.report_progress(f"{recipe.reference}: {error}")
            loop = asyncio.get_running_loop()
            job.retry_at = loop.time() + _RETRY_AFTER
            loop.call_later(_RETRY_AFTER, self.changed)
        finally:
            job.task = None
            self.changed()

    async def _build_image(self, recipe: LoadedRecipe, progress: Callable[[str], None], *, again: bool = False) -> None:
        self.cache.mkdir(parents=True, exist_ok=True)
        place = self.cache / recipe.folder_name
        work = self.cache / f"{recipe.folder_name}.partial"
        with (self.cache / f"{recipe.folder_name}.lock").open("a") as lock:
            await _locked(lock.fileno(), lambda: progress(f"{recipe.reference}: another process is building it"))
            is_built = (place / "root").is_dir()
            if is_built and not again:
                return

            if again:  # the stages of an earlier attempt have old packages
                shutil.rmtree(work, ignore_errors=True)
            await Build(recipe, work, progress).run()
            (work / "sources.list").unlink(missing_ok=True)
            await asyncio.to_thread(sync_filesystem, work)  # the rename marks the image as complete

            if is_built:
                _retire(place)
            shutil.rmtree(place, ignore_errors=True)
            work.rename(place)
            sync_directory(self.cache)
            progress(f"{recipe.reference}: ready")


def runs_replaced_build(place: Path) -> bool:
    """Whether a pod still uses a build that a refresh has replaced."""
    return any(map(_is_mounted, _replaced_builds(place)))


def _replaced_builds(place: Path) -> list[Path]:
    return list(place.parent.glob(f"{place.name}.replaced-*"))


def _retire(place: Path) -> None:
    """Move an image aside, where running pods keep using it. Delete its predecessors that no pod uses."""
    for earlier in _replaced_builds(place):
        if not _is_mounted(earlier):
            shutil.rmtree(earlier, ignore_errors=True)

    place.rename(f"{place}.replaced-{time.time_ns()}")


def _is_mounted(folder: Path) -> bool:
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # the process has exited
            if f"/{folder.name}/root".encode() in (process / "mountinfo").read_bytes():
                return True
    return False


async def _locked(descriptor: int, waiting: Callable[[], None]) -> None:
    """Take an exclusive lock, which is released if this process dies."""
    reported = False
    while True:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            if not reported:
                waiting()
            reported = True
            await asyncio.sleep(_LOCK_POLL)
        else:
            return
