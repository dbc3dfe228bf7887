"""Determine the ports that a Keystone's NetworkPolicy must allow."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final
from urllib.parse import urlsplit

from moorage.core.meta import JsonObject
from moorage.keystone.addresses import PORT
from moorage.keystone.backend_settings.render_inputs import Document
from moorage.keystone.delivery.assembly.attached import AttachedBackend
from moorage.keystone.types.service import Keystone
from moorage.openstack.workloads import manifests

from . import federated_pods

_LDAP_PORTS: Final = {"ldap": 389, "ldaps": 636}


@dataclass(frozen=True, slots=True)
class Serving:
    """The pods' network needs.

    Args:
        ports: the client-facing ports. There are two while a rollout adds or removes the sidecar.
        forwards: sidecars forward SAML requests to the SAML pod.
    """

    ports: tuple[int, ...] = (PORT,)
    forwards: bool = False
    kept_egress: frozenset[int] = frozenset()
    """Ports that stay open for old pods, for a trial, or for a backend whose spec cannot be read."""


def network_policy(
    keystone: Keystone, backends: Iterable[AttachedBackend], serving: Serving = Serving()
) -> JsonObject | None:
    desired = keystone.spec.network_policy
    if desired is None:
        return None
    return manifests.network_policy(
        keystone.instance,
        desired,
        ingress=serving.ports,
        egress=_egress_ports(keystone, backends) | serving.kept_egress,
        internal=[federated_pods.PORT] if serving.forwards else [],
        gateway=keystone.spec.gateway,
    )


def _egress_ports(keystone: Keystone, backends: Iterable[AttachedBackend]) -> set[int]:
    found = manifests.common_egress_ports(keystone.spec.database, keystone.spec.cache)
    for item in backends:
        if item.terminating:
            continue
        if item.backend.spec.ldap is not None:
            found |= ldap_ports(item.backend.spec.ldap.url)
        if isinstance(item.inputs.document, Document):
            found |= item.inputs.document.ports
    return found


def ldap_ports(urls: str) -> set[int]:
    """Return the ports in an `[ldap] url`, whose addresses are separated by commas or spaces."""
    found = set()
    for url in filter(None, re.split(r"[,\s]+", urls)):
        try:
            parts = urlsplit(url)
            port = parts.port
        except ValueError:
            continue
        if parts.scheme in _LDAP_PORTS:
            found.add(port or _LDAP_PORTS[parts.scheme])
    return found
