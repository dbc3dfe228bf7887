"""Send many requests at once, and measure the service's container. One machine enforces no memory limit."""

import random

import pytest
from tests.e2e.cinder.backup_model.client import TENANT, Client
from tests.e2e.cinder.backup_model.site import CEPH_TARGET, NFS_TARGET, site
from tests.e2e.cinder.backup_model.storage import Storage
from tests.e2e.cinder.ceph_releases import CURRENT, DEFAULT
from tests.e2e.cinder.containers import BACKUP, Container

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(2700)]
MIB = 2**20
LIMIT_MIB = 1024
REQUESTS = 20
NFS_REQUESTS = 7
"""Each compresses or writes a whole GiB. This is still over twice as many as may run at once."""
SITES = {"ceph20": (CURRENT, CEPH_TARGET), "nfs": (DEFAULT, NFS_TARGET)}


@pytest.fixture(scope="module", params=SITES)
def site_name(request):
    return request.param


@pytest.fixture(scope="module")
def deployment(site_name, tmp_path_factory):
    with site(tmp_path_factory.mktemp("cinder"), *SITES[site_name], backends=("fast",)) as running:
        yield running


@pytest.fixture
def api(deployment):
    return Client(deployment, TENANT)


@pytest.fixture(scope="module")
def data():
    """It fills several chunks, and cannot be compressed."""
    return random.Random(0).randbytes(110 * MIB)


def all_available(api, kind, ids):
    assert [api.outcome(kind, id, limit=900) for id in ids] == ["available"] * len(ids)
    return ids


def within_limit(container, work, send):
    with container.sampling_memory() as samples:
        result = send()

    print(f"{work}: from {samples[0]} to {max(samples)} MiB")
    assert samples[0] < max(samples) < LIMIT_MIB
    return result


def create_volumes(api, sources):
    return all_available(api, "volume", [api.create("volume", size=1, volume_type="fast", **item) for item in sources])


def test_backups_and_restores_stay_within_the_limit(site_name, deployment, api, data):
    storage = Storage(deployment)
    container = Container(deployment, BACKUP)

    def checksums(ids):
        return [storage.checksums(api.show("volume", id)) for id in ids]

    def back_up():
        return all_available(api, "backup", [api.create("backup", volume_id=id) for id in volumes])

    def restore_over_volumes():
        for backup, volume in zip(backups, volumes, strict=True):
            api.restore(backup, volume)
        all_available(api, "volume", volumes)
        all_available(api, "backup", backups)

    volumes = create_volumes(api, [{}] * (NFS_REQUESTS if site_name == "nfs" else REQUESTS))
    for id in volumes:
        storage.fill(api.show("volume", id), id.encode() + data)
    expected = checksums(volumes)
    backups = within_limit(container, "backups", back_up)

    for id in volumes:
        storage.write(api.show("volume", id), {0: "damage", 200: "damage"})
    within_limit(container, "restores over their volumes", restore_over_volumes)
    assert checksums(volumes) == expected

    for id in volumes:
        api.call("DELETE", f"/volumes/{id}")
    sources = [{"backup_id": id} for id in backups]
    copies = within_limit(container, "restores into new volumes", lambda: create_volumes(api, sources))
    assert checksums(copies) == expected
