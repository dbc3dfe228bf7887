"""The cluster's DNS domain, which is set once at start-up, before any controller or webhook runs."""

from typing import Final
from urllib.parse import urlsplit

from .names import dns1123_label

DEFAULT: Final = "cluster.local"
_domain = DEFAULT


def configure(domain: str) -> None:
    global _domain
    _domain = domain


def service_host(name: str, namespace: str) -> str:
    """Return the fully qualified name of a Service."""
    return f"{name}.{namespace}.svc.{_domain}"


def service_of(host: str) -> tuple[str, str] | None:
    """Return the name and namespace in `NAME.NAMESPACE.svc`, with or without the cluster's domain."""
    match host.removesuffix(f".{_domain}").split("."):
        case [name, namespace, "svc"] if not dns1123_label(name) and not dns1123_label(namespace):
            return name, namespace
    return None


def is_internal(host: str) -> bool:
    """Whether the name resolves to a Service, or to a pod behind one."""
    return host.endswith((".svc", f".svc.{_domain}"))


def is_cluster_local(url: str, *, localhost: bool = False) -> bool:
    """Whether the URL's host could be an unrelated one outside its cluster, which must not receive a password.

    The default domain always counts, because another cluster may use it.

    Args:
        localhost: the result for the host `localhost`.
    """
    try:
        host = (urlsplit(url).hostname or "").removesuffix(".")
    except ValueError:
        return False

    if host == "localhost":
        return localhost

    is_short = "." not in host and ":" not in host
    # A custom domain may have hosts outside the cluster too, so only its Services and pods count.
    return is_short or is_internal(host) or host.endswith((f".pod.{_domain}", f".{DEFAULT}"))
