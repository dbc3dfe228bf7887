"""Check option names against `catalogue.json`, the options of each Cinder release and its libraries."""

from collections.abc import Iterable
from functools import cache
from typing import Final

from moorage.cinder.types.service import PROFILE, Cinder
from moorage.openstack.config.option_names import Names, by_version, did_you_mean, hint, of_any_version
from moorage.openstack.config.option_types import ANY_RELEASE, OptionTypes
from moorage.openstack.releases import major_of_tag, release_of_tag

_PACKAGE: Final = "moorage.cinder"
_BACKEND_SECTIONS: Final = ("backend", "backend_defaults")
BACKEND_TYPES: Final = OptionTypes(_PACKAGE, ANY_RELEASE)


def driver_section(backend_type: str) -> str:
    """The section of `BACKEND_TYPES` with the options that a driver reads. It ignores those of other drivers."""
    return f"backend:{backend_type.lower()}"


def option_types(cinder: Cinder) -> OptionTypes:
    return OptionTypes(_PACKAGE, major_of_tag(PROFILE, cinder.spec.open_stack_release))


@cache
def _releases() -> dict[str | None, Names]:
    return {release_of_tag(PROFILE, version): names for version, names in by_version(_PACKAGE).items()}


@cache
def _in_any_release(*sections: str) -> frozenset[str]:
    return frozenset(name for section in sections for name in of_any_version(_PACKAGE).get(section, ()))


@cache
def reserved_sections() -> frozenset[str]:
    """The sections of cinder.conf in any release, in lowercase. A backend cannot have one of these names."""
    return frozenset(section.lower() for section in of_any_version(_PACKAGE))


def unknown_backend_options(keys: Iterable[str]) -> list[str]:
    """List, sorted, the keys that no release reads from a backend's section."""
    return sorted(key for key in keys if key not in _in_any_release(*_BACKEND_SECTIONS))


def backend_option_hint(key: str) -> str:
    """Suggest a fix for an unknown backend option, or return ""."""
    if key in _in_any_release("DEFAULT"):
        return "set it in spec.extraConfig[DEFAULT] of the Cinder"
    return did_you_mean(key, _in_any_release(*_BACKEND_SECTIONS))


def release_known(cinder: Cinder) -> bool:
    return cinder.spec.open_stack_release in _releases()


def is_unknown(cinder: Cinder, section: str, key: str) -> bool:
    known = _releases().get(cinder.spec.open_stack_release)
    return known is not None and key not in known.get(section, ())


def is_in_no_release(section: str, key: str) -> bool:
    return key not in of_any_version(_PACKAGE).get(section, ())


def option_hint(cinder: Cinder, section: str, key: str) -> str:
    """Suggest a fix for an unknown option, or return ""."""
    if section == "delegation_auth":
        return "use spec.delegation"

    known = _releases().get(cinder.spec.open_stack_release) or of_any_version(_PACKAGE)
    fallback = "" if section in known else "the options of a backend belong in its spec.extraOptions"
    return hint(known, section, key) or fallback
