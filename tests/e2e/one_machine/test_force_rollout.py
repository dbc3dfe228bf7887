"""`moorage force-rollout` releases an edit that a real Keystone was spared."""

import asyncio
import contextlib
import sqlite3

import pytest
from tests.e2e import example
from tests.e2e.cloud import BACKEND, holds

from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.health import health_of

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]


async def test_group_ids_change_only_when_forced(moorage_up, api):
    async def group_ids():
        domain = await api.domain("planetexpress")
        async with api.identity() as request:
            _, body = await request("GET", f"/groups?domain_id={domain['id']}")
        return {group["name"]: group["id"] for group in body["groups"]}

    await api.apply(example.manifests(moorage_up.directory))
    await api.ready(example.BACKEND)
    before = await group_ids()
    edit = {"spec": {"ldap": {"groups": {"idAttribute": "entryUUID"}}}}
    await api.client.patch(BACKEND, api.key(example.BACKEND), edit)
    await api.until(BACKEND, example.BACKEND, holds("ConfigProjected", "False", "ChangeHeldBack"))
    assert await group_ids() == before

    revision = await api.revision()
    named = (f"KeystoneIdentityBackend/{example.BACKEND}", "-n", api.namespace)
    await asyncio.to_thread(moorage_up.run, "force-rollout", *named)
    await api.until(BACKEND, example.BACKEND, holds("ConfigProjected"))
    await api.ready(example.BACKEND)

    assert await api.revision() == revision + 1
    after = await group_ids()
    assert after.keys() == before.keys()
    assert after["ship_crew"] != before["ship_crew"]


async def test_forced_user_ids_are_not_working_until_repaired(moorage_up, api):
    async def edit(patch):
        await api.client.patch(BACKEND, api.key(example.BACKEND), patch)

    await api.apply(example.manifests(moorage_up.directory))
    await api.ready(example.BACKEND)
    assert (await api.login("fry", "fry")).status == 201

    await edit({"spec": {"ldap": {"users": {"idAttribute": "entryUUID"}}}})
    held = await api.until(BACKEND, example.BACKEND, holds("ConfigProjected", "False", "ChangeHeldBack"))
    await edit({"metadata": {"annotations": {FORCE_ROLLOUT: held["status"]["heldChange"]["revision"]}}})
    await api.until(BACKEND, example.BACKEND, holds("ConfigProjected"))
    await api.rolled()
    await api.until(BACKEND, example.BACKEND, lambda obj: health_of(obj).reason == "IDChangeForced")
    assert (await api.login("fry", "fry")).status == 409

    (file,) = moorage_up.data.rglob("keystone.sqlite")
    with contextlib.closing(sqlite3.connect(file, isolation_level=None)) as database:
        database.execute("DELETE FROM nonlocal_user WHERE domain_id = ?", [held["status"]["domainID"]])
    assert (await api.login("fry", "fry")).status == 201

    await edit({"metadata": {"annotations": {FORCE_ROLLOUT: None}}})
    await api.until(BACKEND, example.BACKEND, lambda obj: health_of(obj).verdict == "Working")
