"""Match a Cinder's Deployments with the settings of their components, for vertical autoscaling."""

from collections.abc import Iterable

from moorage.cinder.types.service import Cinder
from moorage.core.meta import JsonObject, controlled_by, is_terminating, text_at
from moorage.openstack.external.feature import Feature
from moorage.openstack.external.vertical_autoscaling import vertical_feature


def vertical_autoscalers(cinder: Cinder, deployments: Iterable[JsonObject]) -> Feature:
    """Describe the autoscalers of those `deployments` that the Cinder owns."""
    blocks = cinder.spec.deployments
    settings = {
        item["metadata"]["name"]: blocks.get(
            text_at(item, "spec", "selector", "matchLabels", "app.kubernetes.io/component")
        )
        for item in deployments
        if controlled_by(item, cinder.metadata.uid) and not is_terminating(item)
    }
    return vertical_feature(cinder.instance, settings)
