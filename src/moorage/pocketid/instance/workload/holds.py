"""Hold back the edits of a running server until they are reverted or forced."""

from collections.abc import Iterator

from moorage.core.edits import Edit, HeldChange, held_edits, is_forced, joined_revision, revision_of
from moorage.core.meta import JsonObject, text_at
from moorage.pocketid.instance.state import InstanceState, WorkloadState
from moorage.pocketid.lifecycle.client_factory import data_text

from . import pods
from .edits import (
    database_secret,
    declared_storage,
    identity_edits,
    lost_restrictions,
    lost_tls,
    settings_source,
    storage_edits,
)
from .environment import secrets
from .storage import DATABASE, storage_of
from .takeover import is_takeover, own_workload


def held_change_of(state: InstanceState, deployed: WorkloadState) -> HeldChange | None:
    """The revision names each edit, because a rollout applies a new database before the rest."""
    edits = list(_unsafe_edits(state, deployed))
    annotations = state.instance.metadata.annotations
    revisions = [revision_of([edit]) for edit in edits]

    if is_forced(annotations, revision_of(edits)) or all(is_forced(annotations, item) for item in revisions):
        return None
    return held_edits("Pocket-ID", edits)._replace(revision=joined_revision(*revisions))


def _has_never_responded(state: InstanceState) -> bool:
    """A status that is empty, or that already holds an edit, has lost what it knew about the server."""
    status = state.instance.status
    return bool(status.conditions) and not status.version and status.held_change is None


def _unsafe_edits(state: InstanceState, deployed: WorkloadState) -> Iterator[Edit]:
    instance = state.instance
    live = own_workload(state, deployed)
    if live is None:
        return

    template = live["spec"]["template"]
    yield from identity_edits(pods.server_env(template), instance)
    if _has_never_responded(state) or is_takeover(state, deployed):
        return  # a server that never responded has nothing to lose, and a takeover has its own rules

    def read_secret(name: str, key: str) -> str:
        secret = deployed.sources.get(name) or deployed.child("Secret", name)
        return data_text(secret, key) if secret else ""

    def read(source: JsonObject) -> str | None:
        value = read_secret(text_at(source, "secretKeyRef", "name"), text_at(source, "secretKeyRef", "key"))
        return value or (None if source == settings_source(instance) else "")

    yield from lost_restrictions(pods.server_env(template), instance)
    yield from lost_tls(pods.server_env(template), instance)

    settings = secrets(instance.spec, read_secret)
    ref = database_secret(instance)
    awaits_secret = ref is not None and not ref.optional and DATABASE not in settings
    if not awaits_secret:
        yield from storage_edits(storage_of(template, read), declared_storage(instance, settings, read), instance)
