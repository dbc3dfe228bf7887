"""A command asks the environment once for each server's proxy."""

import pytest
import requests.sessions
from keystoneauth1.session import Session

from moorage.openstack.clouds.credentials import remember_proxies

PROXY = "http://127.0.0.1:3128"


@pytest.fixture
def proxy_of(monkeypatch):
    monkeypatch.setenv("https_proxy", PROXY)
    monkeypatch.setenv("no_proxy", "inside.test,mixed.test:5000")

    session = Session()
    remember_proxies(session)
    return lambda url: session.session.merge_environment_settings(url, {}, None, True, None)["proxies"].get("https")


def test_each_server_keeps_its_own_proxy(proxy_of):
    servers = {"outside.test": PROXY, "inside.test": None, "mixed.test:5000": None, "mixed.test:8776": PROXY}
    for path in ("v3", "v3/users"):
        assert {server: proxy_of(f"https://{server}/{path}") for server in servers} == servers


def test_further_requests_do_not_read_the_environment(proxy_of, monkeypatch):
    proxy_of("https://outside.test/v3")
    monkeypatch.delattr(requests.sessions, "get_environ_proxies")
    assert proxy_of("https://outside.test/v3/users?name=a") == PROXY
