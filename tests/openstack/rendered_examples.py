"""Render the Keystone and Cinder examples with extra workload settings."""

import yaml
from tests.cinder.harness import KEY
from tests.examples import EXAMPLES
from tests.keystone.service import given

from moorage.app.systems import ADMISSIONS
from moorage.cinder import offline as cinder
from moorage.keystone import offline as keystone
from moorage.openstack.workloads.placement import REQUIRED
from moorage.runtime.manifests.offline import lint

TERM = {"labelSelector": {"matchLabels": {"app": "x"}}, "topologyKey": "zone"}
NODES = {REQUIRED: {"nodeSelectorTerms": [{"matchExpressions": [{"key": "zone", "operator": "Exists"}]}]}}
PLACEMENT = {
    "imagePullSecrets": [{"name": "registry"}],
    "nodeSelector": {"example.org/role": "control"},
    "tolerations": [{"key": "control", "operator": "Exists", "effect": "NoSchedule"}],
}
AFFINITY = {"nodeAffinity": NODES, "podAffinity": {REQUIRED: [TERM]}, "podAntiAffinity": {REQUIRED: [TERM]}}


def linted(*patterns, **specs):
    """Lint example files. `specs` are merged into the resources of those kinds."""
    paths = [path for pattern in patterns for path in sorted(EXAMPLES.glob(pattern))]
    documents = [item for path in paths for item in yaml.safe_load_all(path.read_text())]
    metadata = {"name": "ceph-client-cinder", "namespace": "openstack"}
    documents.append({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": {"userKey": KEY}})
    changed = [
        given.merge_patch(item, {"spec": specs[item["kind"]]}) if item["kind"] in specs else item for item in documents
    ]
    return lint([("", 0, item) for item in changed], (), ADMISSIONS)


def children(settings=None, federation=None, **cinder_spec):
    blocks = {name: {"deployment": settings} for name in ("api", "scheduler", "volume")} if settings else {}
    specs = {"Keystone": {"deployment": settings} if settings else {}, "Cinder": given.merge_patch(blocks, cinder_spec)}
    specs["Keystone"]["federation"] = federation or {}
    first = linted("keystone-oidc/*.yaml", **specs, KeystoneIdentityBackend={"oidc": {"caBundleSecretRef": None}})
    second = linted("cinder/[14]*.yaml", "cinder-backends/*.yaml", **specs)
    rendered = (keystone.render(first.admitted, first.others), cinder.render(second.admitted, second.others))
    return [child for item in rendered for child in item.children]


def pod_specs(objects):
    for obj in objects:
        if obj["kind"] in ("Deployment", "Job", "CronJob"):
            spec = obj["spec"]["jobTemplate"]["spec"] if obj["kind"] == "CronJob" else obj["spec"]
            yield obj["kind"], spec["template"]["spec"]
