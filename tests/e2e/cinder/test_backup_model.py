"""Random sequences of requests on a real Cinder and Ceph. CI runs one fixed sequence in test_backends.py."""

import pytest
from tests.e2e.cinder.backup_model.fixed_sequences import (
    run_disturbed_requests,
    run_larger_copies,
    run_mismatched_restores,
)
from tests.e2e.cinder.backup_model.model import Model
from tests.e2e.cinder.backup_model.sequences import run_sequence
from tests.e2e.cinder.backup_model.site import BACKENDS, CEPH_TARGET, NFS_TARGET, site, slow_down
from tests.e2e.cinder.ceph_releases import CURRENT, DEFAULT

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1800)]
SITES = {"ceph16": (DEFAULT, CEPH_TARGET, 0), "ceph20": (CURRENT, CEPH_TARGET, 10), "nfs": (DEFAULT, NFS_TARGET, 20)}
"""The releases, the backup target and the first seed."""


@pytest.fixture(scope="module", params=SITES)
def running(request, tmp_path_factory):
    pair, target, first_seed = SITES[request.param]
    with site(tmp_path_factory.mktemp("cinder"), pair, target) as deployment:
        slow_down(deployment, "fast", "slow", CEPH_TARGET)
        yield deployment, target, first_seed


def test_mismatched_restores_keep_every_rule(running):
    deployment, target, _ = running
    model = Model(deployment, BACKENDS, target)

    run_mismatched_restores(model)

    model.finish()


def test_larger_copies_keep_every_rule(running):
    deployment, target, _ = running
    if target != CEPH_TARGET:
        pytest.skip("the sequence uses no target")
    model = Model(deployment, BACKENDS, target)

    run_larger_copies(model)

    model.finish()


def test_disturbed_requests_keep_every_rule(running):
    deployment, target, _ = running
    if target != CEPH_TARGET:
        pytest.skip("the test cannot fill an export")
    model = Model(deployment, BACKENDS, target)

    run_disturbed_requests(model)

    model.finish()


@pytest.mark.parametrize("number", range(10))
def test_sequence_keeps_every_rule(running, number):
    deployment, target, first_seed = running
    model = Model(deployment, BACKENDS, target)

    run_sequence(model, first_seed + number)

    model.finish()
