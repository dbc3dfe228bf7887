"""A federated backend converges after a crash at any write to Kubernetes or Keystone."""

import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import Fence, every_crash_point, reconcile_until_stable
from tests.keystone.backend.harness import BACKENDS, KEY, Harness, harness
from tests.keystone.backend.waiting import settle, sync_cache

from moorage.keystone.backend.controller import CONTROLLER
from moorage.runtime.context import ReconcileContext

pytestmark = [pytest.mark.slow, pytest.mark.case("P5"), pytest.mark.timeout(900)]
Step = Callable[[Harness], Awaitable[None]]
NEW_NAMES = {"identityProviderName": "umbrella", "protocolID": "mapped"}
RULES = [{"remote": [{"type": "HTTP_OIDC_SUB"}], "local": [{"user": {"name": "{0}"}}]}]
GROUPS = [
    {"name": "eng", "roleAssignments": [{"role": "reader", "domain": True}]},
    {"name": "ops", "roleAssignments": [{"role": "member", "domain": True}]},
]


async def nothing(_: Harness) -> None:
    """The backend is only attached."""


async def edited(env: Harness) -> None:
    """Change rules, groups and roles in one edit."""
    await env.edit_forced(mappings=RULES, groups=GROUPS)


async def renamed(env: Harness) -> None:
    """Rename the identity provider and the protocol in one edit."""
    await env.edit_forced(oidc=NEW_NAMES)


async def deleted(env: Harness) -> None:
    with contextlib.suppress(Exception):
        await env.client.delete(BACKENDS, KEY)


async def _until_done(env: Harness, ctx: ReconcileContext) -> None:
    """Alternate the controllers until both are idle."""
    await sync_cache(env, ctx)
    await reconcile_until_stable(CONTROLLER, ctx, KEY)
    obj = await env.stored()
    if obj is None:
        return
    leaving = bool(obj["metadata"].get("deletionTimestamp"))
    await env.attach(*([] if leaving else [KEY.name]))
    await sync_cache(env, ctx)
    await reconcile_until_stable(CONTROLLER, ctx, KEY)


@pytest.mark.parametrize("step", [nothing, edited, renamed, deleted], ids=lambda step: step.__name__)
@pytest.mark.sample(2)
async def test_every_crash_point_converges(tmp_path: Path, step: Step) -> None:
    count = 0

    @contextlib.asynccontextmanager
    async def new_harness() -> AsyncIterator[Harness]:
        nonlocal count
        count += 1
        async with harness(tmp_path / str(count)) as manifest:
            await manifest.oidc(domain={"name": "corp", "deletionPolicy": "Delete"})
            if step is not nothing:
                await settle(manifest)
                await manifest.attach(KEY.name)
                await settle(manifest)
                await step(manifest)
            yield manifest

    async def drive(env: Harness, fence: Fence) -> None:
        if await env.stored() is None:
            return
        async with env.context(fence) as ctx:
            await _until_done(env, ctx)

    writes = await every_crash_point(new_harness, drive, state)
    assert writes >= {nothing: 9, edited: 6, renamed: 10, deleted: 7}[step]


async def state(env: Harness) -> Any:
    """The final state to compare: Keystone's objects by name, and the status without timestamps."""
    found = env.stub.federated
    obj = await env.stored()
    status = (obj or {}).get("status") or {}
    record = status.get("applied") or {}
    return {
        "providers": {
            id: (item["enabled"], sorted(item["remote_ids"]), "kept by Moorage" in (item["description"] or ""))
            for id, item in found.providers.items()
        },
        "protocols": sorted(
            (*key, item["mapping_id"], item["remote_id_attribute"]) for key, item in found.protocols.items()
        ),
        "mappings": {id: item["rules"] for id, item in found.mappings.items()},
        "groups": sorted(item["name"] for item in found.groups.values()),
        "granted": found.granted(),
        "domains": sorted((item["name"], item["enabled"]) for item in env.stub.domains.values()),
        "conditions": {
            item["type"]: (item["status"], item["reason"], item["message"]) for item in status.get("conditions", ())
        },
        "recorded": (
            record.get("identityProviders"),
            [(group["name"], [item["role"] for item in group["grants"]]) for group in record.get("groups", ())],
        ),
    }


@pytest.mark.acceptance
@pytest.mark.case("S4", "K4")
async def test_rename_after_a_crash_leaves_no_orphans(tmp_path: Path) -> None:
    begun: set[int] = set()
    count = 0

    @contextlib.asynccontextmanager
    async def new_harness() -> AsyncIterator[Harness]:
        nonlocal count
        count += 1
        async with harness(tmp_path / str(count)) as manifest:
            await manifest.oidc()
            yield manifest

    async def drive(env: Harness, fence: Fence) -> None:
        if count not in begun:
            begun.add(count)
            async with env.context(fence) as ctx:
                await _until_done(env, ctx)
        obj = await env.stored()
        assert obj is not None
        if obj["spec"]["oidc"]["identityProviderName"] == "acme":
            await env.edit_forced(oidc=NEW_NAMES, mappings=RULES, groups=GROUPS)
        async with env.context(fence) as ctx:
            await _until_done(env, ctx)

    async def lasting(env: Harness) -> Any:
        found = await state(env)
        assert found["granted"] == {("eng", "reader", ""), ("ops", "member", "")}

        found["groups"] = None  # groups are never deleted, so they depend on the crash point
        return found

    assert await every_crash_point(new_harness, drive, lasting) > 20
