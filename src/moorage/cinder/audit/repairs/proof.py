"""The conditions of repairs. Each raises Unproven with the advice that takes the place of the commands."""

import shlex
from collections.abc import Callable, Sequence
from functools import wraps
from typing import Final

from moorage.cinder.audit.facts import Facts, Presence, was_interrupted
from moorage.cinder.audit.images import Image
from moorage.cinder.audit.snapshot import Snapshot
from moorage.cinder.audit.volume import Volume
from moorage.core.listing import join_limited
from moorage.openstack.audit.findings import Repair

from .commands import cloud_option

ASK_FOR_STORAGE: Final = "The storage was not checked. `moorage cinder audit --compare-storage` prints each repair"


class Unproven(Exception):
    """The facts do not prove a repair safe."""


def or_what_is_unknown[**P](derive: Callable[P, Repair]) -> Callable[P, Repair]:
    @wraps(derive)
    def derive_or_explain(*args: P.args, **kwargs: P.kwargs) -> Repair:
        try:
            return derive(*args, **kwargs)
        except Unproven as obstacle:
            return Repair(str(obstacle))

    return derive_or_explain


def name_images(images: Sequence[Image]) -> str:
    return join_limited([image.place for image in images], 3)


def require_listing(facts: Facts) -> None:
    backend = facts.volume.backend
    match facts.presence:
        case Presence.NOT_ASKED:
            raise Unproven(ASK_FOR_STORAGE)
        case Presence.CHANGING:
            raise Unproven("The volume changed while its storage was read, so repeat this command")
        case Presence.NOT_LISTED:
            raise Unproven(f"The images of {backend} are unknown. Repeat this while its service is up and enabled")
        case Presence.UNSUPPORTED:
            raise Unproven(f"The images of {backend} are unknown. Check the data with that storage's own tools")


def require_whole_image(facts: Facts) -> Image:
    require_listing(facts)
    volume = facts.volume

    if facts.image is None:
        keep = f". Keep {name_images(facts.copies)}, which may have the only data" if facts.copies else ""
        raise Unproven(f"Change nothing yet, because {volume.backend} has no image of volume {volume.id}{keep}")
    if facts.image.is_smaller_than(volume):
        raise Unproven(f"Change nothing yet, because {facts.image.place} is smaller than volume {volume.id}")

    return facts.image


def require_stopped(snapshot: Snapshot, volume: Volume) -> None:
    """Raise Unproven unless the volume's operation was interrupted, or the user has stated that it has stopped.

    Age alone proves nothing, because a large volume takes hours to copy.
    """
    if snapshot.assumes_stopped or was_interrupted(snapshot, volume):
        return

    words = ["moorage", "cinder", "explain-volume", volume.id, "--compare-storage", "--assume-stopped"]
    raise Unproven(
        "It is unknown whether the operation still runs. Once the service's log shows that it has stopped, or the"
        f" service has restarted, `{shlex.join([*words, *cloud_option(snapshot.client)])}` prints the repair"
    )


def require_detached(volume: Volume) -> None:
    if volume.is_attached:
        raise Unproven(f"Volume {volume.id} is attached, and Nova's state is unknown. Check its server's events first")


def require_closed(image: Image) -> None:
    if image.watchers:
        raise Unproven(
            f"A client has {image.place} open, so find that client first. Ceph forgets a dead one after 30 seconds"
        )


def require_located(image: Image) -> None:
    if not image.store.fsid:
        raise Unproven(f"The backend does not report the Ceph cluster and pool of {image.place}")


def require_removable(image: Image) -> None:
    require_located(image)
    require_closed(image)

    if image.clones:
        raise Unproven(f"Keep {image.place} until its clones are flattened or deleted")
    if image.snapshots:
        raise Unproven(f"Keep {image.place} until its owner has deleted its snapshots")


def require_own_image(facts: Facts) -> None:
    for other in facts.sharing_image:
        raise Unproven(f"Do not delete record {facts.volume.id}, because volume {other.id} may use the same image")


def require_own_key(facts: Facts) -> None:
    for other in facts.sharing_key:
        raise Unproven(
            f"Do not delete record {facts.volume.id} while volume {other.id} exists, and warn its owner. Cinder would"
            " delete the encryption key that they share"
        )
