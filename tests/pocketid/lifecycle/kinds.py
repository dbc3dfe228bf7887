"""Descriptions of the kinds, for tests that run against several of them."""

from dataclasses import dataclass
from typing import Any

from moorage.pocketid.api.controller import CONTROLLER as API_CONTROLLER
from moorage.pocketid.usergroup.controller import CONTROLLER as GROUP_CONTROLLER
from moorage.runtime.spec import Event

from .harness import Harness

NAME = "orders"


@dataclass(frozen=True)
class Case:
    """A kind, with its controller, spec, REST path, table in the fake and ID field in the status."""

    kind: str
    controller: Any
    spec: dict[str, Any]
    path: str
    store: str
    field: str

    def on_server(self, env: Harness) -> list[Any]:
        """Return the objects of this kind in Pocket-ID."""
        return list(getattr(env.fake.store, self.store).values())


CASES = (
    Case("UserGroup", GROUP_CONTROLLER, {}, "user-groups", "groups", "groupID"),
    Case("API", API_CONTROLLER, {"resource": "https://orders.example.org"}, "apis", "apis", "apiID"),
)


async def delete_resource(env: Harness, case: Case) -> list[Event]:
    """Delete the resource, and return its LeftBehind events."""
    events: list[Event] = []
    await env.delete(case.kind, NAME)
    await env.settle(NAME, events)
    assert await env.stored(case.kind, NAME) is None
    return [event for event in events if event.reason == "LeftBehind"]
