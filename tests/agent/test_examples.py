"""The examples repeat the guide's sidecar, which tests/cluster runs."""

import yaml
from tests.docs.commands import ROOT, blocks


def example(name):
    return yaml.safe_load((ROOT / "examples/workloads" / name).read_text())


def test_the_examples_have_the_sidecar_of_the_guide():
    [manifest] = blocks("docs/delegation/clusters.md", "2. Add the sidecar", "yaml")
    _, pod = yaml.safe_load_all(manifest)
    guide = pod["spec"]

    csi = example("cinder-csi-patch.yaml")["spec"]["template"]["spec"]
    assert csi["initContainers"] == guide["initContainers"]
    assert [volume for volume in guide["volumes"] if volume not in csi["volumes"]] == []

    controller = example("cloud-controller-values.yaml")
    assert controller["extraInitContainers"] == guide["initContainers"]
    assert controller["extraVolumes"] == guide["volumes"]
