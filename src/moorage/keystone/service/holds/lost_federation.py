"""Keep the proxy and the trusted dashboards that an edit has lost, while an OIDC or SAML backend needs them.

The values come from the Deployment and its configuration, so the hold needs no status. The rest of the edit rolls out.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from pydantic import ValidationError

from moorage.core.edits import FORCE_ROLLOUT, Edit, HeldChange, combined, is_forced, revision_of
from moorage.core.meta import JsonObject, value_at
from moorage.keystone.service.config.conf import declared_options
from moorage.keystone.service.federation.options import trusted_dashboard
from moorage.keystone.service.render import Inputs
from moorage.keystone.types.service import Federation, Keystone
from moorage.openstack.types import Image, Resources
from moorage.render.ini import read_values

_IMAGE: Final = "spec.federation.proxyImage"
_DASHBOARDS: Final = "spec.federation.trustedDashboards"


def with_lost_federation(inputs: Inputs, proxy: JsonObject | None) -> Inputs:
    """Substitute the running values for the lost ones. `proxy` is the Deployment's sidecar container."""
    backends = (item for item in inputs.backends if item.backend.spec.type != "LDAP" and not item.terminating)
    is_needed = any(backends) or inputs.held_federation is not None
    if proxy is None or not is_needed:
        return inputs

    keystone = inputs.keystone
    dashboards = read_values(inputs.config_in_effect, "federation", "trusted_dashboard")
    edits = {edit.path: edit for edit in _lost(keystone, proxy["image"], dashboards) if not _is_forced(keystone, edit)}
    if not edits:
        return inputs

    kept = keystone.spec.federation or Federation(proxy_resources=Resources.model_validate(proxy["resources"]))
    if _IMAGE in edits:
        kept = kept.model_copy(update={"proxy_image": _image_of(proxy)})
    if _DASHBOARDS in edits:
        kept = kept.model_copy(update={"trusted_dashboards": dashboards})

    held = combined(map(_hold, edits.values()))
    return replace(inputs, keystone=keystone.with_spec(federation=kept), federation_hold=held)


def lost_federation_warnings(keystone: Keystone, old: JsonObject | None) -> Iterator[str]:
    """Announce the hold at admission, which does not know the backends."""
    try:
        before = Federation.model_validate(value_at(old, "spec", "federation") or {})
    except ValidationError:  # it was never in effect
        return

    image = before.proxy_image.reference if before.proxy_image else ""
    for edit in _lost(keystone, image, tuple(map(trusted_dashboard, before.trusted_dashboards or ()))):
        force = f"until forced with the annotation {FORCE_ROLLOUT}={revision_of([edit])}"
        outcome = f"While an OIDC or SAML backend is in use, the change is held back {force}"
        yield f"{edit}. {'The change is forced' if _is_forced(keystone, edit) else outcome}"


def _lost(keystone: Keystone, image: str, dashboards: tuple[str, ...]) -> Iterator[Edit]:
    """Yield the previous values that the spec omits. An empty list of dashboards is stated, and so is not lost."""
    declared = keystone.spec.federation or Federation()
    if image and declared.proxy_image is None:
        yield Edit(_IMAGE, image, "", "nobody could log in through OIDC or SAML. Restore the lines")

    is_option = "trusted_dashboard" in declared_options(keystone).get("federation", {})
    if dashboards and declared.trusted_dashboards is None and not is_option:
        effect = "nobody could log in to a dashboard. Restore the lines, or write trustedDashboards: []"
        yield Edit(_DASHBOARDS, ", ".join(dashboards), "", effect)


def _is_forced(keystone: Keystone, edit: Edit) -> bool:
    """Each field has its own revision, because the proxy outlasts the dashboards in a forced rollout."""
    return is_forced(keystone.metadata.annotations, revision_of([edit]))


def _hold(edit: Edit) -> HeldChange:
    message = f"Keystone keeps the previous value of {edit}"
    return HeldChange("UnsafeEdit", revision_of([edit]), message, (edit.path,))


def _image_of(container: JsonObject) -> Image:
    repository, _, digest = container["image"].partition("@")
    tag = None
    if not digest:
        repository, _, tag = repository.rpartition(":")

    policy = container.get("imagePullPolicy")
    return Image.model_construct(repository=repository, tag=tag, digest=digest or None, pull_policy=policy)
