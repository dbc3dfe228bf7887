"""The check that Keystone can write to its database."""

from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest
from tests.keystone.clouds import Cloud, stub_cloud
from tests.keystone.external.harness import prepare
from tests.keystone.service import given
from tests.real.prepared_apiserver import prepared_apiserver

from moorage.core.health import Result, health_of, pending
from moorage.keystone.service.health.write_check import RECOVERY_TIME, write_probe
from moorage.keystone.types.service import KIND
from moorage.openstack.identity.errors import Forbidden, NotConnected, NotFound, ServerFailed, Unreachable
from moorage.runtime.probes import Prober

WRITE = "DELETE /v3/system/groups/moorage-health-check/roles/"


class Keystone:
    """Fails the write and the read with the errors that a test sets, and keeps the probe's latest result."""

    def __init__(self):
        self.write_error, self.read_error = NotFound, None
        self.time = datetime.now(UTC)
        self.latest = None
        self.ctx = SimpleNamespace(now=lambda: self.time, probes=SimpleNamespace(latest=lambda *_: self.latest))

    async def own_role_ids(self):
        return ("admin-id",)

    async def call(self, method, path):
        assert f"{method} /v3{path}" == f"{WRITE}admin-id"
        raise self.write_error("request", "failed")

    async def domain_named(self, _name):
        if self.read_error:
            raise self.read_error("request", "failed")

    def probe(self):
        return write_probe(self.ctx, None, self, None, "MySQL at db:3306", "")

    async def check(self, after=timedelta()):
        self.time += after
        self.latest = await self.probe().run()
        return self.latest.result


@pytest.mark.parametrize(
    ("write_error", "read_error", "result"),
    [
        (NotFound, None, Result.PASSED),
        (Unreachable, None, Result.FAILED),
        (ServerFailed, None, Result.FAILED),
        (Unreachable, Unreachable, Result.UNTESTABLE),
        (NotConnected, None, Result.UNTESTABLE),
        (Forbidden, None, Result.UNTESTABLE),
        (TimeoutError, None, Result.UNTESTABLE),
    ],
    ids=["writable", "dropped", "proxied", "outage", "no-pod", "policy", "slow"],
)
async def test_only_a_failed_write_beside_a_working_read_fails(write_error, read_error, result):
    keystone = Keystone()
    keystone.write_error, keystone.read_error = write_error, read_error

    assert await keystone.check() is result


async def test_a_refusal_stands_until_every_connection_is_replaced():
    keystone = Keystone()
    keystone.write_error = Unreachable
    await keystone.check()

    keystone.write_error = NotFound
    assert await keystone.check(RECOVERY_TIME - timedelta(seconds=1)) is Result.FAILED
    assert await keystone.check(timedelta(seconds=1)) is Result.PASSED


async def test_a_requested_probe_does_not_forget_a_refusal():
    keystone = Keystone()
    keystone.write_error = Unreachable
    await keystone.check()

    keystone.write_error = NotFound
    probe = keystone.probe()
    keystone.latest = None  # the prober discards the result for the previous request

    assert (await probe.run()).result is Result.FAILED


async def still_running(_prober, _ctx, _subject, probe, **_options):
    return pending(probe.name, probe.target)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("status", "expected"),
    [(404, ("Working", "ChecksPass")), (403, ("Working", "ChecksPass")), (502, ("Failing", "DatabaseNotWritable"))],
)
async def test_the_verdict_follows_the_write(tmp_path, monkeypatch, status, expected):
    async with prepared_apiserver(tmp_path, prepare) as client, stub_cloud() as stub:
        stub.fail(WRITE, status, times=-1)

        env = Cloud(client, stub.url, stub)
        await env.secret("keystone-admin", password=stub.password)
        await env.secret("keystone-db", username="keystone", password="secret")

        database = {"host": "127.0.0.1", "database": "keystone", "secretRef": {"name": "keystone-db"}}
        await env.create(KIND.resource, "keystone", spec=KIND.to_wire(given.keystone({"database": database}))["spec"])
        await env.settle()

        health = health_of(await env.get("keystone", KIND.resource))
        assert (health.verdict, health.reason) == expected
        assert stub.writes() == []

        # A restarted operator keeps the verdict until its probes have a result.
        monkeypatch.setattr(Prober, "check", still_running)
        await env.settle()
        assert health_of(await env.get("keystone", KIND.resource)) == health
