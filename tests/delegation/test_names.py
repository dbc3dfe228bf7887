"""Names in the tables of `moorage delegation`."""

from unittest.mock import Mock

from keystoneauth1 import exceptions

from moorage.delegation.admin.names import MAX_LOOKUPS, KeystoneNames, service_names

OBJECTS = {
    ("users", "1"): {"user": {"name": "alice", "domain_id": "default"}},
    ("users", "2"): {"user": {"name": "alice", "domain_id": "3"}},
    ("domains", "3"): {"domain": {"name": "corp"}},
}


def test_names_are_read_once_and_include_another_domain():
    def read(*path):
        if path not in OBJECTS:
            raise exceptions.Forbidden
        return OBJECTS[path]

    cloud = Mock(read_keystone=Mock(side_effect=read))
    names = KeystoneNames(cloud, Mock())

    assert [names.user(id) for id in "412412"] == ["4", "alice", "alice@corp"] * 2
    assert cloud.read_keystone.call_count == 4


def test_after_the_last_lookup_the_names_that_grants_store_are_shown():
    cloud = Mock(read_keystone=Mock(side_effect=lambda *path: OBJECTS.get(path, {})))
    warnings = []
    names = KeystoneNames(cloud, warnings.append)
    for number in range(MAX_LOOKUPS):
        names.project(str(number))

    assert (names.user("4", ("bob", "3")), warnings) == ("bob@corp", [])
    assert (names.user("1"), names.user("2"), len(warnings)) == ("1", "2", 1)


def test_a_refused_login_is_not_repeated():
    cloud = Mock(read_keystone=Mock(side_effect=exceptions.Unauthorized))
    warnings = []
    names = KeystoneNames(cloud, warnings.append)

    assert (names.user("1"), names.project("2")) == ("1", "2")
    assert (cloud.read_keystone.call_count, len(warnings)) == (1, 1)


def test_a_client_is_named_only_by_its_one_spiffe_id():
    pairs = [("a", "spiffe://x/heat"), ("a", None), ("b", "spiffe://x/1"), ("b", "spiffe://x/2")]
    names = service_names({"client_id": client, "spiffe_id": spiffe_id} for client, spiffe_id in pairs)

    assert names["a"] == names["spiffe://x/heat"] == "/heat"
    assert "b" not in names


def test_different_trust_domains_stay_visible():
    names = service_names({"client_id": name, "spiffe_id": f"spiffe://{name}/heat"} for name in "xy")
    assert names["x"] == "spiffe://x/heat"
