"""Provide the certificates for TLS to the database."""

from functools import partial
from typing import Final

from moorage.core.meta import JsonObject
from moorage.openstack.database.tls import tls_files
from moorage.openstack.kinds import SECRET
from moorage.openstack.profile import ServiceInstance
from moorage.runtime.pipeline import Satisfied

from .feature import Feature, Need
from .kinds import CERTIFICATE

ISSUER: Final = "openstack-db-ca-issuer"
_SUFFIX: Final = "db-client"
_CONDITION = "DatabaseTLSReady"
_PATH = "spec.database.tls"


def certificate_feature(instance: ServiceInstance) -> Feature:
    """Have cert-manager issue a `clusterRef` database's client certificate, if its Secret is `<name>-db-client`."""
    tls = instance.database.active_tls
    name = f"{instance.name}-{_SUFFIX}"
    client = tls.client_cert_secret_ref if tls else None
    if instance.database.cluster_ref is None or client is None or client.name != name:
        return Feature(_CONDITION, _PATH, unwanted=((CERTIFICATE, name),))
    spec = {
        "secretName": name,
        "commonName": instance.name,
        "usages": ["client auth", "digital signature", "key encipherment"],
        "issuerRef": {"kind": "ClusterIssuer", "name": ISSUER, "group": CERTIFICATE.group},
    }
    need = Need(CERTIFICATE, name, "CertificatePending", {**instance.child(CERTIFICATE, _SUFFIX), "spec": spec})
    return Feature(_CONDITION, _PATH, (need,))


def tls_secrets_feature(instance: ServiceInstance) -> Feature:
    """Wait for the files before any pod is told to use them."""
    if instance.database.active_tls is None:
        return Feature(_CONDITION, _PATH)
    files = tls_files(instance.database).values()
    needs = tuple(Need(SECRET, name, "MissingCertificateRefs", problem=partial(_lacks, key)) for name, key in files)
    reason = "CertificateIssued" if certificate_feature(instance).needs else "ExternallyManaged"
    return Feature(_CONDITION, _PATH, needs, Satisfied(reason))


def _lacks(key: str, secret: JsonObject) -> str:
    return "" if (secret.get("data") or {}).get(key) else f'has no "{key}"'
