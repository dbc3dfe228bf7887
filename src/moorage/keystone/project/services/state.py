"""What the services other than Keystone have for a project, and the plans that change it."""

import math
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, NamedTuple

from moorage.core.outcome import Waiting
from moorage.keystone.types.project import Service

if TYPE_CHECKING:
    from moorage.openstack.identity.catalog import Endpoint

UNLIMITED: Final = -1


def size_of(limit: int) -> float:
    return math.inf if limit == UNLIMITED else limit


@dataclass(frozen=True, slots=True)
class Quota:
    """A project's limits in one service of one region.

    Args:
        used: the current use, if the service refuses a limit below it.
        defaults: those of the keys that are no longer declared.
        ceilings: the defaults of the declared keys that the project's class lacks.
    """

    service: Service
    endpoint: Endpoint
    limits: Mapping[str, int]
    used: Mapping[str, int]
    defaults: Mapping[str, int]
    ceilings: Mapping[str, int] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class TypeAccess:
    """A volume type in one region. A removed one is closed to new volumes, and awaits its deletion."""

    endpoint: Endpoint
    name: str
    id: str
    is_public: bool
    is_removed: bool
    has_access: bool


class ServiceFault(NamedTuple):
    """Why one server cannot be used. `endpoint` is None if the catalog lacks the service."""

    service: Service
    endpoint: Endpoint | None
    obstacle: Waiting


@dataclass(frozen=True, slots=True)
class Services:
    """What the other services have for a project. A failed request concerns only its own service and region.

    Args:
        partly_disabled: the services with a disabled region, which was not read.
    """

    quotas: tuple[Quota, ...] = ()
    quota_faults: tuple[ServiceFault, ...] = ()
    types: tuple[TypeAccess, ...] = ()
    type_faults: tuple[ServiceFault, ...] = ()
    partly_disabled: frozenset[Service] = frozenset()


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
