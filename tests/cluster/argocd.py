"""Argo CD's repo server and application controller as processes, with the settings in examples/argocd."""

from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

import yaml
from tests.cluster.cluster import Cluster, eventually
from tests.docs.commands import ROOT
from tests.real.etcd import CACHE
from tests.real.ports import free_port
from tests.real.process import Command, running

BIN = CACHE / "gitops-3.4.3" / "bin"
EXAMPLES = ROOT / "examples" / "argocd"
NAMESPACE = "moorage-test-argocd"
KINDS = ("Application", "AppProject")
SYNC_TIMEOUT = 150
"""Shorter than the example's. Argo CD's manifests pass that setting to the controller in the same variable."""

_SETTINGS = """
- apiVersion: v1
  kind: ConfigMap
  metadata: {name: argocd-cm, labels: {app.kubernetes.io/part-of: argocd}}
- apiVersion: v1
  kind: Secret
  metadata: {name: argocd-secret}
  stringData: {server.secretkey: only-for-tests}
- apiVersion: argoproj.io/v1alpha1
  kind: AppProject
  metadata: {name: default}
  spec:
    sourceRepos: ["*"]
    destinations: [{server: "*", namespace: "*"}]
    clusterResourceWhitelist: [{group: "*", kind: "*"}]
"""


@contextmanager
def argo_cd(cluster, folder):
    """The controller's metrics port binds all addresses, so this needs the cluster's own network namespace."""
    crds = [_crd(kind) for kind in KINDS]
    crd_names = [f"crd/{crd['metadata']['name']}" for crd in crds]
    cluster.create_namespace(NAMESPACE, quota=None)
    cluster.apply(NAMESPACE, *crds)
    cluster.kubectl("wait", "--for", "condition=Established", *crd_names)

    cluster.apply(NAMESPACE, *yaml.safe_load(_SETTINGS))
    cluster.patch(NAMESPACE, "configmap/argocd-cm", yaml.safe_load((EXAMPLES / "health-checks.yaml").read_text()))

    with ExitStack() as stack:
        stack.callback(cluster.delete, NAMESPACE, f"namespace/{NAMESPACE}", *crd_names)
        for command, port in _servers(cluster, folder):
            stack.enter_context(running(command, port=port))
        yield


def _crd(kind):
    plural = f"{kind.lower()}s"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.argoproj.io"},
        "spec": {
            "group": "argoproj.io",
            "scope": "Namespaced",
            "names": {"kind": kind, "plural": plural},
            "versions": [{"name": "v1alpha1", "served": True, "storage": True, "schema": schema}],
        },
    }


def _servers(cluster, folder):
    """Yield each server's command, with the port that shows that it has started."""
    redis_port = free_port()
    repo_port = free_port()
    folders = ("HOME", "TMPDIR", "ARGOCD_TLS_DATA_PATH", "ARGOCD_SSH_DATA_PATH", "ARGOCD_PLUGINSOCKFILEPATH")
    environment = {
        **cluster.environment,
        **dict.fromkeys(folders, str(folder)),
        "ARGOCD_ASK_PASS_SOCK": str(folder / "ask.sock"),
        "ARGOCD_FAKE_IN_CLUSTER": "true",
        "ARGOCD_GPG_ENABLED": "false",
        "ARGOCD_APPLICATION_CONTROLLER_SYNC_TIMEOUT": str(SYNC_TIMEOUT),
    }

    def server(name, *options):
        argv = [BIN / "argocd", f"--redis=127.0.0.1:{redis_port}", f"--metrics-port={free_port()}", *options]
        return Command(name, argv, folder, environment | {"ARGOCD_BINARY_NAME": f"argocd-{name}"})

    redis = [BIN / "redis-server", "--bind", "127.0.0.1", "--port", str(redis_port), "--save", ""]
    yield Command("redis", redis, folder), redis_port

    listen = ("--address=127.0.0.1", f"--port={repo_port}", "--metrics-address=127.0.0.1", "--disable-tls")
    yield server("repo-server", *listen), repo_port

    options = (
        f"--namespace={NAMESPACE}",
        f"--kubeconfig={cluster.kubeconfig}",
        f"--repo-server=127.0.0.1:{repo_port}",
        "--repo-server-plaintext",
        f"--commit-server=127.0.0.1:{free_port()}",
        "--app-resync=20",  # the timeout is noticed at the next comparison
        "--app-resync-jitter=0",
        "--persist-resource-health",
    )
    yield server("application-controller", *options), 0


@dataclass
class Application:
    """The example's Application, with a Git repository of its own in `folder`."""

    cluster: Cluster
    name: str
    folder: Path

    @classmethod
    def create(cls, cluster, name, folder, namespace, *sync_options):
        created = cls(cluster, name, folder)
        created.git("init", "--initial-branch", "main")
        created.git("commit", "--allow-empty", "--message", "Start")

        manifest = yaml.safe_load((EXAMPLES / "application.yaml").read_text())
        manifest["metadata"]["name"] = name
        manifest["spec"]["source"] |= {"repoURL": folder.as_uri(), "path": "."}
        manifest["spec"]["destination"]["namespace"] = namespace
        manifest["spec"]["syncPolicy"]["syncOptions"] += sync_options
        cluster.apply(NAMESPACE, manifest)
        return created

    @property
    def resource(self):
        return f"applications.argoproj.io/{self.name}"

    @property
    def status(self):
        return self.cluster.get(NAMESPACE, self.resource).get("status", {})

    def git(self, *words):
        author = ("-c", "user.name=Test", "-c", "user.email=test@example.com")
        return self.cluster.run("git", "-C", self.folder, *author, *words).strip()

    def read(self, name):
        return list(yaml.safe_load_all((self.folder / f"{name}.yaml").read_text()))

    def commit(self, **files):
        """Replace the documents of each named file."""
        for name, documents in files.items():
            (self.folder / f"{name}.yaml").write_text(yaml.safe_dump_all(documents))

        self.git("add", "--all")
        self.git("commit", "--message", "Change")
        self.refresh()

    def revert(self):
        self.git("revert", "--no-edit", "HEAD")
        self.refresh()

    def refresh(self):
        """Have Argo CD compare now, as a Git host's webhook does, and wait until it has."""
        key = "argocd.argoproj.io/refresh"
        self.cluster.patch(NAMESPACE, self.resource, {"metadata": {"annotations": {key: "normal"}}})
        eventually(lambda: key not in self.cluster.get(NAMESPACE, self.resource)["metadata"]["annotations"])

    def health_of(self, kind):
        """The health of each resource of a kind, by name."""
        found = (item for item in self.status.get("resources", ()) if item["kind"] == kind)
        return {item["name"]: item.get("health", {}).get("status") for item in found}

    def wait_for_operation(self, phase, message=""):
        """Wait until the sync of the newest commit is in this phase."""
        head = self.git("rev-parse", "HEAD")

        def check():
            state = self.status.get("operationState", {})
            assert state.get("syncResult", {}).get("revision") == head, state
            assert state["phase"] == phase, state
            assert message in state.get("message", ""), state
            return state

        return eventually(check)

    def wait_until_synced(self):
        head = self.git("rev-parse", "HEAD")

        def check():
            status = self.status
            assert status["sync"].get("revision") == head, status
            assert status["sync"]["status"] == "Synced", status
            assert status.get("operationState", {}).get("finishedAt"), status
            return status

        return eventually(check)

    def wait_until_healthy(self):
        eventually(lambda: self.wait_until_synced()["health"]["status"] == "Healthy")

    def delete(self, *, cascade=False):
        if cascade:
            finalizers = ["resources-finalizer.argocd.argoproj.io/background"]
            self.cluster.patch(NAMESPACE, self.resource, {"metadata": {"finalizers": finalizers}})
        self.cluster.delete(NAMESPACE, self.resource)
