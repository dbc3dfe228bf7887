"""Which limit a project gets, and for how long a removed key or volume type is remembered."""

import pytest
from tests.keystone.project.harness import KEYSTONE, errors, manifest

from moorage.core.outcome import Waiting
from moorage.keystone.project.services.decide import managed_keys, managed_types, quota_step, removed_keys
from moorage.keystone.project.services.state import Quota, ServiceFault, Services, SetQuota, TypeAccess
from moorage.keystone.types.project import KIND
from moorage.openstack.identity.catalog import Endpoint

ONE = Endpoint("block-storage", "One", "http://127.0.0.1:1")
TWO = Endpoint("block-storage", "Two", "http://127.0.0.1:2")
DOWN = Waiting("ServiceUnavailable", "it is down")


def resource(declared=None, **spec):
    """The status records the key `volumes` and the type `nvme`."""
    quotas = None if declared is None else {"volume": {"volumes": declared}}
    status = {"applied": {"quotas": ["volume.volumes"], "volumeTypes": ["nvme"]}}
    return KIND.parse(manifest(KEYSTONE, quotas=quotas, **spec) | {"status": status})


def quota(limit, default=None, used=None, endpoint=ONE):
    use, defaults = ({} if value is None else {"volumes": value} for value in (used, default))
    return Quota("volume", endpoint, {"volumes": limit, "backups": 1}, use, defaults)


def step(declared, *quotas, **fields):
    """Return the limit that is written next, or the reason why none is."""
    result = quota_step(resource(declared), Services(quotas, **fields))
    return result.limits["volumes"] if isinstance(result, SetQuota) else result and result.reason


@pytest.mark.parametrize(
    ("limit", "default", "expected"),
    [
        (9, 10, "QuotaLineRemoved"),
        (0, 10, "QuotaLineRemoved"),
        (100, -1, "QuotaLineRemoved"),
        (10, 10, None),
        (-1, -1, None),
        (11, 10, 10),
        (-1, 10, 10),
    ],
)
def test_removed_key_never_raises_its_limit(limit, default, expected):
    assert step(None, quota(limit, default)) == expected


def test_kept_limit_is_not_raised_to_the_use():
    assert step(None, quota(3, default=10, used=5)) == "QuotaLineRemoved"


def test_each_region_compares_with_its_own_default():
    assert step(None, quota(20, default=50), quota(20, default=10, endpoint=TWO)) == 10


@pytest.mark.parametrize(
    ("declared", "limit", "used", "expected"),
    [
        (0, 10, None, 0),
        (5, 10, 5, 5),
        (5, 3, 5, 5),
        (-1, 10, 5, -1),
        (2, 10, 5, 5),
        (2, -1, 5, 5),
        (2, 5, 5, "QuotaBelowUsage"),
        (2, 3, 5, "QuotaBelowUsage"),
        (2, 2, 5, None),
    ],
)
def test_limit_below_the_use_goes_as_low_as_cinder_allows(declared, limit, used, expected):
    assert step(declared, quota(limit, used=used)) == expected


@pytest.mark.parametrize(("failed", "expected"), [(TWO, 5), (ONE, "ServiceUnavailable")])
def test_failure_stops_only_its_own_region(failed, expected):
    assert step(5, quota(10), quota_faults=(ServiceFault("volume", failed, DOWN),)) == expected


def test_key_that_the_service_lacks_is_not_written():
    assert step(5, Quota("volume", ONE, {"backups": 1}, {}, {})) == "QuotaKeyUnknown"


@pytest.mark.parametrize(
    ("services", "is_remembered"),
    [
        (Services((quota(10, default=10),)), False),
        (Services((quota(10, default=10), Quota("compute", ONE, {"volumes": 1}, {}, {"volumes": 2}))), False),
        (Services((quota(3),)), False),
        (Services((quota(10, default=10), quota(3, default=10, endpoint=TWO))), True),
        (Services((quota(10, default=10),), (ServiceFault("volume", TWO, DOWN),)), True),
        (Services((quota(10, default=10),), (ServiceFault("compute", TWO, DOWN),)), False),
        (Services((quota(10, default=10),), partly_disabled=frozenset({"volume"})), True),
        (None, True),
    ],
)
def test_removed_key_is_remembered_until_every_region_has_its_default(services, is_remembered):
    assert managed_keys(resource(), services) == ({"volume.volumes"} if is_remembered else set())


def test_project_without_settings_remembers_none():
    plain = KIND.parse(manifest(KEYSTONE))

    assert (managed_keys(plain, Services()), managed_types(plain, Services())) == (set(), set())


def test_removed_key_concerns_only_its_own_service():
    assert [removed_keys(resource(), service) for service in ("volume", "compute")] == [["volumes"], []]


def access(*, has_access, is_public=False, name="nvme"):
    return (TypeAccess(ONE, name, name, is_public, is_removed=False, has_access=has_access),)


@pytest.mark.parametrize(
    ("services", "is_remembered"),
    [
        (Services(types=access(has_access=False)), False),
        (Services(types=access(has_access=True, name="tape")), False),
        (Services(types=access(has_access=True)), True),
        (Services(types=access(has_access=True, is_public=True)), True),
        (Services(type_faults=(ServiceFault("volume", TWO, DOWN),)), True),
        (Services(partly_disabled=frozenset({"volume"})), True),
        (None, True),
    ],
)
def test_removed_type_is_remembered_while_it_may_be_usable(services, is_remembered):
    assert managed_types(resource(volumeTypes=["hdd"]), services) == ({"hdd", "nvme"} if is_remembered else {"hdd"})


def test_keys_are_spelled_as_their_services_do():
    quotas = {"network": {"router_route": 5}, "compute": {"injected_files": 5}}

    assert errors(manifest(KEYSTONE, quotas=quotas)) == {}


@pytest.mark.parametrize("key", ["router_routes", "address_group", "address_scope"])
def test_key_that_neutron_never_had_is_refused_only_when_new(key):
    stored = manifest(KEYSTONE, quotas={"network": {key: 5}})
    edited = manifest(KEYSTONE, quotas={"network": {key: 5}}, description="Optics")

    assert list(errors(edited)) == [f"spec.quotas.network[{key}]"]
    assert errors(edited, stored=[stored]) == {}
