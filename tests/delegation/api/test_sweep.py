"""The sweep of grants whose user or project was deleted."""

from dataclasses import replace

import pytest
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user

from moorage.delegation.grants.grace import MISSING_GRACE
from moorage.delegation.grants.sweep import BATCH_INTERVAL, PASS_INTERVAL, sweep_grants
from moorage.delegation.maintenance import maintain


class Directory(StaticKeystone):
    def __init__(self):
        super().__init__()
        self.hidden, self.checked = set(), []

    async def access(self, subject):
        self.checked.append(subject.user_id)
        access = await super().access(subject)
        return replace(access, user=None) if subject.user_id in self.hidden else access


@pytest.fixture
async def static(tmp_path):
    async with running_service(
        STATIC_CLOUD, tmp_path, facts=Directory(), delegation={"sweep_batch_size": 2}
    ) as service:
        await service.register()
        yield service


@pytest.mark.e2e
async def test_only_deletions_disable_an_unused_grant_and_only_after_a_day(service, cloud, advance):
    users = {name: cloud.user("member") for name in ("deleted", "homeless", "suspended", "between roles")}
    grants = {name: await service.grant(user) for name, user in users.items()}
    cloud.call("DELETE", f"/users/{users['deleted'].id}")
    cloud.call("DELETE", f"/projects/{users['homeless'].project_id}")
    cloud.update("user", users["suspended"].id, enabled=False)
    users["between roles"].unassign("member")
    await maintain(service.ctx)
    assert {await service.state(grant) for grant in grants.values()} == {"enabled"}

    advance(MISSING_GRACE + 1)
    await maintain(service.ctx)
    assert [await service.state(grant) for grant in grants.values()] == [
        "grantor_disabled", "role_lost", "enabled", "enabled",
    ]  # fmt: skip


async def test_the_rate_is_bounded_and_every_grant_is_reached(static, advance):
    names, checked = [f"user{number}" for number in range(5)], static.ctx.keystone.checked
    for name in names:
        await static.grant(static_user(name))
    checked.clear()
    for expected in (2, 4, 5, 5):
        await sweep_grants(static.ctx)
        await sweep_grants(static.ctx)  # as a second node would
        assert len(checked) == expected
        advance(BATCH_INTERVAL + 1)
    assert sorted(checked) == names
    advance(PASS_INTERVAL)
    await sweep_grants(static.ctx)
    assert len(checked) == 7


async def test_a_directory_user_must_stay_missing_for_a_day(static, advance):
    grant, hidden = await static.grant(static_user("alice")), static.ctx.keystone.hidden

    async def state_after(seconds):
        advance(seconds + 1)
        await sweep_grants(static.ctx)
        return await static.state(grant)

    hidden.add("alice")
    assert await state_after(0) == await state_after(PASS_INTERVAL) == "enabled"
    hidden.clear()
    assert await state_after(MISSING_GRACE) == "enabled"
    hidden.add("alice")
    assert await state_after(PASS_INTERVAL) == "enabled"
    assert await state_after(MISSING_GRACE) == "grantor_disabled"
