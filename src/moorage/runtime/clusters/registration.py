"""Read the Secret that registers a target cluster."""

from __future__ import annotations

from typing import Final

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, Key
from moorage.core.names import dns1123_label
from moorage.core.secret_data import secret_bytes
from moorage.kube.config import Connection, parse_kubeconfig

LABEL: Final = "sigs.k8s.io/multicluster-runtime-kubeconfig"


def kubeconfig_for(namespace: str, key: Key, secret: JsonObject | None) -> bytes:
    """Return the registered kubeconfig. Raises InputError unless resources in `namespace` may use it."""
    source = f"Secret {key}"
    # One message for both cases, so that a resource's author cannot probe for unrelated Secrets.
    if secret is None or (secret["metadata"].get("labels") or {}).get(LABEL) != "true":
        raise InputError("it is not registered", fix=f"Create {source} with label {LABEL}=true and key kubeconfig")
    if "namespaces" in (secret.get("data") or {}):
        allowed = [name.strip() for name in secret_bytes(secret, "namespaces").decode(errors="replace").split(",")]
        if any(dns1123_label(name) for name in allowed):
            why = "key namespaces is not a comma-separated list of namespace names"
            raise InputError(source, why, "Correct it, or remove the key to allow every namespace")
        if namespace not in allowed:
            raise InputError(source, f"key namespaces does not list {namespace}", "Ask an administrator to add it")
    kubeconfig = secret_bytes(secret, "kubeconfig")
    if not kubeconfig:
        raise InputError(source, "key kubeconfig is missing or empty", "Store the cluster's kubeconfig under that key")
    return kubeconfig


def connection_of(key: Key, kubeconfig: bytes) -> Connection:
    """Parse the kubeconfig from a Secret into a connection.

    Raises InputError if the kubeconfig is unusable, names a file or runs a program.
    """
    return parse_kubeconfig(kubeconfig.decode(errors="replace"), f"the kubeconfig in Secret {key}")
