"""`moorage force-rollout` releases an edit that a real Keystone was spared."""

import asyncio
import contextlib
import sqlite3

import pytest
from tests.e2e import example
from tests.e2e.cloud import BACKEND, KEYSTONE, holds

from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.health import health_of
from moorage.core.meta import annotations_of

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


async def test_forced_mistakes_are_held_again_when_they_return(moorage_up, api):
    async def give(role):
        groups = [{"name": "ship_crew", "roleAssignments": [{"role": role, "domain": True}]}]
        await api.client.patch(BACKEND, api.key(example.BACKEND), {"spec": {"groups": groups}})

    async def lock_out_after(attempts):
        config = {"security_compliance": {"lockout_failure_attempts": attempts}} if attempts else None
        await api.client.patch(KEYSTONE, api.key("keystone"), {"spec": {"extraConfig": config}})

    async def login():
        return (await api.login("fry", "fry", scope={"domain": {"name": "planetexpress"}})).status

    async def force(kind, name):
        await api.until(kind, name, held_change_of)
        await asyncio.to_thread(moorage_up.run, "force-rollout", kind.kind, name, "-n", api.namespace)

    def has_no_force(obj):
        return holds("Ready")(obj) and FORCE_ROLLOUT not in annotations_of(obj)

    await api.apply(example.manifests(moorage_up.directory))
    await give("member")
    await lock_out_after("5")
    await api.until(KEYSTONE, "keystone", holds("Ready"))
    await api.ready(example.BACKEND)

    await give("membr")
    await force(BACKEND, example.BACKEND)
    await api.until(BACKEND, example.BACKEND, lambda obj: not held_change_of(obj))
    assert await login() == 401

    await give("member")
    await api.until(BACKEND, example.BACKEND, has_no_force)
    await give("membr")
    await api.until(BACKEND, example.BACKEND, held_change_of)
    assert await login() == 201

    await lock_out_after(None)
    await force(KEYSTONE, "keystone")
    await api.until(KEYSTONE, "keystone", holds("Ready"))

    await lock_out_after("5")
    await api.until(KEYSTONE, "keystone", has_no_force)
    await lock_out_after(None)
    await api.until(KEYSTONE, "keystone", held_change_of)
