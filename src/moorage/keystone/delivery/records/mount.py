"""How a backend's settings reach Keystone, and how far its files have got."""

from dataclasses import dataclass
from enum import Enum, auto


class Delivery(Enum):
    MOUNTED = auto()
    """The pods of a Keystone mount its files."""
    PUBLISHED = auto()
    """The owner of an ExternalKeystone installs its files from a Secret."""
    STORED = auto()
    """An ExternalKeystone keeps the LDAP settings in its database."""


@dataclass(frozen=True, slots=True)
class Mount:
    """The state of a backend's files in the Keystone Deployments.

    Args:
        exists: the Deployment exists.
        carries: it mounts a file of this backend, or a Secret that cannot be read.
        current: the mounted files are the desired ones.
        rolled_out: every replica runs the current template and is ready.
        replaced: every replica runs the current template, ready or not.
        draining: a terminating pod still serves with previous files.
        outdated: a federated backend's previous files have not been replaced yet.
    """

    exists: bool
    carries: bool
    current: bool
    rolled_out: bool
    replaced: bool = False
    draining: bool = False
    outdated: bool = False
