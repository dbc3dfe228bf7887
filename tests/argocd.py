"""What an Argo CD Application with label tracking would do to an object that is not in Git."""

SYNC = "argocd.argoproj.io/sync-options"
COMPARE = "argocd.argoproj.io/compare-options"
UNGUARD = {"metadata": {"annotations": {SYNC: None, COMPARE: None}}}
"""The patch that leaves a child as release 0.3.0 created it."""


def is_prunable(obj):
    metadata = obj["metadata"]
    if metadata.get("ownerReferences") or "app.kubernetes.io/instance" not in metadata.get("labels", {}):
        return False
    annotations = metadata.get("annotations", {})
    kept = {"Prune=false", "Delete=false"} <= set(annotations.get(SYNC, "").split(","))
    return not kept or annotations.get(COMPARE) != "IgnoreExtraneous"
