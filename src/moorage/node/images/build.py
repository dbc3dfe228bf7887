"""Build a root filesystem from a recipe. An interrupted build resumes after its last completed stage."""

import asyncio
import os
import shutil
import signal
import sys
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from moorage.core.errors import ExternalError
from moorage.node.images.recipe import PYTHON_LINK, LoadedRecipe, PythonPart
from moorage.node.images.sources import debian_sources, host_apt_options
from moorage.process.files import sync_filesystem
from moorage.process.supervision import spawn

Progress = Callable[[str], None]

_HOST_ETC = (
    "alternatives", "ca-certificates", "ca-certificates.conf", "ld.so.cache", "ld.so.conf", "ld.so.conf.d", "localtime",
    "mime.types", "nsswitch.conf", "protocols", "services", "ssl/certs", "ssl/openssl.cnf",
)  # fmt: skip
_TOP_FOLDERS = ("boot", "home", "media", "mnt", "opt", "root", "run", "srv", "tmp", "var/tmp", "var/lib", "var/log")
_SUITE_PYTHONS = {"bookworm": "3.11", "trixie": "3.13"}
"""Chooses the wheels to download early. The image's own Python chooses those to install."""
_EXTRACT_HOOK = """\
set -e
for part in man doc locale; do
  rm -rf "${1:?}/usr/share/$part"/*
  echo "path-exclude=/usr/share/$part/*" >>"$1/etc/dpkg/dpkg.cfg.d/99moorage"
done"""
"""Leaves out documentation. With `--dpkgopt`, mmdebstrap would start a Python filter for each essential package."""


class ImageBuildError(ExternalError):
    """A build stage failed. The message includes the tool's last output."""


@dataclass(frozen=True, slots=True)
class Build:
    """One build, with exclusive use of its work directory."""

    recipe: LoadedRecipe
    work: Path
    progress: Progress

    @property
    def root(self) -> Path:
        return self.work / "root"

    async def run(self) -> None:
        """Run the remaining stages. Raises ImageBuildError."""
        self.work.mkdir(parents=True, exist_ok=True)
        base = self._debian if self.recipe.file.kind == "debian" else self._host
        download = spawn(self._download(), "download-wheels")
        try:
            await self._stage("base", base)
            await download
        finally:
            download.cancel()
            await asyncio.wait({download})

        if self.recipe.file.python is not None:
            await self._stage("python", self._python)
            await self._stage("compile", self._compile)
        await self._stage("finish", self._finish)
        if self.recipe.file.check:
            await self._stage("check", self._check)

    async def _stage(self, name: str, work: Callable[[], Awaitable[None]]) -> None:
        marker = self.work / f"done-{name}"
        if marker.exists():
            return
        self.progress(f"{self.recipe.reference}: {name}")
        await work()
        marker.touch()

    async def _debian(self) -> None:
        shutil.rmtree(self.root, ignore_errors=True)
        sources = self.work / "sources.list"
        sources.write_text(await debian_sources(self.recipe.file.suite))
        as_root = os.geteuid() == 0
        target = self.root if as_root else self.work / "root.tar"
        command = [
            _tool("mmdebstrap", "apt-get install mmdebstrap"),
            f"--mode={'root' if as_root else 'unshare'}",
            "--variant=essential",
            f"--include={','.join(self.recipe.file.packages)}",
            f"--extract-hook={_EXTRACT_HOOK}",
            "--dpkgopt=force-unsafe-io",  # one sync at the end replaces one for each file
            *(f"--aptopt={option}" for option in await host_apt_options()),
            self.recipe.file.suite,
            str(target),
            str(sources),
        ]
        if self.recipe.file.apt_sources:
            extra = self.work / "extra.sources"
            extra.write_text(self.recipe.file.apt_sources)
            command.append(str(extra))

        await self._tool_run(command)
        if not as_root:
            self.root.mkdir()
            unpack = ["tar", "-xf", str(target), "-C", str(self.root), "--no-same-owner", "--exclude=./dev/*"]
            await self._tool_run(unpack)
            target.unlink()
        await asyncio.to_thread(sync_filesystem, self.root)

    async def _host(self) -> None:
        _host_tree(self.root)

    async def _download(self) -> None:
        """Fill uv's cache while Debian's packages are installed. After a failure, the Python stage tries again."""
        spec = self.recipe.file
        if spec.python is None or spec.suite not in _SUITE_PYTHONS or (self.work / "done-base").exists():
            return

        self.progress(f"{self.recipe.reference}: download")
        scratch = self.work / "wheels"
        try:
            with suppress(ImageBuildError):
                await self._install_wheels(scratch, spec.python.version or _SUITE_PYTHONS[spec.suite])
        finally:
            shutil.rmtree(scratch, ignore_errors=True)

    async def _python(self) -> None:
        part = _python_part(self.recipe)
        target = self.root / part.target.lstrip("/")
        await self._install_wheels(target, part.version or self._link_python())

        scripts = self.root / part.scripts.lstrip("/")
        scripts.mkdir(parents=True, exist_ok=True)
        for script in sorted((target / "bin").iterdir()) if (target / "bin").is_dir() else ():
            _place_script(script, scripts / script.name)

    async def _install_wheels(self, target: Path, version: str) -> None:
        requirements = self.work / "requirements.txt"
        requirements.write_text(self.recipe.requirements)
        command = [
            _uv(), "pip", "install", "--target", str(target), "--python", sys.executable,
            "--python-version", version,
            "--only-binary", ":all:", "--require-hashes", "--no-deps", "--no-config", "-r", str(requirements),
        ]  # fmt: skip
        await self._tool_run(command)

    def _link_python(self) -> str:
        """Create PYTHON_LINK, and return the version of the image's Python."""
        interpreter = self.root / "usr/bin/python3"
        if not interpreter.is_symlink():
            raise ImageBuildError(f"image {self.recipe.reference}", "has no Python", "Add python3 to packages")

        name = interpreter.readlink().name
        link = self.root / PYTHON_LINK.lstrip("/")
        link.with_name(name).mkdir(parents=True, exist_ok=True)
        link.unlink(missing_ok=True)
        link.symlink_to(name)
        return name.removeprefix("python")

    async def _compile(self) -> None:
        target = _python_part(self.recipe).target
        command = ["/usr/bin/python3", "-m", "compileall", "-q", "-j", "0", "-x", "/tests/", target]
        await self._tool_run(self._inside(command), quiet=True, accept=(0, 1))

    async def _check(self) -> None:
        await self._tool_run(self._inside(self.recipe.file.check), quiet=True)

    def _inside(self, command: Sequence[str]) -> list[str]:
        return [
            _tool("bwrap", "apt-get install bubblewrap"), "--bind", str(self.root), "/",
            "--proc", "/proc", "--dev", "/dev", "--chdir", "/", "--clearenv",
            "--tmpfs", "/tmp", "--unshare-pid", "--die-with-parent", "--",  # noqa: S108 - of the sandbox
            *command,
        ]  # fmt: skip

    async def _finish(self) -> None:
        spec = self.recipe.file
        etc = self.root / "etc"
        for user in spec.users:
            shell = "/usr/sbin/nologin"
            _append_line(etc / "passwd", f"{user.name}:x:{user.uid}:{user.gid}::{user.home}:{shell}")
            _append_line(etc / "group", f"{user.name}:x:{user.gid}:")
        for name in spec.directories:
            (self.root / name.lstrip("/")).mkdir(parents=True, exist_ok=True)
        for name, text in {**spec.files, **self.recipe.sources}.items():
            place = self.root / name.lstrip("/")
            place.parent.mkdir(parents=True, exist_ok=True)
            place.write_text(text)
        for leftover in ("etc/resolv.conf", "etc/hostname"):
            (self.root / leftover).unlink(missing_ok=True)

    async def _tool_run(self, command: Sequence[str], *, quiet: bool = False, accept: tuple[int, ...] = (0,)) -> None:
        process = await asyncio.create_subprocess_exec(
            *command,
            stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.STDOUT,
            start_new_session=True,
        )
        assert process.stdout is not None
        last: list[str] = []
        apt_errors: list[str] = []  # the first ones have the cause, and the last ones are about cleaning up
        try:
            while line := await process.stdout.readline():
                text = line.decode(errors="replace").strip()
                last = [*last[-4:], text]
                if text.startswith(("E: ", "Err:")):
                    apt_errors.append(text)
                if not quiet and text.startswith("I: ") and "-hook" not in text:
                    self.progress(f"{self.recipe.reference}: {text[3:]}")
            code = await process.wait()
        except BaseException:
            with suppress(ProcessLookupError):  # it has just exited
                os.killpg(process.pid, signal.SIGTERM)
            await process.wait()
            raise
        if code not in accept:
            raise ImageBuildError(
                f"image {self.recipe.reference}",
                f"{Path(command[0]).name} failed: {' | '.join(apt_errors[:4] or last)}",
            )


def _host_tree(root: Path) -> None:
    """The skeleton of a `host` image: links, empty folders, and the few files of /etc that programs need."""
    shutil.rmtree(root, ignore_errors=True)
    for name in (*_TOP_FOLDERS, "usr", "etc", "dev", "proc", "sys"):
        (root / name).mkdir(parents=True)
    for name in ("bin", "sbin", "lib", "lib32", "lib64", "libx32"):
        if os.path.islink(f"/{name}"):
            (root / name).symlink_to(os.readlink(f"/{name}"))
    for name in _HOST_ETC:
        _copy_in(Path("/etc") / name, root / "etc" / name)
    (root / "etc/passwd").write_text("root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534::/:/usr/sbin/nologin\n")
    (root / "etc/group").write_text("root:x:0:\nnogroup:x:65534:\n")


def _python_part(recipe: LoadedRecipe) -> PythonPart:
    assert recipe.file.python is not None
    return recipe.file.python


def _tool(name: str, how: str) -> str:
    found = shutil.which(name)
    if found is None:
        raise ImageBuildError(name, "is not installed", how)
    return found


def _uv() -> str:
    try:
        from uv import find_uv_bin
    except ImportError:
        return _tool("uv", "pip install uv")
    return str(find_uv_bin())


def _place_script(script: Path, place: Path) -> None:
    """Move a console script, and point its shebang at the image's interpreter."""
    text = script.read_bytes()
    if text.startswith(b"#!") and b"python" in text.split(b"\n", 1)[0]:
        text = b"#!/usr/bin/python3\n" + text.split(b"\n", 1)[1]
    place.write_bytes(text)
    place.chmod(0o755)
    script.unlink()


def _append_line(path: Path, line: str) -> None:
    text = path.read_text() if path.exists() else ""
    if line not in text.splitlines():
        path.write_text(text + line + "\n")


def _copy_in(source: Path, place: Path) -> None:
    place.parent.mkdir(parents=True, exist_ok=True)
    if source.is_dir():
        shutil.copytree(source, place, symlinks=True)
    elif source.exists():
        shutil.copy2(source, place)
