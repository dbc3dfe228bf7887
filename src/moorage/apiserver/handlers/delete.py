"""DELETE of one object or a collection: preconditions, propagation policy, finalizers, grace."""

from datetime import timedelta

from moorage.apiserver import responses
from moorage.apiserver.api import Api
from moorage.apiserver.codec import negotiate
from moorage.apiserver.errors import StatusError, Subject, conflict, forbidden, not_found
from moorage.apiserver.options import DeleteOptions, delete_options
from moorage.apiserver.registry import CRDS, key_of_target
from moorage.apiserver.request import ADMIN_GROUP, Request, Response, Target, User
from moorage.apiserver.resource_info import ServedType
from moorage.apiserver.selection import selection
from moorage.apiserver.storage.watch_cache import Entry, Stale, encode
from moorage.apiserver.views import ordered
from moorage.apiserver.write import finished
from moorage.core.meta import JsonObject, ResourceType

FOREGROUND = "foregroundDeletion"
ORPHAN = "orphan"
_POLICY_FINALIZERS = {"Foreground": FOREGROUND, "Orphan": ORPHAN}
_RETURNS_OBJECT = {"pods", "persistentvolumeclaims", "serviceaccounts", "services"}
_ATTEMPTS = 10
_IN_BACKGROUND = DeleteOptions("Background")
_SERVER = User("system:apiserver", (ADMIN_GROUP,))
_KEPT_NAMESPACES = ("default", "kube-system", "kube-public")
CRD_CLEANUP = "customresourcecleanup.apiextensions.k8s.io"
"""The finalizer that keeps a CRD until its objects are deleted."""
_JOBS_WARNING = (
    "child pods are preserved by default when jobs are deleted; set propagationPolicy=Background to remove them or set "
    "propagationPolicy=Orphan to suppress this warning"
)


async def delete(api: Api, request: Request, served: ServedType) -> Response:
    negotiate(request.headers, request.query)
    options = delete_options(request)
    path = str(key_of_target(served, request.target))
    entry, gone = await delete_object(api, request, served, path, options)
    if gone and served.storage not in _RETURNS_OBJECT:
        meta = entry.parse()["metadata"]
        details = {**Subject.of(served.resource, meta["name"]).details, "uid": meta["uid"]}
        status = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "details": details}
        return Response(200, encode(status))
    return await responses.one(api, request, served, entry)


async def delete_collection(api: Api, request: Request, served: ServedType) -> Response:
    """Delete the selected objects and list them. Objects that are already gone are skipped."""
    options = delete_options(request)
    chosen = selection(api.registry, served, request)
    entries = [
        entry for entry in api.watch_cache.collections[served.storage].select(chosen.namespace) if chosen.matches(entry)
    ]
    listed_at = str(api.watch_cache.revision)
    for entry in entries:
        try:
            await delete_object(api, request, served, entry.key, options)
        except StatusError as error:
            if error.code != 404:
                raise
    return await responses.many(api, request, served, entries, {"resourceVersion": listed_at})


async def delete_object(
    api: Api, request: Request, served: ServedType, path: str, options: DeleteOptions
) -> tuple[Entry, bool]:
    """Delete an object or mark it as terminating. Returns its last state and whether it was removed."""
    name = path.rpartition("/")[2]
    if served.storage == "namespaces" and name in _KEPT_NAMESPACES:
        raise forbidden(served.resource, name, "this namespace may not be deleted")
    for _ in range(_ATTEMPTS):
        entry = await api.watch_cache.settled(served.storage, path)
        if entry is None:
            raise not_found(served.resource, name)
        old = api.read(served, entry)
        _check_preconditions(served, old, options)
        await api.admission.validate(request, served, None, old, "")
        desired, gone = terminating(api, request, served, old, options)
        if options.dry_run or (desired == old and not gone):
            return Entry(path, entry.rev, encode(ordered(served, desired))), gone
        try:
            return await api.commit(served, path, desired, entry.rev, delete=gone), gone
        except Stale:
            continue
    raise conflict(served.resource, name)


async def collect(api: Api, served: ServedType, path: str, options: DeleteOptions = _IN_BACKGROUND) -> None:
    """Delete an object on the server's own behalf."""
    rt = served.resource
    target = Target("", "delete", rt.group, rt.version, "", rt.plural)
    headers = {"user-agent": "moorage-apiserver"}
    await delete_object(api, Request("", target, {}, headers, user=_SERVER), served, path, options)


def _check_preconditions(served: ServedType, old: JsonObject, options: DeleteOptions) -> None:
    meta = old["metadata"]
    rt = served.resource
    why = ""
    if options.uid is not None and options.uid != meta["uid"]:
        why = f"the UID in the precondition ({options.uid}) does not match the UID in record ({meta['uid']})"
    elif options.version is not None and options.version != meta["resourceVersion"]:
        requested = options.version
        have = meta["resourceVersion"]
        why = (
            f"the ResourceVersion in the precondition ({requested}) does not match the"
            f" ResourceVersion in record ({have})"
        )
    if why:
        shown = ResourceType("", rt.version, rt.kind, rt.kind)
        cause = "deleted and then recreated" if "UID" in why else "modified"
        raise conflict(shown, meta["name"], f"{why}. The object might have been {cause}")


def terminating(
    api: Api, request: Request, served: ServedType, old: JsonObject, options: DeleteOptions
) -> tuple[JsonObject, bool]:
    """Return the object after deletion, and whether it is removed at once. If so, only pods show any change."""
    obj = {**old, "metadata": dict(old["metadata"])}
    meta = obj["metadata"]
    finalizers = [name for name in meta.get("finalizers") or () if name not in _POLICY_FINALIZERS.values()]
    policy = _policy(request, served, old, options)
    if policy in _POLICY_FINALIZERS:
        finalizers.append(_POLICY_FINALIZERS[policy])
    if served.storage == CRDS.group_resource and CRD_CLEANUP not in finalizers and not meta.get("deletionTimestamp"):
        finalizers.append(CRD_CLEANUP)
    if finalizers:
        meta["finalizers"] = finalizers
    else:
        meta.pop("finalizers", None)
    _mark(api, served, obj, _grace(served, old, options))

    gone = finished(served, obj)
    if gone and served.storage != "pods":
        return old, True
    return obj, gone


async def remove_finalizer(api: Api, served: ServedType, entry: Entry, finalizer: str) -> None:
    """Remove one of the server's finalizers, and delete the object if nothing else holds it. Raises Stale."""
    obj = entry.parse()
    meta = obj["metadata"]
    meta["finalizers"] = [name for name in meta["finalizers"] if name != finalizer]
    if not meta["finalizers"]:
        del meta["finalizers"]
    await api.commit(served, entry.key, obj, entry.rev, delete=finished(served, obj))


def _mark(api: Api, served: ServedType, obj: JsonObject, grace: int) -> None:
    """Set the deletion timestamp. A shorter grace period replaces a longer one."""
    meta = obj["metadata"]
    known = meta.get("deletionTimestamp") is not None
    if not known or grace < meta.get("deletionGracePeriodSeconds", 0):
        ends = api.clock() + timedelta(seconds=grace)
        meta["deletionTimestamp"] = ends.strftime("%Y-%m-%dT%H:%M:%SZ")
        if served.storage != "namespaces":
            meta["deletionGracePeriodSeconds"] = grace
    if not known and meta.get("generation"):
        meta["generation"] += 1
    if served.storage == "namespaces":
        obj["status"] = {**(obj.get("status") or {}), "phase": "Terminating"}


def _policy(request: Request, served: ServedType, old: JsonObject, options: DeleteOptions) -> str:
    if options.policy:
        return options.policy
    present_ones = set(old["metadata"].get("finalizers") or ())
    for policy, finalizer in _POLICY_FINALIZERS.items():
        if finalizer in present_ones:
            return policy
    if served.storage == "jobs.batch":
        request.warnings.append(_JOBS_WARNING)
        return "Orphan"
    return "Background"


def _grace(served: ServedType, old: JsonObject, options: DeleteOptions) -> int:
    """Return the grace period in seconds, which only pods have."""
    if served.storage != "pods":
        return 0
    phase = (old.get("status") or {}).get("phase")
    if not old["spec"].get("nodeName") or phase in ("Failed", "Succeeded"):
        return 0
    if options.grace is not None:
        return max(options.grace, 0)
    grace: int = old["spec"].get("terminationGracePeriodSeconds", 30)
    return grace
