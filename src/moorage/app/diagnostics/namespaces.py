"""Find the namespaces in which one pruned manifest would destroy keys or databases."""

from contextlib import suppress
from typing import Final

from moorage.app.resources.workload_labels import KINDS_WITH_PODS, is_from_chart, labelled_owner
from moorage.app.systems import KINDS
from moorage.core.errors import ExternalError
from moorage.core.meta import JsonObject, annotations_of, key_of, text_at, value_at
from moorage.kube.client import Client
from moorage.kube.errors import NotFound
from moorage.kube.resources import NAMESPACES, PVCS
from moorage.runtime.pruning import FLUX_PRUNE, INSTANCE, KEPT_NAMESPACE, SYNC_OPTIONS

_ARGO_TRACKING: Final = "argocd.argoproj.io/tracking-id"
_FLUX_OWNER: Final = "kustomize.toolkit.fluxcd.io/name"


async def check_namespaces(client: Client) -> str:
    """Describe the namespaces that hold data. Raise ExternalError if Argo CD or Flux may delete one."""
    names = await _with_data(client)
    namespaces = [item for item in (await client.list(NAMESPACES, "")).items if key_of(item).name in names]

    if prunable := [key_of(item).name for item in namespaces if _is_prunable(item)]:
        lines = " and ".join(f"`{name}: {value}`" for name, value in KEPT_NAMESPACE.items())
        why = f"pruning would delete the keys and databases in {', '.join(prunable)}"
        raise ExternalError(why, fix=f"Add the annotations {lines} to each of these Namespace manifests")

    unprotected = [
        key_of(item).name for item in namespaces if not _is_kept_by_argo(item) and not _is_kept_by_flux(item)
    ]
    if unprotected:
        return f"not managed by Argo CD or Flux, and not protected from them: {', '.join(unprotected)}"
    return "no data can be pruned"


async def _with_data(client: Client) -> set[str]:
    claims = (await client.list(PVCS, "")).items
    found = [claim for claim in claims if labelled_owner(claim)[0] or is_from_chart(claim)]

    for kind in KINDS:
        if kind.kind in KINDS_WITH_PODS:
            with suppress(NotFound):
                found += [obj for obj in (await client.list(kind.resource, "")).items if _is_deployed(obj)]

    return {key_of(obj).namespace for obj in found}


def _is_deployed(obj: JsonObject) -> bool:
    return value_at(obj, "spec", "external") is None


def _is_prunable(namespace: JsonObject) -> bool:
    labels = namespace["metadata"]["labels"]  # the API server always sets one
    if _FLUX_OWNER in labels:
        return not _is_kept_by_flux(namespace)

    is_tracked_by_argo = _ARGO_TRACKING in annotations_of(namespace) or INSTANCE in labels
    return is_tracked_by_argo and not _is_kept_by_argo(namespace)


def _is_kept_by_argo(namespace: JsonObject) -> bool:
    """`confirm` also counts, because it waits for a person."""
    options = {option.strip() for option in annotations_of(namespace).get(SYNC_OPTIONS, "").split(",")}
    return all(options & {f"{action}=false", f"{action}=confirm"} for action in ("Prune", "Delete"))


def _is_kept_by_flux(namespace: JsonObject) -> bool:
    return any(text_at(namespace, "metadata", place, FLUX_PRUNE) == "disabled" for place in ("labels", "annotations"))
