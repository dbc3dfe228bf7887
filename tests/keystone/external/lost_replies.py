"""Lose the reply to each write that a step sends to Keystone, and edit the backend before the next reconcile.

Unlike after a crash, the operator then reports the failure in the status, and keeps its caches.
"""

import re
from collections.abc import Awaitable, Callable
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import timedelta
from unittest.mock import patch

from tests.keystone.external.harness import Harness
from tests.keystone.roles import opened

from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.http.client import SAFE_METHODS, Server

Step = Callable[[Harness], Awaitable[None]]
_PAST_EVERY_BACKOFF = timedelta(hours=2)
_ID = re.compile(r"(/(?:domains|groups|roles|identity_providers|mappings|protocols|config/ldap))/[^/]+")


@dataclass(frozen=True)
class Scenario:
    """`prepare` converges undisturbed. A reply to the writes of `step` is lost, and `follow_up` comes next."""

    prepare: Step
    step: Step
    follow_up: Step


@dataclass
class Writes:
    """The kinds of write that reached Keystone, such as `PATCH /domains/*`. The reply to number `lost` times out."""

    lost: int | None
    sent: list[str] = field(default_factory=list)

    def has_lost_reply(self):
        return self.lost is not None and len(self.sent) > self.lost


@contextmanager
def _recording(writes):
    send = Server.send

    async def send_and_lose(server, call, timeout):
        response = await send(server, call, timeout)
        if call.method in SAFE_METHODS or call.read_only:
            return response

        writes.sent.append(call.method + " " + _ID.sub(r"\1/*", call.target))
        if len(writes.sent) - 1 == writes.lost:
            raise TimeoutError
        return response

    with patch.object(Server, "send", send_and_lose):
        yield


async def run(folder, scenario, lost=None):
    """Return the kinds of the step's writes, and the final state."""
    writes = Writes(lost)

    async with opened(folder) as env, env.operator() as converge:
        await scenario.prepare(env)
        await converge()

        await scenario.step(env)
        with _recording(writes):
            await converge(writes.has_lost_reply)
        assert lost is None or writes.has_lost_reply(), "the step sent fewer writes than before"

        await scenario.follow_up(env)
        await converge()
        await force_any_hold(env)
        env.elapsed += _PAST_EVERY_BACKOFF
        await converge()

        return writes.sent, await _state(env)


async def force_any_hold(env):
    backend = await env.get()
    if held := backend and held_change_of(backend):
        await env.edit(annotations={FORCE_ROLLOUT: held.revision})


async def _state(env):
    """Describe Keystone's objects by name. Moorage never deletes a group by itself, so only its roles count."""
    cloud, federated, backend = env.cloud, env.cloud.federated, await env.get()
    names = {id: domain["name"] for id, domain in cloud.domains.items()}

    return {
        "domains": sorted((item["name"], item["enabled"], _tag_kinds(item)) for item in cloud.domains.values()),
        "configs": {names.get(id, id): config for id, config in cloud.configs.items()},
        "providers": {
            id: (item["enabled"], item["remote_ids"], "Moorage" in item["description"])
            for id, item in federated.providers.items()
        },
        "mappings": {id: item["rules"] for id, item in federated.mappings.items()},
        "protocols": {key: item["mapping_id"] for key, item in federated.protocols.items()},
        "roles": federated.granted(),
        "ready": backend and await env.reason("Ready"),
    }


def _tag_kinds(domain):
    """The rest of a marker or lineage tag differs between runs."""
    return sorted(tag.split(":")[:2] for tag in domain.get("tags", ()))
