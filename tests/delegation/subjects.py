"""Users whose projects are in every state, for comparing concurrent reads of their access with single ones."""

import asyncio

from moorage.delegation.identity.models import UserOnProject


def subject_of(user):
    return UserOnProject(user.id, user.domain_id, user.project_id, user.domain_id)


def varied_subjects(cloud):
    """The first two have access. The others have lost their roles, their project or their domain."""
    domain = cloud.create("domain")
    users = [cloud.user("member") for _ in range(7)] + [cloud.user("member", domain_id=domain)]
    users[2].unassign("member")
    cloud.call("DELETE", f"/projects/{users[3].project_id}")
    for user in users[4:7]:
        cloud.update("project", user.project_id, enabled=False)
    cloud.update("domain", domain, enabled=False)
    return [subject_of(user) for user in users]


async def assert_concurrent_reads_agree(keystone, subjects):
    together = await asyncio.gather(*map(keystone.access, subjects))

    assert together == [await keystone.access(subject) for subject in subjects]
    assert [bool(access.enabled and access.roles) for access in together] == [True] * 2 + [False] * 6
