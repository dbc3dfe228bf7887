"""Report the age of the cached images, and refresh them."""

import time
from collections.abc import Callable, Sequence

from moorage.core.errors import ExternalError, MoorageError
from moorage.node.images.recipe import LoadedRecipe, load
from moorage.node.images.sources import MIRROR
from moorage.node.images.store import ImageStore, Recipe, default_cache

_ANY_DIGEST = "[0-9a-f]" * 16


def image_age(recipe: LoadedRecipe) -> float | None:
    """Return the seconds since an image's packages were installed, or None if it is not built."""
    try:
        return time.time() - (default_cache() / recipe.folder_name / "done-base").stat().st_mtime
    except OSError:
        return None


def images_to_refresh(offered: Sequence[Recipe]) -> list[LoadedRecipe]:
    """Choose the images that are built, and the first tag of each image that only an earlier release has built."""
    recipes = [load(recipe.folder) for recipe in offered]
    chosen = [recipe for recipe in recipes if image_age(recipe) is not None]

    for recipe in recipes:
        has_current_build = any(other.file.name == recipe.file.name for other in chosen)
        has_earlier_build = any(default_cache().glob(recipe.folder_name.replace(recipe.digest, _ANY_DIGEST)))
        if has_earlier_build and not has_current_build:
            chosen.append(recipe)
    return chosen


async def refresh(offered: Sequence[Recipe], report: Callable[[str], None]) -> None:
    """Refresh every image. Raises ExternalError at the end if any failed."""
    store = ImageStore(offered, default_cache(), report)
    recipes = images_to_refresh(offered)

    failed = []
    for recipe in recipes:
        try:
            await store.refresh(recipe)
        except (MoorageError, OSError) as error:
            report(str(error))
            failed.append(recipe.reference)

    if not recipes:
        report(f"{default_cache()} has no images. Run this as the user who runs the machine")
    if len(failed) < len(recipes):
        report("Running pods keep their old images. Restart the machine to use the new ones")
    if failed:
        raise ExternalError(
            ", ".join(failed), "not refreshed; cached images are kept", f"Check PyPI and the mirror ({MIRROR})"
        )
