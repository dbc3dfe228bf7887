"""Manifests of an existing cloud, and `moorage export` on them."""

import base64
import json
import struct
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml
from oslo_config import cfg
from tests.cli.runner import run_moorage
from tests.keystone.external import federated

from moorage.core.meta import JsonObject

LAYOUTS = ("plain", "kolla-ansible", "openstack-ansible", "openstack-helm", "rhoso")
HORIZON_FILES = {
    "plain": "etc/openstack-dashboard/local_settings.d/_9999_moorage.py",
    "kolla-ansible": "add-to-horizon-settings.py",
    "openstack-ansible": "add-to-user_variables.yml",
    "openstack-helm": "horizon-values.yaml",
    "rhoso": "add-to-control-plane.yaml",
}
TEMPLATE_TEXT = "{{ 7*7 }} {% endraw %} {# x #} {{{ .Values }} %s $suffix \\$ ${HOME} 'é\""
"""Jinja, Go templates, oslo.config or Keystone's API would each change this text."""
BIND_PASSWORD = f"bind-password {TEMPLATE_TEXT}"
CLIENT_SECRET = "client-secret-{{ .Values }}"
METHODS = ["password", "token", "application_credential"]
ENDPOINTS = {
    "authorizationEndpoint": f"{federated.ISSUER}/auth",
    "tokenEndpoint": f"{federated.ISSUER}/token",
    "jwksURI": f"{federated.ISSUER}/keys",
}


def ceph_key(byte: bytes = b"k") -> str:
    return base64.b64encode(struct.pack("<HIIH", 1, 0, 0, 16) + byte * 16).decode()


def secret(name: str, **values: str) -> JsonObject:
    metadata = {"name": name, "namespace": "openstack"}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": values}


def cloud(**spec: Any) -> JsonObject:
    return federated.cloud(**{"authURL": "https://cloud.example.org/v3", "authMethods": METHODS, **spec})


def ldap(url: str = "ldap://127.0.0.1:389", password: str = BIND_PASSWORD, **spec: Any) -> list[JsonObject]:
    """The domain `planetexpress` and its bind Secret."""
    example = Path(__file__).parents[2] / "examples/keystone-ldap/30-backend.yaml"
    backend = yaml.safe_load(example.read_text())
    backend["spec"]["ldap"]["url"] = url
    backend["spec"] |= {"keystoneRef": {"kind": "ExternalKeystone", "name": "cloud"}, **spec}
    return [backend, secret("planetexpress-bind", username="cn=reader,dc=planetexpress,dc=com", password=password)]


def oidc(**fields: Any) -> list[JsonObject]:
    return [federated.oidc(**{"endpoints": ENDPOINTS, **fields}), secret("client", clientSecret=CLIENT_SECRET)]


def saml() -> list[JsonObject]:
    pair = {name: (federated.PAIR / name).read_text() for name in ("tls.crt", "tls.key")}
    certificate = "".join(pair["tls.crt"].splitlines()[1:-1])
    descriptor = f"""\
<EntityDescriptor xmlns="urn:oasis:names:tc:SAML:2.0:metadata" entityID="{federated.ENTITY}">
<IDPSSODescriptor protocolSupportEnumeration="urn:oasis:names:tc:SAML:2.0:protocol">
<KeyDescriptor use="signing"><KeyInfo xmlns="http://www.w3.org/2000/09/xmldsig#">
<X509Data><X509Certificate>{certificate}</X509Certificate></X509Data></KeyInfo></KeyDescriptor>
<SingleSignOnService Binding="urn:oasis:names:tc:SAML:2.0:bindings:HTTP-Redirect" Location="{federated.ENTITY}/sso"/>
</IDPSSODescriptor></EntityDescriptor>"""
    return [federated.saml(), secret("pair", **pair), secret("metadata", **{"idp-metadata.xml": descriptor})]


def _volume_backend(name: str, kind: str, block: JsonObject, spec: JsonObject) -> JsonObject:
    return {
        "apiVersion": "cinder.openstack.c5c3.io/v1alpha1",
        "kind": "CinderBackend",
        "metadata": {"name": name, "namespace": "openstack"},
        "spec": {"cinderRef": {"name": "cinder"}, "type": kind, kind.lower(): block, **spec},
    }


def nfs(name: str = "filer", spec: JsonObject | None = None, **fields: Any) -> list[JsonObject]:
    return [_volume_backend(name, "NFS", {"server": "nfs.example.org", "path": "/volumes", **fields}, spec or {})]


def rbd(name: str = "fast", key: str = ceph_key(), spec: JsonObject | None = None, **fields: Any) -> list[JsonObject]:
    block = {"pool": "volumes", "user": "cinder", "monitors": ["192.0.2.1"], "networks": ["192.0.2.0/24"]}
    block |= {"keySecretRef": {"name": f"{name}-key"}, **fields}
    return [_volume_backend(name, "RBD", block, spec or {}), secret(f"{name}-key", userKey=key)]


def everything(**spec: Any) -> list[JsonObject]:
    return [cloud(**spec), *ldap(), *oidc(), *saml(), *nfs(), *rbd()]


@dataclass(frozen=True)
class Exported:
    out: Path
    process: subprocess.CompletedProcess[str]

    @property
    def report(self) -> JsonObject:
        return dict(json.loads(self.process.stdout))

    @property
    def files(self) -> dict[str, bytes]:
        """The content of the files that the command reports."""
        assert self.process.returncode == 0, self.process.stderr
        return {file["path"]: (self.out / file["path"]).read_bytes() for file in self.report["files"]}

    @property
    def refused(self) -> dict[str, str]:
        assert self.process.returncode == 1, self.process.stderr
        return {item["name"]: item["why"] for item in self.report["refused"]}

    def yaml(self, path: str) -> Any:
        return yaml.safe_load(self.files[path])


def export(folder: Path, documents: list[JsonObject], layout: str = "plain", *arguments: str) -> Exported:
    """Export to `folder/out`, with JSON output unless `arguments` say otherwise."""
    (folder / "cloud.yaml").write_text(yaml.safe_dump_all(documents))
    words = ["export", "cloud.yaml", "--out", "out", "--layout", layout, "-o", "json", *arguments]
    if "--current" not in arguments:
        words.append("--new-cloud")
    return Exported(folder / "out", run_moorage(words, folder))


def read_options(folder: Path, content: bytes | str, section: str, *names: str) -> dict[str, str | None]:
    """Read options with the real oslo.config."""
    file = folder / "read.conf"
    file.write_bytes(content.encode() if isinstance(content, str) else content)
    conf = cfg.ConfigOpts()
    conf.register_opts([cfg.StrOpt(name) for name in names], group=section)
    conf(["--config-file", str(file)], default_config_dirs=[])
    return {name: conf[section][name] for name in names}


def secret_files(manifest: JsonObject) -> dict[str, bytes]:
    return {key: base64.b64decode(value) for key, value in manifest["data"].items()}


def helm_mounts(result: Exported, chart: str) -> tuple[list[JsonObject], JsonObject]:
    """The Secrets for an OpenStack-Helm chart, and the entries for its `pod` values."""
    secrets = list(yaml.safe_load_all(result.files[f"secrets/{chart}-secrets.yaml"]))
    return secrets, result.yaml(f"add-to-{chart}-lists.yaml")["append"]["pod"]
