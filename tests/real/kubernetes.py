"""A real kube-apiserver with etcd and the namespace and garbage collection controllers.

Each user has a token and a kubeconfig: `admin` (system:masters), and `alice` and `bob` (no permissions until a test
grants some).
"""

import http.client
import ssl
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

import yaml
from tests.real.certificates import signing_pair
from tests.real.etcd import CACHE, built, etcd
from tests.real.ports import free_port
from tests.real.process import Command, Process, running

VERSION = "1.34.3"
BIN = CACHE / f"kubernetes-{VERSION}" / "bin"
REFERENCE = CACHE / "kubernetes-1.36.3" / "bin"
"""The version that the embedded API server follows. `make record` builds it."""
USERS = {"admin": ("admin-token", "system:masters"), "alice": ("alice-token", ""), "bob": ("bob-token", "crew")}
KeyPair = tuple[Path, Path]
"""The files of a private key and of its public key."""


@dataclass(frozen=True)
class Kubernetes:
    """A running kube-apiserver and its credentials."""

    url: str
    token: str
    ca: bytes | None
    kubeconfig: Path
    folder: Path
    processes: tuple[Process, ...] = ()

    @property
    def trust(self) -> ssl.SSLContext:
        """A client context that trusts the server's CA, or its self-signed certificate if it has no CA."""
        if self.ca:
            return ssl.create_default_context(cadata=self.ca.decode())
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        return context

    def user_kubeconfig(self, user: str) -> Path:
        """A kubeconfig of one of USERS."""
        return write_kubeconfig(self.folder / f"{user}.kubeconfig", self.url, USERS[user][0])


def write_kubeconfig(path: Path, url: str, token: str) -> Path:
    """Write a kubeconfig that skips verification of the server's self-signed certificate."""
    config = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": "real", "cluster": {"server": url, "insecure-skip-tls-verify": True}}],
        "users": [{"name": "user", "user": {"token": token}}],
        "contexts": [{"name": "real", "context": {"cluster": "real", "user": "user"}}],
        "current-context": "real",
    }
    path.touch(mode=0o600)
    path.write_text(yaml.safe_dump(config))
    return path


def _status(port: int, path: str, token: str, context: ssl.SSLContext) -> int:
    connection = http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=5)
    try:
        connection.request("GET", path, headers={"Authorization": f"Bearer {token}"})
        return connection.getresponse().status
    except OSError:
        return 0
    finally:
        connection.close()


DISABLED = "ServiceAccount,Priority,DefaultTolerationSeconds,StorageObjectInUseProtection"
"""Admission plugins that rely on the scheduler, the kubelet or volume controllers, which do not run here."""

ANONYMOUS = {
    "apiVersion": "apiserver.config.k8s.io/v1",
    "kind": "AuthenticationConfiguration",
    "anonymous": {"enabled": True, "conditions": [{"path": path} for path in ("/healthz", "/readyz", "/version")]},
}


def _apiserver(
    programs: Path, folder: Path, etcd_url: str, port: int, keys: tuple[KeyPair, ...], extra: tuple[str, ...]
) -> Command:
    tokens = folder / "tokens.csv"
    rows = [f'{token},{user},{user},"{groups}"' for user, (token, groups) in USERS.items()]
    tokens.write_text("\n".join(rows) + "\n")
    authentication = folder / "authentication.yaml"
    authentication.write_text(yaml.safe_dump(ANONYMOUS))
    argv = [
        str(built(programs / "kube-apiserver")),
        *("--etcd-servers", etcd_url, "--service-account-issuer", ISSUER),
        *("--service-account-signing-key-file", str(keys[0][0])),
        *(f"--service-account-key-file={public}" for _, public in keys),
        *("--token-auth-file", str(tokens), "--authorization-mode", "RBAC"),
        *("--authentication-config", str(authentication)),
        *("--bind-address", "127.0.0.1", "--secure-port", str(port), "--cert-dir", str(folder / "certificates")),
        *("--service-cluster-ip-range", "10.0.0.0/24", "--endpoint-reconciler-type", "none"),
        *("--disable-admission-plugins", DISABLED, "--profiling=false"),
        *extra,
    ]
    return Command("kube-apiserver", argv, folder)


def _controllers(programs: Path, folder: Path, kubeconfig: Path, port: int, key: Path, names: str) -> Command:
    argv = [
        str(built(programs / "kube-controller-manager")),
        *("--kubeconfig", str(kubeconfig), "--leader-elect=false", f"--controllers={names}"),
        *("--service-account-private-key-file", str(key)),
        *("--root-ca-file", str(folder / "certificates" / "apiserver.crt")),
        *("--bind-address", "127.0.0.1", "--secure-port", str(port)),
    ]
    return Command("kube-controller-manager", argv, folder)


ISSUER = "https://kubernetes.default.svc"
CONTROLLERS = (
    "namespace-controller,garbage-collector-controller,serviceaccount-controller,root-ca-certificate-publisher-controller,"
    "clusterrole-aggregation-controller"
)


@contextmanager
def kubernetes(
    folder: Path,
    *,
    extra: tuple[str, ...] = (),
    controllers: str = CONTROLLERS,
    fsync: bool = False,
    programs: Path = BIN,
    signing_keys: tuple[KeyPair, ...] = (),
) -> Iterator[Kubernetes]:
    """Start a new control plane.

    `extra` adds kube-apiserver flags, `controllers` lists the controllers to run ("" for none), and `fsync` makes
    writes durable. The server publishes all `signing_keys`, and signs with the first.
    """
    folder.mkdir(parents=True, exist_ok=True)
    keys = signing_keys or (signing_pair(folder, "sa"),)
    port, manager_port = free_port(), free_port()
    url, token = f"https://127.0.0.1:{port}", USERS["admin"][0]
    kubeconfig = write_kubeconfig(folder / "admin.kubeconfig", url, token)
    untrusting = Kubernetes(url, token, None, kubeconfig, folder)
    with ExitStack() as stack:
        store = stack.enter_context(etcd(folder, fsync=fsync))
        command = _apiserver(programs, folder, store.url, port, keys, extra)
        ready = lambda: _status(port, "/readyz", token, untrusting.trust) == 200  # noqa: E731
        api = stack.enter_context(running(command, port=port, ready=ready))
        processes: tuple[Process, ...] = (store.process, api)
        if controllers:
            command = _controllers(programs, folder, kubeconfig, manager_port, keys[0][0], controllers)
            processes += (stack.enter_context(running(command, port=manager_port)),)
        yield Kubernetes(url, token, None, kubeconfig, folder, processes)


@contextmanager
def scheduler(server: Kubernetes) -> Iterator[Process]:
    """Add kube-scheduler to a control plane."""
    port = free_port()
    argv = [
        str(built(BIN / "kube-scheduler")),
        *("--kubeconfig", str(server.kubeconfig), "--leader-elect=false"),
        *("--bind-address", "127.0.0.1", "--secure-port", str(port)),
    ]
    with running(Command("kube-scheduler", argv, server.folder), port=port) as process:
        yield process
