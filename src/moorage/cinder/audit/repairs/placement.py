"""Repair the reason why no pool takes a new volume."""

from typing import Final

from moorage.cinder.audit.extra_specs import BACKEND_NAME_KEYS
from moorage.cinder.audit.findings import Action
from moorage.cinder.audit.placement import Fit
from moorage.cinder.audit.snapshot import Snapshot, VolumeType
from moorage.openstack.audit.findings import Repair

from .commands import openstack

_POOL_ADVICE: Final = {
    Fit.ZONE: "Choose another availability zone, or correct the type or the backend's backend_availability_zone",
    Fit.CLOSED: "Choose another type, or declare this one in a backend's spec.volumeTypes",
    Fit.TOO_LARGE: "Create a smaller volume, or add storage",
    Fit.OVERSUBSCRIBED: "Add storage, delete or move volumes, or raise the backend's max_over_subscription_ratio",
    Fit.FULL: "Add storage or raise the pool's quota. Do that first, because deletions can fail on full storage",
    Fit.UNREACHABLE: (
        "Read the volume service's log, and check its credentials, its storage and the broker. After a restart, wait"
        " two minutes first"
    ),
    Fit.DISABLED: "Enable the service unless it is being drained, or attach another backend for the type",
    Fit.FROZEN: "Thaw the service after its maintenance, or attach another backend for the type",
    Fit.DOWN: "Start the service, and read its log",
    Fit.NO_BACKEND: "Attach a backend",
}


def repair_pool(fit: Fit) -> Repair:
    return Repair(_POOL_ADVICE[fit])


def repair_type(snapshot: Snapshot, volume_type: VolumeType, fit: Fit) -> Repair:
    if fit in _POOL_ADVICE:
        return repair_pool(fit)

    unless_used = "Cinder changes only a type without volumes, failed ones included"
    if fit is Fit.EXTRA_SPEC:
        return Repair(
            "Correct or unset the type's extra spec. The scheduler ignores a key with a prefix of your own, such as"
            f" site:tier. {unless_used}"
        )

    key = next(key for key in BACKEND_NAME_KEYS if key in volume_type.extra_specs)
    command = openstack(snapshot.client, "volume", "type", "set", "--property", f"{key}=BACKEND", volume_type.id)
    advice = f"Attach that backend, or name another in the type. {unless_used}"
    return Repair(advice, Action.SET_BACKEND_NAME, [command], ("BACKEND",))
