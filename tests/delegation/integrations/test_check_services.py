"""`moorage delegation check-services`. The tests of the whole cloud run it on real services."""

from types import SimpleNamespace

import pytest

from moorage.delegation.admin.service_checks import check_services

WORKING = {"own": 200, "invalid": 401, "delegated": 200}


def run(catalog, responses=None, skip=()):
    """`responses` changes the statuses of the URLs that contain a text."""

    def status_of(url, token):
        changes = next((item for text, item in (responses or {}).items() if text in url), {})
        return (WORKING | changes)[token]

    endpoints = {
        service_type: [SimpleNamespace(service_name="", region_name="one", catalog_url=url)]
        for service_type, url in catalog.items()
    }
    cloud = SimpleNamespace(
        endpoints=lambda: endpoints, token=lambda: "own", project_id=lambda: "p", status_of=status_of
    )
    return list(check_services(cloud, "delegated", skip))


@pytest.mark.parametrize(
    ("statuses", "result"),
    [
        ({}, "ok"),
        ({"own": 404, "delegated": 404}, "ok"),
        ({"delegated": 401}, "refused"),
        ({"delegated": 403}, "failed"),
        ({"delegated": 503}, "failed"),
        ({"delegated": None}, "failed"),
        ({"invalid": 200}, "unverified"),
        ({"own": 500, "delegated": 500}, "unverified"),
        ({"own": None}, "unverified"),
    ],
)
def test_a_service_passes_only_if_it_checks_and_accepts_the_token(statuses, result):
    [(_, verdict)] = run({"custom": "http://custom"}, {"custom": statuses})
    assert verdict.result == result
    assert bool(verdict.fix) == (result != "ok")


def test_a_fault_is_reported_once_at_its_cause():
    catalog = {name: f"http://{name}" for name in ("compute", "network", "image")}
    catalog |= dict.fromkeys(("volumev3", "block-storage"), "http://cinder/v3")
    results = run(catalog, {"volumes": {"delegated": 401}, "security-groups": {"delegated": 500}})

    faults = [(check.service, check.calls, verdict.result) for check, verdict in results if verdict.fix]
    assert faults == [("cinder", None, "refused"), ("nova", "network", "failed")]


@pytest.mark.parametrize("name", ["cinder", "volumev3", "block-storage"])
def test_a_service_is_skipped_by_name_or_type(name):
    [(_, verdict)] = run({"volumev3": "http://cinder/v3"}, skip=[name])
    assert verdict.result == "skipped"


@pytest.mark.parametrize("url", ["http://v1/image", "http://v1/image/", "http://v1/image/v2/"])
def test_an_endpoint_may_include_its_version(url):
    [(check, _)] = run({"image": url})
    assert check.url == "http://v1/image/v2/images?limit=1"
