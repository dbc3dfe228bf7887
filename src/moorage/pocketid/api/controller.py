"""The PocketIDAPI controller and its watches."""

from collections.abc import Iterable
from typing import Final

from moorage.core.meta import JsonObject
from moorage.kube.resources import SECRETS
from moorage.pocketid.lifecycle.client_factory import expire_lists
from moorage.pocketid.lifecycle.report import with_ready_metric
from moorage.pocketid.lifecycle.watches import (
    api_refs,
    instance_of,
    instance_watch,
    reference_index,
    referenced_keys,
    successor_watch,
)
from moorage.pocketid.tenancy.client_conflicts import BY_CLAIM, claims
from moorage.pocketid.types.api import FINALIZER, KIND
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.runtime.spec import ControllerSpec, Index, Watch, by_index, no_keys

from .apply import apply
from .decide import decide
from .observe import BY_NAMED_API, observe
from .report import report
from .state import ApiState, Plan


def _exchange_refs(api: JsonObject) -> Iterable[JsonObject]:
    return [(api["spec"].get("tokenExchange") or {}).get("clientRef") or {}]


_NAMING: Final = reference_index(CLIENT.resource, BY_NAMED_API, api_refs)
_EXCHANGING: Final = reference_index(KIND.resource, "pocketid-api-by-exchange-client", _exchange_refs)

CONTROLLER: Final[ControllerSpec[ApiState, Plan]] = ControllerSpec(
    name="pocketidapi",
    kind=KIND,
    finalizer=FINALIZER,
    server=instance_of,
    forget_reads=expire_lists,
    observe=observe,
    decide=decide,
    apply=apply,
    report=with_ready_metric(KIND, report),
    watches=(
        instance_watch(KIND),
        successor_watch(KIND),
        Watch(CLIENT.resource, referenced_keys(_NAMING)),
        Watch(CLIENT.resource, by_index(KIND.resource, _EXCHANGING.name)),
        Watch(SECRETS, no_keys),
    ),
    indices=(_NAMING, _EXCHANGING, Index(CLIENT.resource, BY_CLAIM, claims)),
)
