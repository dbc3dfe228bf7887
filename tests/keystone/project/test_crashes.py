"""The controllers converge after a crash at any write to Kubernetes or the cloud."""

import re
from contextlib import asynccontextmanager, suppress
from datetime import timedelta
from itertools import count

import pytest
from tests.crashpoints import Fence, Killed, every_crash_point
from tests.keystone.project.harness import PROJECTS, entry, in_hours, local_group, opened, user

from moorage.core.edits import FORCE_ROLLOUT

pytestmark = pytest.mark.slow

LIMITS = {"quotas": {"volume": {"gigabytes": 500}}, "volumeTypes": ["nvme"]}


async def create(teams):
    await teams.declare(**LIMITS)


async def adopt(teams):
    teams.add_project("optics", enabled=True)
    await teams.declare(mode="Adopt")


async def edit(teams):
    await teams.apply(**LIMITS)
    await teams.declare(name="photonics", groups=[entry("ops", "reader")], quotas={"compute": {"cores": 4}})


async def demote(teams):
    await teams.apply()
    await teams.declare(groups=[entry("staff", "reader")])


async def release(teams):
    await teams.apply()
    await teams.env.edit(onDelete="Release")
    await teams.env.delete("corp")
    await teams.env.delete("optics", PROJECTS)


async def retain(teams):
    await teams.apply()
    await teams.env.delete("optics", PROJECTS)


async def delete(teams):
    await teams.apply(deletionPolicy="Delete")
    await teams.env.delete("optics", PROJECTS)


async def restore(teams):
    await teams.apply()
    await teams.delete()
    await teams.declare()


async def create_with_users(teams):
    teams.keystone.user("robot")
    teams.keystone.group("lab")
    await teams.declare(users=[user()], groups=[local_group("lab")], tags=["gpu"])


async def restore_users(teams):
    teams.keystone.user("robot")
    await teams.apply(users=[user()])
    await teams.delete()
    await teams.declare(users=[user()])


async def confirm_user(teams):
    teams.keystone.user("robot")
    await teams.apply(users=[user()])
    teams.keystone.user_assignments.clear()
    await teams.env.settle()

    revision = (await teams.stored())["status"]["heldChange"]["revision"]
    await teams.env.edit("optics", PROJECTS, annotations={FORCE_ROLLOUT: revision})


async def expire(teams):
    teams.keystone.user("robot")
    dated = {"expiresAt": in_hours(1)}
    await teams.apply(users=[user(**dated)], groups=[entry() | dated])
    await teams.declare(users=[user()])
    teams.env.elapsed += timedelta(hours=2)


def tags_of(project):
    """Each cloud has its own UIDs."""
    return [re.sub(r"[0-9a-f]{32}", "UID", tag) for tag in project.get("tags", ())]


async def snapshot(teams):
    projects = teams.keystone.projects.values()
    return {
        "projects": [(project["name"], project["enabled"], tags_of(project)) for project in projects],
        "roles": teams.granted(),
        "users": teams.user_roles(),
        "limits": {service: limits for (service, _), limits in teams.openstack.limits.items() if limits},
        "types": {name for name, _ in teams.openstack.access},
        "reason": await teams.stored() and await teams.reason(),
    }


OF_USERS = [create_with_users, restore_users, confirm_user, expire]


@pytest.mark.parametrize("step", [create, adopt, edit, demote, release, retain, delete, restore, *OF_USERS])
@pytest.mark.sample(4)
async def test_project_converges(tmp_path, step):
    numbers = count()

    @asynccontextmanager
    async def fresh():
        async with opened(tmp_path / str(next(numbers))) as teams:
            await step(teams)
            yield teams

    async def drive(teams, fence):
        await teams.env.settle(fence=fence)

    assert await every_crash_point(fresh, drive, snapshot) > 0


async def test_deletion_after_an_interrupted_creation_leaves_no_access(tmp_path):
    for allowed in count():
        fence = Fence(allowed)
        async with opened(tmp_path / str(allowed)) as teams:
            teams.keystone.user("robot")
            await teams.declare(users=[user()])
            with suppress(Killed):
                await teams.env.settle(fence=fence)

            await teams.delete()

            assert (await teams.stored(), teams.granted(), teams.user_roles()) == (None, set(), set()), allowed
            assert not any(project["enabled"] for project in teams.keystone.projects.values()), allowed
        if not fence.killed.is_set():
            return
