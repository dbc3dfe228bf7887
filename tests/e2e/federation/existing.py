"""Attach the three test providers to a hand-run Keystone, as its owner would."""

import asyncio
import contextlib
import json
import shutil
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

import yaml
from tests.e2e.cloud import BACKEND, holds
from tests.e2e.cloud import cloud as api_client
from tests.e2e.federation import realms
from tests.e2e.federation.federated_keystone import ACME, BETA
from tests.e2e.federation.machine import content
from tests.e2e.one_machine.machine import machine
from tests.fakes.dashboard import Dashboard, dashboard
from tests.fakes.idp import ServiceProvider
from tests.real.certificates import Authority
from tests.real.existing_cloud import ExistingCloud, existing_cloud
from tests.real.keycloak import keycloak

from moorage.core.meta import JsonObject
from moorage.kube.resources import SECRETS

DIRECTORY = Path("/etc/keystone/moorage-federation")
PAIR = Path(__file__).parents[2] / "keystone" / "service" / "pair"
NATIVE = {
    "HTTP_OIDC_EMAIL": "OIDC-email",
    "HTTP_OIDC_HD": "OIDC-hd",
    "HTTP_OIDC_NONCE": "OIDC-nonce",
    "HTTP_OIDC_SUB": "OIDC-sub",
    "HTTP_OIDC_PREFERRED_USERNAME": "OIDC-preferred_username",
    "HTTP_OIDC_GROUPS": "OIDC-groups",
    "HTTP_OIDC_ISS": "OIDC-iss",
    "HTTP_MELLON_SUBJECT": "MELLON_subject",
    "HTTP_MELLON_USERNAME": "MELLON_username",
    "HTTP_MELLON_GROUPS": "MELLON_groups",
    "HTTP_MELLON_IDP": "MELLON_IDP",
}
METHODS = ["external", "password", "token", "oauth1", "mapped", "application_credential", "saml2", "x509"]
"""Keystone's defaults, and the other methods that accept claims."""


@dataclass
class ExistingFederation(realms.KeycloakFederation):
    cloud: ExistingCloud = field(kw_only=True)
    dashboard: Dashboard = field(kw_only=True)

    def user_of(self, token: str) -> JsonObject:
        headers = {"X-Auth-Token": token, "X-Subject-Token": token}
        return self.cloud.request("GET", "/auth/tokens", headers=headers).body["token"]["user"]


def _secret(name: str, data: dict[str, str]) -> JsonObject:
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": name, "namespace": "openstack"},
        "stringData": data,
    }


def cloud_manifests(cloud: ExistingCloud, authority: Authority, base: str) -> list[JsonObject]:
    spec = {
        "authURL": cloud.url,
        "publicEndpoint": f"{base}/v3",
        "caBundleSecretRef": {"name": "cloud-ca"},
        "adminCredential": {"passwordSecretRef": {"name": "cloud-admin"}},
        "authMethods": METHODS,
    }
    return [
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "openstack"}},
        _secret("cloud-ca", {"ca.crt": authority.pem.decode()}),
        _secret("cloud-admin", {"password": cloud.password}),
        _secret("sp", {name: (PAIR / name).read_text() for name in ("tls.crt", "tls.key")}),
        {
            "apiVersion": "keystone.openstack.c5c3.io/v1alpha1",
            "kind": "ExternalKeystone",
            "metadata": {"name": "cloud", "namespace": "openstack"},
            "spec": spec,
        },
    ]


def for_external(documents: Sequence[JsonObject]) -> list[JsonObject]:
    *secrets, backend = json.loads(json.dumps(documents))
    spec = backend["spec"]
    spec["keystoneRef"] = {"kind": "ExternalKeystone", "name": "cloud"}
    for entry in (entry for rule in spec["mappings"] for entry in rule["remote"]):
        entry["type"] = NATIVE[entry["type"]]
    if "saml" in spec:
        spec["saml"]["sp"] = {"certificateSecretRef": {"name": "sp"}}
    return [*secrets, backend]


def _install_from_secret(cloud: ExistingCloud, secret: JsonObject) -> None:
    for name, path, mode in map(str.split, content(secret, "index.txt").decode().splitlines()):
        target = cloud.etc / DIRECTORY.name / path
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_bytes(content(secret, name))
        target.chmod(int(mode, 8))
    (cloud.settings / "moorage.conf").symlink_to(DIRECTORY / "keystone.conf")


def install_from_export(cloud: ExistingCloud, documents: Sequence[JsonObject], *options: str) -> None:
    source, out = cloud.folder / "manifests.yaml", cloud.folder / "exported"
    source.write_text(yaml.safe_dump_all(documents))
    argv = [sys.executable, "-m", "moorage.cli", "export", str(source), "--out", str(out), "--new-cloud", *options]
    result = subprocess.run(argv, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
    for tree in out.glob("**/etc/keystone"):
        shutil.copytree(tree, cloud.etc, dirs_exist_ok=True)


async def _attach(kubeconfig: Path, cloud: ExistingCloud, documents: Sequence[JsonObject], *, export: bool) -> None:
    """Apply the manifests, and install the files once every backend waits for them."""
    names = [item["metadata"]["name"] for item in documents if item["kind"] == BACKEND.kind]
    async with api_client(kubeconfig) as api:
        await api.apply(documents)
        for name in names:
            await api.until(BACKEND, name, holds("ConfigProjected", "False", "WaitingForWebServer"), limit=90)
        if export:
            install_from_export(cloud, documents)
        else:
            expected = {"saml-sp-metadata.xml", f"oidc-{ACME}.conf", f"oidc-{BETA}.conf"}
            secret = await api.until(SECRETS, "cloud-federation", lambda obj: expected <= set(obj["data"]), limit=90)
            _install_from_secret(cloud, secret)
        (cloud.includes / "moorage.conf").write_text(f"Include {DIRECTORY}/apache.conf\n")
        cloud.restart()  # not in a thread, because the sandboxes end with the thread that started them
        for name in names:
            await api.until(BACKEND, name, holds("Ready"), limit=120)


def attach(
    cloud: ExistingCloud,
    authority: Authority,
    base: str,
    origin: str,
    backends: Mapping[str, Sequence[JsonObject]],
    *,
    export: bool = False,
) -> ServiceProvider:
    """Start the cloud and run the operator until the backends are Ready. Return the SAML service provider.

    Args:
        base: the public URL without `/v3`.
        origin: the trusted dashboard.
        export: take the files from `moorage export` instead of the operator's Secret.
    """
    documents = cloud_manifests(cloud, authority, base)
    documents += [document for found in backends.values() for document in for_external(found)]
    (cloud.settings / "dashboard.conf").write_text(f"[federation]\ntrusted_dashboard = {origin}\n")
    cloud.start()
    with machine(cloud.folder / "operator", "--federation-metadata-allow-cidrs", "127.0.0.0/24") as operator:
        asyncio.run(_attach(operator.kubeconfig, cloud, documents, export=export))
    return ServiceProvider.of((cloud.etc / DIRECTORY.name / "saml-sp-metadata.xml").read_bytes())


@contextlib.contextmanager
def existing_federation(folder: Path, release: int, prefix: str, *, export: bool) -> Iterator[ExistingFederation]:
    """Serve a cloud with Keycloak as its provider."""
    authority = Authority()
    with (
        existing_cloud(folder / "cloud", release=release, prefix=prefix, authority=authority, start=False) as cloud,
        keycloak(folder, realms.realms(base := cloud.origin + prefix), authority) as provider,
        dashboard(folder / "dashboard", authority) as shown,
    ):
        backends = asyncio.run(realms.backends(provider))
        asyncio.run(realms.register(provider, attach(cloud, authority, base, shown.origin, backends, export=export)))
        yield ExistingFederation(
            base, cloud.url, None, provider.trust, cloud.password, shown.origin,
            provider=provider, cloud=cloud, dashboard=shown,
        )  # fmt: skip
