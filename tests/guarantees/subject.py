"""The adapter through which a kind joins the guarantee tests."""

import atexit
import socket
from contextlib import asynccontextmanager
from copy import deepcopy
from enum import Enum
from functools import cache, reduce

from tests.real.prepared_apiserver import prepared_apiserver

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


class PreparedSubject(Subject):
    """A subject that becomes Ready once per process. Each test gets a copy of its API server and of its stubs."""

    name = ""

    @classmethod
    def base_data(cls):
        """Return the function that writes the CRDs and other shared objects."""
        raise NotImplementedError

    @classmethod
    def new_stubs(cls):
        """Return the state of the remote services, which must support `deepcopy`."""

    @classmethod
    def serve(cls, client, stubs, port):
        """Return an asynchronous context manager that serves the stubs and yields the subject."""
        raise NotImplementedError

    async def create_parent(self):
        """Create or adjust the service that the resource belongs to."""

    async def populate(self):
        """Create the resource and the objects that it refers to."""
        raise NotImplementedError

    @classmethod
    async def _prepare(cls, client):
        cls._stubs = cls.new_stubs()
        async with cls.serve(client, cls._stubs, stub_port()) as subject:
            await subject.create_parent()
            await subject.populate()
            await subject.settle()

    @classmethod
    @asynccontextmanager
    async def open(cls, folder):
        async with (
            prepared_apiserver(folder, cls.base_data(), cls._prepare) as client,
            cls.serve(client, deepcopy(cls._stubs), stub_port()) as subject,
        ):
            yield subject


@cache
def stub_port(_name="cloud"):
    """Stored objects name their stub's port. A socket that is bound, but not listening, reserves it between tests."""
    reservation = socket.socket()
    atexit.register(reservation.close)
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reservation.bind(("127.0.0.1", 0))
    return reservation.getsockname()[1]


def _steps(path):
    return [int(step) if step.isdigit() else step for step in path.split(".")]


def _lookup(value, steps):
    return reduce(lambda parent, step: parent[step], steps, value)
