"""Fill in the configuration with which an OpenStack service accepts delegated tokens or acts for users.

A template consists of parts, each of which starts with a line `### TARGET: DESCRIPTION`. A service's own
template includes that of the chosen route as `$accept_tokens`, or as `$accept_options` to continue its current part.
"""

import re
import secrets
from dataclasses import dataclass
from importlib.resources import files
from string import Template
from typing import Final, Literal, NamedTuple

from moorage.core.errors import InputError
from moorage.delegation.config import Config
from moorage.delegation.spiffe.ids import parse_id

from .services import CONF_FILES, FACADE_REASONS, FILTER_MODULES, PASTE_FILES, SERVICE_TYPES, catalog_types

__all__ = ["SERVICE_TYPES", "Snippet", "Svid", "snippets"]

_FACADE_NOTE: Final = """\
# The facade validates every token, so the delegation service needs the same availability as Keystone.
# While it is down, this API fails for all users. A revoked token works for up to token_cache_time seconds."""
_HEADING: Final = re.compile(r"^### (\S+): (.*)\n", re.MULTILINE)
_PLAIN_VALUE: Final = re.compile(r"[\w@%+=:,./-]+")
"""Needs no quoting in a shell or in oslo.config."""


class Snippet(NamedTuple):
    """Text for a file, or a command if `target` is `shell`."""

    target: str
    description: str
    text: str


@dataclass(frozen=True, slots=True)
class Svid:
    """The service's SPIFFE ID and where it finds its SVID. Services that cannot use the socket use the files."""

    spiffe_id: str
    svid_cert: str
    svid_key: str
    bundle: str
    workload_api_socket: str | None = None


def snippets(
    service: str,
    config: Config,
    svid: Svid,
    route: Literal["filter", "facade"] = "facade",
    service_type: str | None = None,
) -> list[Snippet]:
    """Generate the configuration snippets that a service needs for delegation.

    A service that cannot use the filter gets the facade, with the reason.
    """
    types = catalog_types(service, service_type)
    _check(svid)

    facade_note = _FACADE_NOTE
    if reason := FACADE_REASONS.get(service):
        route = "facade"
        facade_note = f"# {service.capitalize()} needs the facade, not the filter, because {reason}.\n{facade_note}"

    pem = {"svid_cert": svid.svid_cert, "svid_key": svid.svid_key, "bundle": svid.bundle}
    source = {"workload_api_socket": svid.workload_api_socket} if svid.workload_api_socket else pem
    values = pem | {
        "conf_file": CONF_FILES.get(service, f"{service}.conf"),
        "paste_file": PASTE_FILES.get(service, "api-paste.ini"),
        "filter_module": FILTER_MODULES.get(service, "moorage_auth.middleware"),
        "service_type": types[0],
        "service_types": ",".join(types),
        "spiffe_id": svid.spiffe_id,
        "svid_options": "\n".join(f"{name} = {value}" for name, value in source.items()),
        "public": config.oauth2.public_endpoint,
        "internal": config.oauth2.internal_endpoint or "",
        "cache_secret": secrets.token_hex(32),
        "facade_note": facade_note,
    }

    accept_tokens = _fill(f"{route}-{service}", values) or _fill(route, values)
    values["accept_tokens"] = accept_tokens
    values["accept_options"] = _HEADING.sub("", accept_tokens, count=1)
    text = _fill(service, values) or accept_tokens
    if config.spiffe is None and svid.spiffe_id in text:
        text = accept_tokens  # without SPIFFE, a service can accept delegated tokens but not obtain any

    _, *parts = _HEADING.split(text)
    return [Snippet(parts[at], parts[at + 1], parts[at + 2].strip() + "\n") for at in range(0, len(parts), 3)]


def _fill(name: str, values: dict[str, str]) -> str:
    """Return the filled-in template, or an empty string if there is none."""
    template = files(__name__) / f"{name}.txt"
    return Template(template.read_text()).substitute(values).strip() if template.is_file() else ""


def _check(svid: Svid) -> None:
    try:
        parse_id(svid.spiffe_id)
    except ValueError as error:
        raise InputError("--spiffe-id", str(error), "Write it like spiffe://cloud.example/service/heat") from None
    for name in ("svid_cert", "svid_key", "bundle", "workload_api_socket"):
        if (value := getattr(svid, name)) is not None and not _PLAIN_VALUE.fullmatch(value):
            option = f"--{name.replace('_', '-')}"
            raise InputError(option, "must not contain spaces, quotes or other special characters", "Use a plain path")
