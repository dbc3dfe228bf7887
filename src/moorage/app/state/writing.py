"""Send the writes of an approved plan, and stop before any other."""

from contextlib import suppress
from dataclasses import replace

from moorage.app.plan.changes import Change
from moorage.app.plan.overlay import Overlay, Write
from moorage.app.plan.resources import Resources
from moorage.app.plan.runner import Runner
from moorage.app.plan.transport import Query, Transport
from moorage.core.addresses import Network
from moorage.core.meta import JsonObject, Key, key_of
from moorage.http.client import Call
from moorage.http.endpoint import Response
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.project import KIND as PROJECT
from moorage.runtime.lockouts import Lockouts
from moorage.runtime.spec import Event

from .approval import Approval
from .cloud import Cloud
from .journal import Journal


class _UnplannedError(Exception):
    """Not an IdentityError, so no controller handles it."""


class Writing(Transport):
    """Applies one plan, which started from `resources`. `unplanned` has the changes that stopped it."""

    _runner: Runner

    def __init__(self, cloud: Cloud, journal: Journal, resources: Resources, approval: Approval) -> None:
        super().__init__(cloud.token)
        self.unplanned: list[Change] = []

        self._cloud = cloud
        self._journal = journal
        self._resources = resources
        self._approval = approval
        self._checked_version = journal.store.version

    async def run(self, allowed: tuple[Network, ...], lockouts: Lockouts) -> list[tuple[Key, Event]]:
        async with Runner(self._journal.store, self, allowed, lockouts) as self._runner:
            with suppress(_UnplannedError):
                await self._runner.converge(self._resources.declared, self._resources.declared_projects)

        self._check_files()
        return self._runner.events

    def get(self, path: str, query: Query) -> JsonObject:
        response = self._cloud.read(path, query)
        self._approval.note_read(path, query, response)
        return response

    def write(self, method: str, path: str, body: JsonObject) -> JsonObject:
        self._check_files()  # the journal would save them
        if not self._approval.allows(method, path, body):
            self.unplanned.append(self._preview(method, path, body))
        if self.unplanned:
            raise _UnplannedError

        self._journal.before_write()
        self._cloud.forget_reads(keeps_groups=path.startswith("/projects"))
        response = self._cloud.api.call(method, path, body=body or None)

        self._approval.note_write(method, path, body, response)
        return response

    def send_anonymously(self, base: str, call: Call, timeout: float) -> Response:
        return self._cloud.send_anonymously(base, call, timeout)

    def _check_files(self) -> None:
        store = self._journal.store
        if store.version == self._checked_version:
            return

        resources = self._resources
        if updated := store.updated_since(self._checked_version, BACKEND.resource, PROJECT.resource):
            keys = updated[BACKEND.resource]
            resources = replace(resources, backends=[obj for obj in resources.backends if key_of(obj) in keys])

        self.unplanned += self._approval.unplanned_files(resources, store.cache)
        self._checked_version = store.version

    def _preview(self, method: str, path: str, body: JsonObject) -> Change:
        """Describe a write as a change, by running it on an overlay.

        No plan shows a write that can only end in Conflict or NotFound, so the overlay raises that instead.
        """
        writes: list[Write] = []
        overlay = Overlay(self._cloud)
        overlay.on_write = writes.append
        overlay.write(method, path, body)

        return self._runner.describe(writes[0], overlay, held=False)
