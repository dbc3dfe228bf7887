"""A service account on a real kube-apiserver, and the tokens that a kubelet would request for it."""

import json

from tests.real.kubectl import MATCHING, Kubectl
from tests.real.kubernetes import Kubernetes


class ServiceAccount:
    """Creates the account, unless the cluster has it."""

    def __init__(self, cluster: Kubernetes, namespace: str = "kube-system", name: str = "csi") -> None:
        self.cluster = cluster
        self.namespace = namespace
        self.name = name
        self._kubectl = Kubectl(cluster.kubeconfig, cluster.folder, namespace, MATCHING)
        self._apply("ServiceAccount", name)

    def _apply(self, kind: str, name: str, **fields: object) -> dict:
        manifest = {"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, **fields}
        options = ("--server-side", "--validate=false", "--output=json")
        return json.loads(self._kubectl("apply", *options, "--filename=-", given=json.dumps(manifest)))

    @property
    def subject(self) -> str:
        return f"system:serviceaccount:{self.namespace}:{self.name}"

    def public_keys(self) -> list[dict]:
        return json.loads(self._kubectl("get", "--raw", "/openid/v1/jwks"))["keys"]

    def grantee(self, name: str = "csi") -> dict[str, object]:
        """The `grantee_workload` of a grant to this account."""
        issuer = json.loads(self._kubectl("get", "--raw", "/.well-known/openid-configuration"))["issuer"]
        return {"name": name, "issuer": issuer, "subject": self.subject, "keys": self.public_keys()}

    def create_pod(self, name: str) -> str:
        """Return the UID of a pod that uses the account. No kubelet runs it."""
        spec = {"serviceAccountName": self.name, "containers": [{"name": "main", "image": "unused"}]}
        return self._apply("Pod", name, spec=spec)["metadata"]["uid"]

    def token(self, *audiences: str, lifetime: int = 600, pod: str = "") -> str:
        """Without an audience, the token has the cluster's default one."""
        options = [f"--duration={lifetime}s", *(f"--audience={audience}" for audience in audiences)]
        if pod:
            options += ["--bound-object-kind=Pod", f"--bound-object-name={pod}"]

        return self._kubectl("create", "token", self.name, *options).strip()
