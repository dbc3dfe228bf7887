"""`moorage apply` and `delete` share objects with kubectl, on kube-apiserver and on the embedded server."""

import json

import pytest
import yaml
from tests.cli.conftest import EXAMPLE
from tests.cli.runner import run_moorage
from tests.real.embedded import embedded
from tests.real.kubectl import MATCHING, Kubectl
from tests.real.kubernetes import kubernetes

from moorage.keystone import SYSTEM

pytestmark = [pytest.mark.conformance, pytest.mark.timeout(600)]


@pytest.mark.acceptance
@pytest.mark.parametrize("serve", [kubernetes, embedded])
def test_moorage_and_kubectl_can_apply_the_same_objects(serve, tmp_path):
    text = "---\n".join(file.read_text() for file in sorted(EXAMPLE.glob("*.yaml")))
    documents = [*yaml.safe_load_all(text)]
    secret, backend = documents[2], documents[-1]
    with serve(tmp_path) as server:
        kubectl = Kubectl(server.kubeconfig, tmp_path, "openstack", MATCHING)

        def moorage(*words):
            done = run_moorage(
                [*words, "--kubeconfig", server.kubeconfig], tmp_path, given=yaml.safe_dump_all(documents)
            )
            assert done.returncode == 0, done.stderr
            return [line.split(" ", 1)[1] for line in done.stdout.splitlines()]

        def stored(kind, name):
            return json.loads(kubectl("get", kind, name, "-o", "json"))

        kubectl("apply", "--server-side", "-f", "-", given=yaml.safe_dump_all(kind.crd() for kind in SYSTEM.kinds))
        kubectl("wait", "--for=condition=Established", "crd", "--all")
        secret["stringData"]["obsolete"] = "x"
        kubectl("apply", "-f", "-", given=yaml.safe_dump_all(documents))
        assert moorage("apply", "-", "--dry-run") == ["unchanged (dry run)"] * 5

        del secret["stringData"]["obsolete"], backend["spec"]["ldap"]["groups"]
        assert moorage("apply", "-") == ["unchanged", "unchanged", "configured", "unchanged", "configured"]
        assert "groups" not in stored("keystoneidentitybackend", "planetexpress")["spec"]["ldap"]
        assert stored("secret", "planetexpress-bind")["data"].keys() == {"username", "password"}
        assert moorage("apply", "-") == ["unchanged"] * 5

        backend["spec"]["domain"]["description"] = "changed"
        kubectl("apply", "--server-side", "-f", "-", given=yaml.safe_dump_all(documents))
        backend["spec"]["domain"]["description"] = "changed again"
        kubectl("apply", "-f", "-", given=yaml.safe_dump_all(documents))
        assert moorage("apply", "-") == ["unchanged"] * 5

        database = documents[3]["spec"]["database"]
        default = stored("keystone", "keystone")["spec"]["database"]["embedded"]
        for block in (default, {}):
            database["embedded"] = block
            assert len(moorage("apply", "-", "--dry-run")) == len(moorage("apply", "-")) == 5
            assert stored("keystone", "keystone")["spec"]["database"]["embedded"] == default

        assert moorage("delete", "-f", "-") == ["deleted"] * 5
        assert moorage("apply", "-") == ["created"] * 5
