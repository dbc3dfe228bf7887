"""Find the limits of a backend that an edit has lost."""

from collections.abc import Mapping
from typing import Final

from moorage.cinder.types.backend import CinderBackendSpec
from moorage.openstack.config.lost_lines import Kept, lost_options

BACKEND_SECTION: Final = "backend_defaults"
"""The section of cinder.conf that takes the same options as a backend's own."""


def lost_limits(running: Mapping[str, str], spec: CinderBackendSpec) -> Kept:
    """Find the running options that limit the backend's use, and that the spec omits."""
    declared = spec.extra_options or {}
    return sum(
        lost_options({BACKEND_SECTION: running}, {BACKEND_SECTION: declared}, "spec.extraOptions[{key}]"), Kept()
    )
