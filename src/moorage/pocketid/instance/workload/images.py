"""Read what an image's reference says about its version."""

import re
from typing import Final

from moorage.pocketid.rest.version import Version, tag_of
from moorage.pocketid.types.instance import PocketIDInstance

type Series = tuple[int, ...]
"""The releases that share a data format, such as (3, 6). It is (3,) if only the major version is known, or else ()."""

_MAJOR_TAG: Final = re.compile(r"v(\d{1,6})(?:-.*)?")


def series_of_image(image: str | None) -> Series:
    if major := _MAJOR_TAG.fullmatch(tag_of(image or "")):
        return (int(major[1]),)
    return (Version.of_image(image or "").number or ())[:2]


def is_newer(one: Series, other: Series) -> bool:
    """Compare as much as both name."""
    return one[: len(other)] > other[: len(one)]


def is_version_2(image: str | None) -> bool:
    return is_newer((3,), series_of_image(image))


def is_moving(image: str) -> bool:
    """Whether the tag follows every release. No tag means `latest`, and a digest pins any tag.

    Version 3 publishes no `-distroless` tags, so these stay on version 2.
    """
    name, _, variant = tag_of(image).partition("-")
    return bool(image) and "@" not in image and name in ("", "latest", "next") and variant != "distroless"


def with_tag(image: str, version: str) -> str:
    name = image.partition("@")[0].removesuffix(f":{tag_of(image)}")
    return f"{name}:v{version.removeprefix('v')}"


def with_image(instance: PocketIDInstance, image: str | None) -> PocketIDInstance:
    return instance.model_copy(update={"spec": instance.spec.model_copy(update={"image": image})})
