"""Find the containers behind a resource, and read their logs."""

import asyncio
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Final, NamedTuple

from moorage.app.connection.cluster import label_of
from moorage.app.connection.selection import Named, read
from moorage.app.resources.tree import read_tree
from moorage.app.wait.watch import objects, retrying
from moorage.core import selectors
from moorage.core.errors import InputError, RefusedError
from moorage.core.meta import JsonObject, Key, ResourceType, key_of, status_of, text_at
from moorage.keystone.connection.reference import is_external
from moorage.kube.client import Client
from moorage.kube.errors import ApiError, ConnectionFailed, Forbidden
from moorage.kube.resources import DEPLOYMENTS, JOBS, PODS, STATEFUL_SETS

_WITH_SELECTOR: Final = (DEPLOYMENTS, STATEFUL_SETS, JOBS)
_WITH_PODS: Final = ("Keystone", "Cinder", "CinderBackend", "PocketIDInstance")
KINDS_WITH_LOGS: Final = (*_WITH_PODS, "KeystoneIdentityBackend", *(item.kind for item in (*_WITH_SELECTOR, PODS)))


class Source(NamedTuple):
    """One run of a container. `waiting` is the reason why it has no log yet."""

    pod: Key
    container: str
    uid: str
    restarts: int
    waiting: str

    def __str__(self) -> str:
        return f"{self.pod.name}/{self.container}"


@dataclass(slots=True)
class LogReader:
    """Passes log lines to `line`, with a prefix if there are several containers, and problems to `note`."""

    client: Client
    resource: ResourceType
    key: Key
    container: str | None
    tail: int | None
    line: Callable[[str], None]
    note: Callable[[str], None]
    _prefixed: bool = False

    async def read(self) -> None:
        """Print each container's log in turn. Raises RefusedError if there is none."""
        sources = await self._sources()
        self._prefixed = len(sources) > 1
        printed = [await self._copy(source, self.tail, follow=False) for source in sources]
        if not any(printed):
            fix = "`moorage status` shows why; an external service has no pods"
            raise RefusedError(label_of(self.resource.kind, self.key.name), "no container has started", fix)

    async def follow(self) -> None:
        """Stream the logs, including those of new and restarted containers, until a Pod or Job has finished."""
        # Check this before listing the containers, or one that starts and finishes in between would be missed.
        finished = await self._finished()
        initial = await self._sources()
        if not initial:
            self.note("waiting for a pod")

        streams: dict[Source, asyncio.Task[bool]] = {}
        changed = asyncio.Event()
        watcher = asyncio.create_task(self._watch_pods(changed))
        try:
            sources = initial
            while True:
                self._prefixed |= len(sources) > 1
                for source in sources:
                    if source not in streams:
                        tail = self.tail if source in initial else None
                        streams[source] = asyncio.create_task(self._copy(source, tail, follow=True))
                        streams[source].add_done_callback(lambda _: changed.set())  # a closed pipe ends the command

                if finished:
                    await asyncio.gather(*streams.values())
                    return

                await changed.wait()
                changed.clear()
                for task in (watcher, *streams.values()):
                    if task.done():
                        task.result()

                finished = await retrying(self._finished, lambda error: self.note(str(error)))
                sources = await retrying(self._remaining_sources, lambda error: self.note(str(error)))
        finally:
            for task in (watcher, *streams.values()):
                task.cancel()
            await asyncio.gather(watcher, *streams.values(), return_exceptions=True)

    async def _watch_pods(self, changed: asyncio.Event) -> None:
        try:
            async for _ in objects(self.client, PODS, self.key.namespace):
                changed.set()
        finally:
            changed.set()

    async def _finished(self) -> bool:
        if self.resource not in (PODS, JOBS):
            return False
        try:
            pods = await self._pods()
        except RefusedError:
            return True
        return bool(pods) and all(text_at(pod, "status", "phase") in ("Succeeded", "Failed") for pod in pods)

    async def _remaining_sources(self) -> list[Source]:
        try:
            return await self._sources()
        except RefusedError, InputError:  # deleted, or between two generations of pods
            return []

    async def _copy(self, source: Source, tail: int | None, *, follow: bool) -> bool:
        if source.waiting:
            self.note(f"{source} has not started: {source.waiting}")
            return False
        try:
            async for text in self.client.logs(source.pod, container=source.container, follow=follow, tail=tail):
                self.line(f"[{source}] {text}" if self._prefixed else text)
        except (ApiError, ConnectionFailed) as error:
            if isinstance(error, Forbidden | ConnectionFailed) and not follow:
                raise
            self.note(f"{source}: {error}")
            return False
        return True

    async def _sources(self) -> list[Source]:
        pods = await self._pods()
        found = [source for pod in pods for source in _containers(pod, self.container)]
        if pods and not found:
            names = sorted({item["name"] for pod in pods for item in _all_containers(pod)})
            raise InputError(f"--container {self.container}", "no pod has this container", f"Use {', '.join(names)}")
        return found

    async def _pods(self) -> list[JsonObject]:
        resource = self.resource
        key = self.key
        if resource.kind not in (*_WITH_PODS, "KeystoneIdentityBackend") and resource not in (*_WITH_SELECTOR, PODS):
            kinds = ", ".join((*_WITH_PODS, "KeystoneIdentityBackend", "deployment", "statefulset", "job"))
            raise InputError(resource.kind, "this kind has no pods", f"Use {kinds} or pod")

        root = await read(self.client, Named(resource, key))
        if resource == PODS:
            return [root]
        if resource in _WITH_SELECTOR:
            labels = selectors.text_of(root["spec"]["selector"])
            return [*(await self.client.list(PODS, key.namespace, labels=labels)).items]

        if is_external(root):
            raise InputError(
                f"{resource.kind} {key}", "its ExternalKeystone has no pods here", "Read the cloud's own logs"
            )

        if resource.kind == "KeystoneIdentityBackend":
            resource = resource._replace(kind="Keystone", plural="keystones")
            key = Key(key.namespace, text_at(root, "spec", "keystoneRef", "name"))

        names = set(_pod_names(await read_tree(self.client, resource, key)))
        pods = [pod for pod in (await self.client.list(PODS, key.namespace)).items if key_of(pod).name in names]
        # The output of completed Jobs would bury the service's own log.
        return [pod for pod in pods if self.container or text_at(pod, "status", "phase") != "Succeeded"] or pods


def _pod_names(node: JsonObject) -> Iterator[str]:
    if node["kind"] == PODS.kind:
        yield node["name"]
    for child in node["children"]:
        yield from _pod_names(child)


def _all_containers(pod: JsonObject) -> list[JsonObject]:
    return [*(pod["spec"].get("initContainers") or ()), *pod["spec"]["containers"]]


def _containers(pod: JsonObject, only: str | None) -> Iterator[Source]:
    """Yield the named container, or all except the init containers that have succeeded."""
    status = status_of(pod)
    init = {item["name"]: item for item in status.get("initContainerStatuses") or ()}
    statuses = init | {item["name"]: item for item in status.get("containerStatuses") or ()}
    for name in (item["name"] for item in _all_containers(pod)):
        found = statuses.get(name, {})
        state = found.get("state") or {}
        succeeded = name in init and (state.get("terminated") or {}).get("exitCode") == 0
        if name == only if only else not succeeded:
            started = "running" in state or "terminated" in state or found.get("lastState")
            waiting = "" if started else text_at(state, "waiting", "reason") or "Pending"
            yield Source(key_of(pod), name, pod["metadata"]["uid"], found.get("restartCount", 0), waiting)
