"""Sequences of requests on a real Cinder and Ceph. CI runs one fixed sequence in test_backends.py."""

import pytest
from tests.e2e.cinder.backup_model import fixed_sequences
from tests.e2e.cinder.backup_model.model import Model
from tests.e2e.cinder.backup_model.sequences import run_sequence
from tests.e2e.cinder.backup_model.site import BACKENDS, CEPH_TARGET, NFS_TARGET, site, slow_down
from tests.e2e.cinder.ceph_releases import CURRENT, DEFAULT

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1800)]
SITES = {"ceph16": (DEFAULT, CEPH_TARGET), "nfs": (DEFAULT, NFS_TARGET), "ceph20": (CURRENT, CEPH_TARGET)}
"""The releases and the backup target."""


@pytest.fixture(scope="module")
def running(request, tmp_path_factory):
    pair, target = SITES[request.param]
    with site(tmp_path_factory.mktemp("cinder"), pair, target) as deployment:
        slow_down(deployment, "fast", "slow", CEPH_TARGET)
        yield deployment, target


@pytest.mark.parametrize("running", ["ceph16"], indirect=True)
@pytest.mark.parametrize(
    "sequence", [*range(10), "mismatched_restores", "disturbed_requests", "larger_copies", "chain_through_changes"]
)
def test_ceph_16_keeps_every_rule(running, sequence):
    check(running, sequence)


@pytest.mark.parametrize("running", ["nfs"], indirect=True)
@pytest.mark.parametrize("sequence", range(20, 26))
def test_nfs_target_keeps_every_rule(running, sequence):
    """It gets fewer sequences, because each of its backups reads a whole volume."""
    check(running, sequence)


@pytest.mark.parametrize("running", ["ceph20"], indirect=True)
@pytest.mark.parametrize("sequence", [*range(30, 44), "chain_through_changes"])
def test_ceph_20_keeps_every_rule(running, sequence):
    """Its sequences are short, because it differs mostly in how it handles the disturbances."""
    check(running, sequence, length=4)


def check(running, sequence, **options):
    """Run the random sequence of a seed, or the fixed one of a name."""
    deployment, target = running
    model = Model(deployment, BACKENDS, target)

    if isinstance(sequence, int):
        run_sequence(model, sequence, **options)
    else:
        getattr(fixed_sequences, f"run_{sequence}")(model)

    model.finish()
