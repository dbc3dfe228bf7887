"""A password change in a real Keystone that locks an account after two failed logins."""

import asyncio

import pytest
from tests.delegation.harness import running_service
from tests.real.delegation.cloud import running_cloud

pytestmark = pytest.mark.acceptance


async def test_the_password_changes_without_a_restart_or_a_lockout(tmp_path):
    with running_cloud(tmp_path / "keystone", "[security_compliance]\nlockout_failure_attempts = 2\n") as cloud:
        async with running_service(cloud, tmp_path / "service") as service:
            await service.register()
            grant, file = await service.grant(cloud.alice), service.ctx.config.keystone.password_file

            async def statuses():
                return {response.status for response in await asyncio.gather(*map(service.redeem, [grant] * 3))}

            for password in ("second", "third", "fourth"):
                file.write_text(password)
                assert await statuses() == {200}
                change = asyncio.create_task(
                    asyncio.to_thread(cloud.update, "user", cloud.account.id, password=password)
                )
                while not change.done():
                    assert await statuses() == {200}
                assert (change.result(), await statuses()) == (None, {200})

            cloud.update("user", cloud.account.id, password="fifth")
            for _ in range(3):
                assert await statuses() == {503}
            file.write_text("fifth")
            assert await statuses() == {200}
