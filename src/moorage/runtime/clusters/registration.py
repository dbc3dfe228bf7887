"""Read the Secret that registers a target cluster."""

from typing import Final

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, Key
from moorage.core.names import dns1123_label
from moorage.core.secret_data import secret_bytes
from moorage.kube.config import Connection, parse_kubeconfig

LABEL: Final = "sigs.k8s.io/multicluster-runtime-kubeconfig"
_NAMESPACES: Final = "namespaces"
_ALL: Final = ["*"]


def kubeconfig_for(namespace: str, key: Key, secret: JsonObject | None) -> bytes:
    """Return the registered kubeconfig, or raise InputError if the registration excludes `namespace`."""
    source = f"Secret {key}"
    # One message for both cases, so that a resource's author cannot probe for unrelated Secrets.
    if secret is None or not _is_registration(secret):
        raise InputError(
            "it is not registered", fix=f"Create {source} with label {LABEL}=true, and keys kubeconfig and namespaces"
        )

    if not lacks_namespaces(secret):
        _check_namespace(namespace, source, secret_bytes(secret, _NAMESPACES).decode(errors="replace"))

    kubeconfig = secret_bytes(secret, "kubeconfig")
    if not kubeconfig:
        raise InputError(source, "key kubeconfig is missing or empty", "Store the cluster's kubeconfig under that key")
    return kubeconfig


def lacks_namespaces(secret: JsonObject) -> bool:
    """Whether a registration does not say who may use its cluster. Only the resources that run there already may."""
    return _is_registration(secret) and _NAMESPACES not in (secret.get("data") or {})


def _is_registration(secret: JsonObject) -> bool:
    return bool((secret["metadata"].get("labels") or {}).get(LABEL) == "true")


def _check_namespace(namespace: str, source: str, listed: str) -> None:
    allowed = [name.strip() for name in listed.split(",")]
    if allowed == _ALL:
        return

    if any(dns1123_label(name) for name in allowed):
        why = "key namespaces is not a comma-separated list of namespace names"
        raise InputError(source, why, "Correct it, or write only * to allow every namespace")
    if namespace not in allowed:
        raise InputError(source, f"key namespaces does not list {namespace}", "Ask an administrator to add it")


def connection_of(key: Key, kubeconfig: bytes) -> Connection:
    """Parse the kubeconfig from a Secret into a connection.

    Raises InputError if the kubeconfig is unusable, names a file or runs a program.
    """
    return parse_kubeconfig(kubeconfig.decode(errors="replace"), f"the kubeconfig in Secret {key}")
