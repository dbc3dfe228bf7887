"""Determine the ports that a Keystone's NetworkPolicy must allow."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final
from urllib.parse import urlsplit

from moorage.core.meta import JsonObject
from moorage.keystone.addresses import PORT
from moorage.keystone.backend.render_inputs import Document
from moorage.keystone.types.service import Keystone

from . import pods
from .federation import pods as federated_pods
from .manifests import child
from .state import Attached

OPERATOR_NAMESPACE: Final = "moorage-system"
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
    """Ports that stay open for a backend whose spec cannot be read."""


def network_policy(keystone: Keystone, backends: Iterable[Attached], serving: Serving = Serving()) -> JsonObject | None:
    """Build the policy, if one is declared."""
    desired = keystone.spec.network_policy
    if desired is None:
        return None
    operator = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": OPERATOR_NAMESPACE}}}
    ours = {"matchLabels": pods.selector(keystone.metadata.name)}
    sources = [peer.to_wire() for peer in desired.ingress]
    siblings = [{"from": [{"podSelector": ours}], "ports": [_tcp(federated_pods.PORT)]}]
    reached = _egress_ports(keystone, backends) | ({federated_pods.PORT} if serving.forwards else set())
    spec = {
        "podSelector": ours,
        "policyTypes": ["Ingress", "Egress"],
        "ingress": [
            {"from": [*sources, operator], "ports": [_tcp(port) for port in sorted(serving.ports)]},
            *(siblings if serving.forwards else []),
        ],
        "egress": [
            {"ports": [{"protocol": "UDP", "port": 53}, _tcp(53)]},
            {"ports": [_tcp(port) for port in sorted(reached | serving.kept_egress)]},
            *(desired.additional_egress or ()),
        ],
    }
    return {**child(keystone, "networking.k8s.io/v1", "NetworkPolicy"), "spec": spec}


def allowed_ports(policy: JsonObject) -> frozenset[int]:
    """The ports of the egress rule that `network_policy` derives from the database, the cache and the backends."""
    match policy["spec"].get("egress"):
        case [_, {"ports": ports} as rule, *_] if not rule.get("to"):
            return frozenset(item["port"] for item in ports if isinstance(item.get("port"), int))
    return frozenset()


def _tcp(port: int) -> JsonObject:
    return {"protocol": "TCP", "port": port}


def _egress_ports(keystone: Keystone, backends: Iterable[Attached]) -> set[int]:
    found = {443, 6443}
    if keystone.spec.database.host is not None:
        found.add(keystone.spec.database.effective_port)
    servers = keystone.spec.cache.servers if keystone.spec.cache else None
    for server in servers or ():
        _, _, port = server.rpartition(":")
        found.add(int(port) if port.isdecimal() and 0 < int(port) < 65536 else 11211)
    for item in backends:
        if item.terminating:
            continue
        if item.backend.spec.ldap is not None:
            found |= ldap_ports(item.backend.spec.ldap.url)
        if isinstance(item.materials.document, Document):
            found |= item.materials.document.ports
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
