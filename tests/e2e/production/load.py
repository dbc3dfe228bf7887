"""A user who logs in and creates volumes at a fixed rate, and never repeats a failed request."""

import asyncio
import contextlib
import time
import uuid
from dataclasses import dataclass, field

import aiohttp
from tests.e2e.cinder.volume_api import volume_api

from moorage.openstack.database.sessions import RECYCLE_SECONDS

LOGIN_INTERVAL = 0.5
VOLUME_INTERVAL = 3
REQUEST_TIMEOUT = 60
RECOVERY_LIMIT = 180
PROJECT_INTERVAL = 1
PROMPT = {"login": 3, "project": 3, "volume": 6}
"""Seconds within which Keystone responds and a volume is available, once the services have recovered."""
_ERRORS = (AssertionError, TimeoutError, aiohttp.ClientError)


@dataclass
class Attempt:
    kind: str
    started: float = field(default_factory=time.monotonic)
    ended: float | None = None
    error: str = ""
    volume: str = ""

    @property
    def is_disturbed(self):
        return bool(self.error) or (self.ended or time.monotonic()) - self.started > PROMPT[self.kind]


class Load:
    def __init__(self, api):
        self.api = api
        self.attempts = []
        self.token = ""

    def of_kind(self, kind, since=0):
        return [item for item in self.attempts if item.kind == kind and (item.ended is None or item.ended > since)]

    async def call(self, *request, **options):
        """Use the latest token, so that Cinder needs Keystone for every request."""
        async with asyncio.timeout(REQUEST_TIMEOUT):
            return await (await volume_api(self.api, self.token))(*request, **options)

    async def log_in(self, _attempt=None):
        async with asyncio.timeout(REQUEST_TIMEOUT):
            login = await self.api.project_admin_login()
        assert login.status == 201, login.status

        self.token = login.token
        return login

    async def create_project(self, _attempt):
        url, body = f"{await self.api.url()}/projects", {"project": {"name": uuid.uuid4().hex}}
        async with (
            asyncio.timeout(REQUEST_TIMEOUT),
            aiohttp.request("POST", url, headers={"X-Auth-Token": self.token}, json=body) as response,
        ):
            assert response.status == 201, response.status

    async def create_volume(self, attempt):
        attempt.volume = (await self.call("POST", "/volumes", {"volume": {"size": 1}}))["volume"]["id"]

        status = "creating"
        while status == "creating":
            await asyncio.sleep(1)
            with contextlib.suppress(*_ERRORS):
                status = (await self.call("GET", f"/volumes/{attempt.volume}"))["volume"]["status"]
        assert status == "available", status

    async def repeat(self, kind, request, interval):
        """Start requests on time, so that a hanging one does not hide an outage."""

        async def record(attempt):
            self.attempts.append(attempt)
            try:
                await request(attempt)
            except _ERRORS as error:
                attempt.error = repr(error)
            attempt.ended = time.monotonic()

        async with asyncio.TaskGroup() as group:
            while True:
                group.create_task(record(Attempt(kind)))
                await asyncio.sleep(interval)

    async def continues_until(self, moment):
        """Wait until a volume request that started after this monotonic time has ended."""
        while not any(item.started > moment and item.ended for item in self.of_kind("volume")):  # noqa: ASYNC110
            await asyncio.sleep(LOGIN_INTERVAL)

    async def outlasts_connections(self):
        """Wait until requests can no longer use the database connections that are open now."""
        await self.continues_until(time.monotonic() + RECYCLE_SECONDS + VOLUME_INTERVAL)

    async def recovers(self, event, since, streak=3):
        """Wait until `streak` volumes in a row and the logins between them were prompt. Print the event's cost."""
        while True:
            attempts = {kind: self.of_kind(kind, since) for kind in PROMPT}
            disturbed = [item for items in attempts.values() for item in items if item.is_disturbed]
            recovered = max((item.ended or time.monotonic() for item in disturbed), default=since)
            if sum(item.started > recovered for item in attempts["volume"] if item.ended) >= streak:
                break

            unfinished = [item for item in disturbed if not item.ended]
            assert recovered - since < RECOVERY_LIMIT, f"{event}: {unfinished[:3] or disturbed[-3:]}"
            await asyncio.sleep(LOGIN_INTERVAL)

        counts = [
            f"{sum(bool(item.error) for item in items)} of {len(items)} {kind}s"
            for kind, items in attempts.items()
            if items
        ]
        errors = {item.error[:120] for item in disturbed if item.error}
        print(f"{time.strftime('%X')} {event}: {' and '.join(counts)} failed; {recovered - since:.0f} s", *errors)

    async def accepted_statuses(self):
        """The statuses of the accepted volumes that have left `creating`. None stands for a lost volume."""
        accepted = [item.volume for item in self.attempts if item.volume and item.ended]
        stored = {item["id"]: item["status"] for item in (await self.call("GET", "/volumes/detail"))["volumes"]}
        return {stored.get(volume) for volume in accepted}


@contextlib.asynccontextmanager
async def running_load(api, *, writes_to_keystone=False):
    """A login seldom writes to the database. With `writes_to_keystone`, the user also creates projects."""
    load = Load(api)
    project = (await load.log_in()).body["project"]["id"]
    await load.call("PUT", f"/os-quota-sets/{project}", {"quota_set": {"volumes": -1, "gigabytes": -1}})

    tasks = [
        asyncio.create_task(load.repeat("login", load.log_in, LOGIN_INTERVAL)),
        asyncio.create_task(load.repeat("volume", load.create_volume, VOLUME_INTERVAL)),
    ]
    if writes_to_keystone:
        tasks.append(asyncio.create_task(load.repeat("project", load.create_project, PROJECT_INTERVAL)))

    try:
        await load.recovers("warm-up", time.monotonic())
        yield load
    finally:
        for task in tasks:
            task.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await task
