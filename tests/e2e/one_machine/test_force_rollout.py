"""`moorage force-rollout` releases an edit that a real Keystone was spared."""

import asyncio

import pytest
from tests.e2e import example
from tests.e2e.cloud import BACKEND, holds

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
