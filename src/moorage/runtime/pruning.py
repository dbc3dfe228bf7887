"""Keep Argo CD from deleting children that have no owner reference.

With label tracking, an Application claims every ownerless object whose instance label is the Application's name, and
prunes it because it is not in Git. That fits retained data, and every child on a target cluster.
"""

from typing import Final

from moorage.core.meta import JsonObject, annotations_of, owners_of

INSTANCE: Final = "app.kubernetes.io/instance"
SYNC_OPTIONS: Final = "argocd.argoproj.io/sync-options"
NO_PRUNING: Final = {SYNC_OPTIONS: "Prune=false,Delete=false", "argocd.argoproj.io/compare-options": "IgnoreExtraneous"}
FLUX_PRUNE: Final = "kustomize.toolkit.fluxcd.io/prune"
KEPT_NAMESPACE: Final = {SYNC_OPTIONS: NO_PRUNING[SYNC_OPTIONS], FLUX_PRUNE: "disabled"}
"""The annotations with which Argo CD and Flux keep a Namespace, whose deletion would destroy retained data."""


def no_pruning(*objects: JsonObject) -> dict[str, str]:
    """Return the annotations that stop pruning. Each is a list, which keeps the other options that `objects` have."""
    merged = {}
    for name, ours in NO_PRUNING.items():
        listed = ",".join([*(annotations_of(obj).get(name, "") for obj in objects), ours])
        options = {option.strip().partition("=")[0]: option.strip() for option in listed.split(",")}
        merged[name] = ",".join(filter(None, options.values()))
    return merged


def guarded(manifest: JsonObject, live: JsonObject | None = None, *, on_target: bool) -> JsonObject:
    """Add the annotations to the manifest of a child that an Application could claim."""
    metadata = manifest["metadata"]
    if INSTANCE not in (metadata.get("labels") or {}) or (owners_of(manifest) and not on_target):
        return manifest
    annotations = {**annotations_of(manifest), **no_pruning(live or manifest, manifest)}
    return {**manifest, "metadata": {**metadata, "annotations": annotations}}
