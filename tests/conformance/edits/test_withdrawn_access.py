"""After `allowedNamespaces: []`, the operator creates no client for another namespace."""

import json

import pytest
import yaml
from tests.cli.pocketid_harness import machine
from tests.cli.runner import run_moorage
from tests.e2e.pocketid.cluster_operator import operator
from tests.fakes.pocketid import API_KEY, Fake, running
from tests.real.kubectl import Kubectl, programs
from tests.real.kubernetes import kubernetes
from tests.real.process import poll

ON_CLUSTER = pytest.param("cluster", marks=[pytest.mark.conformance, pytest.mark.acceptance])


@pytest.fixture(scope="module", params=[pytest.param("machine", marks=pytest.mark.slow), ON_CLUSTER])
def kubeconfig(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("withdrawn")
    if request.param == "machine":
        with machine(folder, {}) as found:
            yield found
    else:
        with kubernetes(folder / "api", controllers="") as api, operator(api, folder):
            yield api.kubeconfig


def resource(kind, namespace, name, spec):
    metadata = {"name": name, "namespace": namespace, "labels": {"instance": namespace}}
    return {"apiVersion": "pocketid.internal/v1alpha1", "kind": kind, "metadata": metadata, "spec": spec}


def readiness(kubectl, namespace, name):
    """Return `Ready`, or else why the current generation is not."""
    obj = json.loads(kubectl("get", name, "-n", namespace, "-o", "json"))
    for condition in obj["status"].get("conditions", []):
        if (condition["type"], condition.get("observedGeneration")) == ("Ready", obj["metadata"]["generation"]):
            return "Ready" if condition["status"] == "True" else condition["message"]
    return "not reconciled"


@pytest.mark.parametrize("tool", ["moorage", "server-side", "client-side"])
def test_empty_list_allows_no_other_namespace(kubeconfig, tool, tmp_path):
    home, team, outsider = (f"{tool}-{name}" for name in ("home", "team", "outsider"))
    kubectl = Kubectl(kubeconfig, tmp_path, home, programs()[-1])
    fake = Fake()

    def allow(url, namespaces):
        spec = {"external": {"url": url, "apiKeySecretRef": {"name": "key", "key": "token"}}}
        text = yaml.safe_dump(resource("PocketIDInstance", home, "main", spec | {"allowedNamespaces": namespaces}))
        if tool == "moorage":
            done = run_moorage(["apply", "-", "--kubeconfig", kubeconfig], tmp_path, given=text)
            assert done.returncode == 0, done.stderr
        else:
            kubectl("apply", f"--server-side={tool == 'server-side'}", "-f", "-", given=text)

        poll(lambda: readiness(kubectl, home, "pocketidinstance/main") == "Ready", what="the instance is ready")

    def add_client(namespace, name):
        spec = {"clientID": name, "instanceSelector": {"matchLabels": {"instance": home}}}
        client = resource("PocketIDOIDCClient", namespace, name, spec | {"logo": {"autoGenerate": False}})
        kubectl("create", "-n", namespace, "-f", "-", given=yaml.safe_dump(client))

        def is_decided():
            state = readiness(kubectl, namespace, f"pocketidoidcclient/{name}")
            return state == "Ready" or f"allows namespace {namespace}" in state

        poll(is_decided, what=f"{name} is created or refused")

    for namespace in (home, team, outsider):
        kubectl("create", "namespace", namespace)
    kubectl("create", "secret", "generic", "key", f"--from-literal=token={API_KEY}")

    with running(fake) as url:
        allow(url, [team])
        add_client(team, "before")

        allow(url, [])
        add_client(team, "withdrawn")
        add_client(outsider, "never-allowed")
        add_client(home, "own")

        assert set(fake.store.clients) == {"before", "own"}
