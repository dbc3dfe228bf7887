"""Put the filter of moorage-auth in front of the API, for `spec.delegation`."""

from typing import Final

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding

from moorage.cinder.service.connections.credentials import POLL, Secrets
from moorage.cinder.types.service import PROFILE, Delegation
from moorage.cinder.workload import pods
from moorage.core.meta import JsonObject
from moorage.core.outcome import Waiting
from moorage.core.secret_data import secret_bytes

_CA_FILE: Final = "delegation-ca.crt"
_PASTE_FILE: Final = f"{PROFILE.state_dir}/api-paste.ini"


def options(delegation: Delegation) -> dict[str, str]:
    """Render `[delegation_auth]`."""
    found = {
        "public_endpoint": delegation.public_endpoint,
        "endpoint": delegation.url,
        "service_types": "block-storage,volumev3,volumev2,volume,block-store",
        # The user chooses the image. Without this line, a filter before 0.9 accepts a revoked token until it expires.
        "resolve_tokens": "true",
    }
    if delegation.ca_bundle_secret_ref:
        found["cafile"] = PROFILE.config_dir + _CA_FILE

    return found


def ca_files(delegation: Delegation | None, secrets: Secrets) -> dict[str, bytes] | Waiting:
    """Copy the CA bundle for the ConfigMap. Only certificates are copied, because a PEM file can also hold a key."""
    ref = delegation.ca_bundle_secret_ref if delegation else None
    if ref is None:
        return {}

    key = ref.key or "ca.crt"
    try:
        certificates = x509.load_pem_x509_certificates(secret_bytes(secrets.get(ref.name) or {}, key) or b"")
    except ValueError, x509.InvalidVersion:
        problem = f'Secret "{ref.name}" does not exist or has no PEM certificates in "{key}"'
        return Waiting("WaitingForDelegationCA", f"spec.delegation.caBundleSecretRef: {problem}", after=POLL)

    return {_CA_FILE: b"".join(certificate.public_bytes(Encoding.PEM) for certificate in certificates)}


def add_check(template: JsonObject) -> None:
    """Add the init container that writes the paste file. It fails if the image cannot run the filter."""
    pods.add_check(template, "delegation", pods.script("install_filter.py", pods.CONFIG_FILE, _PASTE_FILE))


def add_filter(template: JsonObject) -> None:
    add_check(template)

    # A new list, because the init container shares the old one and must find the image's own paste file.
    api = template["spec"]["containers"][0]
    api["env"] = [*api["env"], {"name": "OS_DEFAULT__API_PASTE_CONFIG", "value": _PASTE_FILE}]
