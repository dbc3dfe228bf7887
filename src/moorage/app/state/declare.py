"""Combine manifests with a state, as an API server would combine them with its stored objects."""

import hashlib
import json
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from moorage.apiserver.patch import merge_patch
from moorage.app.plan.report import label
from moorage.app.plan.resources import (
    MANAGED_KINDS,
    Name,
    Objects,
    Resources,
    assemble,
    created,
    ignored_manifests,
    project_edit_warnings,
    terminating,
    usable_manifests,
)
from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.errors import InputError
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject, Key, annotations_of, is_terminating, key_of
from moorage.core.yamltext import Unreadable, load_all
from moorage.keystone.backend_settings.render import secret_names
from moorage.keystone.roles.project_roles import backends_of
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.external import KIND as EXTERNAL
from moorage.keystone.types.project import KIND as PROJECT
from moorage.runtime.manifests.files import Manifest, Note, text_of

from .file import State
from .pruning import check_prunable
from .teams import Teams, admit_with_teams


@dataclass(frozen=True, slots=True)
class Request:
    """The change that a command asks for.

    Args:
        delete: delete the manifests' backends and projects instead of applying them.
        prune: delete the state's backends and projects that the manifests lack.
        skipped: the input that is missing from `manifests`.
        paths: the files and folders that were read.
    """

    manifests: Sequence[Manifest]
    namespace: str
    delete: bool = False
    prune: bool = False
    skipped: Sequence[Note] = ()
    paths: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class Declaration:
    """The objects to reconcile.

    Args:
        kept: the backends and projects that should exist afterwards.
        undeclared: those that only the state has, although the manifests were applied.
    """

    resources: Resources
    requests: dict[str, dict[str, str]]
    kept: Collection[Name]
    undeclared: Collection[Name]
    teams: Teams


def declare(request: Request, state: State, url: str, digest_key: str) -> Declaration:
    stored = [state.keystone, *state.resources] if state.keystone and (state.resources or request.delete) else []
    objects: Objects = {(obj["kind"], key_of(obj)): obj for obj in stored}

    ignored = ignored_manifests(request.manifests)

    # Admission would keep the stored annotations, such as a forced rollout that a manifest no longer has.
    unannotated = [merge_patch(obj, {"metadata": {"annotations": None}}) for obj in stored]
    usable = usable_manifests(request.manifests, request.namespace)
    teams = admit_with_teams(usable, request.skipped, request.paths, unannotated, state)
    admitted = teams.admitted
    requests = {name: dict(annotations) for name, annotations in state.requests.items()}

    for (kind, key), obj in admitted.items():
        if kind in MANAGED_KINDS:
            old = objects.get((kind, key))
            if resource := _resource(obj, old, requests.get(label(kind, key), {}), delete=request.delete):
                objects[kind, key] = resource
        elif not (request.delete and (kind, key) in objects):
            objects[kind, key] = created(obj | {"status": {}} if kind == EXTERNAL.kind else obj)

    named = {name for name in admitted if name[0] in MANAGED_KINDS and name in objects}
    if not request.delete:  # their roles still expire
        named |= {(PROJECT.kind, key) for key in teams.unchanged if not is_terminating(objects[PROJECT.kind, key])}

    others = {(obj["kind"], key_of(obj)) for obj in state.resources if not is_terminating(obj)} - named
    if request.prune and others:
        check_prunable([key for _, key in others], request.manifests, request.skipped)
        for name in others:
            objects[name] = terminating(objects[name])

    deleted = {name for name, obj in objects.items() if is_terminating(obj)}
    for name in deleted - named:  # a deletion that waits can be forced, although it has no manifest
        if annotations := requests.get(label(*name)):
            objects[name] = merge_patch(objects[name], {"metadata": {"annotations": annotations}})

    if request.delete and others and not deleted and all(kind not in MANAGED_KINDS for kind, _ in admitted):
        fix = (
            f"Add the manifests of those to delete. The state has {', '.join(label(*name) for name in sorted(others))}"
        )
        raise InputError("manifests", "have no backend, so nothing would be deleted", fix)
    if request.delete:
        _refuse_remaining_backends([objects[name] for name in deleted if name[0] == PROJECT.kind], others - deleted)

    resources = assemble(objects, named | deleted, url, has_status=True)
    resources = replace(
        resources,
        keystone=_with_identity(resources.keystone, state),
        secrets=_with_versions(resources, digest_key),
        warnings=[
            *ignored,
            *project_edit_warnings(stored, resources),
            *_empty_files(request.skipped, others & deleted),
        ],
    )

    if request.delete:
        return Declaration(resources, requests, (), (), teams)
    return Declaration(resources, requests, named, sorted(others - deleted), teams)


def _empty_files(skipped: Sequence[Note], pruned: Collection[Name]) -> Iterator[str]:
    """Warn if a project may be deleted only because its file lost its content."""
    projects = sorted(key for kind, key in pruned if kind == PROJECT.kind)
    for note in skipped if projects else ():
        with suppress(InputError, Unreadable):
            if all(document is None for document in load_all(text_of(note.file))):
                fix = "If it was the file of such a project, restore its resource or delete the file"
                yield f"{note.file}: is empty, and --prune deletes {PROJECT.kind} {join_limited(projects, 5)}. {fix}"


def _refuse_remaining_backends(projects: Sequence[JsonObject], remaining: Collection[Name]) -> None:
    """A project's roles are revoked by its backends, which need their manifests and Secrets for that."""
    for project in projects:
        for backend in backends_of(project):
            if (BACKEND.kind, key_of(project)._replace(name=backend)) in remaining:
                fix = "Remove the project's file, and apply the whole folder with --prune"
                raise InputError(label(PROJECT.kind, key_of(project)), f"has roles from backend {backend}", fix)


def _resource(new: JsonObject, old: JsonObject | None, requests: dict[str, str], *, delete: bool) -> JsonObject | None:
    """Return the resource as it would be stored after the apply or delete, or None if there is nothing to delete.

    This drops a forced rollout from `requests` if the spec has changed, since that was not the reviewed edit.
    """
    if old is None:
        metadata = {name: new["metadata"][name] for name in ("name", "namespace")}
        metadata["annotations"] = annotations_of(new)
        return None if delete else created(new | {"metadata": metadata, "status": {}})

    spec = new["spec"]
    if delete or is_terminating(old):  # of the manifest's edits, only those of the deletion's policy still apply
        spec = merge_patch(old["spec"], _deletion_policy(new))

    generation = old["metadata"]["generation"]
    if spec != old["spec"]:
        generation += 1
        requests.pop(FORCE_ROLLOUT, None)

    annotations = annotations_of(new) | requests
    updated = old | {"spec": spec, "metadata": old["metadata"] | {"generation": generation, "annotations": annotations}}
    return terminating(updated) if delete and not is_terminating(old) else updated


def _deletion_policy(obj: JsonObject) -> JsonObject:
    spec = obj["spec"]
    if obj["kind"] == PROJECT.kind:
        return {"deletionPolicy": spec.get("deletionPolicy")}
    return {"onDelete": spec.get("onDelete"), "domain": {"deletionPolicy": spec["domain"].get("deletionPolicy")}}


def _with_identity(keystone: JsonObject, state: State) -> JsonObject:
    """Return the ExternalKeystone with the state's ID as its UID. Refuse a state that belongs to another one.

    The UID owns the published files, and so must be the same in each run.
    """
    key = key_of(keystone)
    if state.keystone and state.resources and key != key_of(state.keystone):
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
