"""Bring an LDAP backend to the state in which a test starts."""

from typing import Any

from moorage.core.meta import JsonObject

from .harness import BACKENDS, KEY, Harness, conditions
from .waiting import settle


async def attached(env: Harness, **fields: Any) -> JsonObject:
    """A backend that is Ready."""
    await env.backend(**fields)
    await settle(env)
    await env.attach(KEY.name)
    await settle(env)
    stored = await env.stored()
    assert stored is not None
    assert conditions(stored)["Ready"] == "True/AllReady"
    return stored


async def deleted(env: Harness, **fields: Any) -> None:
    """Delete a Ready backend, without reconciling afterwards."""
    await attached(env, **fields)
    await env.client.delete(BACKENDS, KEY)
    env.stub.requests.clear()
