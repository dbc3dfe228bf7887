"""Holds that meet a lockout, a failover and each other, on Keystone and MariaDB with max_password_errors."""

import pytest
from tests.real.process import poll

from moorage.core.secret_data import secret_data
from moorage.kube.resources import JOBS, SECRETS
from moorage.openstack.workloads.jobs import job_state

from .drill import status_of
from .keystone import CACHE, HOST, PUBLIC, keystone_site, new_address, new_password, wrong_address, wrong_password

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]
MAX_ERRORS = 3
PASSWORD = "spec.database.secretRef"


@pytest.fixture(scope="module")
def deployed(tmp_path_factory):
    with keystone_site(tmp_path_factory.mktemp("keystone")) as running:
        yield running


@pytest.fixture
def site(deployed):
    until_working(deployed)
    enable_lockouts(deployed)
    return deployed


def enable_lockouts(site):
    site.database.sql(f"FLUSH PRIVILEGES; SET GLOBAL max_password_errors = {MAX_ERRORS}")


def moorage(site, command, *options):
    site.machine.run(command, "Keystone", "keystone", "-n", site.namespace, *options)


def status(site):
    return status_of(site, "Keystone", "keystone")


def until(check, what):
    poll(check, what=what, limit=120, interval=1)


def until_held(site, *fields):
    until(lambda: set(fields) <= set(status(site).get("heldChange", {}).get("fields", ())), f"{fields} are held")
    return status(site)["heldChange"]


def until_working(site):
    until(lambda: "heldChange" not in status(site), "the hold has ended")
    until(lambda: status(site)["health"]["verdict"] == "Working", "Keystone works")
    moorage(site, "wait", "--timeout", "120s")
    assert site.users_succeed()


def retest(site):
    def failed_jobs():
        jobs = site.call(lambda api: api.client.list(JOBS, api.namespace)).items
        return {job["metadata"]["uid"] for job in jobs if job_state(job) == "failed"}

    until(failed_jobs, "the test has failed")
    before = failed_jobs()
    moorage(site, "reconcile")
    until(lambda: failed_jobs() - before, "the test has failed again")


def served_password(site):
    secret = site.call(lambda api: api.client.get(SECRETS, api.key("keystone-served-database")))
    return secret_data(secret)["password"].decode()


def test_held_password_never_locks_the_account(site):
    with wrong_password(site):
        held = until_held(site, PASSWORD)
        for _ in range(MAX_ERRORS):
            retest(site)

        site.machine.kill()
        site.machine.start()
        retest(site)
        site.restart_pods()

        assert site.users_succeed()
        assert until_held(site, PASSWORD)["revision"] == held["revision"]


@pytest.mark.parametrize("first", ["server", "Secret"])
def test_rotated_password_reaches_the_pods_of_a_locked_account(site, first):
    change_server, declare = new_password(site)
    if first == "Secret":
        declare()
        until_held(site, PASSWORD)

    change_server()
    assert not any(site.users_succeed() for _ in range(MAX_ERRORS))
    assert site.database.is_blocked()

    declare()
    until(lambda: served_password(site) == site.database.password, "the new password is in effect")

    # After a mere unlock, any three requests to the old pods would lock the account again.
    site.database.sql("SET GLOBAL max_password_errors = DEFAULT")
    until_working(site)
    until(lambda: len(site.pods()) == 1, "the old pod has stopped")

    enable_lockouts(site)
    assert site.users_succeed()
    assert not site.database.is_blocked()


def test_wrong_cache_and_endpoint_are_both_listed(site):
    with wrong_address(CACHE, site), wrong_address(PUBLIC, site):
        assert len(until_held(site, CACHE, PUBLIC)["objections"]) == 2
        assert site.users_succeed()


def test_failover_is_forced_only_if_it_loses_no_data(site):
    def revision():
        return status(site)["heldChange"].get("revision")

    columns = "id, user_id, type, key_hash, encrypted_blob"
    site.database.sql(f"INSERT INTO keystone.credential ({columns}) VALUES ('1', '1', 'totp', 'another key', '')")
    site.database.sql("UPDATE keystone.password SET password_hash = NULL")
    fail_over, declare = new_address(HOST, site)
    fail_over()
    declare()

    until_held(site, "spec.database")
    assert not revision()

    site.database.sql("DELETE FROM keystone.credential")
    until(revision, "only the administrator's password differs")
    until(lambda: status(site)["health"]["verdict"] == "Failing", "the outage is reported")
    moorage(site, "force-rollout")

    until_working(site)
