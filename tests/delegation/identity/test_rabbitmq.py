"""The notification consumer on real RabbitMQ, with real Keystone as the publisher."""

import asyncio
import json
import uuid

import aio_pika
import pytest
import structlog
from structlog.testing import LogCapture
from tests.delegation.harness import running_service
from tests.real.delegation.cloud import running_cloud
from tests.real.process import poll
from tests.real.rabbitmq import rabbitmq

from moorage.core.errors import MoorageError
from moorage.delegation.config import NotificationOptions
from moorage.delegation.errors import Unavailable
from moorage.delegation.identity import notifications

pytestmark = pytest.mark.e2e


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    with rabbitmq(tmp_path_factory.mktemp("rabbitmq")) as running:
        yield running


@pytest.fixture
def options(broker, tmp_path, monkeypatch):
    monkeypatch.setattr(notifications, "RETRY_INTERVAL", 0.1)
    (tmp_path / "url").write_text(broker.transport_url)
    return NotificationOptions(transport_url_file=tmp_path / "url", topic=uuid.uuid4().hex, queue=uuid.uuid4().hex)


@pytest.fixture
def logged(monkeypatch):
    """Wait for the consumer to log an event."""

    async def wait(event):
        await until(lambda: any(entry["event"].startswith(event) for entry in logs), event)
        logs.clear()

    monkeypatch.setattr(
        notifications, "_log", structlog.wrap_logger(None, [capture := LogCapture()], structlog.BoundLogger)
    )
    logs = capture.entries
    return wait


async def until(condition, what):
    await asyncio.to_thread(poll, condition, what=what)


async def connect(options):
    return await notifications.read_brokers(options)[-1].connect()


async def publish(options, *bodies):
    async with await connect(options) as connection:
        exchange = await (await connection.channel()).declare_exchange(options.exchange, "topic")
        for body in bodies:
            await exchange.publish(aio_pika.Message(body), f"{options.topic}.info")


def deleted(kind, id):
    return json.dumps({"event_type": f"identity.{kind}.deleted", "payload": {"resource_info": id}}).encode()


@pytest.mark.parametrize("format", ["cadf", pytest.param("basic", marks=pytest.mark.acceptance)])
async def test_changes_in_keystone_disable_grants_without_a_redemption(broker, options, logged, tmp_path, format):
    async def assert_disabled(user, reason):
        def state():
            return asyncio.run_coroutine_threadsafe(service.state(grants[user.id]), loop).result()

        loop = asyncio.get_running_loop()
        await until(lambda: state() == reason, reason)

    conf = (
        f"[DEFAULT]\nnotification_format = {format}\n[oslo_messaging_notifications]\ndriver = messagingv2\n"
        f"topics = {options.topic}\ntransport_url = {broker.transport_url}\n"
    )
    with running_cloud(tmp_path / "keystone", conf) as cloud:
        unchanged, demoted, suspended, evicted = (cloud.user("member") for _ in range(4))
        member, group = cloud.user(), cloud.create("group", domain_id="default")
        cloud.call("PUT", f"/groups/{group}/users/{member.id}")
        cloud.call("PUT", f"/projects/{member.project_id}/groups/{group}/roles/{cloud.roles['member']}")
        await notifications.check(options)
        sections = {"notifications": options.model_dump(), "delegation": {"grace_period": 0}}
        async with running_service(cloud, tmp_path / "service", **sections) as service:
            await service.register()
            grants = {user.id: await service.grant(user) for user in (unchanged, demoted, suspended, evicted, member)}
            await logged("receiving")

            await publish(options, deleted("user", unchanged.id))
            demoted.unassign("member")
            await assert_disabled(demoted, "role_lost")
            cloud.update("user", suspended.id, enabled=False)
            await assert_disabled(suspended, "grantor_disabled")
            cloud.call("DELETE", f"/projects/{evicted.project_id}")
            await assert_disabled(evicted, "role_lost")
            cloud.call("DELETE", f"/groups/{group}/users/{member.id}")
            await assert_disabled(member, "role_lost")
            assert (await service.redeem(grants[unchanged.id])).status == 200

    async with await connect(options) as connection:
        shared, bodies = await (await connection.channel()).get_queue(f"{options.topic}.info"), b""
        while message := await shared.get(no_ack=True, fail=False):
            bodies += message.body
    assert b"identity.role_assignment.deleted" in bodies, "other consumers must still get every notification"


async def test_consumer_recovers_from_every_failure(broker, options, logged):
    async def recheck(user_id="all"):
        calls.append(user_id)
        if calls == ["retried"]:
            raise Unavailable("Keystone", "down")
        if user_id == "broken":
            raise KeyError(user_id)

    async def deliver(user_id):
        await publish(options, deleted("user", user_id))
        await until(lambda: user_id in calls, user_id)

    calls, options = [], options.model_copy(update={"exchange": "created-late"})
    options.transport_url_file.write_text(
        broker.transport_url.replace("//", f"//openstack:wrong@127.0.0.1:{broker.port},")
    )
    consumer = asyncio.create_task(notifications.consume(options, recheck))
    try:
        await logged("not receiving")
        await publish(options)
        await logged("receiving")
        await publish(options, b"\xff", deleted("user", "retried"))
        await until(lambda: calls == ["retried"] * 2, "the recheck is repeated")
        await deliver("broken")
        await publish(options, *(deleted("group", str(number)) for number in range(20)))

        await asyncio.to_thread(broker.control, "close_all_connections", "test")
        await deliver("after a lost connection")
        await logged("receiving")
        async with await connect(options) as connection:
            await (await connection.channel()).queue_delete(options.queue)
        await logged("receiving")
        await deliver("after a lost queue")
        assert calls.count("all") == calls.count("broken") == 1
    finally:
        consumer.cancel()
        await asyncio.wait([consumer])
    assert consumer.cancelled()


async def test_check_names_the_option(broker, options, caplog):
    with pytest.raises(MoorageError) as caught:
        await notifications.check(options.model_copy(update={"exchange": "missing"}))
    assert caught.value.what == "notifications.exchange"
    options.transport_url_file.write_text(f"rabbit://openstack:hunter2@127.0.0.1:{broker.port}")
    with pytest.raises(MoorageError) as caught, caplog.at_level("DEBUG"):
        await notifications.check(options)
    assert caught.value.what == "notifications.transport_url_file"
    assert "hunter2" not in str(caught.value) + caplog.text
