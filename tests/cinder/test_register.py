"""The Job that registers Cinder can lose the reply to any write, and run again with edited settings."""

from itertools import count
from unittest.mock import patch

import pytest
from keystoneauth1 import adapter, exceptions
from tests.real.keystone import PASSWORD, keystone
from tests.real.login import DEFAULT_DOMAIN, password_login

from moorage.cinder.scripts.commands import register

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance]


def settings_of(cloud, version):
    names = {"admin": "admin", "user": "cinder", "project": "service", "marker": "created by the test"}
    domains = {"userDomain": "Default", "projectDomain": "Default"}
    urls = {interface: f"http://127.0.0.1/{version}/{interface}" for interface in ("internal", "public")}
    return names | domains | urls | {"url": cloud.url, "region": "RegionOne"}


class Job:
    """Runs the script, and loses the reply to write number `lost` of all its runs."""

    def __init__(self, cloud, lost):
        self._cloud, self._lost = cloud, lost
        self.writes = 0

    def run(self, version):
        send = adapter.Adapter.request

        def send_and_lose(api, url, method, **options):
            response = send(api, url, method, **options)
            if method != "GET":
                self.writes += 1
                if self.writes - 1 == self._lost:
                    raise exceptions.ConnectTimeout
            return response

        environment = {"ADMIN_PASSWORD": PASSWORD, "SERVICE_PASSWORD": f"password-{version}"}
        with patch.object(adapter.Adapter, "request", send_and_lose), patch.dict("os.environ", environment):
            register.main(settings_of(self._cloud, version))


def assert_registered_once(cloud, api, version):
    services = [item for item in api.get("/services").json()["services"] if item["type"] != "identity"]
    assert sorted(service["type"] for service in services) == [register.SERVICE_TYPE, register.LEGACY_TYPE]

    settings = settings_of(cloud, version)
    for service in services:
        endpoints = api.get("/endpoints", params={"service_id": service["id"]}).json()["endpoints"]
        assert sorted(endpoint["url"] for endpoint in endpoints) == [settings["internal"], settings["public"]]

    scope = {"project": {"name": "service", "domain": DEFAULT_DOMAIN}}
    login = password_login(cloud.url, "cinder", f"password-{version}", DEFAULT_DOMAIN, scope)
    assert [role["name"] for role in login.json()["token"]["roles"]] == ["service"]


def unregister(api):
    objects = [("service", {"type": register.SERVICE_TYPE}), ("service", {"type": register.LEGACY_TYPE})]
    for kind, query in [*objects, ("user", {"name": "cinder"}), ("project", {"name": "service"})]:
        api.delete(f"/{kind}s/{register.find(api, kind, **query)['id']}")


@pytest.mark.timeout(1200)
def test_lost_reply_duplicates_nothing(tmp_path, monkeypatch):
    monkeypatch.setenv("ADMIN_PASSWORD", PASSWORD)

    with keystone(tmp_path) as cloud:
        api = register.log_in(settings_of(cloud, "first"))
        for lost in count():
            job = Job(cloud, lost)
            try:
                job.run("first")
                job.run("second")
            except SystemExit:
                job.run("third")
            else:
                break

            assert_registered_once(cloud, api, "third")
            unregister(api)

    assert lost == 15, "nine writes register Cinder, and six change its password and URLs"
