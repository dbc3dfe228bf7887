"""The settings that only a cloud's files show, and not its API."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from .conf_file import Settings
from .ldap import ReadFile
from .oidc_settings import OidcConfig


class DomainFile(NamedTuple):
    label: str
    settings: Settings
    read_beside: ReadFile
    is_literal: bool = False


@dataclass(frozen=True, slots=True, repr=False)
class HostFiles:
    uses_database: bool
    """Whether Keystone reads the stored domain configurations, and ignores `domains`."""
    domains: Mapping[str, DomainFile]
    oidc: OidcConfig
    auth_methods: Sequence[str]
    read_file: ReadFile
    deployed_by: str | None = None
    system_cas: str = ""
    """The path of the system's CA bundle as Keystone sees it, if that is known."""
