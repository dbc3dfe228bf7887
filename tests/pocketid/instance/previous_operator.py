"""Create an instance and its children as pocket-id-operator leaves them."""

from typing import Any

from moorage.core.meta import JsonObject, owner_reference, ref_of
from moorage.kube.resources import DEPLOYMENTS, PVCS
from moorage.pocketid.instance.workload.children import selector

from .harness import IMAGE, NAME, Harness

CLAIM = f"{NAME}-data"


async def create_inherited(
    env: Harness,
    running: JsonObject | None = None,
    volume: JsonObject | None = None,
    labels: JsonObject | None = None,
    /,
    **spec: Any,
) -> None:
    """Create an instance that controls its claim and a Deployment with the given variables and data volume."""
    meta = {"namespace": env.namespace, "ownerReferences": [owner_reference(ref_of(await env.create(**spec)))]}
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    await env.client.create(PVCS, {"metadata": {**meta, "name": CLAIM}, "spec": claim})
    container = {
        "name": "pocket-id",
        "image": spec.get("image") or IMAGE,
        "env": [{"name": name, "value": value} for name, value in (running or {}).items()],
        "volumeMounts": [{"name": "data", "mountPath": "/app/data"}],
    }
    volumes = [{"name": "data", **(volume or {"persistentVolumeClaim": {"claimName": CLAIM}})}]
    labels = labels or selector(NAME)
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container], "volumes": volumes}}
    workload = {"selector": {"matchLabels": labels}, "strategy": {"type": "Recreate"}, "template": template}
    await env.client.create(DEPLOYMENTS, {"metadata": {**meta, "name": NAME}, "spec": workload})
