"""The Service controller: runs a TCP proxy on each ClusterIP, node port and published address, and maintains Endpoints.

Backends are read from the same cache as pod workers use, so a terminating pod gets no new connections.
"""

import asyncio
import difflib
import errno
import itertools
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import partial

import structlog

from moorage.core.errors import ExternalError
from moorage.core.meta import JsonObject, Key, is_terminating, key_of
from moorage.core.published import PUBLISHED
from moorage.kube.errors import AlreadyExists
from moorage.kube.resources import ENDPOINTS, PODS, SERVICES
from moorage.node.api import Api
from moorage.node.controllers.loop import Controller
from moorage.node.network.affinity import Affinity
from moorage.node.network.forward import Backend, Forwarder
from moorage.node.network.names import address_of, service_lines
from moorage.node.network.publish import Publication, annotation
from moorage.node.network.services import (
    backends,
    backends_of_endpoints,
    selects,
    subsets,
    targets,
    tcp_ports,
)
from moorage.runtime.spec import Event

_log = structlog.get_logger("moorage.node.traffic")
_BIND_AGAIN = 5.0
_NODE_ADDRESS = "127.0.0.1"
"""Node ports are served on loopback only, so a Service never exposes the machine to its network."""
_PUBLISH_ERRORS = {
    errno.EADDRINUSE: ("is in use", "Choose another port, or stop the process that listens there"),
    errno.EADDRNOTAVAIL: ("is not an address of this machine", "Choose one that `ip address` lists"),
    errno.EACCES: ("needs root", "Choose a port above 1023"),
}


@dataclass(slots=True)
class _Listener:
    """One proxied Service port, on its ClusterIP or its node port."""

    forwarder: Forwarder
    affinity: Affinity


@dataclass(slots=True)
class ServiceProxy:
    api: Api
    publications: Sequence[Publication] = ()
    _published: dict[Publication, _Listener] = field(default_factory=dict)
    _open: dict[tuple[Key, int, Backend], _Listener] = field(default_factory=dict)
    _written: set[Key] = field(default_factory=set)
    _turn: itertools.count[int] = field(default_factory=itertools.count)

    def controller(self) -> Controller:
        """The controller that opens and closes forwarders and writes Endpoints."""
        services = Controller(SERVICES, lambda _, service: self._reconcile(service))

        def service_changed(old: JsonObject | None, new: JsonObject | None) -> None:
            if new is None and old is not None:
                services.queue.add(key_of(old))

        def pod_changed(old: JsonObject | None, new: JsonObject | None) -> None:
            pod = new or old or {}
            for service in self.api.list(SERVICES, pod["metadata"]["namespace"]):
                if any(selects(service, item) for item in (old, new) if item is not None):
                    services.queue.add(key_of(service))

        def endpoints_changed(old: JsonObject | None, new: JsonObject | None) -> None:
            services.queue.add(key_of(new or old or {}))

        services.gone = self._closed
        self.api.reflectors[SERVICES].subscribe(service_changed)
        self.api.reflectors[PODS].subscribe(pod_changed)
        self.api.reflectors[ENDPOINTS].subscribe(endpoints_changed)
        return services

    def lines(self) -> str:
        """Hosts lines of all Services."""
        headless: dict[Key, str] = {}
        services = [item for item in self.api.list(SERVICES) if not is_terminating(item)]
        for service in services:
            if address_of(service) is None:
                ready = [target.ip for target in targets(service, self._pods(service)) if target.ready]
                if ready:
                    headless[key_of(service)] = ready[0]
        return service_lines(services, headless)

    async def publish(self) -> None:
        """Bind the published addresses, whether or not their Services exist yet. Raises ExternalError."""
        for item in self.publications:
            listener = self._published[item] = self._create_listener(partial(self._behind_published, item))
            try:
                await listener.forwarder.listen(item.host, item.port)
            except OSError as error:
                why, fix = _PUBLISH_ERRORS.get(error.errno or 0, (f"cannot be bound: {error.strerror or error}", ""))
                raise ExternalError(f"--publish {item}", f"{item.address} {why}", fix) from error

    def describe_publications(self) -> list[str]:
        """Return a line per published address. A Service may be created later, so a missing one is only reported."""
        existing = [str(key_of(service)) for service in self.api.list(SERVICES)]
        lines = []
        for item in self.publications:
            line = f"published: {item.service} on {item.address}"
            if str(item.service) not in existing:
                similar = difflib.get_close_matches(str(item.service), existing, n=1, cutoff=0.8)
                line += ", as soon as you create it" + (f"; did you mean {similar[0]}?" if similar else "")
            lines.append(line)
        return lines

    async def resume(self) -> None:
        """Start proxying to the pods that a previous node left running, without writing to the API."""
        for service in self.api.list(SERVICES):
            await self._listen(service)

    async def drain(self, spared: Sequence[JsonObject] = ()) -> None:
        """Stop accepting connections, except internal ones to the `spared` pods, and leave established ones open."""
        kept = {
            key_of(service)
            for pod in spared
            for service in self.api.list(SERVICES, pod["metadata"]["namespace"])
            if selects(service, pod)
        }
        internal = [item for (key, _, _), item in self._open.items() if key not in kept]

        for item in [*internal, *self._published.values()]:
            await item.forwarder.stop_listening()

    async def close(self) -> None:
        for item in [*self._open.values(), *self._published.values()]:
            await item.forwarder.close()
        self._published.clear()
        self._open.clear()

    def _pods(self, service: JsonObject) -> Sequence[JsonObject]:
        return self.api.list(PODS, service["metadata"]["namespace"])

    def _behind(self, key: Key, port: int) -> list[Backend]:
        service = self.api.get(SERVICES, key)
        if service is None:
            return []
        if service["spec"].get("selector"):
            return backends(service, self._pods(service)).get(port, [])
        return backends_of_endpoints(service, self.api.get(ENDPOINTS, key)).get(port, [])

    def _behind_published(self, item: Publication) -> list[Backend]:
        service = self.api.get(SERVICES, item.service)
        port = item.port_of(service) if service is not None else None
        return self._behind(item.service, port) if port else []

    async def _record_published(self, service: JsonObject) -> None:
        """Annotate the Service with its published addresses, or remove those of an earlier run."""
        own = [item for item in self._published if item.service == key_of(service)]
        for item in own:
            self._published[item].affinity.configure(service["spec"])
            if item.port_of(service) is None:
                ports = ", ".join(str(port["port"]) for port in tcp_ports(service)) or "none"
                text = f"--publish {item} must name one of the Service's TCP ports: {ports}"
                self.api.record_event(service, Event("Warning", "ListenFailed", text))
                _log.warning("service is not published", why=text)
        value = annotation(service, own)
        if (service["metadata"].get("annotations") or {}).get(PUBLISHED) != value:
            await self.api.patch(SERVICES, service, {"metadata": {"annotations": {PUBLISHED: value}}})

    async def _reconcile(self, service: JsonObject) -> float | None:
        listens = await self._listen(service)
        await self._record_published(service)
        if service["spec"].get("selector") and not is_terminating(service):
            await self._write_endpoints(service)
        return None if listens else _BIND_AGAIN

    async def _listen(self, service: JsonObject) -> bool:
        """Listen on exactly the Service's ports. Returns False if any could not be bound."""
        key, address = key_of(service), address_of(service)
        external = service["spec"].get("type") == "ExternalName"
        desired: list[tuple[int, Backend]] = []
        if address is not None and not external:
            for port in tcp_ports(service):
                desired.append((port["port"], (address, port["port"])))
                if port.get("nodePort"):
                    desired.append((port["port"], (_NODE_ADDRESS, port["nodePort"])))
        for owner, number, where in list(self._open):
            if owner == key and (number, where) not in desired:
                await self._open.pop((owner, number, where)).forwarder.close()
        failed = False
        for number, where in desired:
            failed |= not await self._serve(service, number, where)
        return not failed

    async def _serve(self, service: JsonObject, number: int, where: Backend) -> bool:
        """Start or stop the listener of one Service port, and return False if it cannot be bound.

        It listens only while there are backends, so that connections are otherwise refused, as on Kubernetes.
        """
        key = key_of(service)
        item = self._open.get((key, number, where))
        if item is None:
            item = self._open[key, number, where] = self._create_listener(partial(self._behind, key, number))
        item.affinity.configure(service["spec"])
        if not self._behind(key, number):
            await item.forwarder.stop_listening()
            return True
        if item.forwarder.listening:
            return True
        try:
            await item.forwarder.listen(*where)
        except OSError as error:
            why = "this port needs root" if error.errno == errno.EACCES else error.strerror
            text = f"cannot listen on {where[0]}:{where[1]}: {why}"
            self.api.record_event(service, Event("Warning", "ListenFailed", text))
            return False
        return True

    def _create_listener(self, ready: Callable[[], list[Backend]]) -> _Listener:
        affinity = Affinity()

        def choose(client: str) -> Sequence[Backend]:
            behind = ready()
            if not behind:
                return ()
            start = next(self._turn) % len(behind)
            turned = behind[start:] + behind[:start]
            return affinity.order(client, turned, asyncio.get_running_loop().time())

        return _Listener(Forwarder(choose), affinity)

    async def _closed(self, key: Key) -> None:
        """Close a deleted Service's sockets and delete its Endpoints."""
        for listener in [item for item in self._open if item[0] == key]:
            await self._open.pop(listener).forwarder.close()
        endpoints = self.api.get(ENDPOINTS, key)
        if endpoints is not None and self.api.get(SERVICES, key) is None and key in self._written:
            await self.api.delete(ENDPOINTS, endpoints)
            self._written.discard(key)

    async def _write_endpoints(self, service: JsonObject) -> None:
        key = key_of(service)
        self._written.add(key)
        desired = subsets(service, self._pods(service))
        stored = self.api.get(ENDPOINTS, key)
        labels = dict(service["metadata"].get("labels") or {})
        if stored is None:
            meta = {"name": key.name, "namespace": key.namespace, "labels": labels}
            endpoints = {"apiVersion": "v1", "kind": "Endpoints", "metadata": meta, "subsets": desired}
            try:
                await self.api.create(ENDPOINTS, endpoints)
            except AlreadyExists:
                _log.info("endpoints appeared meanwhile", service=str(key))
        elif (stored.get("subsets") or []) != desired:
            await self.api.patch(ENDPOINTS, stored, {"subsets": desired})
