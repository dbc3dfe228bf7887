"""Combine manifests with a state, as an API server would combine them with its stored objects."""

import hashlib
import json
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from moorage.apiserver.patch import merge_patch
from moorage.app.plan.resources import (
    Objects,
    Resources,
    admit,
    assemble,
    created,
    ignored_manifests,
    terminating,
    usable_manifests,
)
from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, Key, annotations_of, is_terminating, key_of
from moorage.keystone.backend.render import secret_names
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.external import KIND as EXTERNAL
from moorage.runtime.manifests.files import Manifest, Note

from .file import State
from .pruning import check_prunable


@dataclass(frozen=True, slots=True)
class Request:
    """The change that a command asks for.

    Args:
        delete: delete the manifests' backends instead of applying them.
        prune: delete the state's backends that the manifests lack.
        skipped: the input that is missing from `manifests`.
    """

    manifests: Sequence[Manifest]
    namespace: str
    delete: bool = False
    prune: bool = False
    skipped: Sequence[Note] = ()


@dataclass(frozen=True, slots=True)
class Declaration:
    """The objects to reconcile.

    Args:
        kept: the backends that should exist afterwards.
        undeclared: those that only the state has, although the manifests were applied.
    """

    resources: Resources
    requests: dict[str, dict[str, str]]
    kept: Collection[Key]
    undeclared: Collection[Key]


def declare(request: Request, state: State, url: str, digest_key: str) -> Declaration:
    stored = [state.keystone, *state.backends] if state.keystone and (state.backends or request.delete) else []
    objects: Objects = {(obj["kind"], key_of(obj)): obj for obj in stored}
    ignored = ignored_manifests(request.manifests)
    # Admission would keep the stored annotations, such as a forced rollout that a manifest no longer has.
    unannotated = [merge_patch(obj, {"metadata": {"annotations": None}}) for obj in stored]
    admitted = admit(usable_manifests(request.manifests, request.namespace), unannotated)
    requests = {name: dict(annotations) for name, annotations in state.requests.items()}

    for (kind, key), obj in admitted.items():
        if kind == BACKEND.kind:
            if backend := _backend(obj, objects.get((kind, key)), requests.get(str(key), {}), delete=request.delete):
                objects[kind, key] = backend
        elif not (request.delete and (kind, key) in objects):
            objects[kind, key] = created(obj | {"status": {}} if kind == EXTERNAL.kind else obj)

    named = {key for kind, key in admitted if kind == BACKEND.kind and (kind, key) in objects}
    others = {key_of(obj) for obj in state.backends if not is_terminating(obj)} - named
    if request.prune and others:
        check_prunable(others, request.manifests, request.skipped)
        for key in others:
            objects[BACKEND.kind, key] = terminating(objects[BACKEND.kind, key])

    deleted = {key for (_, key), obj in objects.items() if is_terminating(obj)}
    if request.delete and others and not deleted and all(kind != BACKEND.kind for kind, _ in admitted):
        fix = f"Add the manifests of those to delete. The state has {', '.join(map(str, sorted(others)))}"
        raise InputError("manifests", "have no backend, so nothing would be deleted", fix)

    resources = assemble(objects, named | deleted, url, has_status=True)
    resources = replace(
        resources,
        keystone=_with_identity(resources.keystone, state),
        secrets=_with_versions(resources, digest_key),
        warnings=ignored,
    )

    if request.delete:
        return Declaration(resources, requests, (), ())
    return Declaration(resources, requests, named & resources.declared, sorted(others - deleted))


def _backend(new: JsonObject, old: JsonObject | None, requests: dict[str, str], *, delete: bool) -> JsonObject | None:
    """Return the backend as it would be stored after the apply or delete, or None if there is nothing to delete.

    This drops a forced rollout from `requests` if the spec has changed, since that was not the reviewed edit.
    """
    if old is None:
        metadata = {name: new["metadata"][name] for name in ("name", "namespace")}
        metadata["annotations"] = annotations_of(new)
        return None if delete else created(new | {"metadata": metadata, "status": {}})

    spec = new["spec"]
    if delete or is_terminating(old):  # of the manifest's edits, only those of the deletion's policy still apply
        policy = {"onDelete": spec.get("onDelete"), "domain": {"deletionPolicy": spec["domain"].get("deletionPolicy")}}
        spec = merge_patch(old["spec"], policy)

    generation = old["metadata"]["generation"]
    if spec != old["spec"]:
        generation += 1
        requests.pop(FORCE_ROLLOUT, None)

    annotations = annotations_of(new) | requests
    updated = old | {"spec": spec, "metadata": old["metadata"] | {"generation": generation, "annotations": annotations}}
    return terminating(updated) if delete and not is_terminating(old) else updated


def _with_identity(keystone: JsonObject, state: State) -> JsonObject:
    """Return the ExternalKeystone with the state's ID as its UID. Refuse a state that belongs to another one.

    The UID owns the published files, and so must be the same in each run.
    """
    key = key_of(keystone)
    if state.keystone and state.backends and key != key_of(state.keystone):
        why = f"the state belongs to ExternalKeystone {key_of(state.keystone)}"
        raise InputError(f"ExternalKeystone {key}", why, "Give each ExternalKeystone a state file of its own")

    metadata = {"name": key.name, "namespace": key.namespace, "uid": state.id, "generation": 1, "resourceVersion": "1"}
    return keystone | {"metadata": metadata | {"annotations": keystone["metadata"].get("annotations") or {}}}


def _with_versions(resources: Resources, digest_key: str) -> list[JsonObject]:
    """Return the Secrets, giving each one that a backend uses a resource version derived from its content.

    The controllers tell passwords apart by their Secrets' versions.
    """
    namespace = key_of(resources.keystone).namespace
    used = {Key(namespace, name) for obj in resources.backends for name in secret_names(BACKEND.parse(obj))}
    return [_versioned(obj, digest_key) if key_of(obj) in used else obj for obj in resources.secrets]


def _versioned(secret: JsonObject, digest_key: str) -> JsonObject:
    """Return the Secret with a keyed hash of its data as its resource version.

    The hash is slow, because a system reader who also has the state file can read the key.
    """
    content = json.dumps(secret.get("data"), sort_keys=True).encode()
    digest = hashlib.scrypt(content, salt=digest_key.encode(), n=2**14, r=8, p=1, dklen=6)
    return secret | {"metadata": secret["metadata"] | {"resourceVersion": str(int.from_bytes(digest) + 1)}}
