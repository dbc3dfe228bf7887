"""Choose the server's image. A newer minor version migrates the data irreversibly, so only a written one may upgrade.

Patch releases share a data format. A default image, and one that names no version, start only on empty storage.
"""

from collections.abc import Mapping
from typing import Final

from moorage.core.meta import JsonObject, annotations_of
from moorage.core.outcome import Outcome, Stalled, Waiting
from moorage.pocketid.instance.state import InstanceState, WorkloadState
from moorage.pocketid.rest.version import Version
from moorage.pocketid.types.instance import DOWNGRADE, PocketIDInstance

from . import pods
from .children import DATA, LAST_IMAGE, LAST_INSTANCE, name_of
from .edits import storage_in_manifest
from .images import Series, is_moving, is_newer, series_of_image, with_image, with_tag
from .server_settings import too_new_for, unsupported_image
from .takeover import own_workload, running_image
from .version_3 import is_rendered_for_version_3

_UNKNOWN_DATA_POLL: Final = 10.0
"""Seconds between checks. A running server whose status was lost soon reports its version."""


def image_to_run(state: InstanceState, deployed: WorkloadState) -> str:
    """Return the desired image, unless it could upgrade the data without having been asked to."""
    previous = previous_image(state, deployed)
    keeps_previous = _default_is_held_back(state, deployed) or is_moving(deployed.image)
    image = previous if previous and keeps_previous else deployed.image
    return _pinned(state, deployed, image) if is_moving(image) else image


def as_it_will_run(state: InstanceState, deployed: WorkloadState) -> PocketIDInstance:
    """Return the instance to render. The tag of its `spec.image` names the version that will run, if that is known."""
    image = image_to_run(state, deployed)
    if not series_of_image(image) and (series := _data_series(state, deployed)):
        image = with_tag(image, ".".join(map(str, series)))
    return with_image(state.instance, image)


def previous_image(state: InstanceState, deployed: WorkloadState) -> str:
    """The workload's image, or the one for which this instance has created its claim before its first start."""
    if running := running_image(state, deployed):
        return running

    record = _claim_record(state, deployed)
    is_first_start = record.get(LAST_INSTANCE) == state.instance.metadata.uid and not state.instance.status.version
    return record.get(LAST_IMAGE, "") if is_first_start and _uses_only_its_own_volume(state.instance) else ""


def is_explicit(state: InstanceState, deployed: WorkloadState) -> bool:
    """Whether the manifest chooses the image, instead of leaving that to a default or a moving tag."""
    return _is_written(state) and not is_moving(deployed.image)


def crosses_to_version_3(state: InstanceState, deployed: WorkloadState) -> bool:
    """Whether a written image would start version 3 on data that version 2 has used, or may have."""
    if not _is_written(state) or series_of_image(deployed.image)[:1] != (3,):
        return False
    if series := _data_series(state, deployed):
        return series[0] < 3
    return _own_claim(state, deployed) is not None and not previous_image(state, deployed)


def hides_its_version(state: InstanceState, deployed: WorkloadState) -> bool:
    """Whether a written image that names no version would start on data that another image has used, or may have."""
    image = deployed.image
    if not is_explicit(state, deployed) or series_of_image(image):
        return False
    return image != previous_image(state, deployed) and not _storage_is_empty(state, deployed)


def kept_image_note(state: InstanceState, deployed: WorkloadState) -> str:
    if image_to_run(state, deployed) == deployed.image:
        return ""
    if series_of_image(deployed.image):
        return f"; to upgrade, back up the data and set spec.image to {deployed.image}"
    return f"; {deployed.image} names no version and is not followed, so to upgrade, set a versioned tag in spec.image"


def image_is_chosen(state: InstanceState, deployed: WorkloadState) -> Outcome | None:
    """Wait for a written version if the data may be older than the image that would start on it."""
    if not deployed.image:
        message = (
            "spec.image is not set, and the operator has no image of its own:"
            " set spec.image, or POCKET_ID_IMAGE for the operator"
        )
        return Stalled("ImageNotSet", message)

    image = image_to_run(state, deployed)
    if is_explicit(state, deployed) or _storage_is_empty(state, deployed) or _fits_the_data(state, deployed, image):
        return None

    fix = "set spec.image to a tag that names the version"
    if version := _reported_version(state).text:
        message = f"{deployed.image} could migrate the data of Pocket-ID {version} irreversibly: {fix}"
        return Waiting("ChangeHeldBack", message, after=state.resync)
    message = (
        f"the storage may hold data of an unknown version, which {deployed.image} could migrate irreversibly: {fix}"
        " that last used it, or any version if it is empty"
    )
    return Waiting("ImageNotSet", message, after=_UNKNOWN_DATA_POLL)


def image_is_supported(state: InstanceState, deployed: WorkloadState) -> Outcome | None:
    too_new = "; ".join(error.message for error in too_new_for(as_it_will_run(state, deployed).spec))
    problem = unsupported_image(image_to_run(state, deployed)) or too_new
    return Stalled("UnsupportedVersion", problem) if problem else None


def image_does_not_downgrade(state: InstanceState, deployed: WorkloadState) -> Outcome | None:
    """Refuse an older image. Version 3 counts from its rollout, because it migrates before it responds."""
    desired = series_of_image(deployed.image)
    reported = Version.of(state.instance.status.version or "")
    is_change = deployed.image != running_image(state, deployed)
    is_older_major = is_change and is_newer(_data_series(state, deployed)[:1], desired)
    is_older_minor = is_newer(reported.number or (), desired)
    if not (is_older_major or is_older_minor) or state.instance.metadata.annotations.get(DOWNGRADE) == "true":
        return None

    tag = Version.of_image(deployed.image).text
    migrated = f"{reported.text}, which has" if is_older_minor else "the last version, which may have"
    if _is_written(state):
        message = (
            f"spec.image: Pocket-ID {tag} is older than {migrated} migrated the data:"
            f' revert the tag; to downgrade, restore an older backup and set annotation {DOWNGRADE}: "true"'
        )
    else:
        message = (
            f"spec.image is not set, and the operator's default, Pocket-ID {tag}, is older than {migrated}"
            f" migrated the data: set spec.image to {running_image(state, deployed) or 'an image of that version'}"
        )
    return Stalled("DowngradeRefused", message)


def _is_written(state: InstanceState) -> bool:
    return bool(pods.written_image(state.instance.spec))


def _default_is_held_back(state: InstanceState, deployed: WorkloadState) -> bool:
    """Whether the instance names no image, and the operator's default is not known to fit the data."""
    if _is_written(state):
        return False
    default = series_of_image(deployed.image)
    data = _data_series(state, deployed)
    if not default or not data:
        return True
    return is_newer(default, data) and default != series_of_image(previous_image(state, deployed))


def _fits_the_data(state: InstanceState, deployed: WorkloadState, image: str) -> bool:
    """Whether this instance has evidence of its own that the image does not upgrade the data."""
    data = _data_series(state, deployed)
    series = series_of_image(image)
    is_previous = image == previous_image(state, deployed)
    responds = isinstance(state.probe, Version)

    if is_moving(image):
        return is_previous and (responds or data[:1] != (2,))  # any rollout would pull the tag again
    if not series:
        return is_previous and image == deployed.image
    is_known = bool(_reported_version(state).number or previous_image(state, deployed))
    return is_previous or (is_known and not is_newer(series, data))


def _pinned(state: InstanceState, deployed: WorkloadState, image: str) -> str:
    """Replace a moving tag with the version that runs, and its digest. The next restart would pull a newer one.

    An image without a registry's digest is local, and is not pulled again.
    """
    version = _reported_version(state)
    _, separator, digest = deployed.image_id.partition("@sha256:")
    is_local = bool(deployed.image_id) and not digest
    may_have_moved = own_workload(state, deployed) is not None and not isinstance(state.probe, Version)
    if not version.number or is_local or may_have_moved:
        return image
    return with_tag(image, version.text) + separator + digest


def _reported_version(state: InstanceState) -> Version:
    return state.probe if isinstance(state.probe, Version) else Version.of(state.instance.status.version or "")


def _data_series(state: InstanceState, deployed: WorkloadState) -> Series:
    """Find the version that has last used the data. A newer major version counts before it has responded."""
    reported = (_reported_version(state).number or ())[:2]
    live = own_workload(state, deployed)
    if live is None:
        return reported or series_of_image(_claim_record(state, deployed).get(LAST_IMAGE))

    running = series_of_image(running_image(state, deployed))
    if is_newer(running, reported[:1]):
        return running
    return reported or running or (() if is_rendered_for_version_3(pods.server_env(live["spec"]["template"])) else (2,))


def _own_claim(state: InstanceState, deployed: WorkloadState) -> JsonObject | None:
    if state.instance.spec.volume.existing_claim:
        return None
    return deployed.child("PersistentVolumeClaim", name_of(state.instance, DATA))


def _claim_record(state: InstanceState, deployed: WorkloadState) -> Mapping[str, str]:
    claim = _own_claim(state, deployed)
    return annotations_of(claim) if claim is not None else {}


def _storage_is_empty(state: InstanceState, deployed: WorkloadState) -> bool:
    """Whether the server has never run, and would keep everything on a volume that does not exist yet."""
    has_run = bool(state.instance.status.version) or not state.server_is_gone
    return not has_run and _own_claim(state, deployed) is None and _uses_only_its_own_volume(state.instance)


def _uses_only_its_own_volume(instance: PocketIDInstance) -> bool:
    spec = instance.spec
    if spec.volume.existing_claim or spec.volume.storage_class == "":  # without a class, it binds an existing volume
        return False

    storage = storage_in_manifest(instance)
    if storage is None or not pods.desired_env(instance):
        return False
    is_on_the_volume = storage.database == "SQLite" and not storage.files.startswith("bucket")

    pod = (spec.pod_template or {}).get("spec") or {}
    mounts_only_settings = all(item.keys() & {"configMap", "secret"} for item in pod.get("volumes") or ())
    return is_on_the_volume and mounts_only_settings and not pod.get("initContainers")
