"""Choose the server's image. A newer minor version migrates the data irreversibly, so only `spec.image` may upgrade.

Patch releases share a data format. Tags without a version, such as `v2`, are not compared.
"""

from moorage.core.outcome import Outcome, Stalled
from moorage.pocketid.instance.state import InstanceState, WorkloadState
from moorage.pocketid.rest.version import Version
from moorage.pocketid.types.instance import DOWNGRADE

from .server_settings import too_new_for, unsupported_image
from .takeover import running_image


def image_to_run(state: InstanceState, deployed: WorkloadState) -> str:
    return running_image(state, deployed) if default_is_held_back(state, deployed) else deployed.image


def default_is_held_back(state: InstanceState, deployed: WorkloadState) -> bool:
    """Whether the operator's default image would upgrade an instance that names no image."""
    data = _data_version(state)
    default = _image_version(deployed.image)
    if state.instance.spec.image or not data or not default:
        return False
    return default > data and default != _image_version(running_image(state, deployed))


def image_is_supported(state: InstanceState, deployed: WorkloadState) -> Outcome | None:
    if not deployed.image:
        message = (
            "spec.image is not set, and the operator has no image of its own:"
            " set spec.image, or POCKET_ID_IMAGE for the operator"
        )
        return Stalled("ImageNotSet", message)

    image = image_to_run(state, deployed)
    problem = unsupported_image(image) or "; ".join(error.message for error in too_new_for(image, state.instance.spec))
    return Stalled("UnsupportedVersion", problem) if problem else None


def default_does_not_upgrade(state: InstanceState, deployed: WorkloadState) -> Outcome | None:
    """Ask for an image if there is no workload whose image could be kept."""
    if not default_is_held_back(state, deployed):
        return None
    if _image_version(running_image(state, deployed)) == _data_version(state):
        return None
    message = (
        f"spec.image is not set, and the operator's default, {deployed.image}, would migrate the data of Pocket-ID"
        f" {state.instance.status.version} irreversibly: set spec.image to either version"
    )
    return Stalled("ChangeHeldBack", message)


def image_does_not_downgrade(state: InstanceState, deployed: WorkloadState) -> Outcome | None:
    data = _data_version(state)
    desired = _image_version(deployed.image)
    if not data or not desired or desired >= data or state.instance.metadata.annotations.get(DOWNGRADE) == "true":
        return None
    tag = Version.of_image(deployed.image).text
    migrated = state.instance.status.version
    if state.instance.spec.image:
        message = (
            f"spec.image: Pocket-ID {tag} is older than {migrated}, which has migrated the data:"
            f' revert the tag; to downgrade, restore an older backup and set annotation {DOWNGRADE}: "true"'
        )
    else:
        message = (
            f"spec.image is not set, and the operator's default, Pocket-ID {tag}, is older than {migrated}, which has"
            f" migrated the data: set spec.image to {running_image(state, deployed) or f'an image of {migrated}'}"
        )
    return Stalled("DowngradeRefused", message)


def _data_version(state: InstanceState) -> tuple[int, ...]:
    return (Version.of(state.instance.status.version or "").number or ())[:2]


def _image_version(image: str) -> tuple[int, ...]:
    return (Version.of_image(image).number or ())[:2]
