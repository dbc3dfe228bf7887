"""Load an image recipe (`image.toml`) and compute its cache digest.

A `debian` recipe is built with mmdebstrap and uv. A `host` recipe mounts the host's `/usr` read-only, for tests and
demos.
"""

import platform
import re
import tomllib
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from moorage.core.digest import json_digest
from moorage.core.errors import InputError
from moorage.process.files import MEDIUM_FILE, FileTooLarge, read_failure, read_limited_text

_BUILDER_VERSION = 1
"""Part of every digest. Increment it when the same recipe would build a different tree."""

_LATER_FIELDS = {"apt_sources", "check"}
"""Left out of a digest while they are unset, so that the cached images of earlier releases stay in use."""

_BUILT_IN = "moorage:"
_PACKAGE = Path(__file__).parents[2]
_MAX_DEPTH = 8

PYTHON_LINK = "/usr/local/lib/python3"
"""A link to the folder of the image's own Python version, in an image whose recipe names no version."""

_SHAPES = {
    "name": re.compile(r"[a-z0-9]+([._:/-][a-z0-9]+)*"),
    "tag": re.compile(r"[a-zA-Z0-9_][a-zA-Z0-9._-]{0,127}"),
}


class _Part(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True)


class SourcePart(_Part):
    """Modules and subpackages to copy from a Python package that is on no index.

    `path` is relative to the recipe. A copy of the package beside the recipe takes priority, as in Moorage's wheel.
    """

    path: Path
    include: tuple[str, ...]


class PythonPart(_Part):
    """Hash-pinned wheels to install into `target`, with their scripts in `scripts`."""

    version: str = ""
    requirements: str
    target: str
    scripts: str = "/usr/local/bin"
    source: SourcePart | None = Field(None, exclude=True)  # the digest covers its files instead


class UserPart(_Part):
    """One line of passwd and of group."""

    name: str
    uid: int
    gid: int
    home: str = "/"


class RecipeFile(_Part):
    """The contents of `image.toml`."""

    name: str
    tag: str
    kind: Literal["debian", "host"] = "debian"
    suite: str = "bookworm"
    tag_needs_suite: bool = Field(False, exclude=True)
    """The tag names the version of a package, so a Containerfile refuses a base image of another suite."""
    apt_sources: str = ""
    """Further sources of packages in the deb822 format, each with its key inline."""
    packages: tuple[str, ...] = ()
    python: PythonPart | None = None
    user: str = "root"
    users: tuple[UserPart, ...] = ()
    working_directory: str = "/"
    entrypoint: tuple[str, ...] = ()
    environment: dict[str, str] = Field(default_factory=dict)
    files: dict[str, str] = Field(default_factory=dict)
    directories: tuple[str, ...] = ()
    check: tuple[str, ...] = ()
    """A command that must succeed in the finished image."""


@dataclass(frozen=True, slots=True)
class LoadedRecipe:
    """A loaded recipe. `digest` covers everything that affects the built tree."""

    file: RecipeFile
    folder: Path
    digest: str
    requirements: str = field(default="", repr=False)
    sources: Mapping[str, str] = field(default_factory=dict, repr=False)
    """The text of each file of `python.source`, by its path in the image."""

    @property
    def reference(self) -> str:
        """`name:tag`, as a pod spec writes it."""
        return f"{self.file.name}:{self.file.tag}"

    @property
    def folder_name(self) -> str:
        """The directory name in the image cache."""
        return f"{self.file.name.replace('/', '-')}-{self.digest}"


def load(folder: Path) -> LoadedRecipe:
    """Load `folder/image.toml`. Raises InputError if it is missing or invalid."""
    path = folder / "image.toml"
    try:
        fields, folder = _read_fields(folder)
        parsed = RecipeFile.model_validate(fields)
        requirements = _read(folder / parsed.python.requirements) if parsed.python else ""
        sources = _read_sources(folder, parsed.python)
    except OSError as error:
        raise InputError(str(error.filename), error.strerror or "cannot be read") from error
    except tomllib.TOMLDecodeError as error:
        raise InputError(str(path), str(error)) from error
    except ValidationError as error:
        raise InputError(str(path), _format_errors(error)) from error
    for name, shape in _SHAPES.items():
        if not shape.fullmatch(getattr(parsed, name)):
            raise InputError(str(path), f"{name}: does not match {shape.pattern}")
    return LoadedRecipe(parsed, folder, _digest(parsed, requirements, sources), requirements, sources)


def _read_fields(folder: Path, depth: int = 0) -> tuple[dict[str, Any], Path]:
    """Return a recipe's fields over those of the recipe that it extends, and the folder that its paths start from."""
    path = folder / "image.toml"
    fields = tomllib.loads(_read(path))
    parent = fields.pop("extends", None)
    if parent is None:
        return fields, folder

    if not isinstance(parent, str) or depth == _MAX_DEPTH:
        rule = f"extends: must be the folder of another recipe, at most {_MAX_DEPTH} levels deep"
        raise InputError(str(path), rule, f'Write it like "../base" or "{_BUILT_IN}cinder/image"')

    start = _PACKAGE if parent.startswith(_BUILT_IN) else folder
    inherited, parent_folder = _read_fields(start / parent.removeprefix(_BUILT_IN), depth + 1)
    return inherited | fields, folder if "python" in fields else parent_folder


def _read(path: Path) -> str:
    try:
        return read_limited_text(path, MEDIUM_FILE)
    except FileTooLarge as error:
        raise InputError(str(path), read_failure(error), "Check that it is the right file") from None
    except UnicodeDecodeError:
        raise InputError(str(path), "is not UTF-8 text", "Save it as UTF-8") from None


def _read_sources(folder: Path, python: PythonPart | None) -> dict[str, str]:
    if python is None or python.source is None:
        return {}

    bundled = folder / python.source.path.name
    package = bundled if bundled.is_dir() else folder / python.source.path

    files: list[Path] = []
    for name in python.source.include:
        path = package / name
        files += sorted(path.rglob("*.py")) if path.is_dir() else [path]

    return {f"{python.target}/{file.relative_to(package.parent)}": _read(file) for file in files}


def _digest(parsed: RecipeFile, requirements: str, sources: Mapping[str, str]) -> str:
    facts: Mapping[str, Any] = {
        "builder": _BUILDER_VERSION,
        "machine": platform.machine(),
        "recipe": parsed.model_dump(mode="json", exclude=_LATER_FIELDS - parsed.model_fields_set),
        "requirements": requirements,
        **sources,
    }
    return json_digest(facts)


def _format_errors(error: ValidationError) -> str:
    return "; ".join(f"{'.'.join(map(str, item['loc']))}: {item['msg']}" for item in error.errors())
