"""Check a store of External Secrets Operator, and push Secrets to it."""

from functools import partial
from typing import Final

from moorage.core.meta import JsonObject, annotations_of, text_at
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.types import SecretStoreRef
from moorage.runtime.children import Ensure

from .feature import Feature, Need, unmet
from .kinds import CLUSTER_SECRET_STORE, PUSH_SECRET, SECRET_STORE

_VERSION: Final = "moorage.internal/keys-version"
"""External Secrets Operator does not watch the source Secret, but pushes at once when an annotation changes."""
_PREVIOUS_PUSH: Final = "moorage.internal/previous-push"
"""The `syncedResourceVersion` when that version was requested. Any other value means that a push has followed."""


def store_feature(ref: SecretStoreRef | None) -> Feature:
    """Report an unreachable store. Its Secrets stay usable meanwhile, so this must not block a rollout."""
    if ref is None:
        return Feature("SecretsReady", "spec.secretStoreRef")
    resource = SECRET_STORE if ref.kind == SECRET_STORE.kind else CLUSTER_SECRET_STORE
    return Feature("SecretsReady", "spec.secretStoreRef", (Need(resource, ref.name, "SecretStoreNotReady"),))


def push_secret(
    instance: ServiceInstance, suffix: str, store: SecretStoreRef, source: str, match: JsonObject, version: str
) -> Need:
    """Copy a `version` of Secret `source` to the store. The copy outlives the service, as it may be the only one."""
    spec = {
        "deletionPolicy": "None",
        "secretStoreRefs": [{"kind": store.kind, "name": store.name}],
        "selector": {"secret": {"name": source}},
        "data": [{"match": match}],
    }
    manifest = _annotated({**instance.child(PUSH_SECRET, suffix), "spec": spec}, version, "")
    name = manifest["metadata"]["name"]
    return Need(PUSH_SECRET, name, "PushSecretNotSynced", manifest, partial(_not_pushed, version), _request_push)


def _request_push(desired: Ensure, live: JsonObject) -> tuple[Ensure]:
    """Ask for a push of a new version once the previous request is done, so that their reports cannot be confused."""
    stored = annotations_of(live)
    version = annotations_of(desired.manifest)[_VERSION]

    if _PREVIOUS_PUSH in stored and (stored.get(_VERSION) == version or _is_push_pending(live)):
        manifest = _annotated(desired.manifest, stored.get(_VERSION, ""), stored[_PREVIOUS_PUSH])
    else:
        manifest = _annotated(desired.manifest, version, _last_push(live))
    return (Ensure(PUSH_SECRET, manifest),)


def _not_pushed(version: str, push: JsonObject) -> str:
    """Explain why a PushSecret has not pushed this version of its Secret, or return "".

    Its Ready condition stays True after an edit, so only `syncedResourceVersion` shows what was pushed.
    """
    if problem := unmet()(push):
        return problem

    if _last_push(push).partition("-")[0] not in ("", str(push["metadata"].get("generation"))):
        return "has not pushed to its current path yet"
    if _is_push_pending(push) or annotations_of(push).get(_VERSION) != version:
        return "has not pushed the Secret since it changed; if this lasts, check that External Secrets is running"
    return ""


def _last_push(push: JsonObject) -> str:
    """Return the generation and a hash of the metadata at the last successful push, as in `3-5f1c`, or ""."""
    return text_at(push, "status", "syncedResourceVersion")


def _is_push_pending(push: JsonObject) -> bool:
    last = _last_push(push)
    return bool(last) and last == annotations_of(push).get(_PREVIOUS_PUSH)


def _annotated(manifest: JsonObject, version: str, previous_push: str) -> JsonObject:
    annotations = {_VERSION: version, _PREVIOUS_PUSH: previous_push}
    return {**manifest, "metadata": {**manifest["metadata"], "annotations": annotations}}
