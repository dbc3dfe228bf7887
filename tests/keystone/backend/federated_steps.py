"""Attach and roll out an OIDC backend, and read the results."""

from typing import Any

from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.meta import JsonObject
from moorage.runtime.spec import Event

from .harness import BACKENDS, KEY, Harness, conditions
from .waiting import settle


async def attached(env: Harness, **spec: Any) -> JsonObject:
    """Create an OIDC backend and bring it to Ready."""
    await env.oidc(**spec)
    await settle(env)
    await roll_out(env)
    stored = await env.stored()
    assert stored is not None
    assert conditions(stored)["Ready"] == "True/AllReady", stored["status"]
    env.stub.requests.clear()
    return stored


async def roll_out(env: Harness, events: list[Event] | None = None) -> None:
    """Simulate a completed rollout of the declared configuration."""
    await env.attach(KEY.name)
    await settle(env, events)


async def force(env: Harness) -> None:
    """Force the change that the next reconcile holds back."""
    await settle(env)
    stored = await env.stored()
    assert stored is not None
    annotations = {FORCE_ROLLOUT: stored["status"]["heldChange"]["revision"]}
    await env.client.patch(BACKENDS, KEY, {"metadata": {"annotations": annotations}})
    await settle(env)


def condition_message(obj: JsonObject | None, type_: str) -> str:
    assert obj is not None
    return next(item["message"] for item in obj["status"]["conditions"] if item["type"] == type_)


def write_paths(env: Harness, *methods: str) -> list[str]:
    """Writes of these methods, `METHOD path` without prefix."""
    writes = env.stub.writes()
    return [
        f"{method} {path.removeprefix('/v3/').removeprefix('OS-FEDERATION/')}"
        for method, path, _ in writes
        if method in methods
    ]
