"""Check what one-machine mode and the demos need from this machine, without changing anything."""

import asyncio
import getpass
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path

from moorage.app.machine.cached_images import image_age
from moorage.app.machine.run import IMAGES
from moorage.core.durations import format_age
from moorage.core.errors import ExternalError, MoorageError
from moorage.node.images.recipe import LoadedRecipe, load
from moorage.node.images.sources import MissingKeyring, debian_sources
from moorage.node.images.store import default_cache, find_recipe, runs_replaced_build
from moorage.process.linux import check_calls

_KEYSTONE = "moorage/keystone:30.0.0-trixie"
_WITH_CINDER = (_KEYSTONE, "moorage/cinder", "moorage/mariadb:11.8", "moorage/rabbitmq:4.0")
DEMO_IMAGES = {
    "ldap": (_KEYSTONE,),
    "cinder": _WITH_CINDER,
    "teams": _WITH_CINDER,
    "delegation": (_KEYSTONE,),
}
CEPH_20_IMAGES = tuple(name.replace("/cinder", "/cinder:29.0.0-ceph20") for name in DEMO_IMAGES["cinder"])
_SLAPD = {"/usr/sbin/slapd": "slapd"}
_CEPH = {
    "/usr/bin/rbd": "ceph-common",
    "/usr/bin/ceph-mon": "ceph-mon",
    "/usr/bin/ceph-mgr": "ceph-mgr",
    "/usr/bin/ceph-osd": "ceph-osd",
}
_DEMO_PROGRAMS = {"ldap": _SLAPD, "cinder": _CEPH, "teams": _SLAPD | _CEPH}
"""Each program, at the path where the demo runs it, with its Debian package."""
_GIB = 2**30
_IMAGE_SPACE = _GIB
"""The largest image takes about 0.7 GiB, and more while it is built."""
_NOBODY = 65534
_OLD_IMAGE = 30 * 24 * 3600


@dataclass(frozen=True, slots=True)
class Prerequisite:
    """One prerequisite. If it is missing, either a Debian `package` or a `fix` provides it."""

    name: str
    ok: bool
    detail: str
    package: str = ""
    fix: str = ""


def check_machine(data: Path | None = None) -> list[Prerequisite]:
    """Check the prerequisites of `moorage up`.

    That command builds images on demand, so this reserves space for only one.
    """
    missing = unbuilt([name for recipe in IMAGES for name in recipe.names])
    return _checks(missing, {}, min(len(missing), 1), data or Path.home(), _GIB // 4)


def image_ages() -> Iterator[Prerequisite]:
    """Report the age of each built image. An old image still works, so these checks always pass."""
    for recipe in (load(offered.folder) for offered in IMAGES):
        if (age := image_age(recipe)) is not None:
            advice = "; for security updates, run `moorage up --refresh-images`" if age > _OLD_IMAGE else ""
            if runs_replaced_build(default_cache() / recipe.folder_name):
                advice += "; pods still run an older build until you restart the machine"
            yield Prerequisite(
                recipe.reference, True, f"built {format_age(age)} ago from Debian {recipe.file.suite}{advice}"
            )


def check_demo(demo: str, *, ceph_20: bool = False) -> list[Prerequisite]:
    missing = unbuilt(CEPH_20_IMAGES if ceph_20 else DEMO_IMAGES[demo])
    programs = {} if ceph_20 else _DEMO_PROGRAMS.get(demo, {})
    data_space = _GIB if demo in ("cinder", "teams") else _GIB // 4
    return _checks(missing, programs, len(missing), Path(tempfile.gettempdir()), data_space)


def unbuilt(names: Sequence[str]) -> list[LoadedRecipe]:
    """The recipes of these images that are not in the cache."""
    recipes = [recipe for name in dict.fromkeys(names) if (recipe := find_recipe(IMAGES, name))]
    return [recipe for recipe in recipes if not os.path.isdir(default_cache() / recipe.folder_name / "root")]


def install_command(checks: Sequence[Prerequisite]) -> str:
    """The one command that installs every missing package, or an empty string."""
    packages = dict.fromkeys(check.package for check in checks if not check.ok and check.package)
    sudo = "sudo " if os.geteuid() else ""
    install = f"{sudo}apt-get update && {sudo}apt-get install -y --no-install-recommends"
    return f"{install} {' '.join(packages)}" if packages else ""


def describe_missing(checks: Sequence[Prerequisite]) -> str:
    """Describe each failed check on one line, followed by the install command. Return "" if all passed."""
    lines = [f"  {item.name}: {item.detail}{f'. {item.fix}' if item.fix else ''}" for item in checks if not item.ok]
    if command := install_command(checks):
        lines += ["Install the packages with:", f"  {command}"]
    return "\n".join(lines)


def require_demo(demo: str, *, ceph_20: bool = False) -> None:
    if missing := describe_missing(check_demo(demo, ceph_20=ceph_20)):
        raise ExternalError(f"the {demo} demo is missing prerequisites:\n{missing}")


def warn_about_machine(data: Path) -> None:
    """Print a warning if a prerequisite of pods is missing.

    This only warns, because the API server, the controllers and cached images may be all that the user needs.
    """
    if missing := ", ".join(dict.fromkeys(check.name for check in check_machine(data) if not check.ok)):
        sys.stderr.write(
            f"warning: pods may not start; see `moorage doctor` about: {missing}. An existing cloud needs no pods\n"
        )


def _checks(
    to_build: Sequence[LoadedRecipe], programs: dict[str, str], images: int, data: Path, data_space: int
) -> list[Prerequisite]:
    if not sys.platform.startswith("linux"):
        return [Prerequisite("Linux", False, f"this is {sys.platform}", fix="Use a Linux virtual machine")]
    return [
        _program("bwrap", "bubblewrap", "runs pods"),
        *_user_namespaces(),
        _interpreter(),
        _kernel_calls(),
        *(_build_tools(to_build) if to_build else ()),
        *(_program(path, package, "the demo runs it") for path, package in programs.items()),
        *_disk_space([(default_cache(), images * _IMAGE_SPACE), (data, data_space)]),
    ]


def _program(name: str, package: str, purpose: str) -> Prerequisite:
    found = shutil.which(name)
    return Prerequisite(Path(name).name, bool(found), found or f"not installed ({purpose})", package)


def _user_namespaces() -> Iterator[Prerequisite]:
    """Create a sandbox as the node does: as an unprivileged user, with its own /proc."""
    if bwrap := shutil.which("bwrap"):
        argv = [bwrap, "--unshare-user", "--disable-userns", "--unshare-pid", "--ro-bind", "/", "/", "--proc", "/proc"]
    elif unshare := shutil.which("unshare"):
        argv = [unshare, "--user"]
    else:
        return
    problem = _failure_of([*argv, "/bin/true"], user=None if os.geteuid() else _NOBODY)
    fix = (
        "Upgrade bubblewrap to 0.8 or later"
        if "Unknown option" in problem
        else "Allow unprivileged user namespaces (sysctl user.max_user_namespaces, kernel.unprivileged_userns_clone "
        "and kernel.apparmor_restrict_unprivileged_userns). A container must be privileged"
    )
    yield Prerequisite("user namespaces", not problem, problem or "available to unprivileged users", fix=fix)


def _interpreter() -> Prerequisite:
    """Start this Python as the node starts a container's supervisor: isolated, and without the environment."""
    problem = _failure_of([sys.executable, "-I", "-S", "-c", "import ctypes"])
    detail = f"{sys.executable} cannot supervise pods: {problem.splitlines()[-1]}" if problem else sys.executable
    fix = "Install Moorage with a Python that has the ctypes module and starts without LD_LIBRARY_PATH"
    return Prerequisite("Python", not problem, detail, fix=fix)


def _kernel_calls() -> Prerequisite:
    try:
        check_calls()
        problem = ""
    except (OSError, ImportError) as error:
        problem = f"pods need memfd_create, pidfd_open and pidfd_send_signal: {error}"
    fix = "Use Linux 5.3 or later, and allow these calls in any seccomp filter"
    return Prerequisite("system calls", not problem, problem or "memfd and pidfd are available", fix=fix)


def _failure_of(argv: Sequence[str], user: int | None = None) -> str:
    """Run a command with an empty environment. Return its error, or an empty string if it succeeds."""
    try:
        result = subprocess.run(  # noqa: S603 - fixed arguments
            argv, user=user, group=user, cwd="/", env={}, capture_output=True, text=True, timeout=20, check=False
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        return str(error)
    return (result.stderr.strip().rstrip(".") or f"exit status {result.returncode}") if result.returncode else ""


def _build_tools(recipes: Sequence[LoadedRecipe]) -> Iterator[Prerequisite]:
    yield _program("mmdebstrap", "mmdebstrap", "builds images")
    has_uv = bool(find_spec("uv") or shutil.which("uv"))
    yield Prerequisite(
        "uv", has_uv, "installed" if has_uv else "not installed (builds images)", fix="Run `pip install uv`"
    )
    suites = sorted({recipe.file.suite for recipe in recipes})
    yield from dict.fromkeys(map(_apt_sources, suites))  # several suites can fail for the same reason
    if os.geteuid():
        yield _program("newuidmap", "uidmap", "builds images without root")
        yield _subordinate_ids()


def _apt_sources(suite: str) -> Prerequisite:
    name = "apt sources"
    try:
        sources = asyncio.run(debian_sources(suite))
    except MissingKeyring as error:
        return Prerequisite(name, False, f"{error.what} {error.why}", package=error.what)
    except MoorageError as error:
        return Prerequisite(name, False, f"{error.what} {error.why}", fix=error.fix)

    hosts = dict.fromkeys(re.findall(r"://(?:\S*@)?([^/\s]+)", sources))
    return Prerequisite(name, True, f"Debian {suite} from {', '.join(hosts) or 'local sources'}")


def _subordinate_ids() -> Prerequisite:
    try:
        user = getpass.getuser()
        tables = [Path(f"/etc/sub{kind}id").read_text().splitlines() for kind in "ug"]
        found = all(any(line.startswith((f"{user}:", f"{os.geteuid()}:")) for line in table) for table in tables)
    except OSError, KeyError:
        found = False
    detail = (
        "subordinate IDs are assigned" if found else "building images needs root, or subordinate user and group IDs"
    )
    return Prerequisite(
        "root or subordinate IDs", found, detail, fix="Run as root, or add ranges to /etc/subuid and /etc/subgid"
    )


def _disk_space(needs: Sequence[tuple[Path, int]]) -> Iterator[Prerequisite]:
    """Check each filesystem against the sum of the bytes that its directories need."""
    filesystems: dict[int, tuple[Path, int]] = {}
    for path, size in needs:
        if not size:
            continue
        existing = next(folder for folder in (path, *path.absolute().parents) if os.path.exists(folder))
        first, total = filesystems.get(existing.stat().st_dev, (existing, 0))
        filesystems[existing.stat().st_dev] = first, total + size
    for path, size in filesystems.values():
        free = shutil.disk_usage(path).free
        detail = f"{path} has {free / _GIB:.1f} GiB free and needs {size / _GIB:.1f} GiB"
        fix = "Free some space, or move the images with XDG_CACHE_HOME and a demo's data with TMPDIR"
        yield Prerequisite("disk space", free >= size, detail, fix=fix)
