"""The cluster under test, driven through kubectl, Helm and the commands in the guides."""

import json
import os
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path

import yaml
from tests.docs.commands import KUBERNETES, ROOT, commands
from tests.examples import EXAMPLES

SYSTEM = "moorage-system"
QUOTA = {"requests.cpu": "16", "requests.memory": "32Gi", "limits.memory": "64Gi"}


def eventually(check, limit=300):
    """Repeat `check` until it returns a true value without a failed assertion, and return that value."""
    deadline = time.monotonic() + limit
    while True:
        try:
            result = check()
            assert result, f"still false after {limit} s"
            return result
        except AssertionError:
            if time.monotonic() > deadline:
                raise
        time.sleep(1)


def condition(resource, name="Ready"):
    """A condition that is up to date with the spec, or an empty one."""
    generation = resource["metadata"]["generation"]
    for item in resource.get("status", {}).get("conditions", ()):
        if item["type"] == name and item.get("observedGeneration", generation) == generation:
            return item
    return {"status": "", "reason": "", "message": ""}


@dataclass
class Cluster:
    """`folder` is the reader's working directory, with the chart and the examples."""

    folder: Path
    kubeconfig: str
    registry: str
    host: str
    """The address at which pods reach this machine."""

    @classmethod
    def from_environment(cls, folder):
        (folder / "deploy").symlink_to(ROOT / "deploy")
        (folder / "examples").symlink_to(EXAMPLES)
        return cls(folder, *(os.environ[name] for name in ("CLUSTER_KUBECONFIG", "REGISTRY", "CLUSTER_HOST_IP")))

    @property
    def environment(self):
        path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
        return os.environ | {"KUBECONFIG": self.kubeconfig, "PATH": path}

    def run(self, *argv, given=None, **variables):
        done = subprocess.run(
            argv, input=given, cwd=self.folder, env=self.environment | variables, capture_output=True, text=True
        )
        assert done.returncode == 0, f"{argv}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
        return done.stdout

    def follow(self, heading, page=KUBERNETES, **variables):
        """Run the commands under a heading of a guide, and return their output."""
        script = commands(page, heading)
        assert script, f"{page} has no commands under {heading!r}"
        return self.run("bash", "-euo", "pipefail", "-c", "\n".join(script), **variables)

    def kubectl(self, *words, given=None):
        return self.run("kubectl", "--kubeconfig", self.kubeconfig, *words, given=given)

    def get(self, namespace, *words):
        return json.loads(self.kubectl("--namespace", namespace, "get", *words, "--output", "json"))

    def apply(self, namespace, *documents):
        placed = [{**item, "metadata": {**item["metadata"], "namespace": namespace}} for item in documents]
        self.kubectl("apply", "--filename", "-", given=yaml.safe_dump_all(placed))

    def patch(self, namespace, name, patch):
        self.kubectl("--namespace", namespace, "patch", name, "--type", "merge", "--patch", json.dumps(patch))

    def delete(self, namespace, *words):
        self.kubectl("--namespace", namespace, "delete", *words, "--ignore-not-found", "--timeout", "5m")

    def store_secret(self, namespace, name, /, **values):
        self.apply(namespace, {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": values})

    def create_namespace(self, name, quota=QUOTA):
        """Create a namespace under Pod Security `restricted`, with a quota unless it is None."""
        self.apply(name, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}})
        # Not part of the manifest, or applying an example's Namespace would remove the label.
        self.kubectl("label", "namespace", name, "pod-security.kubernetes.io/enforce=restricted", "--overwrite")
        if quota:
            self.set_quota(name, quota)

    def set_quota(self, namespace, hard=QUOTA):
        quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "quota"}, "spec": {"hard": hard}}
        self.apply(namespace, quota)
        eventually(lambda: self.get(namespace, "resourcequota/quota").get("status", {}).get("hard") == hard)

    def example(self, pattern, *replacements):
        """The documents of example files, with our registry and without their Namespace."""
        documents = []
        for file in sorted(EXAMPLES.glob(pattern)):
            text = file.read_text().replace(": moorage/", f": {self.registry}/moorage/")
            for old, new in replacements:
                text = text.replace(old, new)
            documents += [item for item in yaml.safe_load_all(text) if item["kind"] != "Namespace"]
        return documents

    def wait(self, namespace, name, wanted="Ready", limit=600):
        def check():
            resource = self.get(namespace, name)
            assert condition(resource, wanted)["status"] == "True", yaml.safe_dump(resource.get("status"))
            return resource

        return eventually(check, limit)

    def settle(self, namespace, workload):
        """Wait until a workload has rolled out and its old pods are gone, and return its pods."""
        self.kubectl("--namespace", namespace, "rollout", "status", workload, "--timeout", "10m")
        spec = self.get(namespace, workload)["spec"]
        selector = ",".join(f"{key}={value}" for key, value in spec["selector"]["matchLabels"].items())

        def check():
            pods = self.get(namespace, "pods", "--selector", selector)["items"]
            pods = [pod for pod in pods if pod["metadata"]["ownerReferences"][0]["kind"] != "Job"]
            assert len(pods) == spec["replicas"], [pod["metadata"]["name"] for pod in pods]
            return pods

        return eventually(check)

    def url(self, namespace, service, port):
        """A Service's address as a URL, so that the tests need no cluster DNS."""
        return address(self.get(namespace, f"service/{service}")["spec"]["clusterIP"], port)

    def write_values(self, **values):
        """Write the guide's values file, with further values."""
        file = self.folder / "moorage-values.yaml"
        file.unlink(missing_ok=True)  # the guide keeps an existing one
        self.follow("2. Install the chart")
        file.write_text(yaml.safe_dump(yaml.safe_load(file.read_text()) | values))

    def is_installed(self):
        return "moorage" in self.run("helm", "list", "--namespace", SYSTEM, "--short").split()

    def install(self, **values):
        """Install the chart into a new namespace. The quota is there before the first pod."""
        self.delete(SYSTEM, "namespace", SYSTEM)
        self.write_values(**values)
        *prepare, install = commands(KUBERNETES, "Install")
        self.run("bash", "-euc", "\n".join(prepare))
        self.set_quota(SYSTEM)
        return self.run("bash", "-euc", install)

    def upgrade(self, **values):
        self.write_values(**values)
        self.follow("Upgrade")
        return self.settle(SYSTEM, "deployment/moorage")

    def diagnose(self):
        """What an engineer would look at after a failure."""
        script = f"""
            moorage status -A
            kubectl get pods -A
            kubectl get events -A --field-selector type=Warning,reason!=Unhealthy | tail -20
            kubectl -n {SYSTEM} logs --selector app.kubernetes.io/name=moorage --tail 20 --prefix
            true"""
        return self.run("bash", "-c", f"exec 2>&1; {script}")


def address(ip, port, scheme="http"):
    return f"{scheme}://[{ip}]:{port}" if ":" in ip else f"{scheme}://{ip}:{port}"
