"""The health drill for Cinder and its backends."""

import asyncio

import pytest
from tests.cinder.harness import CINDER
from tests.e2e.cloud import KEYSTONE
from tests.real.process import poll

from moorage.kube.resources import PODS

from .cinder import ROWS, set_service_password_at
from .cinder_site import cinder_site
from .drill import exercises, status_of

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1800)]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with cinder_site(tmp_path_factory.mktemp("cinder")) as running:
        yield running


def test_bootstrap_gives_a_new_service_password_to_keystone(site):
    site.select("Cinder", "cinder")
    site.patch(CINDER, "cinder", {"spec": {"bootstrap": {"adminPasswordSecretRef": {"name": "keystone-admin"}}}})
    try:
        site.declare("cinder-service-user", "password", "from a file\n")
        site.machine.run("wait", "Cinder", "cinder", "-n", site.namespace, "--timeout", "200s")
    finally:
        site.patch(CINDER, "cinder", {"spec": {"bootstrap": None}})

    assert site.secret("cinder-authtoken", "password") == "from a file"
    assert site.users_succeed()


@pytest.fixture
def lockout_policy(site):
    def declare(options):
        site.patch(KEYSTONE, "keystone", {"spec": {"extraConfig": {"security_compliance": options}}})
        if options is None:  # an omission lifts no restriction unless it is forced
            poll(lambda: "heldChange" in status_of(site, "Keystone", "keystone"), what="the hold", limit=60)
            site.machine.run("force-rollout", "Keystone", "keystone", "-n", site.namespace)
        for kind in ("Keystone", "Cinder"):
            site.machine.run("wait", kind, kind.lower(), "-n", site.namespace, "--timeout", "300s")

    site.select("Cinder", "cinder")
    declare({"lockout_failure_attempts": "2"})
    yield
    declare(None)


def change_password_between_probes(site, password):
    """A probe that had already logged in would make Cinder try the old password, as any user's request does."""
    labels = "app.kubernetes.io/name=keystone,app.kubernetes.io/component=api"
    pods = site.call(lambda api: api.client.list(PODS, api.namespace, labels=labels)).items
    [address] = [pod["status"]["podIP"] for pod in pods if "deletionTimestamp" not in pod["metadata"]]

    site.machine.kill()
    asyncio.run(set_service_password_at(f"http://{address}:5000/v3", password))
    site.machine.start()


def test_probes_do_not_lock_the_service_user_through_restarts(site, lockout_policy):
    def refusals():
        return status_of(site, "Cinder", "cinder")["health"].get("refusals")

    change_password_between_probes(site, "changed in Keystone")
    poll(refusals, what="the refusal is stored", limit=60, interval=1)
    first = refusals()

    site.machine.kill()
    site.machine.start()
    site.restart_pods()
    assert refusals() == first

    site.declare("cinder-service-user", "password", "changed in Keystone")
    poll(lambda: not refusals(), what="the new password is accepted", limit=300, interval=1)
    site.machine.run("wait", "Cinder", "cinder", "-n", site.namespace, "--timeout", "300s")
    assert site.users_succeed()


@exercises(ROWS)
def test_drill(site, row, exercise):
    site.select(row.kind, row.name)
    exercise(site, row)
