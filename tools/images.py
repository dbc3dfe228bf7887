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
from base64 import b64encode
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
ENGINES = ("buildah", "podman", "docker")
RECIPES = {
    "cinder": "src/moorage/cinder/image",
    "keystone": "src/moorage/app/images/keystone",
    "keystone-trixie": "src/moorage/keystone/service/image",
    "haproxy": "src/moorage/app/images/haproxy",
    "keystone-federation-proxy": "src/moorage/app/images/keystone-federation-proxy",
    "keystone-federation-proxy-trixie": "src/moorage/keystone/service/sidecar",
    "mariadb": "src/moorage/app/images/mariadb",
    "rabbitmq": "src/moorage/app/images/rabbitmq",
    "cinder-ceph20": "src/moorage/app/images/cinder-ceph20",
    "mariadb-11.8": "src/moorage/app/images/mariadb-11.8",
    "rabbitmq-4.0": "src/moorage/app/images/rabbitmq-4.0",
}
"""The directory of each image.toml, by the name of its folder in deploy/images."""


@dataclass(frozen=True)
class Image:
    reference: str
    containerfile: Path
    context: Path
    suite: str = "trixie"
    tag_needs_suite: bool = False

    @property
    def builds_on_debian_12(self) -> bool:
        return self.suite == "bookworm" or not self.tag_needs_suite


def images(root: Path = ROOT) -> dict[str, Image]:
    """Return every image by name. References have no registry, and their tags come from the recipes."""
    version = tomllib.loads((root / "pyproject.toml").read_text())["project"]["version"]
    found = {"moorage": Image(f"moorage:{version}", root / "deploy/images/moorage/Containerfile", root)}
    found["agent"] = Image(
        f"moorage/agent:{version}", root / "deploy/images/agent/Containerfile", root / "packages/moorage-agent"
    )
    for name, folder in RECIPES.items():
        recipe = tomllib.loads((root / folder / "image.toml").read_text())
        base = root / folder / recipe.get("extends", "")
        recipe = tomllib.loads((base / "image.toml").read_text()) | recipe

        containerfile = root / "deploy/images" / name / "Containerfile"
        context = root if "source" in recipe.get("python", {}) else base
        reference = f"{recipe['name']}:{recipe['tag']}"
        found[name] = Image(reference, containerfile, context, recipe["suite"], recipe.get("tag_needs_suite", False))
    return found


@dataclass(frozen=True)
class Builder:
    """Runs one engine. Methods raise CalledProcessError, whose `output` is the engine's log."""

    engine: str
    registry: str
    base: str = ""
    flags: tuple[str, ...] = ()
    ceph_sources: bytes = b""
    python_base: str = ""

    def tag(self, image: Image) -> str:
        return f"{self.registry}/{image.reference}"

    def build(self, image: Image) -> None:
        sources = self.ceph_sources if image.containerfile.parent.name == "cinder" else b""
        values = {
            "BASE": self.base.replace("{suite}", image.suite),
            "PYTHON_BASE": self.python_base,
            "APT_OPTIONS": host_apt_options(),
            "APT_SOURCES": b64encode(sources).decode(),
        }
        arguments = [word for name, value in values.items() if value for word in ("--build-arg", f"{name}={value}")]

        layers = ["--layers"] if self.engine == "buildah" else []
        with tempfile.TemporaryDirectory() as scratch:
            options = [*layers, *arguments, *self._trust(Path(scratch)), *self.flags]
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


def host_apt_options() -> str:
    """Return the host's own settings for apt's date checks, which a snapshot mirror needs."""
    if not shutil.which("apt-config"):
        return ""

    command = ["apt-config", "dump", "--format=-o%f=%v ", "Acquire::Check-Date", "Acquire::Check-Valid-Until"]
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE).stdout.strip()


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
    parser.add_argument("--base", default="", help="a Debian image; default: debian:{suite}-slim")
    parser.add_argument("--python-base", default="", help="base of the image moorage; default: python:3.14-slim-trixie")
    parser.add_argument("--ceph-sources", default="", help="a deb822 file with apt sources for the image cinder")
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
    try:
        ceph_sources = Path(options.ceph_sources).read_bytes() if options.ceph_sources else b""
    except OSError as error:
        parser.error(f"CEPH_SOURCES: {error.strerror}. Name a file of apt sources in the deb822 format")

    names = options.names or list(known)
    if options.base and "{suite}" not in options.base and not options.names:
        names = [name for name in names if known[name].builds_on_debian_12]
        print(f"BASE has no {{suite}}, so it must be Debian 12. Skipping {', '.join(sorted(known.keys() - names))}")

    registry = options.registry.rstrip("/") or "localhost"
    flags = tuple(shlex.split(options.flags))
    builder = Builder(engine, registry, options.base, flags, ceph_sources, options.python_base)
    try:
        build_all(builder, [known[name] for name in names], push=options.push)
    except subprocess.CalledProcessError as error:
        print(explain(error), file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
