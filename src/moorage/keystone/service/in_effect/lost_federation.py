"""Keep the proxy and the trusted dashboards that an edit has lost, while an OIDC or SAML backend needs them.

The values come from the Deployment and its configuration, so the hold needs no status. The rest of the edit rolls out.
"""

from dataclasses import replace

from moorage.core.edits import combined
from moorage.core.holds import unless_forced
from moorage.core.meta import JsonObject
from moorage.keystone.service.config.federation_edits import DASHBOARDS, IMAGE, lost_edits, objection_to
from moorage.keystone.service.render import Inputs
from moorage.keystone.types.service import Federation
from moorage.openstack.types import Image, Resources
from moorage.render.ini import read_values


def with_lost_federation(inputs: Inputs, proxy: JsonObject | None) -> Inputs:
    """Substitute the running values for the lost ones. `proxy` is the Deployment's sidecar container."""
    backends = (item for item in inputs.backends if item.backend.spec.type != "LDAP" and not item.terminating)
    is_needed = any(backends) or inputs.held_federation is not None
    if proxy is None or not is_needed:
        return inputs

    keystone = inputs.keystone
    dashboards = read_values(inputs.config_in_effect, "federation", "trusted_dashboard")
    lost = lost_edits(keystone, proxy["image"], dashboards)
    edits = {edit.path: edit for edit in lost if unless_forced(objection_to(edit), keystone.metadata.annotations)}
    if not edits:
        return inputs

    kept = keystone.spec.federation or Federation(proxy_resources=Resources.model_validate(proxy["resources"]))
    if IMAGE in edits:
        kept = kept.model_copy(update={"proxy_image": _image_of(proxy)})
    if DASHBOARDS in edits:
        kept = kept.model_copy(update={"trusted_dashboards": dashboards})

    held = combined(map(objection_to, edits.values()))
    return replace(inputs, keystone=keystone.with_spec(federation=kept), federation_hold=held)


def _image_of(container: JsonObject) -> Image:
    repository, _, digest = container["image"].partition("@")
    tag = None
    if not digest:
        repository, _, tag = repository.rpartition(":")

    policy = container.get("imagePullPolicy")
    return Image.model_construct(repository=repository, tag=tag, digest=digest or None, pull_policy=policy)
