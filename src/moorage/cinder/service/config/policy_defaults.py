"""Choose between Cinder's policy by role and its old one, in which any role on a project may change its volumes."""

from typing import Final

from moorage.cinder.types.service import CinderSpec
from moorage.openstack.config.options import Sections, normalized

SECTION: Final = "oslo_policy"
OPTION: Final = "enforce_new_defaults"
PATH: Final = f"spec.extraConfig[{SECTION}][{OPTION}]"
OLD_POLICY: Final = "OldPolicy"
ADVICE: Final = (
    "Cinder keeps its old policy, in which a reader can delete the project's volumes. Give the role member to everyone"
    f' who changes volumes, and write {PATH}: "true". Release 2026.2 enforces that anyway'
)
_ON_BY_DEFAULT_SINCE: Final = "2026.2"


def relies_on_default(spec: CinderSpec, release: str) -> bool:
    """Whether only Moorage's default turns the old policy off, because neither the release nor the manifest does."""
    return release < _ON_BY_DEFAULT_SINCE and OPTION not in normalized(spec.extra_config or {}).get(SECTION, ())


def keeps_old_policy(spec: CinderSpec, release: str, running: Sections) -> bool:
    """Whether the old policy is in use although nobody has asked for it.

    No test can tell who would lose access without it, because Cinder's account may not list role assignments.
    """
    return relies_on_default(spec, release) and bool(running) and OPTION not in normalized(running).get(SECTION, ())
