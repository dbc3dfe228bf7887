"""The input and output of a layout."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Final

from moorage.cinder.export import VolumeBackend
from moorage.keystone.export import Identity, Logins
from moorage.openstack.offline import Skipped
from moorage.runtime.manifests.files import Note

from .current.deployment import Deployment
from .reasons import Reason

SECRETS: Final = "secrets"
"""The only folder whose files may contain secrets."""


@dataclass(frozen=True, slots=True)
class Cloud:
    """Everything that the manifests attach to one cloud, and what that cloud already has."""

    identity: Identity | None
    volumes: tuple[VolumeBackend, ...]
    logins: Logins | None = None
    current: Deployment = field(default_factory=Deployment)


@dataclass(frozen=True, slots=True)
class File:
    """A file, and what the cloud's owner must do with it."""

    name: str
    content: bytes = field(repr=False)
    instruction: str
    secret: bool = False
    in_place: bool = False
    """Whether the output folder is the deployment tool's own, which keeps no secrets apart."""
    variables: tuple[str, ...] = ()
    """The names of the Ansible variables that it sets for all hosts."""

    @property
    def path(self) -> str:
        """The place below the output folder."""
        return f"{SECRETS}/{self.name}" if self.secret and not self.in_place else self.name


@dataclass(frozen=True, slots=True)
class Step:
    """Something to do besides installing a file."""

    instruction: str
    after_deployment: bool = False


@dataclass(frozen=True, slots=True)
class Conflict:
    """Something at `source` in the current configuration that the export would replace or not work with."""

    reason: Reason
    source: str
    message: str


type Output = Iterator[File | Step | Skipped | Conflict | Note]
"""A `Skipped` is something that the layout cannot express. It stops the export."""
type Layout = Callable[[Cloud], Output]
