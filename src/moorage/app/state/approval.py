"""Decide whether an approved plan showed a write."""

import json
import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from moorage.app.plan.changes import Change
from moorage.app.plan.file_changes import FileComparison
from moorage.app.plan.overlay import assumed_id, created_id
from moorage.app.plan.resources import Resources
from moorage.app.plan.transport import Query, is_group_lookup, named_objects
from moorage.core.meta import JsonObject
from moorage.openstack.identity.directory import is_mapped_id
from moorage.runtime.context import Caches

_ID: Final = re.compile(r"[0-9a-f]{32,}")


class Approval:
    """Each change that is not held allows one successful request with the same method, path and body.

    A plan can only assume the IDs of new objects, and of the users and groups of a directory that Keystone cannot use
    yet. Keystone's responses show which real ID each of them stands for.
    """

    def __init__(self, changes: Sequence[Change]) -> None:
        shown = [change for change in changes if not change.held]
        writes = (change.write for change in shown if change.request)

        self._unsent = Counter(_request(write.method, write.path, write.body) for write in writes)
        self._files = [change for change in shown if not change.request]
        self._planned_ids = set(_ID.findall(" ".join(self._unsent)))
        self._assumed_ids: dict[str, str] = {}

    def allows(self, method: str, path: str, body: JsonObject) -> bool:
        return self._unsent[self._as_planned(method, path, body)] > 0

    def note_write(self, method: str, path: str, body: JsonObject, response: JsonObject) -> None:
        self._unsent[self._as_planned(method, path, body)] -= 1

        if method == "POST":
            for kind, created in named_objects(response):
                self._note_id(created["id"], created_id(path, body[kind]))

    def note_read(self, path: str, query: Query, response: JsonObject) -> None:
        if is_group_lookup(path, query) or (path == "/users" and "domain_id" in query):
            for _, holder in named_objects(response):
                if is_mapped_id(holder["id"]):
                    self._note_id(holder["id"], assumed_id(path, {"name": holder["name"], **query}))

    def unplanned_files(self, planned_from: Resources, cache: Caches) -> list[Change]:
        """List the file changes that the approved plan did not show.

        Only a file that this run has changed counts, although the plan may compare it with an installed one.
        """
        since_plan = FileComparison(replace(planned_from, installed={}), ()).changes(cache, held=False)
        changed = {change.backend for change in since_plan} & planned_from.declared

        changes = FileComparison(planned_from, ()).changes(cache, held=False)
        return [change for change in changes if change.backend in changed and not self._showed_file(change)]

    def _showed_file(self, change: Change) -> bool:
        same_file = (item for item in self._files if (item.backend, item.action) == (change.backend, change.action))
        return any(change.fields.items() <= item.fields.items() for item in same_file)

    def _note_id(self, real: str, assumed: str) -> None:
        if assumed in self._planned_ids:
            self._assumed_ids[real] = assumed

    def _as_planned(self, method: str, path: str, body: JsonObject) -> str:
        request = _request(method, path, body)
        if self._unsent[request]:  # a revocation has the recorded ID of a group that the plan also had to assume
            return request
        return _ID.sub(lambda id: self._assumed_ids.get(id[0], id[0]), request)


def _request(method: str, path: str, body: JsonObject) -> str:
    return json.dumps([method, path, body], sort_keys=True)
