"""Read a Kubernetes cluster's issuer and public keys. kubectl makes the requests, so every kind of login works."""

from __future__ import annotations

import json
import subprocess
from dataclasses import dataclass
from functools import cached_property
from urllib.parse import SplitResult, urlsplit

from osc_lib.exceptions import CommandError

from moorage_auth.transport import Json

from .keys import public_keys

_DISCOVERY = "/.well-known/openid-configuration"
_KEYS = "/openid/v1/jwks"
_NO_DISCOVERY = (
    f"--kubeconfig: the cluster does not serve {_DISCOVERY}, which needs an https URL as its first"
    " --service-account-issuer. Set that on the API servers, or use --issuer, --subject and --keys."
)


@dataclass(frozen=True)
class Cluster:
    kubeconfig: str
    context: str | None = None

    def issuer(self) -> str:
        try:
            document = self._get(_DISCOVERY)
        except CommandError:
            if self._try_kubectl(["auth", "can-i", "get", _DISCOVERY]) is not None:
                raise CommandError(_NO_DISCOVERY) from None
            raise

        try:
            return str(json.loads(document)["issuer"])
        except (LookupError, TypeError, ValueError):
            raise CommandError(f"--kubeconfig: {_DISCOVERY} names no issuer. Check the server's address.") from None

    def keys(self) -> list[Json]:
        """Fetch the cluster's public signing keys from its API server.

        The advertised `jwks_uri` is never used, because the kubeconfig does not vouch for that host.
        """
        return public_keys(self._get(_KEYS), f"--kubeconfig: {_KEYS}")

    def lacks_service_account(self, namespace: str, name: str) -> bool:
        """Whether the service account is known not to exist. The result is False if the user may not read it."""
        options = [f"--namespace={namespace}", "--ignore-not-found", "--output=name"]
        return self._try_kubectl(["get", f"serviceaccount/{name}", *options]) == b""

    @cached_property
    def _server(self) -> SplitResult:
        server = self._kubectl(
            ["config", "view", "--minify", "--output=jsonpath={.clusters[0].cluster.server}"],
            "kubectl found no cluster. Check the file and --context.",
        ).decode()
        if not server:
            raise CommandError("--kubeconfig: the cluster has no server. Check the file and --context.")

        return urlsplit(server if "://" in server else f"https://{server}")

    def _get(self, path: str) -> bytes:
        # A shared proxy selects the cluster by the path of the server's URL. With --raw, kubectl 1.32 drops that
        # path and 1.34 keeps it, so it is moved from the server to the request.
        prefix = self._server.path.rstrip("/")
        origin = [f"--server={self._server.scheme}://{self._server.netloc}"] if prefix else []

        return self._kubectl(
            ["get", *origin, f"--raw={prefix}{path}", "--request-timeout=30s"],
            f"kubectl could not read {path}. The cluster must be reachable, and your user needs the ClusterRole"
            " system:service-account-issuer-discovery.",
        )

    def _try_kubectl(self, arguments: list[str]) -> bytes | None:
        """Run a command that only improves a message, and return None if it fails."""
        try:
            return self._kubectl([*arguments, "--request-timeout=5s"], "")
        except CommandError:
            return None

    def _kubectl(self, arguments: list[str], failure: str) -> bytes:
        context = [f"--context={self.context}"] if self.context else []
        argv = ["kubectl", f"--kubeconfig={self.kubeconfig}", *context, *arguments]

        try:
            # Standard input and error stay with the terminal, where a login plugin may prompt.
            return subprocess.run(argv, stdout=subprocess.PIPE, check=True).stdout  # noqa: S603
        except subprocess.CalledProcessError:
            raise CommandError(f"--kubeconfig: {failure}") from None
        except OSError as error:
            fix = "Install it, or use --issuer, --subject and --keys."
            raise CommandError(f"--kubeconfig: cannot run kubectl ({error.strerror}). {fix}") from None
