"""The stages of a client's lifecycle, each checked with a login, ending with nothing left in Pocket-ID.

The caller supplies a way to kill and restart the operator, so the stages work wherever it runs.
"""

import asyncio
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager

from tests.e2e.cloud import holds
from tests.fakes.pocketid import probes
from tests.real.process import TICK

from moorage.core.meta import Key
from moorage.kube.resources import NAMESPACES

from .deployment import APP, CLIENT, GROUP, NAMESPACE, Deployment

Restart = Callable[[], None]
Open = Callable[[], AbstractAsyncContextManager[Deployment]]
REGENERATE = {"pocketid.internal/regenerate-client-secret": "true"}


async def full_lifecycle(open_: Open, restart: Restart) -> None:
    """Create, rotate, repair and delete a client, killing the operator between and during the stages."""
    async with open_() as env:
        first = await _create(env)
    await _restart_while_idle(open_, restart, first)
    async with open_() as env:
        second = await _rotate(env, first)
        await _end_overlap(env, first, second)
    third = await _restart_while_rotating(open_, restart, second)
    async with open_() as env:
        await _repair_deletions(env, third)
        await _revert_manual_edits(env)
        await env.cloud.client.delete(CLIENT, env.cloud.key(APP))
    await asyncio.to_thread(restart)
    async with open_() as env:
        await _delete_everything(env)


async def namespace_deletion(open_: Open, restart: Restart) -> None:
    """Delete the namespace with the instance, its key and the client, kill the operator, and expect a full cleanup."""
    async with open_() as env:
        secret = await _create(env)
        id = (await env.credentials())["client_id"]
        await env.cloud.client.delete(NAMESPACES, Key("", NAMESPACE))
    await asyncio.to_thread(restart)
    async with open_() as env:
        async with asyncio.timeout(300):
            while await _namespace_exists(env):  # noqa: ASYNC110
                await asyncio.sleep(TICK)
        assert (await env.admin("GET", "clients"))["data"] == []
        assert (await env.admin("GET", "user-groups"))["data"] == []
        assert (await probes.machine_token(env.http, env.url, id, secret)).status == 401


async def _namespace_exists(env: Deployment) -> bool:
    listed = await env.cloud.client.list(NAMESPACES)
    return NAMESPACE in {item["metadata"]["name"] for item in listed.items}


async def _create(env: Deployment) -> str:
    """The example becomes Ready, and the credentials in its Secret log in."""
    await env.apply()
    await env.ready()
    found = await env.credentials()
    assert found["token_url"] == f"{env.url}/api/oidc/token"
    assert (await env.server_client())["id"] == found["client_id"]
    assert await env.authenticates(found["client_secret"])
    assert not await env.authenticates("not-the-client-secret")
    return found["client_secret"]


async def _restart_while_idle(open_: Open, restart: Restart, secret: str) -> None:
    """A restarted operator writes nothing to Pocket-ID."""
    async with open_() as env:
        await env.clear_requests()
    await asyncio.to_thread(restart)
    async with open_() as env:
        await _wait_for_resyncs(env)
        assert [line for line in await env.requests() if not line.startswith("GET ")] == []
        assert (await env.credentials())["client_secret"] == secret


async def _wait_for_resyncs(env: Deployment) -> None:
    """Wait until the operator has listed the clients a few times. No condition reports that."""
    async with asyncio.timeout(120):
        while (await env.requests()).count("GET clients") < 3:  # noqa: ASYNC110
            await asyncio.sleep(TICK)


async def _rotate(env: Deployment, old: str) -> str:
    """Request a new secret. Both secrets work during the overlap."""
    await env.edit(metadata={"annotations": REGENERATE})
    new = await env.secret(other_than=old)
    await env.cloud.until(
        CLIENT, APP, lambda obj: not set(REGENERATE) & (obj["metadata"].get("annotations") or {}).keys()
    )
    assert await env.authenticates(new)
    assert await env.authenticates(old)
    return new


async def _end_overlap(env: Deployment, old: str, new: str) -> None:
    """Without an overlap the old one is retired at once."""
    await env.edit(spec={"clientSecretOverlap": None})
    await env.cloud.until(CLIENT, APP, lambda obj: len(obj["status"].get("secrets") or ()) == 1, limit=120)
    assert await env.authenticates(new)
    assert not await env.authenticates(old)


async def _restart_while_rotating(open_: Open, restart: Restart, old: str) -> str:
    """Kill the operator just after a rotation request. It rotates once and leaves exactly one secret."""
    async with open_() as env:
        await env.edit(metadata={"annotations": REGENERATE})
    await asyncio.to_thread(restart)
    async with open_() as env:
        new = await env.secret(other_than=old)
        await env.cloud.until(
            CLIENT,
            APP,
            lambda obj: (
                holds("Ready")(obj)
                and not set(REGENERATE) & (obj["metadata"].get("annotations") or {}).keys()
                and len(obj["status"].get("secrets") or ()) == 1
            ),
            limit=120,
        )
        assert (await env.credentials())["client_secret"] == new
        assert await env.authenticates(new)
        assert not await env.authenticates(old)
        assert len((await env.server_client())["credentials"]["secrets"]) == 1
        return new


async def _repair_deletions(env: Deployment, old: str) -> None:
    """The operator recovers when the secret, and then the whole client, is deleted in Pocket-ID."""
    row = await env.server_client()
    (held,) = row["credentials"]["secrets"]
    await env.admin("DELETE", f"clients/{row['id']}/secrets/{held['id']}")
    new = await env.secret(other_than=old)
    assert await env.authenticates(new)
    assert not await env.authenticates(old)
    await env.admin("DELETE", f"clients/{row['id']}")
    again = await env.secret(other_than=new)
    await env.cloud.until(
        CLIENT, APP, lambda obj: holds("Ready")(obj) and obj["status"]["clientID"] != row["id"], limit=120
    )
    assert await env.authenticates(again)
    assert not await env.authenticates(new)


async def _revert_manual_edits(env: Deployment) -> None:
    """Manual changes to the settings and the group restriction are reverted."""
    row = await env.server_client()
    notes = "notes" if "notes" in row else "description"
    edited = {
        name: value
        for name, value in row.items()
        if name not in ("id", "clientType", "allowedUserGroups", "pkceSupported")
    }
    await env.admin("PUT", f"clients/{row['id']}", edited | {notes: "by hand", "isGroupRestricted": False})
    async with asyncio.timeout(120):
        while (found := await env.server_client())[notes] or not found["isGroupRestricted"]:  # noqa: ASYNC110
            await asyncio.sleep(TICK)
    assert [group["name"] for group in found["allowedUserGroups"]] == ["staff"]
    assert await env.authenticates((await env.credentials())["client_secret"])


async def _delete_everything(env: Deployment) -> None:
    """Deleting the resources removes the client, its credentials and the group."""
    await env.gone()
    assert (await env.admin("GET", "clients"))["data"] == []
    await env.cloud.client.delete(GROUP, env.cloud.key("staff"))
    await env.cloud.gone(GROUP, "staff")
    assert (await env.admin("GET", "user-groups"))["data"] == []
