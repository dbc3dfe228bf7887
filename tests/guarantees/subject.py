"""The adapter through which a kind joins the guarantee tests."""

from enum import Enum
from functools import reduce

from moorage.kube.errors import NotFound


class Guarantee(Enum):
    DATA = "data outlives the resource"
    REMOVAL = "a removal of access is applied, or reported as pending"
    READY = "Ready means that this generation is in effect"
    HOLD = "a fault never replaces a working configuration"


class Subject:
    """One resource with everything that it refers to, on an existing harness. A kind may have several subjects."""

    kind = None
    faults = ()
    """The ways to break the things that the resource refers to. See faults.py."""
    exempt = {}
    """Why a `Guarantee` does not apply, or why no fault breaks the references that match a glob pattern."""
    edits = {}
    """New values by field path. They change the service, and remove the entries of `removed` from `access()`."""
    removed = frozenset()
    outlives_deletion = frozenset()
    """The entries of `access()` that the deletion policy keeps."""

    def __init__(self, harness, key):
        self.harness = harness
        self.client = harness.client
        self.key = key

    @classmethod
    def open(cls, folder):
        """Return an asynchronous context manager that creates the resource and yields the subject."""
        raise NotImplementedError

    async def settle(self):
        """Run the controllers until nothing changes, in a newly started operator."""
        raise NotImplementedError

    async def served(self):
        """A snapshot of the configuration that users get. Read it from the service or its workload, not the status."""
        raise NotImplementedError

    async def edit_is_in_effect(self):
        return self.removed.isdisjoint(await self.access())

    async def access(self):
        """A set with one name for each permission that the service now gives."""
        return set()

    async def data(self):
        """Everything irreplaceable, by name. It must be the same after the resource is deleted."""
        raise NotImplementedError

    async def kept_children(self):
        """The Kubernetes objects that Moorage created to hold that data."""
        return []

    async def stored(self):
        try:
            return await self.client.get(self.kind.resource, self.key)
        except NotFound:
            return None

    async def field(self, path):
        return _lookup((await self.stored())["spec"], _steps(path))

    async def edit(self, changes):
        """Set fields of the spec by paths such as `apiAccess.0.apiRef.name`. None removes a field or a list entry."""
        obj = await self.stored()

        for path, value in changes.items():
            *parents, last = _steps(path)
            parent = _lookup(obj["spec"], parents)
            if value is None:
                del parent[last]
            else:
                parent[last] = value

        await self.client.replace(self.kind.resource, obj)


def _steps(path):
    return [int(step) if step.isdigit() else step for step in path.split(".")]


def _lookup(value, steps):
    return reduce(lambda parent, step: parent[step], steps, value)
