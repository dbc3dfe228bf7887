"""An API server with Moorage's CRDs and webhooks, and the ways to apply a manifest to it."""

import json
from typing import NamedTuple

from tests.conformance.raw_client import Request
from tests.conformance.verdicts import CRDS, AdmissionServer
from tests.real.kubectl import Kubectl, programs
from tests.real.process import poll

NAMESPACE = "default"


class Outcome(NamedTuple):
    """The spec that the server stores, or else why it refuses the manifest."""

    spec: dict | None
    refusal: str = ""


def _outcome(response):
    if response.status < 300:
        return Outcome(response.body.get("spec", {}))

    assert response.status in (400, 409, 422), response.text
    return Outcome(None, response.body["message"])


class Server(AdmissionServer):
    def siblings(self, *_):
        """Each manifest is judged alone, which saves a request per review."""
        return ()

    def remove(self):
        """Also wait until the CRDs are gone, because the next module installs them on the same server."""
        # kube-apiserver can lose its retry of a CRD whose storage is still starting, as it is after an update.
        poll(self.is_served, what="storage started")

        super().remove()
        paths = [f"{CRDS}/{resource.group_resource}" for resource in self._resources.values()]
        poll(lambda: all(self.send("GET", path).status == 404 for path in paths), what="CRDs deleted")
        self.client.close()

    def path(self, manifest):
        return self._resources[manifest["kind"]].path(NAMESPACE, manifest["metadata"]["name"])

    def stored(self, manifest):
        return self.must("GET", self.path(manifest)).body

    def delete_all(self, kind):
        self.must("DELETE", kind.resource.path(NAMESPACE))

    def create(self, manifest):
        """Create the object in a dry run."""
        path = self._resources[manifest["kind"]].path(NAMESPACE)
        return _outcome(self.send("POST", f"{path}?dryRun=All&fieldValidation=Strict", manifest))

    def apply(self, manifest, **options):
        return _outcome(self.send_apply(manifest, **options))

    def send_apply(self, manifest, *, manager="flux", force=False, dry_run=False):
        """Apply on the server side, without the preparation of `moorage apply`."""
        query = f"fieldManager={manager}&force={json.dumps(force)}" + ("&dryRun=All" if dry_run else "")
        headers = {"Content-Type": "application/apply-patch+yaml"}
        request = Request("PATCH", f"{self.path(manifest)}?{query}", headers, json.dumps(manifest).encode())
        return self.client.send(request)

    def kubectl_apply(self, manifests, *flags):
        """Apply on the client side. Without the OpenAPI document, kubectl starts sooner and sends the same patch."""
        kubectl = Kubectl(self.target.kubeconfig, self.target.kubeconfig.parent, NAMESPACE, programs()[-1])
        given = json.dumps({"apiVersion": "v1", "kind": "List", "items": manifests})
        return kubectl.try_(
            "apply", "--validate=false", "--openapi-patch=false", "-f", "-", *flags, given=given, limit=300
        )
