"""What the catalog and the responses of its services prove about a project's data."""

import pytest

from moorage.keystone.project.services.decide_contents import (
    QUERIES,
    WITHOUT_DATA,
    blind_spots,
    is_offered,
    names_in,
    next_marker,
    to_inspect,
)
from moorage.openstack.identity.catalog import Endpoint, build_catalog
from moorage.openstack.identity.errors import InvalidResponse

USAGE = {
    "server_usages": [{"name": state, "state": state} for state in ("active", "soft-delete", "deleted", "terminated")]
}


def endpoints(*types):
    return [Endpoint(type_, "", "http://127.0.0.1:1") for type_ in types]


def query(label):
    """Return the last query that finds this kind of data."""
    return [item for queries in QUERIES.values() for item in queries if item.label == label][-1]


def test_listed_types_are_the_official_ones():
    listed = {*QUERIES, *WITHOUT_DATA}
    services = [{"id": type_, "type": type_} for type_ in listed]

    assert {item.type for item in build_catalog(services, [], (), "")} == listed


def test_only_known_services_with_data_get_a_request():
    assert to_inspect(endpoints("identity", "compute", "key-manager", "new")) == endpoints("compute")


@pytest.mark.parametrize(
    ("types", "used", "has_project_scope", "blind"),
    [
        (("identity", "placement", "compute", "dns"), {"compute"}, True, []),
        (("identity", "object-store", "key-manager", "new"), (), True, ["object-store", "key-manager", "new"]),
        (("identity", "compute"), {"network", "compute"}, True, ["network"]),
        (("identity", "network"), (), False, ["network"]),
    ],
)
def test_services_that_can_prove_nothing(types, used, has_project_scope, blind):
    found = blind_spots(endpoints(*types), used, has_project_scope=has_project_scope)

    assert [text.split()[1] for text in found] == blind


@pytest.mark.parametrize(
    ("label", "answer", "names"),
    [
        ("volumes", [], []),
        ("volumes", [{"id": "1", "name": "thesis"}, {"id": "2", "name": None}], ["thesis", "2"]),
        ("stacks", [{"id": "1", "stack_name": "web"}], ["web"]),
        ("floating IPs", [{"id": "1", "floating_ip_address": "192.0.2.7"}], ["192.0.2.7"]),
        ("ports", [{"id": "1", "device_owner": "network:dhcp"}, {"id": "2", "device_owner": ""}], ["2"]),
        ("DNS zones", [{"name": "a.", "project_id": "other"}, {"name": "b.", "project_id": "optics"}], ["b."]),
        ("servers", USAGE, ["active"]),
        ("servers", {}, []),
        ("soft-deleted servers", USAGE, ["soft-delete"]),
        ("soft-deleted servers", {}, []),
        ("clusters", 0, []),
        ("clusters", 2, ["2"]),
        ("", {"shares": 50}, []),
    ],
)
def test_data_in_a_response(label, answer, names):
    assert names_in(query(label), {query(label).member: answer}, "optics") == names


@pytest.mark.parametrize(
    ("label", "response"),
    [
        ("volumes", {}),
        ("volumes", {"volumes": {}}),
        ("volumes", {"volumes": ["thesis"]}),
        ("DNS zones", {"zones": [{"name": "a."}]}),
        ("servers", {"tenant_usage": {"server_usages": None}}),
        ("clusters", {"clusters": None}),
        ("", {"versions": []}),
    ],
)
def test_response_of_another_form_proves_nothing(label, response):
    with pytest.raises(InvalidResponse) as raised:
        names_in(query(label), response, "optics")

    assert query(label).member in raised.value.why
    assert raised.value.what.startswith("GET ")


@pytest.mark.parametrize(
    ("label", "aliases", "is_asked"),
    [("routers", ["qos", "router"], True), ("routers", ["qos"], False), ("networks", [], True)],
)
def test_only_a_missing_extension_skips_a_query(label, aliases, is_asked):
    responses = {"/v2.0/extensions": {"extensions": [{"alias": alias} for alias in aliases]}}

    assert is_offered(query(label), responses) == is_asked


@pytest.mark.parametrize(
    ("label", "ids", "marker"), [("DNS zones", "bcd", "d"), ("DNS zones", "", ""), ("volumes", "bcd", "")]
)
def test_list_of_all_projects_is_read_to_its_end(label, ids, marker):
    response = {query(label).member: [{"id": id} for id in ids]}

    assert next_marker(query(label), response, "a") == marker


def test_repeated_page_proves_nothing():
    with pytest.raises(InvalidResponse) as raised:
        next_marker(query("DNS zones"), {"zones": [{"id": "a"}]}, "a")

    assert raised.value.what.startswith("GET ")
