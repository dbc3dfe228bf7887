"""Grants of the real delegation service in a review."""

from asyncio import to_thread

import pytest
from tests.delegation.harness import running_service
from tests.keystone.audit.running import SYSTEM, login
from tests.keystone.review.harness import report
from tests.real.delegation.cloud import running_cloud

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance]


async def test_grant_is_listed_under_its_holder(tmp_path):
    with running_cloud(tmp_path / "keystone") as cloud:
        async with running_service(cloud, tmp_path / "service", delegation={"human_grantees": True}) as service:
            await service.register()
            grantor, grantee = cloud.user("member"), cloud.user("member")
            await service.grant(grantor)
            await service.grant(grantor, grantee_user_id=grantee.id)

            result = await to_thread(report, tmp_path, login(cloud, "admin", SYSTEM), "--endpoint", service.public)

    rows = [row for row in result["rows"] if row["source"] == "grant"]
    assert {(row["person"]["kind"], row["role"]["name"], row["scope"]["id"]) for row in rows} == {
        (kind, role, grantor.project_id) for kind in ("client", "user") for role in ("member", "reader")
    }
    assert grantee.id in {row["person"]["id"] for row in rows}
