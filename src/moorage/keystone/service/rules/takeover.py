"""Take over the children that the C5C3 keystone-operator created for the same Keystone, without an outage."""

from collections.abc import Iterable, Iterator
from typing import Final

from moorage.core.meta import JsonObject, annotations_of, is_terminating
from moorage.keystone.addresses import PORT
from moorage.keystone.service.manifests import federated_pods
from moorage.keystone.service.plan import Action
from moorage.keystone.service.state import KeystoneState
from moorage.openstack.kinds import CRON_JOB, DEPLOYMENT, SERVICE
from moorage.runtime.children import Ensure, Remove, TakeOver
from moorage.runtime.drift import APPLIED
from moorage.runtime.projection import rolled_out

from . import old_pods

FINALIZERS: Final = ("keystone.openstack.c5c3.io/finalizer", "keystone.openstack.c5c3.io/openbao-finalizer")
ROTATION_JOBS: Final = ("-fernet-rotate", "-credential-rotate", "-admin-password-rotate")
"""Name suffixes of its CronJobs. This controller rotates by itself, and twice would drop keys too early."""


def stop_rotation_jobs(state: KeystoneState) -> Iterator[Remove]:
    for suffix in ROTATION_JOBS:
        live = state.child(CRON_JOB, state.name + suffix)
        if live is not None and state.owns(live) and not is_terminating(live):
            yield Remove(CRON_JOB, live)


def with_takeover(state: KeystoneState, actions: Iterable[Action]) -> Iterator[Action]:
    """Adapt the actions that apply an inherited child."""
    for action in actions:
        live = state.child(action.resource, action.manifest["metadata"]["name"]) if isinstance(action, Ensure) else None
        if not isinstance(action, Ensure) or live is None or not state.owns(live):
            yield action
            continue
        if _is_inherited(live):
            yield TakeOver(action.resource, live)
        yield Ensure(
            action.resource, {**action.manifest, "spec": {**action.manifest["spec"], **_kept(state, action, live)}}
        )


def _is_inherited(live: JsonObject) -> bool:
    return APPLIED not in annotations_of(live)


def _kept(state: KeystoneState, action: Ensure, live: JsonObject) -> JsonObject:
    if action.resource == DEPLOYMENT:
        return {"selector": live["spec"]["selector"]}  # it is immutable, and theirs lacks the component
    if action.resource == SERVICE and live["metadata"]["name"] == state.name and _old_pods_serve(state, live):
        # Their pods name the port differently, so only its number reaches both generations.
        number = federated_pods.PORT if state.desired.sidecar else PORT
        return {"ports": [{**port, "targetPort": number} for port in action.manifest["spec"]["ports"]]}
    return {}


def _old_pods_serve(state: KeystoneState, service: JsonObject) -> bool:
    deployment = state.child(DEPLOYMENT, state.name)
    if deployment is None or _is_inherited(deployment):
        return deployment is not None
    by_number = any(isinstance(port.get("targetPort"), int) for port in service["spec"].get("ports") or ())
    return by_number and (not rolled_out(deployment) or old_pods.draining(state))
