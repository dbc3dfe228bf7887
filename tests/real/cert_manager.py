"""cert-manager's own controllers, with the SelfSigned and CA issuers and the CA injector, but without its webhook."""

import base64
import ipaddress
import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

from tests.real.etcd import built
from tests.real.kubectl import Kubectl
from tests.real.process import Command, poll, running
from tools.testbeds.conformance import SERVERS

NAMESPACE = "cert-manager"
"""Where a ClusterIssuer finds its Secret."""
_SELF_SIGNED = "self-signed"


def _resource(kind: str, name: str, spec: dict) -> str:
    return json.dumps({"apiVersion": "cert-manager.io/v1", "kind": kind, "metadata": {"name": name}, "spec": spec})


@dataclass(frozen=True)
class Certificate:
    """A Certificate and its Secret, which have one name."""

    kubectl: Kubectl
    name: str

    def create(self, issuer: str, **spec: object) -> Certificate:
        spec |= {"secretName": self.name, "issuerRef": {"kind": "ClusterIssuer", "name": issuer}}
        self.kubectl("apply", "-f", "-", given=_resource("Certificate", self.name, spec))
        return self.wait()

    def wait(self) -> Certificate:
        self.kubectl("wait", "--for=condition=Ready", f"certificate/{self.name}", "--timeout=120s", limit=130)
        return self

    def files(self) -> dict[str, bytes]:
        data = json.loads(self.kubectl("get", "secret", self.name, "-o", "json"))["data"]
        return {name: base64.b64decode(value) for name, value in data.items()}

    def renew(self) -> None:
        """Renew it as `cmctl renew` does, and wait for the new certificate."""
        before = self.files()["tls.crt"]
        issuing = {"type": "Issuing", "status": "True", "reason": "ManuallyTriggered"}
        patch = [{"op": "add", "path": "/status/conditions/-", "value": issuing}]
        self.kubectl("patch", "certificate", self.name, "--subresource=status", "--type=json", "-p", json.dumps(patch))

        poll(lambda: self.files()["tls.crt"] != before, what=f"{self.name} is renewed", limit=120, interval=1)


@dataclass(frozen=True)
class ClusterIssuer:
    """A CA issuer. It can replace `tests.real.certificates.Authority`."""

    kubectl: Kubectl
    name: str

    @property
    def root(self) -> Certificate:
        return Certificate(self.kubectl, self.name)

    @property
    def pem(self) -> bytes:
        return self.root.files()["tls.crt"]

    def issue(self, folder: Path, stem: str, names: tuple[str, ...]) -> tuple[Path, Path]:
        """Issue or renew the certificate of the server in `folder`, and write `<stem>.crt` and `<stem>.key`."""
        certificate = Certificate(self.kubectl, f"{folder.name}-{stem}")
        certificate_file, key_file = folder / f"{stem}.crt", folder / f"{stem}.key"

        if certificate_file.exists():
            certificate.renew()
        else:
            addresses = [name for name in names if _is_address(name)]
            hosts = [name for name in names if name not in addresses]
            usages = ["server auth", "client auth", "digital signature", "key encipherment"]
            certificate.create(self.name, commonName=folder.name, ipAddresses=addresses, dnsNames=hosts, usages=usages)

        files = certificate.files()
        certificate_file.write_bytes(files["tls.crt"])
        key_file.write_bytes(files["tls.key"])
        return certificate_file, key_file


def _is_address(name: str) -> bool:
    try:
        ipaddress.ip_address(name)
    except ValueError:
        return False
    return True


def create_issuer(kubectl: Kubectl, name: str) -> ClusterIssuer:
    """Create a ClusterIssuer with a root certificate of its own."""
    issuer = ClusterIssuer(replace(kubectl, namespace=NAMESPACE), name)
    issuer.root.create(_SELF_SIGNED, isCA=True, commonName=name)

    kubectl("apply", "-f", "-", given=_resource("ClusterIssuer", name, {"ca": {"secretName": name}}))
    return issuer


@contextmanager
def cert_manager(kubectl: Kubectl, folder: Path) -> Iterator[None]:
    kubectl("apply", "--server-side", "-f", str(built(SERVERS["cert-manager-crds"].file)))
    kubectl("wait", "--for=condition=Established", "crd", "--all", "--timeout=60s")
    kubectl("create", "namespace", NAMESPACE)
    kubectl("apply", "-f", "-", given=_resource("ClusterIssuer", _SELF_SIGNED, {"selfSigned": {}}))

    argv = [str(built(SERVERS["neighbours"].bin / "cert-manager")), str(kubectl.kubeconfig)]
    with running(Command("cert-manager", argv, folder)):
        yield
