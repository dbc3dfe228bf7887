"""In-cluster names and addresses of a Keystone."""

from typing import Final

from moorage.core.cluster_domain import service_host

PORT: Final = 5000
SAML_SUFFIX: Final = "-saml"
"""Name suffix of the Deployment and Service that handle SAML for all replicas."""


def internal_endpoint(name: str, namespace: str) -> str:
    return f"http://{service_host(name, namespace)}:{PORT}/v3"
