"""Which servers a catalog has, and which of them clients use."""

import pytest

from moorage.openstack.identity.catalog import Endpoint, build_catalog, in_use, types_with_disabled_region

OLD = "http://old.test"
NEW = "http://new.test"


def address(url, region="One", interface="public", **fields):
    return {"url": url, "region_id": region, "interface": interface, **fields}


def service(type_, *addresses, **fields):
    return {"type": type_, "addresses": addresses, **fields}


def catalog(*entries, own_project="own"):
    services = [entry | {"id": number} for number, entry in enumerate(entries)]
    addresses = [item | {"service_id": entry["id"]} for entry in services for item in entry["addresses"]]
    return build_catalog(services, addresses, ("public", "internal"), own_project)


def cinder(url, region="One", *, is_enabled=True):
    return Endpoint("block-storage", region, url, is_enabled)


@pytest.mark.parametrize(
    ("type_", "end", "official", "current"),
    [
        ("volumev3", "/v3/%(project_id)s", "block-storage", "/v3/own"),
        ("volumev2", "/volume/v2/$(tenant_id)s/", "block-storage", "/volume/v3/own"),
        ("volume", "", "block-storage", ""),
        ("share", "/v1/%(tenant_id)s", "shared-file-system", "/v2/own"),
        ("compute_legacy", "/v2", "compute", "/v2.1"),
        ("container-infra", "/v1", "container-infrastructure-management", "/v1"),
        ("orchestration", "/v1/%(tenant_id)s", "orchestration", "/v1"),
        ("new", "/", "new", ""),
    ],
)
def test_entry_gets_its_official_type_and_current_version(type_, end, official, current):
    assert catalog(service(type_, address(NEW + end))) == [Endpoint(official, "One", NEW + current)]


def test_token_without_a_project_leaves_it_out_of_the_address():
    assert catalog(service("volumev3", address(f"{NEW}/v3/%(project_id)s")), own_project="") == [cinder(f"{NEW}/v3")]


@pytest.mark.parametrize(
    ("entries", "expected"),
    [
        pytest.param(
            [service("volumev2", address(f"{NEW}/v2"), enabled=False), service("volumev3", address(f"{NEW}/v3"))],
            [cinder(f"{NEW}/v3")],
            id="disabled alias first",
        ),
        pytest.param(
            [service("volumev3", address(f"{NEW}/v3")), service("volumev2", address(f"{NEW}/v2"), enabled=False)],
            [cinder(f"{NEW}/v3")],
            id="disabled alias last",
        ),
        pytest.param(
            [service("volumev3", address(OLD), enabled=False), service("block-storage", address(NEW))],
            [cinder(NEW), cinder(OLD, is_enabled=False)],
            id="retired service",
        ),
        pytest.param(
            [service("volumev3", address(OLD)), service("block-storage", address(NEW))],
            [cinder(NEW), cinder(OLD)],
            id="two services",
        ),
        pytest.param(
            [service("volumev3", address(OLD, enabled=False), address(NEW))],
            [cinder(NEW), cinder(OLD, is_enabled=False)],
            id="retired endpoint",
        ),
        pytest.param(
            [service("volumev3", address(NEW), address(OLD, "Two", enabled=False))],
            [cinder(NEW), cinder(OLD, "Two", is_enabled=False)],
            id="disabled region",
        ),
        pytest.param(
            [service("volumev3", address(OLD, interface="internal"), address(NEW))], [cinder(NEW)], id="two interfaces"
        ),
        pytest.param(
            [service("volumev3", address(OLD, enabled=False), address(NEW, interface="internal"))],
            [cinder(NEW)],
            id="disabled interface",
        ),
        pytest.param(
            [service("volumev3", *(address(NEW, name, "admin") for name in "AB"), address(NEW, None))],
            [cinder(NEW, ""), cinder("", "A"), cinder("", "B")],
            id="only an admin interface",
        ),
        pytest.param([service("volumev3")], [cinder("", "")], id="no endpoint"),
    ],
)
def test_every_server_is_listed_once(entries, expected):
    assert catalog(*entries) == expected


@pytest.mark.parametrize(
    ("entries", "used", "has_disabled_region"),
    [
        ([cinder(NEW), cinder(OLD, is_enabled=False), cinder("", "")], [cinder(NEW)], False),
        ([cinder(NEW), cinder(OLD, "Two", is_enabled=False)], [cinder(NEW)], True),
        ([cinder(OLD, is_enabled=False)], [cinder(OLD, is_enabled=False)], True),
    ],
)
def test_clients_use_the_enabled_servers(entries, used, has_disabled_region):
    assert in_use(entries) == used
    assert types_with_disabled_region(entries) == ({"block-storage"} if has_disabled_region else set())


@pytest.mark.parametrize(
    ("url", "target"),
    [
        ("http://v2", "/v2.0/ports"),
        (f"{NEW}/network", "/v2.0/ports"),
        (f"{NEW}/v2.0", "/ports"),
        (f"{NEW}/v2/own", "/ports"),
    ],
)
def test_request_names_the_version_once(url, target):
    assert Endpoint("network", "", url).relative("/v2.0/ports") == target
