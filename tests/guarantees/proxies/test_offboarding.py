"""`moorage keystone offboard` behind a proxy that has lost a route or its servers."""

from copy import deepcopy

import pytest
from tests.fakes.keystone.permissive import serving
from tests.keystone.offboarding import running
from tests.keystone.offboarding.fake_cloud import FakeCloud

from .proxy import PAGES, Proxy

pytestmark = [pytest.mark.integration, pytest.mark.slow]


class CloudBehindProxy(FakeCloud):
    def __init__(self, proxy, status):
        super().__init__()
        self.proxy = proxy
        self.status = status

    def respond(self, method, path, query, headers, body):
        if self.proxy.answers(method, f"{path}?{'&'.join(query)}" if query else path):
            return self.status, PAGES[self.status].text
        return super().respond(method, path, query, headers, body)


def leaver(cloud, source="local"):
    user = cloud.add_user("ann", source)
    cloud.add_access(user)
    cloud.join(user, "staff")
    cloud.add_grant(user, "client", "heat")
    cloud.add_stack("web", "ann")

    cloud.add_access(cloud.add_user("bob"))


def directory_leaver(cloud):
    leaver(cloud, "directory")


def last_administrator(cloud):
    cloud.assign(cloud.add_user("ann"), "admin")


def service_account(cloud):
    cloud.assign(cloud.add_user("ann"), "member", "service")


def run(folder, populate, proxy, status):
    """Offboard `ann` behind the proxy, and again after its recovery. Return each exit status with the cloud's objects."""
    cloud = CloudBehindProxy(proxy, status)
    populate(cloud)
    results = []

    with serving(fake=cloud):
        variables = cloud.environment | {"OS_SYSTEM_SCOPE": "", "OS_PROJECT_ID": "admin"}
        for _ in range(2):
            done = running.run(folder, variables, "ann", "--yes")
            results.append((done.returncode, deepcopy(cloud.objects)))
            cloud.proxy = Proxy()

    return results


@pytest.mark.parametrize("requests", ["writes", "reads"])
@pytest.mark.parametrize("status", PAGES)
@pytest.mark.parametrize("populate", [leaver, directory_leaver, last_administrator, service_account])
@pytest.mark.sample(1)
def test_proxys_response_proves_nothing(tmp_path, populate, status, requests):
    recorder = Proxy()
    (expected_status, expected), rerun = run(tmp_path, populate, recorder, status)

    for point in (point for point in recorder.points if point.is_write == (requests == "writes")):
        proxy = Proxy(point)
        (exit_status, objects), after = run(tmp_path, populate, proxy, status)

        assert proxy.has_answered, point
        assert exit_status != 0 or (expected_status, expected) == (0, objects), f"{point}: reported as done"
        assert objects.keys() >= expected.keys(), f"{point}: too much was deleted"
        assert after == rerun, f"{point}: it did not converge"
