"""The PocketIDInstance controller and its watches.

Secrets are watched so that new keys and settings take effect immediately. Children are garbage collected; those that
outlive the instance have no owner.
"""

from collections.abc import Iterable
from typing import Final

from moorage.core.meta import JsonObject, Key
from moorage.core.outcome import Outcome
from moorage.kube.resources import DEPLOYMENTS, PVCS, SECRETS, SERVICES
from moorage.pocketid import metrics
from moorage.pocketid.lifecycle.credentials import credential_secrets
from moorage.pocketid.types.instance import FINALIZER, KIND
from moorage.runtime.context import ReconcileContext
from moorage.runtime.orphans import Orphans
from moorage.runtime.spec import ControllerSpec, Index, Report, Watch, by_index, owned

from .apply import apply
from .decide import decide
from .dependents import (
    BY_INSTANCE,
    DEPENDENT_KINDS,
    HELD_KEYS,
    binding_changed,
    held_in,
    instance_of,
    unblocked_instances,
)
from .observe import observe
from .report import report
from .state import InstanceState, Plan
from .workload.children import ENCRYPTION_KEY
from .workload.claims import PRUNING, retain_all
from .workload.observe import OPTIONAL_TYPES, claim_names, generated_secrets, referenced_secrets

BY_SECRET: Final = "pocketid-instance-by-secret"  # noqa: S105 - the name of an index
BY_CLAIM: Final = "pocketid-instance-by-claim"


def _secrets_of(instance: JsonObject) -> Iterable[str]:
    if (instance["spec"].get("external")) is not None:
        yield from map(str, credential_secrets(instance))
        return
    parsed = KIND.parse(instance)
    yield from (
        f"{parsed.metadata.namespace}/{name}" for name in {*generated_secrets(parsed), *referenced_secrets(parsed)}
    )


def _claim_of(instance: JsonObject) -> Iterable[str]:
    if instance["spec"].get("external") is None:
        yield from (f"{instance['metadata']['namespace']}/{name}" for name in claim_names(KIND.parse(instance)))


def _report_with_metrics(state: InstanceState, outcome: Outcome) -> Report:
    result = report(state, outcome)
    spec = state.instance.spec
    metrics.ready(KIND.kind, state.instance.key, all(item.is_true for item in result.conditions))
    if "version" in result.status:
        how = "External" if spec.external is not None else spec.deployment_type
        public = state.url if spec.external is None else spec.external.url.rstrip("/")
        metrics.instance(state.instance.key, result.status["version"], how, spec.app_url or public)
    return result


_ORPHANS: Final = Orphans(PRUNING.labels, (SECRETS, SERVICES, DEPLOYMENTS), (ENCRYPTION_KEY,))


async def _protect(ctx: ReconcileContext, key: Key, obj: JsonObject | None) -> None:
    await _ORPHANS.adopt(ctx, obj)
    await PRUNING.annotate(ctx, key, obj)


CONTROLLER: Final[ControllerSpec[InstanceState, Plan]] = ControllerSpec(
    name="pocketidinstance",
    kind=KIND,
    finalizer=FINALIZER,
    observe=observe,
    decide=decide,
    apply=apply,
    report=_report_with_metrics,
    reconcile_probes=lambda _instance: True,
    protect=_protect,
    safeguard=retain_all,
    optional_types=OPTIONAL_TYPES,
    watches=(
        *PRUNING.watches,
        *_ORPHANS.watches,
        Watch(SECRETS, by_index(KIND.resource, BY_SECRET)),
        Watch(PVCS, by_index(KIND.resource, BY_CLAIM)),
        Watch(SERVICES, owned(KIND)),
        Watch(DEPLOYMENTS, owned(KIND)),
        *(Watch(kind.resource, unblocked_instances, binding_changed) for kind in DEPENDENT_KINDS),
    ),
    indices=(
        *PRUNING.indices,
        *_ORPHANS.indices,
        Index(KIND.resource, BY_SECRET, _secrets_of),
        Index(KIND.resource, BY_CLAIM, _claim_of),
        Index(SECRETS, HELD_KEYS, held_in),
        *(Index(kind.resource, BY_INSTANCE, instance_of) for kind in DEPENDENT_KINDS),
    ),
)
