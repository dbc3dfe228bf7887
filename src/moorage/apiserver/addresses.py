"""Allocate ClusterIPs and node ports for Services."""

import ipaddress
import random
from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from moorage.apiserver.errors import internal, invalid
from moorage.apiserver.resource_info import ServedType
from moorage.apiserver.storage.watch_cache import Change, Entry, WatchCache
from moorage.core.addresses import is_ip_address
from moorage.core.meta import JsonObject
from moorage.schema.fielderror import FieldError
from moorage.schema.fielderror import invalid as invalid_value

_NODE_PORTS = range(30000, 32768)
_TRIES = 64

_Held = tuple[frozenset[str], frozenset[int]]
"""The addresses and node ports of one Service."""


def _held_by(spec: JsonObject) -> _Held:
    addresses = frozenset(address for address in spec.get("clusterIPs") or () if address != "None")
    ports = frozenset(port["nodePort"] for port in spec.get("ports") or () if port.get("nodePort"))
    return addresses, ports


class Addresses:
    def __init__(self, watch_cache: WatchCache, cidr: str) -> None:
        self._network = ipaddress.ip_network(cidr)
        self._by_key: dict[str, _Held] = {}
        self._reserved: list[tuple[str, _Held]] = []
        for entry in watch_cache.collections["services"].select(""):
            self._hold(entry)
        watch_cache.listeners.append(self._on_change)

    def _on_change(self, change: Change) -> None:
        if change.storage != "services":
            return
        if change.type == "DELETED":
            self._by_key.pop(change.entry.key, None)
        else:
            self._hold(change.entry)

    def _hold(self, entry: Entry) -> None:
        self._by_key[entry.key] = _held_by(entry.parse()["spec"])

    @contextmanager
    def allocate(self, served: ServedType, obj: JsonObject) -> Iterator[None]:
        """Assign a Service's missing ClusterIP and node ports, and reserve them while the Service is being stored.

        Raises 422 if a requested one is unavailable.
        """
        if served.storage != "services":
            yield
            return

        meta = obj["metadata"]
        spec = obj.setdefault("spec", {})
        key = f"{meta.get('namespace', '')}/{meta.get('name', '')}"
        if spec.get("type") == "ExternalName":
            for name in ("clusterIP", "clusterIPs"):
                spec.pop(name, None)
        elif errors := self._address(spec, key) + self._ports(spec, key):
            raise invalid(served.resource, meta.get("name", ""), errors)

        reservation = (key, _held_by(spec))
        self._reserved.append(reservation)
        try:
            yield
        finally:
            self._reserved.remove(reservation)

    def _others(self, key: str) -> Iterable[_Held]:
        return (held for other, held in (*self._by_key.items(), *self._reserved) if other != key)

    def _address(self, spec: JsonObject, key: str) -> list[FieldError]:
        requested = spec.get("clusterIP") or ((spec.get("clusterIPs") or [""])[0])
        taken: set[str] = set().union(*(addresses for addresses, _ in self._others(key)))
        if not requested:
            requested = self._free(taken)
        elif requested != "None" and (not is_ip_address(requested) or self._moves(key, requested)):
            return []  # validation will reject it
        elif requested != "None" and not self._holds(key, requested) and (why := self._refused(requested, taken)):
            shown = spec.get("clusterIPs") or [requested]
            return [invalid_value("spec.clusterIPs", shown, f"failed to allocate IP {requested}: {why}")]
        spec["clusterIP"], spec["clusterIPs"] = requested, [requested]
        spec.setdefault("ipFamilies", [f"IPv{self._network.version}"])
        spec.setdefault("ipFamilyPolicy", "SingleStack")
        return []

    def _holds(self, key: str, address: str) -> bool:
        """Whether the Service has this address already; it keeps it even if the range has changed since."""
        return key in self._by_key and address in self._by_key[key][0]

    def _moves(self, key: str, requested: str) -> bool:
        """Whether the update would change the Service's address."""
        held = self._by_key.get(key, (frozenset(), frozenset()))[0]
        return bool(held) and requested not in held

    def _refused(self, requested: str, taken: set[str]) -> str:
        if ipaddress.ip_address(requested) not in self._network:
            return f"the provided network does not match the current range {self._network}"
        return "provided IP is already allocated" if requested in taken else ""

    def _free(self, taken: set[str]) -> str:
        """Pick a free address. Like Kubernetes, prefer to leave the lowest ones for static assignment."""
        end = self._network.num_addresses - 1
        first = 1 + (min(max(16, end // 16), 256) if end > 17 else 0)
        for _ in range(_TRIES):
            found = str(self._network[random.randrange(first, end)])  # noqa: S311 - no secret
            if found not in taken:
                return found
        for number in reversed(range(1, end)):
            if (found := str(self._network[number])) not in taken:
                return found
        raise internal("failed to allocate a serviceIP: range is full")

    def _ports(self, spec: JsonObject, key: str) -> list[FieldError]:
        taken: set[int] = set().union(*(ports for _, ports in self._others(key)))
        errors: list[FieldError] = []
        wants = spec.get("type") in ("NodePort", "LoadBalancer")
        for at, port in enumerate(spec.get("ports") or ()):
            given = port.get("nodePort")
            if not wants:
                port.pop("nodePort", None)
            elif not given:
                port["nodePort"] = given = next(number for number in _NODE_PORTS if number not in taken)
                taken.add(given)
            elif given in taken:
                errors.append(invalid_value(f"spec.ports[{at}].nodePort", given, "provided port is already allocated"))
        return errors
