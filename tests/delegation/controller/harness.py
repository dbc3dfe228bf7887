"""Drive one DelegatableService through its controller."""

import json

from tests.delegation.harness import spiffe_id
from tests.real.keystone import PASSWORD
from tests.runtime.conftest import find

from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.meta import Key
from moorage.delegation.controller.controller import CONTROLLER
from moorage.delegation.controller.types import ADOPT, KIND
from moorage.kube.resources import SECRETS
from moorage.runtime.operator import Operator
from moorage.runtime.reconciler import Reconciler

KEY = Key("default", "nova")


class Cluster:
    """Reconciles on request, so that a test decides what happens in between."""

    def __init__(self, kube, service):
        self.kube, self.service, self.events = kube, service, []
        self.ctx = Operator([CONTROLLER], kube).ctx

    async def secret(self, namespace="default", **data):
        valid = {"endpoint": self.service.public, "authURL": self.service.cloud.url}
        valid |= {"username": "admin", "password": PASSWORD}
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "admin", "namespace": namespace}}
        self.ctx.cache.note(SECRETS, await self.kube.apply(SECRETS, secret | {"stringData": valid | data}))

    async def create(self, key=KEY, **spec):
        defaults = {"name": "nova", "spiffeIDs": [spiffe_id("nova")], "credentialsSecretRef": {"name": "admin"}}
        obj = {"apiVersion": KIND.resource.api_version, "kind": KIND.kind, "spec": defaults | spec}
        await self.ctx.create(KIND.resource, obj | {"metadata": {"name": key.name, "namespace": key.namespace}})

    async def reconcile(self, key=KEY):
        """Return the reason of the Ready condition, or None if the resource is gone."""
        await Reconciler(CONTROLLER, self.ctx, lambda _, event: self.events.append(event.reason))(key)
        obj = await find(self.kube, KIND.resource, key.name, key.namespace)
        self.status = obj and obj["status"]
        assert PASSWORD not in json.dumps(obj)
        return obj and self.status["conditions"][0]["reason"]

    async def edit(self, **spec):
        await self.ctx.patch(KIND.resource, KEY, {"spec": spec})
        return await self.reconcile()

    async def adopt(self, client_id, key=KEY):
        await self.ctx.patch(KIND.resource, key, {"metadata": {"annotations": {ADOPT: client_id}}})
        return await self.reconcile(key)

    async def force(self):
        annotations = {FORCE_ROLLOUT: self.status["heldChange"]["revision"]}
        await self.ctx.patch(KIND.resource, KEY, {"metadata": {"annotations": annotations}})
        return await self.reconcile()

    async def delete(self, key=KEY):
        await self.ctx.delete(KIND.resource, await self.kube.get(KIND.resource, key))
        return await self.reconcile(key)

    async def client(self, name="nova"):
        return next((item for item in await self.service.ctx.clients.all() if item.provider_id == name), None)
