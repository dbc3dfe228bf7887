"""`moorage delegation check-services`. The tests of the whole cloud run it on real services."""

from types import SimpleNamespace

import jwt
import pytest

from moorage.delegation.admin.service_checks import Reply, check_services
from moorage.delegation.tokens.audience import audience_claim
from moorage_auth.osc.findings import judge_api

WORKING = {"own": 200, "invalid": 401, "delegated": 200}


def run(catalog, responses=None, skip=(), roles=("member", "reader"), services=()):
    """`responses` changes the statuses or replies of the URLs that contain a text."""
    claims = {"aud": audience_claim("default", services), "openstack_context": {"roles": roles}}
    delegated = jwt.encode(claims, None, "none")

    def read(url, token):
        changes = next((item for text, item in (responses or {}).items() if text in url), {})
        reply = (WORKING | changes)["delegated" if token == delegated else token]
        return reply if isinstance(reply, Reply) else Reply(reply)

    endpoints = {
        service_type: [SimpleNamespace(service_name="", region_name="one", catalog_url=url)]
        for service_type, url in catalog.items()
    }
    cloud = SimpleNamespace(endpoints=lambda: endpoints, token=lambda: "own", project_id=lambda: "p", read=read)
    return list(check_services(cloud, delegated, skip))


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


def catalog_of(*types):
    return {name: f"http://{name}" for name in types}


@pytest.mark.parametrize(("listed", "result"), [(b"[]", "failed"), (b"[1]", "ok")])
def test_neutron_fails_without_reader_only_if_it_hides_resources(listed, result):
    groups = {"own": Reply(200, b"[1]"), "delegated": Reply(200, listed)}
    [(_, verdict)] = run(catalog_of("network"), {"security-groups": groups}, roles=["member"])

    assert verdict.result == result
    assert ("--add-max-role reader" in verdict.fix) == (result == "failed")


@pytest.mark.parametrize(("roles", "missing"), [(["member"], "reader"), (["member", "Reader"], "ROLE")])
def test_forbidden_second_hop_needs_a_role(roles, missing):
    _, (_, verdict) = run(catalog_of("compute"), {"os-quota-sets": {"delegated": 403}}, roles=roles)
    assert f"--add-max-role {missing}" in verdict.fix


@pytest.mark.parametrize(
    ("options", "result"),
    [
        ({}, "skipped"),
        ({"skip": ["neutron"]}, "warning"),
        ({"services": ["load-balancer"]}, "warning"),
        ({"responses": {"networks": {"delegated": 401}}}, "warning"),
    ],
)
def test_octavia_needs_neutron(options, result):
    *_, hop = run(catalog_of("load-balancer", "network"), **options)
    assert judge_api(*hop)[:2] == (result, "octavia in one, calling network")


def test_services_outside_the_grant_are_not_tried():
    catalog = catalog_of("compute", "image", "block-storage")
    results = run(catalog, {"image": {"delegated": 401}}, services=["compute", "volumev3"])

    assert [check.service for check, verdict in results if verdict.result != "ok"] == ["glance"]
    assert not any(verdict.fix for _, verdict in results)


def test_refusal_within_the_grant_names_the_options_for_the_type():
    [(_, verdict)] = run(catalog_of("image"), {"image": {"delegated": 401}}, services=["image"])

    assert "service_types" in verdict.fix
    assert "/services/image/v3" in verdict.fix
