"""Ways to break something that a resource refers to. Each `inject` is a context manager that repairs it on exit."""

from contextlib import asynccontextmanager, suppress
from dataclasses import KW_ONLY, dataclass

from moorage.core.meta import Key, ResourceType
from moorage.kube.errors import NotFound
from moorage.kube.resources import SECRETS


@dataclass(frozen=True)
class Fault:
    """One broken thing, and its permitted effects.

    Args:
        target: the path of a field in the spec, or the name of an outage.
        delays: the removals that may wait for the repair, or True for all. The others must be applied at once.
        stops: why this fault is meant to stop the service, if it is.
    """

    target: str
    _: KW_ONLY
    delays: set | bool = frozenset()
    stops: str = ""

    def __str__(self):
        return f"{type(self).__name__}-{self.target}"


class Typo(Fault):
    """An edit misspells the name in a field."""

    @asynccontextmanager
    async def inject(self, subject):
        name = await subject.field(self.target)
        await subject.edit({self.target: f"{name}x"})

        yield

        if await subject.stored():
            await subject.edit({self.target: name})


@dataclass(frozen=True)
class Deleted(Fault):
    """The object that a field names is deleted, whatever its finalizers."""

    resource: ResourceType = SECRETS

    @asynccontextmanager
    async def inject(self, subject):
        key = Key(subject.key.namespace, await subject.field(self.target))
        obj = await subject.client.get(self.resource, key)
        await subject.client.delete(self.resource, key)
        with suppress(NotFound):
            await subject.client.patch(self.resource, key, {"metadata": {"finalizers": None}})

        yield

        metadata = {**key._asdict(), "labels": obj["metadata"].get("labels", {})}
        await subject.client.create(self.resource, {**obj, "metadata": metadata})


class Outage(Fault):
    """The subject's method of this name, an asynchronous context manager, breaks a server or a rollout."""

    def inject(self, subject):
        return getattr(subject, self.target)()


def broken(path, resource=SECRETS, **options):
    """Both faults of a field that names a Kubernetes object."""
    return Typo(path, **options), Deleted(path, resource, **options)
