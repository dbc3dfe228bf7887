"""Build Moorage's container images with buildah, podman or docker (`make images`).

Only the standard library is imported, so a build machine needs no Python environment.
"""

from __future__ import annotations

import argparse
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
import tomllib
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
ENGINES = ("buildah", "podman", "docker")
RECIPES = {
    "cinder": "src/moorage/cinder/image",
    "keystone": "src/moorage/keystone/service/image",
    "keystone-federation-proxy": "src/moorage/keystone/service/sidecar",
    "mariadb": "src/moorage/app/images/mariadb",
    "rabbitmq": "src/moorage/app/images/rabbitmq",
}
"""The directory of each image.toml, by the name of its folder in deploy/images."""


@dataclass(frozen=True)
class Image:
    reference: str
    containerfile: Path
    context: Path


def images(root: Path = ROOT) -> dict[str, Image]:
    """Return every image by name. References have no registry, and their tags come from the recipes."""
    version = tomllib.loads((root / "pyproject.toml").read_text())["project"]["version"]
    found = {"moorage": Image(f"moorage:{version}", root / "deploy/images/moorage/Containerfile", root)}
    found["agent"] = Image(
        f"moorage/agent:{version}", root / "deploy/images/agent/Containerfile", root / "packages/moorage-agent"
    )
    for name, folder in RECIPES.items():
        recipe = tomllib.loads((root / folder / "image.toml").read_text())
        containerfile = root / "deploy/images" / name / "Containerfile"
        context = root if "source" in recipe.get("python", {}) else root / folder
        found[name] = Image(f"{recipe['name']}:{recipe['tag']}", containerfile, context)
    return found


@dataclass(frozen=True)
class Builder:
    """Runs one engine. Methods raise CalledProcessError, whose `output` is the engine's log."""

    engine: str
    registry: str
    base: str = ""
    flags: tuple[str, ...] = ()

    def tag(self, image: Image) -> str:
        return f"{self.registry}/{image.reference}"

    def build(self, image: Image) -> None:
        base = ["--build-arg", f"BASE={self.base}"] if self.base else []
        layers = ["--layers"] if self.engine == "buildah" else []
        with tempfile.TemporaryDirectory() as scratch:
            options = [*layers, *base, *self._trust(Path(scratch)), *self.flags]
            self.run(
                "build", *options, "--file", str(image.containerfile), "--tag", self.tag(image), str(image.context)
            )

    def push(self, image: Image) -> None:
        self.run("push", self.tag(image))

    def run(self, *arguments: str) -> str:
        command = [self.engine, *arguments]
        return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout

    def _trust(self, scratch: Path) -> list[str]:
        """Let pip trust $PIP_CERT during the build, for package mirrors with a private CA. Docker cannot mount files."""
        bundle = os.environ.get("PIP_CERT")
        if not bundle or self.engine == "docker":
            return []
        (scratch / "pip.conf").write_text("[global]\ncert = /run/build-ca.crt\n")
        return ["--volume", f"{bundle}:/run/build-ca.crt:ro", "--volume", f"{scratch}/pip.conf:/etc/pip.conf:ro"]


def build_all(builder: Builder, selected: list[Image], *, push: bool = False) -> None:
    """Build two images at a time, because a build mostly waits for downloads or uses one core."""

    def build(image: Image) -> None:
        started = time.monotonic()
        print(f"building {builder.tag(image)}", flush=True)
        builder.build(image)
        if push:
            builder.push(image)
        print(f"{'pushed' if push else 'built'} {builder.tag(image)} ({time.monotonic() - started:.0f} s)", flush=True)

    with ThreadPoolExecutor(2) as pool:
        list(pool.map(build, selected))


def explain(error: subprocess.CalledProcessError) -> str:
    log = "\n".join((error.output or "").splitlines()[-30:])
    return f"{log}\nerror: `{shlex.join(error.cmd)}` exited with {error.returncode}"


def main() -> int:
    known = images()
    parser = argparse.ArgumentParser(description="Build Moorage's container images.")
    parser.add_argument("names", nargs="*", metavar="IMAGE", help=f"default: all ({', '.join(known)})")
    parser.add_argument("--engine", default="", help=f"default: the first installed of {', '.join(ENGINES)}")
    parser.add_argument("--registry", default="", help="prefix of the image names; default: localhost")
    parser.add_argument("--base", default="", help="a Debian 12 image; default: debian:bookworm-slim")
    parser.add_argument("--flags", default="", help="further options for the engine's build command")
    parser.add_argument("--push", action="store_true")
    options = parser.parse_args()
    if unknown := sorted(set(options.names) - set(known)):
        parser.error(f"IMAGES: unknown image {', '.join(unknown)}. Choose from {', '.join(known)}")
    if options.push and not options.registry:
        parser.error("PUSH=1 needs a registry. Add REGISTRY=HOST/PATH")
    candidates = (options.engine,) if options.engine else ENGINES
    engine = next(filter(shutil.which, candidates), None)
    if engine is None:
        parser.error(f"ENGINE: {', '.join(candidates)} not found on PATH. On Debian, run: apt-get install buildah")
    builder = Builder(
        engine, options.registry.rstrip("/") or "localhost", options.base, tuple(shlex.split(options.flags))
    )
    try:
        build_all(builder, [known[name] for name in options.names or known], push=options.push)
    except subprocess.CalledProcessError as error:
        print(explain(error), file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
