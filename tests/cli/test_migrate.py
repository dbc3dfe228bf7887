"""`moorage migrate check` on the embedded API server, under another operator's looser CRDs."""

import asyncio
import json

import pytest
import yaml
from tests.cli.conftest import EXAMPLE

from moorage.core.meta import ResourceType
from moorage.keystone.types.backend import ADOPT, KIND
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig

pytestmark = pytest.mark.slow

BACKEND = yaml.safe_load((EXAMPLE / "30-backend.yaml").read_text())
PLANES = ResourceType(KIND.group, "v1alpha1", "ControlPlane", "controlplanes")
OPEN = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}


def loose(resource):
    versions = [{"name": resource.version, "served": True, "storage": True, "schema": OPEN}]
    names = {"kind": resource.kind, "plural": resource.plural}
    spec = {"group": resource.group, "scope": "Namespaced", "names": names, "versions": versions}
    return resources.CRDS, {"metadata": {"name": resource.group_resource}, "spec": spec}


def backend(name, namespace="default", status=None, **spec):
    obj = {
        "metadata": {"name": name, "namespace": namespace},
        "spec": BACKEND["spec"] | {"domain": {"name": name}} | spec,
    }
    return KIND.resource, obj | ({"status": status} if status else {})


def call(server, work):
    async def session():
        async with Client(load_kubeconfig(server.kubeconfig)) as client:
            return await work(client)

    return asyncio.run(session())


def apply(server, *pairs):
    for pair in pairs:
        call(server, lambda client, pair=pair: client.apply(*pair))


def test_check_names_what_would_be_lost_or_refused_and_writes_nothing(moorage, served):
    def check(*args):
        done = moorage("migrate", "check", "-o", "json", "--kubeconfig", served.kubeconfig, *args)
        found = json.loads(done.stdout)["findings"]
        return done.returncode, {(item["name"], item["severity"], item["rule"], item["path"]) for item in found}

    assert check() == (0, set())
    apply(served, loose(KIND.resource), loose(PLANES), backend("good"), backend("odd", extraOptions={"user_x": "y"}))
    harmless = {
        (PLANES.group_resource, "warning", "UnknownKind", "kind"),
        ("odd", "warning", "Warning", "spec.extraOptions"),
    }
    assert check() == (0, harmless)

    lossy = backend("lossy", "kube-system", {"phase": "Up", "observedGeneration": "one"}, theirs={"a": 1}, type="NIS")
    plane = PLANES, {"metadata": {"name": "plane", "namespace": "default"}}
    apply(served, lossy, backend("twin", domain={"name": "good"}), plane)
    before = call(served, lambda client: client.list(KIND.resource)).items
    in_namespace = {
        ("lossy", "error", "Pruned", "spec.theirs"),
        ("lossy", "error", "Pruned", "status.phase"),
        ("lossy", "error", "FieldValueTypeInvalid", "status.observedGeneration"),
        ("lossy", "error", "FieldValueNotSupported", "spec.type"),
    }
    elsewhere = {
        ("twin", "error", "FieldValueDuplicate", "spec.domain.name"),
        ("plane", "error", "UnknownKind", "kind"),
        ("odd", "warning", "Warning", "spec.extraOptions"),
    }
    assert check() == (1, in_namespace | elsewhere)
    assert check("-n", "kube-system") == (1, in_namespace | {(PLANES.group_resource, "warning", "UnknownKind", "kind")})
    text = moorage("migrate", "check", "--kubeconfig", served.kubeconfig).stdout
    assert "KeystoneIdentityBackend kube-system/lossy: error: spec.theirs: would be lost" in text
    assert call(served, lambda client: client.list(KIND.resource)).items == before

    newer = ResourceType(KIND.group, "v1beta1", "Keystone", "keystones")
    apply(served, loose(newer), (newer, {"metadata": {"name": "newer", "namespace": "default"}}))
    assert check()[1] - in_namespace - elsewhere == {
        (newer.group_resource, "error", "StoredVersion", "spec.versions[0]"),
        ("newer", "error", "UnsupportedVersion", "apiVersion"),
    }


def test_a_federated_backend_without_the_adoption_annotation_is_named(moorage, served):
    given = yaml.safe_load((EXAMPLE.parent / "keystone-oidc" / "30-backend.yaml").read_text())
    apply(served, loose(KIND.resource))
    for noted, expected in (({}, ["NotAdopted"]), ({ADOPT: "true"}, [])):
        metadata = {"name": "acme", "namespace": "default", "annotations": noted}
        apply(served, (KIND.resource, {"metadata": metadata, "spec": given["spec"]}))
        done = moorage("migrate", "check", "-o", "json", "--kubeconfig", served.kubeconfig)
        assert [item["rule"] for item in json.loads(done.stdout)["findings"] if ADOPT in item["path"]] == expected
