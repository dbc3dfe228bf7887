"""Every reason for which a deployed server holds an edit back."""

from collections.abc import Iterator
from typing import Final, NamedTuple

from moorage.core import holds
from moorage.core.edits import Edit, HeldChange, combined, held_edits, joined_revision, revision_of
from moorage.core.meta import JsonObject, text_at
from moorage.pocketid.instance.state import InstanceState, WorkloadState
from moorage.pocketid.lifecycle.credentials import data_text

from . import pods
from .crossing import held_crossing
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
from .images import is_version_2
from .storage import Storage, storage_of
from .takeover import is_takeover, own_workload
from .upgrades import as_it_will_run, crosses_to_version_3, hides_its_version, is_explicit, previous_image
from .version_3 import DATABASE


class Facts(NamedTuple):
    state: InstanceState
    deployed: WorkloadState


def upgrade_to_version_3(facts: Facts) -> HeldChange | None:
    if not crosses_to_version_3(*facts):
        return None
    return held_crossing(as_it_will_run(*facts), facts.state.inventory, filter(None, _storages(*facts)))


def default_image_on_other_data(facts: Facts) -> HeldChange | None:
    if crosses_to_version_3(*facts) or not _moves_implicit_image_to_other_data(*facts):
        return None

    message = (
        "spec.image: the new database or volume may hold data of an unknown version, which the server could migrate"
        " irreversibly. Set spec.image to a tag that names the version"
    )
    return HeldChange("UnsafeEdit", "", message, ("spec.image",))


def image_without_a_version(facts: Facts) -> HeldChange | None:
    state, deployed = facts
    if not hides_its_version(state, deployed):
        return None

    # A digest can always be given a tag. A local image may have no other name.
    can_force = "@" not in deployed.image
    edit = Edit("spec.image", previous_image(state, deployed), deployed.image, "")
    message = (
        f"spec.image: {deployed.image} names no version, so it could migrate the data irreversibly. Use a tag such as"
        " v2.19.3, which may precede a digest"
    )
    if can_force:
        message += ". Force it only if it has the major version that last used the data"
    return HeldChange("UnsafeEdit", revision_of([edit]) if can_force else "", message, (edit.path,))


def lost_data_or_restrictions(facts: Facts) -> HeldChange | None:
    """The revision names each edit, because a rollout applies a new database before the rest."""
    edits = list(_unsafe_edits(*facts))
    if not edits:
        return None

    held = held_edits("Pocket-ID", edits)
    revision = joined_revision(*(revision_of([edit]) for edit in edits))
    return held._replace(revision=revision, also_forced_by=(held.revision,))


CHECKS: Final[holds.Checks[Facts]] = (
    # The image comes first, because a migration cannot be undone. At most one of these three objects.
    upgrade_to_version_3,
    default_image_on_other_data,
    image_without_a_version,
    lost_data_or_restrictions,
)


def held_change(state: InstanceState, deployed: WorkloadState) -> HeldChange | None:
    """One rollout applies the image and the other edits, so all objections are reported until all are forced."""
    everything = combined(holds.objections(CHECKS, Facts(state, deployed)))
    return holds.unless_forced(everything, state.instance.metadata.annotations)


def _moves_implicit_image_to_other_data(state: InstanceState, deployed: WorkloadState) -> bool:
    """Unlike other edits of the storage, this also concerns a server that has never responded."""
    if is_explicit(state, deployed) or is_takeover(state, deployed):
        return False

    instance = as_it_will_run(state, deployed)
    running, declared = _storages(state, deployed)
    if running is None or declared is None or is_version_2(instance.spec.image):
        return False
    return any(storage_edits(running._replace(files=declared.files), declared, instance))


def _has_never_responded(state: InstanceState) -> bool:
    """A status that is empty, or that already holds an edit, has lost what it knew about the server."""
    status = state.instance.status
    return bool(status.conditions) and not status.version and status.held_change is None


def _unsafe_edits(state: InstanceState, deployed: WorkloadState) -> Iterator[Edit]:
    instance = as_it_will_run(state, deployed)
    live = own_workload(state, deployed)
    if live is None:
        return

    template = live["spec"]["template"]
    yield from identity_edits(pods.server_env(template), instance)
    if _has_never_responded(state) or is_takeover(state, deployed):
        return  # a server that never responded has nothing to lose, and a takeover has its own rules

    yield from lost_restrictions(pods.server_env(template), instance)
    yield from lost_tls(pods.server_env(template), instance)
    running, declared = _storages(state, deployed)
    yield from storage_edits(running, declared, instance)


def _storages(state: InstanceState, deployed: WorkloadState) -> tuple[Storage | None, Storage | None]:
    """Return the running and the declared storage. Each is None if it is unknown."""
    instance = as_it_will_run(state, deployed)
    live = own_workload(state, deployed)

    def read_secret(name: str, key: str) -> str:
        secret = deployed.sources.get(name) or deployed.child("Secret", name)
        return data_text(secret, key) if secret else ""

    def read(source: JsonObject) -> str | None:
        value = read_secret(text_at(source, "secretKeyRef", "name"), text_at(source, "secretKeyRef", "key"))
        return value or (None if source == settings_source(instance) else "")

    settings = secrets(instance.spec, read_secret)
    ref = database_secret(instance)
    awaits_secret = ref is not None and not ref.optional and DATABASE not in settings
    running = storage_of(live["spec"]["template"], read) if live else None
    return running, None if awaits_secret else declared_storage(instance, settings, read)
