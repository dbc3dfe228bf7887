"""The API server's background work survives an unexpected error, and logs it."""

import asyncio
from importlib import import_module
from unittest.mock import Mock

import pytest
from cryptography import x509
from structlog.testing import capture_logs
from tests.apiserver.conftest import CONFIG_MAPS, Client, config_map

from moorage.apiserver import tls
from moorage.apiserver.controllers.gc import Collector
from moorage.apiserver.controllers.namespaces import Namespaces
from moorage.apiserver.server import Server
from moorage.apiserver.storage import store
from moorage.core.timestamps import utc_now

server_module = import_module("moorage.apiserver.server")


@pytest.fixture
def fail_once(monkeypatch):
    """Break the next call of a function, and return an event that is set by the call after it."""

    def patch(owner, name):
        real, errors, repeated = getattr(owner, name), [ValueError("bug")], asyncio.Event()

        def call(*args, **options):
            if errors:
                raise errors.pop()
            repeated.set()
            return real(*args, **options)

        monkeypatch.setattr(owner, name, call)
        return repeated

    return patch


@pytest.fixture
def logs():
    with capture_logs() as lines:
        yield lines


def errors(logs):
    return [line["error"] for line in logs if line["log_level"] == "error"]


def test_certificates_load_without_an_empty_name_list(tmp_path, monkeypatch):
    """cryptography 51 refuses to build one."""
    issued = tls.ensure_pki(tmp_path, ["localhost"], utc_now())
    build = Mock(wraps=x509.SubjectAlternativeName)
    monkeypatch.setattr(tls.certificates, "alternative_names", lambda names: build([*map(x509.DNSName, names)]))
    assert tls.ensure_pki(tmp_path, ["localhost"], utc_now()) == issued
    assert all(call.args[0] for call in build.call_args_list)


@pytest.mark.timeout(30)
@pytest.mark.parametrize("step", ["_renew_certificates", "compact"])
async def test_periodic_work_is_repeated(step, tmp_path, monkeypatch, fail_once, logs):
    monkeypatch.setattr(server_module, "_RENEWAL_INTERVAL", 0.01)
    monkeypatch.setattr(server_module, "_SWEEP", 0.01)
    repeated = fail_once(Server, step)
    server = Server(tmp_path)
    await server.start()
    await repeated.wait()
    await server.stop()
    assert errors(logs) == ["bug"]


async def test_new_namespace_is_retried(client: Client, fail_once, logs):
    fail_once(Namespaces, "_put")
    await client.create("/api/v1/namespaces", {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "new"}})
    await client.until("/api/v1/namespaces/new/serviceaccounts/default", lambda response: response.status == 200)
    assert errors(logs) == ["bug"]


async def test_garbage_collection_is_retried(client: Client, fail_once, logs):
    fail_once(Collector, "_process")
    orphan = config_map("orphan")
    orphan["metadata"]["ownerReferences"] = [{"apiVersion": "v1", "kind": "ConfigMap", "name": "gone", "uid": "1"}]
    await client.create(CONFIG_MAPS, orphan)
    await client.until(f"{CONFIG_MAPS}/orphan", lambda response: response.status == 404)
    assert errors(logs) == ["bug"]


@pytest.mark.timeout(30)
async def test_writer_thread_refuses_the_write_and_continues(client: Client, fail_once, logs):
    fail_once(store, "_store")
    assert (await client.request("POST", CONFIG_MAPS, config_map("first"))).status >= 500
    await client.create(CONFIG_MAPS, config_map("first"))
    assert errors(logs) == ["bug"]


@pytest.mark.timeout(30)
async def test_failing_listener_does_not_block_the_write(client: Client, logs):
    client.server.watch_cache.listeners.append(Mock(side_effect=ValueError("bug")))
    await client.create(CONFIG_MAPS, config_map("first"))
    assert errors(logs) == ["bug"]
