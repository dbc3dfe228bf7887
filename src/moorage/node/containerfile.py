"""Generate a Containerfile from an image recipe, so that Kubernetes and `moorage up` run the same image.

The base image is a build argument, so no registry is hard-coded.
"""

from __future__ import annotations

import json
import shlex

from moorage.core.errors import InputError
from moorage.node.images.recipe import LoadedRecipe, PythonPart, RecipeFile, load

_HEAD = "# Generated from image.toml by moorage.node.containerfile; do not edit. A test compares them.\n"


def containerfile(recipe: LoadedRecipe) -> str:
    """Return the Containerfile, to be built in the recipe's directory. Raises InputError for a `host` recipe."""
    spec = recipe.file
    if spec.kind != "debian":
        raise InputError(f"image {recipe.reference}", f"a recipe of kind {spec.kind} has no container image")
    parts = [
        f"ARG BASE=debian:{spec.suite}-slim\nFROM ${{BASE}}",
        _packages(spec),
        *_users(spec),
        *_folders(spec),
        *_files(spec),
        *([_python(spec.python)] if spec.python else []),
        *_settings(spec),
    ]
    return _HEAD + "\n\n".join(parts) + "\n"


def _packages(spec: RecipeFile) -> str:
    names = sorted({*spec.packages, *(["python3-pip"] if spec.python else [])})
    lines = " \\\n      ".join(names)
    return (
        "RUN apt-get update \\\n && apt-get install -y --no-install-recommends \\\n      "
        f"{lines} \\\n && rm -rf /var/lib/apt/lists/*"
    )


def _users(spec: RecipeFile) -> list[str]:
    made = [
        f"groupadd --gid {user.gid} {user.name} && useradd --uid {user.uid} --gid {user.gid} --home-dir {user.home} "
        f"--no-create-home --shell /usr/sbin/nologin {user.name}"
        for user in spec.users
    ]
    return [f"RUN {' && '.join(made)}"] if made else []


def _folders(spec: RecipeFile) -> list[str]:
    if not spec.directories:
        return []
    names = " ".join(map(shlex.quote, spec.directories))
    owner = next((user for user in spec.users if user.name == spec.user), None)
    own = f" && chown {owner.uid}:{owner.gid} {names}" if owner else ""
    return [f"RUN mkdir -p {names}{own}"]


def _files(spec: RecipeFile) -> list[str]:
    return [f"COPY <<'END' {name}\n{text.rstrip(chr(10))}\nEND" for name, text in sorted(spec.files.items())]


def _python(part: PythonPart) -> str:
    place = "/tmp/requirements.txt"  # noqa: S108 - of the build
    install = (
        f"python3 -m pip install --no-cache-dir --break-system-packages --only-binary :all: --require-hashes --no-deps "
        f"--target {part.target} -r {place}"
    )
    return (
        f"COPY {part.requirements} {place}\nRUN {install} \\\n && mkdir -p {part.scripts} \\\n"
        f" && mv {part.target}/bin/* {part.scripts}/ \\\n && python3 -m compileall -q {part.target} \\\n && rm {place}"
    )


def _settings(spec: RecipeFile) -> list[str]:
    lines = [f"ENV {name}={json.dumps(value)}" for name, value in sorted(spec.environment.items())]
    owner = next((user for user in spec.users if user.name == spec.user), None)
    lines.append(f"USER {owner.uid}:{owner.gid}" if owner else f"USER {spec.user}")
    lines.append(f"WORKDIR {spec.working_directory}")
    if spec.entrypoint:
        lines.append(f"ENTRYPOINT {json.dumps(list(spec.entrypoint))}")
    return ["\n".join(lines)]


if __name__ == "__main__":
    import sys
    from pathlib import Path

    sys.stdout.write(containerfile(load(Path(sys.argv[1]))))
