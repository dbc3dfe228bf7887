"""Find the fields of `spec.federation` that an edit has lost. Admission and the reconcile both use them."""

from collections.abc import Iterator
from typing import Final

from pydantic import ValidationError

from moorage.core.edits import FORCE_ROLLOUT, Edit, HeldChange, revision_of
from moorage.core.holds import unless_forced
from moorage.core.meta import JsonObject, value_at
from moorage.keystone.delivery.apache.options import trusted_dashboard
from moorage.keystone.service.config.conf import declared_options
from moorage.keystone.types.service import Federation, Keystone

IMAGE: Final = "spec.federation.proxyImage"
DASHBOARDS: Final = "spec.federation.trustedDashboards"


def lost_federation_warnings(keystone: Keystone, old: JsonObject | None) -> Iterator[str]:
    """Announce the hold at admission, which does not know the backends."""
    try:
        before = Federation.model_validate(value_at(old, "spec", "federation") or {})
    except ValidationError:  # it was never in effect
        return

    image = before.proxy_image.reference if before.proxy_image else ""
    for edit in lost_edits(keystone, image, tuple(map(trusted_dashboard, before.trusted_dashboards or ()))):
        force = f"until forced with the annotation {FORCE_ROLLOUT}={revision_of([edit])}"
        outcome = f"While an OIDC or SAML backend is in use, the change is held back {force}"
        is_held = unless_forced(objection_to(edit), keystone.metadata.annotations)
        yield f"{edit}. {outcome if is_held else 'The change is forced'}"


def lost_edits(keystone: Keystone, image: str, dashboards: tuple[str, ...]) -> Iterator[Edit]:
    """Yield the previous values that the spec omits. An empty list of dashboards is stated, and so is not lost."""
    declared = keystone.spec.federation or Federation()
    if image and declared.proxy_image is None:
        yield Edit(IMAGE, image, "", "nobody could log in through OIDC or SAML. Restore the lines")

    is_option = "trusted_dashboard" in declared_options(keystone).get("federation", {})
    if dashboards and declared.trusted_dashboards is None and not is_option:
        effect = "nobody could log in to a dashboard. Restore the lines, or write trustedDashboards: []"
        yield Edit(DASHBOARDS, ", ".join(dashboards), "", effect)


def objection_to(edit: Edit) -> HeldChange:
    """Each field has its own revision, because the proxy outlasts the dashboards in a forced rollout."""
    return HeldChange("UnsafeEdit", revision_of([edit]), f"Keystone keeps the previous value of {edit}", (edit.path,))
