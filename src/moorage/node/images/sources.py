"""Choose the apt sources of an image. The host's own sources are only read."""

import asyncio
import os
import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from moorage.core.errors import ExternalError, InputError

MIRROR = "MOORAGE_DEBIAN_MIRROR"
SECURITY_MIRROR = "MOORAGE_DEBIAN_SECURITY_MIRROR"
DEFAULT_MIRROR = "http://deb.debian.org/debian"
KEYRING = Path("/usr/share/keyrings/debian-archive-keyring.gpg")
_POCKETS = ("", "-updates", "-security")
_DATE_CHECKS = ("Acquire::Check-Date", "Acquire::Check-Valid-Until")
_URL = re.compile(r"https?://[^\s@#/][^\s@#]*")


class MissingKeyring(ExternalError):
    """The host cannot verify Debian's packages."""


class AptSource(NamedTuple):
    uri: str
    release: str
    component: str = "main"


async def debian_sources(suite: str) -> str:
    """Return the `sources.list` of an image of `suite`. Raises InputError or ExternalError."""
    host = await _host_sources()
    if not host and not await asyncio.to_thread(KEYRING.exists):
        raise MissingKeyring("debian-archive-keyring", "is not installed", "apt-get install debian-archive-keyring")
    return "".join(f"{line}\n" for line in choose_sources(suite, host, os.environ))


def choose_sources(suite: str, host: Sequence[AptSource], environment: Mapping[str, str]) -> list[str]:
    """Prefer the user's mirror, then the host's sources for `suite`, then the host's mirrors, then the default."""
    mirror = _mirror(environment, MIRROR)
    security = _mirror(environment, SECURITY_MIRROR)

    chosen = _from_mirror(suite, mirror) if mirror else _from_host(suite, host) or _from_mirror(suite, DEFAULT_MIRROR)
    if security:
        release = f"{suite}-security"
        chosen = [*(source for source in chosen if source.release != release), AptSource(security, release)]

    deb = "deb" if host else f"deb [signed-by={KEYRING}]"  # other distributions do not trust Debian's keys
    return [f"{deb} {source.uri} {source.release} {source.component}" for source in dict.fromkeys(chosen)]


def _from_mirror(suite: str, mirror: str) -> list[AptSource]:
    return [
        AptSource(mirror, suite),
        AptSource(mirror, f"{suite}-updates"),
        AptSource(f"{mirror}-security", f"{suite}-security"),
    ]


def _from_host(suite: str, host: Sequence[AptSource]) -> list[AptSource]:
    if any(source.release == suite for source in host):
        return [source for source in host if source.release.partition("-")[0] == suite]

    # An installation disc holds only its own release.
    mirrors = [(source.uri, _pocket(source.release)) for source in host if not source.uri.startswith("cdrom:")]
    if not any(pocket == "" for _, pocket in mirrors):
        return []
    return [AptSource(uri, f"{suite}{pocket}") for uri, pocket in mirrors if pocket in _POCKETS]


def _pocket(release: str) -> str:
    """The suffix of a release's name, such as `-security` for `trixie-security`."""
    return release.removeprefix(release.partition("-")[0])


def _mirror(environment: Mapping[str, str], name: str) -> str:
    url = environment.get(name, "")
    if url and not _URL.fullmatch(url):
        # The sources stay in the image, where every pod could read a password.
        raise InputError(name, "must be an HTTP or HTTPS URL without credentials", f"Write it like {DEFAULT_MIRROR}")
    return url.rstrip("/")


async def host_apt_options() -> list[str]:
    """Return the host's own settings for apt's date checks, which a snapshot mirror needs, as lines of apt.conf."""
    return await _ask_apt("apt-config", "dump", *_DATE_CHECKS)


async def _host_sources() -> list[AptSource]:
    fields = "$(REPO_URI) $(RELEASE) $(COMPONENT)"
    lines = await _ask_apt("apt-get", "indextargets", "--format", fields, "Created-By: Packages", "Origin: Debian")
    return [AptSource(*line.rsplit(" ", 2)) for line in lines]


async def _ask_apt(program: str, *arguments: str) -> list[str]:
    try:
        process = await asyncio.create_subprocess_exec(program, *arguments, stdout=asyncio.subprocess.PIPE)
    except FileNotFoundError, PermissionError:  # the latter if PATH has a private folder
        raise ExternalError(program, "is not installed (builds images)", "Use a Debian virtual machine") from None

    output, _ = await process.communicate()
    return output.decode().splitlines()
