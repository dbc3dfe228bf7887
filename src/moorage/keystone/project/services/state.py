"""What the services other than Keystone have for a project, and the plans that change it."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from moorage.core.outcome import Waiting
from moorage.keystone.types.project import Service

if TYPE_CHECKING:
    from moorage.openstack.catalog import Endpoint


@dataclass(frozen=True, slots=True)
class Quota:
    """A project's limits in one service of one region. `defaults` has only the keys that are to be reset."""

    service: Service
    endpoint: Endpoint
    limits: Mapping[str, int]
    used: Mapping[str, int]
    defaults: Mapping[str, int]


@dataclass(frozen=True, slots=True)
class TypeAccess:
    """A volume type in one region. A removed one is closed to new volumes, and awaits its deletion."""

    endpoint: Endpoint
    name: str
    id: str
    is_public: bool
    is_removed: bool
    has_access: bool


@dataclass(frozen=True, slots=True)
class Services:
    """What the other services have for a project. A failed request concerns only its own service."""

    quotas: tuple[Quota, ...] = ()
    quota_faults: Mapping[Service, Waiting] = field(default_factory=dict)
    types: tuple[TypeAccess, ...] = ()
    type_fault: Waiting | None = None


class Contents(NamedTuple):
    """What keeps a project from being deleted: descriptions of its data, and of the services that may have more."""

    data: tuple[str, ...] = ()
    uninspected: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class SetQuota:
    quota: Quota
    limits: Mapping[str, int]


@dataclass(frozen=True, slots=True)
class SetTypeAccess:
    """Give the project access if it has none, and remove it otherwise."""

    access: TypeAccess
