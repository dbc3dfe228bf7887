"""The PersistentVolumeClaim controller. Each claim is a local directory, deleted with the claim.

A finalizer keeps the claim until no pod uses it and its directory has been removed.
"""

from pathlib import Path

from moorage.core.meta import JsonObject, Key, is_terminating, key_of
from moorage.kube.resources import PODS, PVCS
from moorage.node.api import Api
from moorage.node.controllers.loop import Controller
from moorage.node.controllers.templates import is_active
from moorage.node.pods.directories import remove
from moorage.node.pods.volumes import claim_folder

FINALIZER = "kubernetes.io/pvc-protection"


def controller(api: Api, claims: Path) -> Controller:
    """Create the controller. `claims` is the directory that holds all claims' data."""

    def changed(old: JsonObject | None, new: JsonObject | None) -> None:
        if old is not None and (new is None or new["metadata"]["uid"] != old["metadata"]["uid"]):
            remove(claim_folder(claims, old), claims)

    async def reconcile(api: Api, claim: JsonObject) -> float | None:
        return await _reconcile(api, claim, claims)

    controller = Controller(PVCS, reconcile)
    api.reflectors[PVCS].subscribe(changed)
    api.reflectors[PODS].subscribe(lambda old, new: _enqueue_claims(controller, new or old or {}))
    return controller


def _enqueue_claims(controller: Controller, pod: JsonObject) -> None:
    for name in _claims_of(pod):
        controller.queue.add(Key(pod["metadata"]["namespace"], name))


async def _reconcile(api: Api, claim: JsonObject, claims: Path) -> float | None:
    held = claim["metadata"].get("finalizers") or []
    if not is_terminating(claim):
        if FINALIZER not in held:
            await _set_finalizers(api, claim, [*held, FINALIZER])
        await api.set_status(PVCS, claim, status_of(claim))
    elif FINALIZER in held and not in_use(claim, api.list(PODS, claim["metadata"]["namespace"])):
        remove(claim_folder(claims, claim), claims)
        await _set_finalizers(api, claim, [name for name in held if name != FINALIZER])
    return None


async def _set_finalizers(api: Api, claim: JsonObject, finalizers: list[str]) -> None:
    """Set the finalizers. A concurrent change causes a conflict and a retry."""
    meta = {"finalizers": finalizers, "resourceVersion": claim["metadata"]["resourceVersion"]}
    await api.patch(PVCS, claim, {"metadata": meta})


def in_use(claim: JsonObject, pods: tuple[JsonObject, ...]) -> bool:
    """Whether a running or terminating pod uses the claim."""
    return any(key_of(claim).name in _claims_of(pod) and (is_active(pod) or is_terminating(pod)) for pod in pods)


def _claims_of(pod: JsonObject) -> list[str]:
    volumes = pod["spec"].get("volumes") or ()
    return [item["persistentVolumeClaim"]["claimName"] for item in volumes if "persistentVolumeClaim" in item]


def status_of(claim: JsonObject) -> JsonObject:
    """Report the claim as bound with the requested size, which is not enforced."""
    spec = claim["spec"]
    requested = (spec.get("resources") or {}).get("requests") or {}
    return {"phase": "Bound", "accessModes": list(spec.get("accessModes") or ()), "capacity": dict(requested)}
