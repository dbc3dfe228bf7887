"""Declare the DelegatableService controller and its watches to the runtime."""

from typing import Final

from moorage.core.meta import JsonObject, Key, key_of
from moorage.kube.resources import SECRETS
from moorage.runtime.spec import ControllerSpec, Index, Watch, by_index

from .apply import apply
from .decide import decide
from .observe import BY_MARKER, observe
from .report import report
from .state import Observed, Write
from .types import FINALIZER, KIND


def _secrets(obj: JsonObject) -> list[str]:
    return [str(Key(key_of(obj).namespace, KIND.parse(obj).spec.credentials_secret_ref.name))]


_BY_SECRET: Final = Index(KIND.resource, "credentials", _secrets, declared=True)

CONTROLLER: Final[ControllerSpec[Observed, Write]] = ControllerSpec(
    name="delegatableservice",
    kind=KIND,
    finalizer=FINALIZER,
    observe=observe,
    decide=decide,
    apply=apply,
    report=report,
    watches=(Watch(SECRETS, by_index(KIND.resource, _BY_SECRET.name)),),
    indices=(_BY_SECRET, BY_MARKER),
    forget_reads=lambda _ctx, _service: None,  # every reconcile reads the client again
    rounds=4,
)
