"""Audit a real Cinder on Ceph. The real scheduler's refusal is the control for each explanation."""

import asyncio
import itertools
import json

import pytest
import yaml
from tests.e2e.cinder.deployment import deployed, session
from tests.keystone.audit.running import findings
from tests.real.process import poll

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(1800)]

HOST = "cinder@rbd"
NAMES = (f"[{number}] 'a&b=ü?" for number in itertools.count())


@pytest.fixture(scope="module")
def deployment(tmp_path_factory):
    async def attach(running):
        async with session(running) as api:
            await api.store_key("cinder", running.ceph.create_user("cinder", "volumes"))
            await api.attach("rbd", "rbd", running.pool("volumes", "cinder"))
            await api.up("rbd")

    with deployed(tmp_path_factory.mktemp("cinder")) as running:
        running.ceph.create_pool("volumes")
        set_quota(running, 2 * 2**30)
        asyncio.run(attach(running))

        running.openstack("volume", "type", "create", "good", "--property", "volume_backend_name=rbd")
        yield running


@pytest.fixture
def openstack(deployment):
    """Each test starts from a healthy Cinder without volumes."""
    client = deployment.openstack
    poll(lambda: not audit(client), what="the audit finds nothing", limit=150)
    yield client

    if ids := [row["ID"] for row in client.json("volume", "list")]:
        client("volume", "delete", *ids)
        poll(lambda: not client.json("volume", "list"), what="the volumes are deleted", limit=60)


def set_quota(deployment, size):
    deployment.ceph.run("ceph", "osd", "pool", "set-quota", "volumes", "max_bytes", str(size))


def audit(openstack, *options):
    return {id for id, _ in findings(openstack.moorage("audit", *options)[1])}


def create(openstack, size=1, type_="good", status="available"):
    id = openstack.json("volume", "create", "--size", str(size), "--type", type_, next(NAMES))["id"]
    return openstack.wait("volume", "show", id, status=status, limit=40)


def cause_of_refusal(openstack, size=1, type_="good"):
    volume = create(openstack, size, type_, status="error")
    status, explanation = openstack.moorage("explain-volume", volume["name"])
    _, prediction = openstack.moorage("explain-volume", "--type", type_, "--size", str(size))
    openstack("volume", "delete", volume["id"])

    assert status == 1
    assert "weighted backend" in explanation["messages"][0]
    [cause] = explanation["causes"]
    assert [item["id"] for item in prediction["causes"]] == [cause["id"]]
    return cause["id"]


def test_a_healthy_cinder_has_no_finding(openstack):
    volume = create(openstack)

    status, report = openstack.moorage("audit", "--compare-storage", "--fail-on", "stale")

    assert (status, report["findings"], report["complete"]) == (0, [], True)
    assert {check["result"] for check in report["checks"]} == {"not-affected"}
    assert openstack.moorage("explain-volume", volume["id"])[0] == 0
    assert openstack.moorage("explain-volume", "--size", "1")[0] == 0


@pytest.mark.parametrize(
    ("spec", "cause", "finding"),
    [
        ("volume_backend_name=rdb", "backend-name", "type-backend-unknown"),
        ("tier=gold", "extra-spec", "type-spec-unmatched"),
    ],
)
def test_a_wrong_type(openstack, spec, cause, finding):
    openstack("volume", "type", "create", "--private", "wrong", "--property", spec)
    try:
        assert audit(openstack) == {finding}
        assert cause_of_refusal(openstack, type_="wrong") == cause
    finally:
        openstack("volume", "type", "delete", "wrong")


def test_capacity(openstack):
    assert cause_of_refusal(openstack, 41) == "too-large"

    create(openstack, 30)
    assert cause_of_refusal(openstack, 11) == "pool-oversubscribed"
    assert openstack.moorage("explain-volume", "--size", "10")[0] == 0

    create(openstack, 10)
    assert audit(openstack) == {"pool-oversubscribed", "type-without-capacity"}


def test_a_disabled_service(openstack):
    openstack("volume", "service", "set", "--disable", "--disable-reason", "drain", HOST, "cinder-volume")
    try:
        assert audit(openstack) == {"service-disabled", "type-backend-unavailable"}
        assert cause_of_refusal(openstack) == "service-disabled"
    finally:
        openstack("volume", "host", "set", "--disable", HOST)
        frozen = audit(openstack)
        openstack("volume", "host", "set", "--enable", HOST)

    assert frozen == {"service-frozen", "type-backend-unavailable"}


def test_the_storage_is_compared(deployment, openstack):
    larger, missing, stuck = (create(openstack)["id"] for _ in range(3))
    deployment.ceph.run("rbd", "resize", "--size", "3G", f"volumes/volume-{larger}")
    deployment.ceph.run("rbd", "rename", f"volumes/volume-{missing}", "volumes/stray")
    openstack("volume", "set", "--state", "attaching", stuck)
    assert not audit(openstack)

    _, report = openstack.moorage("audit", "--compare-storage", "--stuck-after", "1ms")
    objects = dict(findings(report))

    openstack("volume", "set", "--state", "available", stuck)
    openstack("volume", "set", "--size", "3", larger)
    deployment.ceph.run("rbd", "rename", "volumes/stray", f"volumes/volume-{missing}")
    openstack.wait("volume", "show", larger)

    expected = {"image-larger": larger, "image-missing": missing, "image-unknown": "stray", "volume-stuck": stuck}
    assert objects.keys() == expected.keys()
    assert all(name in objects[id] for id, name in expected.items())
    assert not audit(openstack, "--compare-storage")


def test_a_reader_gets_no_clean_report(openstack):
    volume = create(openstack)
    openstack("user", "create", "--password", "reader", "reader")
    openstack("role", "add", "--user", "reader", "--project", "admin", "reader")

    file = openstack.client.folder / "clouds.yaml"
    clouds = yaml.safe_load(file.read_text())["clouds"]
    login = clouds["moorage"]["auth"] | {"username": "reader", "password": "reader"}
    file.write_text(json.dumps({"clouds": clouds | {"reader": clouds["moorage"] | {"auth": login}}}))

    status, report = openstack.moorage("audit", cloud="reader")
    assert (status, {check["result"] for check in report["checks"]}) == (2, {"not-checked"})

    status, explanation = openstack.moorage("explain-volume", volume["name"], cloud="reader")
    assert (status, explanation["result"]) == (2, "not-checked")


def test_a_full_pool(deployment, openstack):
    set_quota(deployment, 1)
    try:
        poll(lambda: "pool-full" in audit(openstack), what="the scheduler sees the full pool", limit=150)
        assert cause_of_refusal(openstack) == "pool-full"
    finally:
        set_quota(deployment, 2 * 2**30)
