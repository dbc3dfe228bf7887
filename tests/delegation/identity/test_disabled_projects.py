"""Concurrent requests for many projects share one list of the disabled ones."""

import asyncio

import pytest
from tests.delegation.subjects import assert_concurrent_reads_agree, subject_of, varied_subjects

from moorage.delegation.identity.disabled_projects import BUSY, MAX_LENGTH, DisabledProjects
from moorage.delegation.identity.models import Project

pytestmark = pytest.mark.e2e


@pytest.fixture(scope="module")
def subjects(cloud):
    return varied_subjects(cloud)


@pytest.fixture(scope="module")
def active(cloud):
    return [subject_of(cloud.user("member")) for _ in range(BUSY)]


def project_reads(proxy):
    return [path for path in proxy.paths if path.startswith("/v3/projects")]


async def test_concurrent_reads_agree_with_single_ones(service, subjects):
    await assert_concurrent_reads_agree(service.ctx.keystone, subjects)


async def test_one_list_replaces_the_project_reads(service, proxy, active):
    proxy.paths.clear()
    await asyncio.gather(*map(service.ctx.keystone.access, active))

    assert project_reads(proxy) == ["/v3/projects"]
    assert len(proxy.paths) == 2 * len(active) + 2


async def test_few_requests_read_their_own_projects(service, proxy, active):
    proxy.paths.clear()
    await asyncio.gather(*map(service.ctx.keystone.access, active[1:]))

    assert sorted(project_reads(proxy)) == sorted(f"/v3/projects/{subject.project_id}" for subject in active[1:])


async def test_the_list_is_never_reused(service, cloud, active):
    user = cloud.user("member")
    everyone = [subject_of(user), *active]
    before, *_ = await asyncio.gather(*map(service.ctx.keystone.access, everyone))
    cloud.update("project", user.project_id, enabled=False)
    after, *_ = await asyncio.gather(*map(service.ctx.keystone.access, everyone))

    assert (before.enabled, after.enabled) == (True, False)


@pytest.mark.parametrize(
    ("status", "body"),
    [
        (403, {"error": {"code": 403, "message": "identity:list_projects", "title": "Forbidden"}}),
        (200, {"projects": [], "truncated": True}),
        (200, {"projects": [], "links": {"next": "/v3/projects?marker=a"}}),
        (200, {}),
    ],
    ids=["forbidden", "truncated", "paginated", "malformed"],
)
async def test_an_unusable_list_is_ignored_and_not_requested_again(service, proxy, subjects, status, body):
    proxy.respond("/v3/projects", status, body, once=True)  # the list is requested before any single project

    await assert_concurrent_reads_agree(service.ctx.keystone, subjects)
    await assert_concurrent_reads_agree(service.ctx.keystone, subjects)

    assert proxy.paths.count("/v3/projects") == 1


async def test_a_long_list_is_requested_again_only_after_a_pause(monkeypatch):
    calls, clock = [], [0.0]
    monkeypatch.setattr("moorage.delegation.identity.disabled_projects.BUSY", 0)
    monkeypatch.setattr("moorage.delegation.identity.disabled_projects.monotonic", lambda: clock[0])

    async def fetch():
        calls.append(clock[0])
        return [Project(id=str(number), name="", enabled=False, domain_id="") for number in range(MAX_LENGTH + 1)]

    disabled = DisabledProjects(fetch)
    for clock[0] in (0, 60, 3600):
        assert not await disabled.exclude("active")

    assert calls == [0, 3600]
