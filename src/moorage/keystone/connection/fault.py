"""Why a Keystone, or a backend's input, cannot be used."""

from typing import NamedTuple


class Fault(NamedTuple):
    """The reason why a resource is skipped. A `pending` fault resolves without user action."""

    reason: str
    message: str
    pending: bool = False
    field: str = ""
    """The path of the spec field that references the faulty input, if known."""
