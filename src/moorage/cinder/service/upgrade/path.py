"""Decide which releases a Cinder may be given. The image's trial then checks the schema and service versions."""

from moorage.cinder.types.service import Cinder
from moorage.openstack.releases import DOWNGRADE, FORCE_TAG, upgrade_fault


def path_fault(cinder: Cinder, installed: str | None, target: str | None, phase: str | None) -> tuple[str, str] | None:
    """Return the reason and message if the declared release is refused. The other arguments are from the status."""
    declared = cinder.spec.open_stack_release
    reached = target if phase == "Migrating" else installed
    if not reached or declared == target:
        return None

    fault = upgrade_fault(reached, declared)
    if fault is None or fault[0] != DOWNGRADE:
        return fault

    version = cinder.spec.image.tag or cinder.spec.image.digest
    if cinder.metadata.annotations.get(FORCE_TAG) == version:
        return None

    advice = f"To go back if the schema and service versions allow it, add the annotation {FORCE_TAG}={version}"
    return DOWNGRADE, f"{fault[1]}. {advice}"
