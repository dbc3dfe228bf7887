"""Refuse an image whose release cannot use the database."""

from moorage.core.meta import text_at
from moorage.keystone.types.service import PROFILE, Keystone
from moorage.openstack.releases import DOWNGRADE, FORCE_TAG, major_of_tag, tag_upgrade_fault
from moorage.schema.fielderror import invalid
from moorage.schema.review import Review, Verdict


def release_fault(keystone: Keystone, installed: str | None) -> tuple[str, str] | None:
    """Return the reason and message if the declared image must not run on the schema of the tag `installed`."""
    tag = keystone.spec.image.tag
    fault = tag_upgrade_fault(PROFILE, installed, tag)
    if fault is None or (keystone.metadata.annotations or {}).get(FORCE_TAG) == tag:
        return None
    reason, message = fault
    unless = (
        "If you restored a database backup of that release"
        if reason == DOWNGRADE
        else "To risk errors while both releases run"
    )
    return reason, f"{message}. Set the tag back to {installed}. {unless}, add the annotation {FORCE_TAG}={tag}"


def check_image_change(keystone: Keystone, review: Review) -> Verdict:
    """Compare with the installed release, not the previous spec, so that an unfinished upgrade can be abandoned."""
    image = keystone.spec.image
    installed = text_at(review.old, "status", "installedRelease")
    if review.old is None or review.old["spec"].get("image") == image.to_wire():
        return Verdict()
    if fault := release_fault(keystone, installed):
        return Verdict(errors=(invalid("spec.image.tag", image.tag, fault[1]),))
    if keystone.major_version is None and major_of_tag(PROFILE, installed) is not None:
        warning = (
            f"spec.image: {image.reference} names no release, so a downgrade from {installed} cannot be detected;"
            " use a tag such as 30.0.0 or 2026.2 to have it checked"
        )
        return Verdict(warnings=(warning,))
    return Verdict()
