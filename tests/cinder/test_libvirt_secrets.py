"""A libvirt secret holds one key, so two Ceph users cannot share one."""

import pytest
from tests.cinder.harness import example

from moorage.cinder import SYSTEM
from moorage.runtime.manifests.offline import lint

UUID = "11111111-1111-1111-1111-111111111111"
CINDER = example("cinder/40-cinder.yaml")


def backend(name, **rbd):
    [found] = (item for item in example("cinder-backends/rbd.yaml") if item["kind"] == "CinderBackend")
    spec = found["spec"] | {"rbd": found["spec"]["rbd"] | {"pool": name, "user": name} | rbd}
    return found | {"metadata": found["metadata"] | {"name": name}, "spec": spec}


def severities(new, stored):
    found = lint([("", 0, new)], stored, SYSTEM.admissions).findings
    return [item.severity for item in found if item.path == "spec.rbd.secretUUID"]


@pytest.mark.parametrize("fields", [{}, {"secretUUID": UUID}], ids=["default", "declared"])
def test_second_user_of_a_secret_is_refused(fields):
    assert severities(backend("ssd", **fields), [*CINDER, backend("hdd", **fields)]) == ["error"]


@pytest.mark.parametrize("fields", [{"secretUUID": UUID}, {"user": "hdd"}, {"monitors": ["192.0.2.99"]}])
def test_another_secret_or_the_same_key_is_admitted(fields):
    assert severities(backend("ssd", **fields), [*CINDER, backend("hdd")]) == []


def test_edit_that_joins_another_users_secret_is_refused():
    assert severities(backend("ssd"), [*CINDER, backend("hdd"), backend("ssd", secretUUID=UUID)]) == ["error"]


def test_stored_backend_only_draws_a_warning():
    assert severities(backend("ssd"), [*CINDER, backend("hdd"), backend("ssd")]) == ["warning"]


def test_backend_without_a_cinder_only_draws_a_warning():
    assert severities(backend("ssd"), [backend("hdd")]) == ["warning"]
