"""Locate the example manifests. The wheel has a copy of some; an editable install reads the checkout's."""

from pathlib import Path
from typing import Final

from moorage.core.unfilled import MARKER, placeholder

_PACKAGE = Path(__file__).parent
_PASSWORDS: Final = {
    placeholder("a new password for admin"): "change-me-please",
    placeholder("a new password for the database user keystone"): "change-me-keystone-database",
    placeholder("a new password for the database user cinder"): "change-me-cinder-database",
    placeholder("a new password for the database"): "change-me-database",
    placeholder("a new password for the broker"): "change-me-broker",
    placeholder("a new password for the service user"): "change-me-service-user",
}
"""The demos listen on loopback only, so their passwords can be public."""


def example(name: str) -> Path:
    """The path of `examples/NAME`. The folders that ship are listed under `force-include` in pyproject.toml."""
    shipped = _PACKAGE / "examples"
    return (shipped if shipped.is_dir() else _PACKAGE.parents[2] / "examples") / name


def with_passwords(text: str) -> str:
    """Replace the examples' placeholders with the demos' passwords."""
    return MARKER.sub(lambda found: _PASSWORDS.get(found[0], found[0]), text)
