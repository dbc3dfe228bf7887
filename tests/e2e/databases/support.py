"""Manifests for a Keystone on a database server, and clients that log in continuously."""

import asyncio
import contextlib
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass, field
from typing import Any

from tests.e2e import example
from tests.e2e.cloud import KEYSTONE, Cloud, Login, holds
from tests.real.database import NAME, USER, Database
from tests.real.directory import Directory

from moorage.core.meta import JsonObject
from moorage.kube import resources

DB_SECRET = "keystone-database"
PACE = 0.2
"""The minimum seconds between one client's logins, which leaves CPU time for starting pods."""


def on_server(database: Database, directory: Directory, replicas: int) -> list[JsonObject]:
    """The example with its Keystone on a database server, `replicas` pods, and a NetworkPolicy."""
    found = example.manifests(directory)
    spec = example.of_kind(found, "Keystone")["spec"]
    spec["database"] = {
        "engine": database.engine, "host": "127.0.0.1", "port": database.port, "database": NAME,
        "secretRef": {"name": DB_SECRET},
    }  # fmt: skip
    spec |= example.QUICK | {"deployment": {"replicas": replicas}}  # rollouts need the default time to drain
    spec["networkPolicy"] = {"ingress": [{"namespaceSelector": {"matchLabels": {"clients": "yes"}}}]}
    found.insert(1, credentials(database.password))
    return found


def credentials(password: str) -> JsonObject:
    """The Secret of the database account."""
    meta = {"name": DB_SECRET, "namespace": "openstack"}
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": meta,
        "stringData": {"username": USER, "password": password},
    }


@dataclass
class LoginResults:
    """The status counts of each client's logins, and the details of the first failures."""

    statuses: dict[str, Counter[int]]
    failures: list[str] = field(default_factory=list)
    _noted: asyncio.Event = field(default_factory=asyncio.Event)

    def note(self, name: str, found: Login, good: int) -> None:
        self.statuses[name][found.status] += 1
        if found.status != good and len(self.failures) < 5:
            self.failures.append(f"{name}: {found.status} {found.body}")
        self._noted.set()

    @property
    def total(self) -> int:
        """The number of login attempts."""
        return sum(counter.total() for counter in self.statuses.values())

    async def reaches(self, each: int) -> None:
        """Wait until every client has logged in that many times."""
        while any(counter.total() < each for counter in self.statuses.values()):
            self._noted.clear()
            await self._noted.wait()

    def assert_no_failures(self) -> None:
        """Every client logged in, and no login failed."""
        assert not self.failures, (self.failures, self.statuses)
        assert all(counter[201] for counter in self.statuses.values()), self.statuses


@contextlib.asynccontextmanager
async def continuous_logins(clients: dict[str, Callable[[], Awaitable[Login]]]) -> AsyncIterator[LoginResults]:
    """Let each client log in repeatedly during the block, then wait for the last responses."""
    noted, ended, clock = (
        LoginResults({name: Counter() for name in clients}),
        asyncio.Event(),
        asyncio.get_running_loop().time,
    )

    async def loop(name: str, client: Callable[[], Awaitable[Login]]) -> None:
        while not ended.is_set():
            next_one = clock() + PACE
            noted.note(name, await client(), 201)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(next_one - clock()):
                    await ended.wait()

    tasks = [asyncio.create_task(loop(name, client)) for name, client in clients.items()]
    try:
        yield noted
    finally:
        ended.set()
        await asyncio.gather(*tasks)


async def simultaneous_logins(cloud: Cloud, database: Database) -> Counter[int]:
    """Log in 200 times as one user, eight at a time, and count the statuses.

    Keystone updates the user's row at the first login of a day, and after a wrong password. Each round has both.
    """
    statuses: Counter[int] = Counter()
    for _ in range(25):
        await asyncio.to_thread(database.sql, f"UPDATE {NAME}.user SET last_active_at = '2020-01-01'")
        statuses[(await cloud.login("admin", "wrong", domain="Default")).status] += 1

        logins = await asyncio.gather(*(cloud.project_admin_login() for _ in range(8)))
        statuses.update(login.status for login in logins)

    return statuses


async def rollout(cloud: Cloud, since: int) -> None:
    """Wait until a rollout later than revision `since` has begun, and Keystone is Ready again."""
    mark = "deployment.kubernetes.io/revision"
    await cloud.until(resources.DEPLOYMENTS, "keystone", lambda obj: int(obj["metadata"]["annotations"][mark]) > since)
    await cloud.until(KEYSTONE, "keystone", holds("Ready"))


def login_clients(cloud: Cloud, **more: Any) -> dict[str, Callable[[], Awaitable[Login]]]:
    """Login functions for the administrator, whose password is in the database, and for a directory user."""
    return {"administrator": cloud.project_admin_login, "leela": lambda: cloud.login("leela", "leela"), **more}
