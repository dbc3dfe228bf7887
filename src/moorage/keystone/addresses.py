"""In-cluster names and addresses of a Keystone."""

from __future__ import annotations

from typing import Final

PORT: Final = 5000
SAML_SUFFIX: Final = "-saml"
"""Name suffix of the Deployment and Service that handle SAML for all replicas."""


def internal_endpoint(name: str, namespace: str) -> str:
    return f"http://{name}.{namespace}.svc.cluster.local:{PORT}/v3"
