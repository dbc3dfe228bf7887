"""Cinder's commands and holds on a tenth of the large cloud's volumes, and then on all."""

import asyncio
import json
import os
import re
import sys

import pytest
from tests.e2e.cinder.deployment import BACKEND, CINDER, deployed, session
from tests.e2e.cloud import holds
from tests.real.large import cinder as large
from tests.real.large.cost import GROWTH_GOAL, measured
from tests.real.volumes import CLOUD

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(3600)]

ID = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
EMPTY_POOL = "empty"


def run(deployment, *words, status=0):
    folder = deployment.openstack.client.folder
    variables = {"PATH": os.environ["PATH"], "HOME": str(folder), "OS_CLOUD": CLOUD}
    argv = [sys.executable, "-m", "moorage.cli", "cinder", *words]
    return measured(argv, folder, variables | {"KUBECONFIG": str(deployment.kubeconfig)}, status)


def reported(report, finding):
    return {ID.search(item["object"])[0] for item in report["findings"] if item["id"] == finding}


def audit(deployment, truth):
    done = run(deployment, "audit", "-o", "json", status=1)
    report = json.loads(done.stdout)

    [stranded] = (item for item in report["findings"] if item["id"] == "volumes-stranded")
    assert f"{len(truth.stranded)} volumes" in stranded["message"]
    assert reported(report, "volume-error") == truth.failed
    return done


def compare_storage(deployment, truth):
    done = run(deployment, "audit", "--compare-storage", "-o", "json", status=1)
    report = json.loads(done.stdout)

    assert [gap for gap in report["notSeen"] if gap["id"] != "outside-api"] == []
    assert reported(report, "image-missing") == truth.without_image
    assert reported(report, "image-of-other-backend") == truth.stranded
    assert reported(report, "backup-data-missing") == truth.lost_backups
    assert reported(report, "image-unknown") == reported(report, "backup-data-unknown") == set()
    return done


def explain(deployment, truth):
    done = run(deployment, "explain-volume", max(truth.without_image), "--compare-storage", "-o", "json", status=1)

    assert [cause["id"] for cause in json.loads(done.stdout)["causes"]] == ["image-missing"]
    return done


def list_backups(deployment, truth):
    done = run(deployment, "manage", "-n", "openstack", "--", "backup", "list")

    assert set(ID.findall(done.stdout)) == truth.backups.keys()
    return done


def move(deployment, truth, sql):
    hosts = ("--from-host", large.DEAD_HOST, "--to-backend", large.BACKEND)
    done = run(deployment, "move-volumes", "-n", "openstack", *hosts, "--yes")

    assert f"volumes to move: {len(truth.stranded)} " in done.stdout
    assert sql("SELECT host, COUNT(*) FROM volumes GROUP BY host").split() == [
        f"{large.HOST}#{large.BACKEND}",
        str(len(truth.volumes)),
    ]
    return done


async def hold_and_revert(api, resource, name, edit, revert, cause):
    """Return the status of the resource while the edit is held."""
    await api.client.patch(resource, api.key(name), {"spec": edit})
    await api.held(resource, name, cause)
    held = await api.client.get(resource, api.key(name))

    await api.client.patch(resource, api.key(name), {"spec": revert})
    await api.until(resource, name, holds("Ready"))
    return json.dumps(held["status"])


async def check_controllers(deployment, truth):
    count = len(truth.volumes)
    async with session(deployment) as api:
        await api.until(BACKEND, large.BACKEND, lambda obj: obj["status"]["volumeService"].get("volumes") == count)

        pools = ({"rbd": {"pool": pool}} for pool in (EMPTY_POOL, large.VOLUME_POOL))
        assert f"{count} volumes" in await hold_and_revert(api, BACKEND, large.BACKEND, *pools, "StrandsData")

        switches = ({"backup": {"enabled": enabled}} for enabled in (False, True))
        assert f"{len(truth.backups)} backups" in await hold_and_revert(api, CINDER, "cinder", *switches, "NotEmpty")


def exercise(deployment, sql, truth):
    """Return the cost of each command."""
    large.seed(deployment, sql, truth)

    costs = {check.__name__: check(deployment, truth) for check in (audit, compare_storage, explain, list_backups)}
    costs["move"] = move(deployment, truth, sql)

    asyncio.run(check_controllers(deployment, truth))
    return costs


async def attach(deployment):
    """Attach the backend, and return a function that runs SQL."""
    pools = (large.VOLUME_POOL, EMPTY_POOL)
    for pool in pools:
        deployment.ceph.create_pool(pool)

    async with session(deployment) as api:
        await api.store_key("cinder", deployment.ceph.create_user("cinder", *pools))
        await api.attach(large.BACKEND, "rbd", deployment.pool(large.VOLUME_POOL, "cinder"))
        await api.up(large.BACKEND)
        return await api.sql()


async def hold_deletion(deployment):
    async with session(deployment) as api:
        await api.client.delete(BACKEND, api.key(large.BACKEND))
        await api.held(BACKEND, large.BACKEND, "NotEmpty")
        return json.dumps((await api.client.get(BACKEND, api.key(large.BACKEND)))["status"])


def test_every_volume_and_backup_is_seen(tmp_path_factory):
    with deployed(tmp_path_factory.mktemp("cinder")) as deployment:
        sql = asyncio.run(attach(deployment))

        tenth, whole = (exercise(deployment, sql, large.Truth(scale)) for scale in (0.1, 1))
        assert f"{large.VOLUMES} volumes" in asyncio.run(hold_deletion(deployment))

    for name, cost in whole.items():
        print(f"{name}: {tenth[name].cpu:.1f} s, {tenth[name].rss:.0f} MiB; {cost.cpu:.1f} s, {cost.rss:.0f} MiB")
    assert [name for name, cost in whole.items() if cost.cpu > GROWTH_GOAL * tenth[name].cpu] == []
