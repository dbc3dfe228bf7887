"""Attach, use, break and detach backends of a real Cinder."""

import asyncio
import json
import subprocess
from contextlib import AsyncExitStack
from time import monotonic
from types import SimpleNamespace

import aiohttp
import pytest
from tests.delegation import deadlines
from tests.delegation.bounds import SERVICE_BOUND
from tests.e2e.cinder.backup_model.client import add_tenant
from tests.e2e.cinder.backup_model.fixed_sequences import run_fixed_sequence
from tests.e2e.cinder.backup_model.model import Model
from tests.e2e.cinder.backup_model.site import CEPH_TARGET
from tests.e2e.cinder.deployment import BACKEND, CINDER, NFS_SERVER, PASSWORD, deployed, session
from tests.e2e.cinder.facade import behind_facade, delegation_service, roll_out
from tests.e2e.cinder.repairs import Site, check
from tests.e2e.cinder.stand_ins import IMAGE, IMAGE_DATA, stand_ins
from tests.e2e.cinder.volume_api import eventually, reaches, volume_api
from tests.e2e.cinder.volume_data import Volumes
from tests.e2e.cinder.volume_types import ANY_STATUS, Team, backend_of
from tests.e2e.cloud import condition, holds
from tests.real.mariadb import CLIENT
from tests.real.process import TICK

from moorage.core.health import PROBE_AT, health_of
from moorage.core.meta import key_of
from moorage.core.secret_data import secret_data
from moorage.demo.openstack import log_in_as_admin
from moorage.kube import resources
from moorage.openstack.adoption.job import CONSENT

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]


@pytest.fixture(scope="module")
def deployment(tmp_path_factory):
    with deployed(tmp_path_factory.mktemp("cinder")) as running:
        yield running


@pytest.fixture
async def api(deployment):
    async with session(deployment) as opened:
        yield opened


def registered(deployment):
    return {
        row["Host"]
        for row in deployment.openstack.json("volume", "service", "list")
        if row["Binary"] == "cinder-volume"
    }


def create_volume(deployment, name, backend):
    deployment.openstack("volume", "type", "create", backend, "--property", f"volume_backend_name={backend}")
    deployment.openstack("volume", "create", "--size", "1", "--type", backend, name)
    return deployment.openstack.wait("volume", "show", name)


def image_gib(ceph, image):
    return json.loads(ceph.run("rbd", "info", "--format", "json", image))["size"] / 2**30


def nfs(export, **more):
    return {"server": NFS_SERVER, "path": f"/{export}", **more}


@pytest.mark.case("B47")
@pytest.mark.case("B50")
@pytest.mark.case("B51")
async def test_an_rbd_backend_from_attach_to_detach(deployment, api):
    openstack, ceph = deployment.openstack, deployment.ceph
    ceph.create_pool("volumes")
    await api.store_key("cinder", ceph.create_user("cinder", "volumes"))
    await api.attach("rbd.a", "rbd", deployment.pool("volumes", "cinder"))
    await api.up("rbd.a")

    first = create_volume(deployment, "first", "rbd.a")
    assert ceph.images("volumes") == [f"volume-{first['id']}"]
    openstack("volume", "snapshot", "create", "--volume", "first", "snapshot")
    openstack.wait("volume", "snapshot", "show", "snapshot")
    openstack("volume", "create", "--source", "first", "clone")
    clone = f"volumes/volume-{openstack.wait('volume', 'show', 'clone')['id']}"
    openstack("volume", "set", "--size", "2", "clone")
    assert openstack.wait("volume", "show", "clone")["size"] == 2
    assert image_gib(ceph, clone) == 2

    ceph.run("rbd", "resize", "--size", "4G", clone)  # as if the database was restored after an extension
    status, audit = openstack.moorage("audit", "--compare-storage")
    ours = [finding["id"] for finding in audit["findings"] if "rbd.a" in finding["object"]]
    assert (status, ours) == (1, ["image-larger"])

    openstack("volume", "set", "--size", "3", "clone")
    assert openstack.wait("volume", "show", "clone")["size"] == 3
    assert image_gib(ceph, clone) == 4

    before = [await api.rollouts(name) for name in ("cinder-volume-rbd.a", "cinder-backup", "cinder-scheduler")]
    secret = (await api.up("rbd.a"))["status"]["volumeService"]["projectionSecret"]
    await api.store_key("cinder", ceph.rotate_key("cinder"))
    await api.until(BACKEND, "rbd.a", lambda obj: obj["status"]["volumeService"]["projectionSecret"] != secret)
    service = (await api.up("rbd.a"))["status"]["volumeService"]
    await api.until(CINDER, "cinder", holds("Ready"))
    after = [await api.rollouts(name) for name in ("cinder-volume-rbd.a", "cinder-backup", "cinder-scheduler")]
    assert [new - old for old, new in zip(before, after, strict=True)] == [1, 1, 0]
    assert service["volumes"] == 2
    assert 0 < service["freeGiB"] <= service["totalGiB"]
    assert service["heartbeatAgeSeconds"] <= 30

    openstack("volume", "backup", "create", "--name", "backup", "first")  # needs the new key in both pods
    openstack.wait("volume", "backup", "show", "backup")
    assert len(ceph.images("backups")) == 1
    openstack("volume", "snapshot", "delete", "snapshot")
    openstack("volume", "delete", "clone")
    await api.until(BACKEND, "rbd.a", lambda obj: obj["status"]["volumeService"].get("volumes") == 1)
    assert ceph.images("volumes") == [f"volume-{first['id']}"]

    await api.attach("rbd.a", "rbd", deployment.pool("backups", "backup"))
    await api.held(BACKEND, "rbd.a", "StrandsData")

    await api.attach("rbd.a", "rbd", {**deployment.pool("volumes", "cinder"), "monitors": [ceph.address]})
    await api.until(BACKEND, "rbd.a", holds("Ready"), limit=60)

    assert "cinder@rbd.a" in registered(deployment)
    await api.detach("rbd.a", stranding=["rbd.a"])
    assert "cinder@rbd.a" not in registered(deployment)
    assert ceph.images("volumes") == [f"volume-{first['id']}"]
    await api.until(CINDER, "cinder", holds("VolumeServicesReady"))
    assert any(text.startswith("1 volume is left on cinder@rbd.a") for text in await api.events("VolumesLeftOnBackend"))


async def test_one_sequence_of_backups_and_one_printed_repair(deployment, api):
    """They share a backend, because attaching one is slow. test_backup_model.py and test_repairs.py have the rest."""
    site = Site(Volumes(deployment), api, await api.sql())
    await site.volumes.attach(api, "fast")
    add_tenant(deployment)
    await api.until(CINDER, "cinder", holds("Ready"))

    model = Model(deployment, ("fast",), CEPH_TARGET)
    run_fixed_sequence(model)
    model.finish()

    site.create()
    await check(site, "failed_deletion")

    await api.detach("fast", stranding=["fast"])


async def test_private_backend_takes_only_its_own_types(deployment, api):
    """It is the only backend, so a volume without a type either fails or lands on it."""
    deployment.ceph.create_pool("flash")
    await api.store_key("flash", deployment.ceph.create_user("flash", "flash"))
    await api.attach("flash", "rbd", deployment.pool("flash", "flash"), volumeTypes=[{"name": "nvme", "private": True}])
    team = await Team.create(api, "optics")
    await api.up("flash")
    pods = await api.volume_pods("flash")

    assert await team.new_volume(volume_type="nvme") is None
    await team.allow("nvme")
    kept = await team.new_volume(volume_type="nvme")
    refused = await team.new_volume()
    assert (backend_of(kept), refused["status"]) == ("flash", "error")

    snapshot = (await team.member("POST", "/snapshots", {"snapshot": {"volume_id": kept["id"]}}))["snapshot"]
    assert (await team.settled(snapshot["id"], "snapshot"))["status"] == "available"

    _, explanation = deployment.openstack.moorage("explain-volume", refused["id"])
    assert "closed" in [cause["id"] for cause in explanation["causes"]]

    await team.member("POST", f"/volumes/{kept['id']}/action", {"os-retype": {"new_type": "__DEFAULT__"}})
    assert (await team.settled(kept["id"]))["volume_type"] == "nvme"

    await team.declare("flash", None)
    assert await team.new_volume(volume_type="nvme") is None
    assert await team.new_volume(source_volid=kept["id"]) is None
    assert (await team.new_volume())["status"] == "error"
    assert (await team.member("GET", f"/volumes/{kept['id']}"))["volume"]["status"] == "available"

    await team.declare("flash", [{"name": "standard", "default": True}])
    default = await team.new_volume()
    assert (backend_of(default), default["volume_type"]) == ("flash", "standard")
    assert await api.volume_pods("flash") == pods

    await team.delete(*(await team.member("GET", "/volumes"))["volumes"])
    await api.detach("flash")
    assert [await team.type_named(name) for name in ("nvme", "standard")] == [None, None]
    assert (await team.member("GET", "/types/default"))["volume_type"]["name"] == "__DEFAULT__"


@pytest.mark.acceptance
async def test_private_backend_takes_any_volume_without_its_patch(api):
    """The control of the previous test. When it fails, Cinder itself keeps such volumes off a private backend."""
    team = await Team.create(api, "photonics")
    await api.attach("strongroom", "nfs", nfs("a"), volumeTypes=[{"name": "sealed", "private": True}])
    await api.until(BACKEND, "strongroom", holds("Ready"), limit=120)

    async def disable(patches):
        await api.client.patch(CINDER, api.key("cinder"), {"spec": {"disabledPatches": patches}})
        await api.until(CINDER, "cinder", holds("Ready"), limit=300)
        await api.up("strongroom")

    await disable(["volume-types"])
    stray = await team.new_volume()
    await team.delete(stray)
    await disable(None)
    await api.detach("strongroom")

    assert backend_of(stray) == "strongroom"


@pytest.mark.acceptance
async def test_volume_types_are_repaired_and_closed_and_foreign_ones_are_kept(api):
    team = await Team.create(api, "acoustics")
    await api.attach("tape", "nfs", nfs("a"), volumeTypes=[{"name": "archive", "extraSpecs": {"site:tier": "1"}}])
    await api.up("tape")
    declared = await team.type_named("archive")
    untyped = await team.new_volume()

    await team.admin("PUT", f"/types/{declared['id']}", {"volume_type": {"name": "renamed", "is_public": False}})
    await team.admin("DELETE", f"/types/{declared['id']}/extra_specs/site:tier")
    await team.until_type("archive", lambda found: found == declared)

    await team.admin("POST", "/types", {"volume_type": {"name": "foreign"}})
    foreign = await team.type_named("foreign")
    typed = await team.new_volume(volume_type="archive")
    await api.attach("tape", "nfs", nfs("a"), volumeTypes=[{"name": "foreign", "private": True}])
    await api.until(BACKEND, "tape", lambda obj: "spec.volumeTypes[0]" in condition(obj, "VolumeTypesReady")[2], 90)

    await team.member("POST", f"/volumes/{untyped['id']}/action", {"os-extend": {"new_size": 2}})
    await reaches(team.admin, untyped["id"], status="available", size=2)

    requests = [
        (f"/volumes/{typed['id']}/action", {"os-extend": {"new_size": 2}}),
        (f"/volumes/{typed['id']}/action", {"os-retype": {"new_type": "foreign"}}),
        ("/snapshots", {"snapshot": {"volume_id": typed["id"]}}),
    ]
    for path, body in requests:
        assert "message" in str(await team.member("POST", path, body, [*ANY_STATUS, 500])), body

    by_admin = await team.admin("POST", "/volumes", {"volume": {"size": 1, "volume_type": "archive"}})
    assert (await team.settled(by_admin["volume"]["id"]))["status"] == "error"
    await team.admin("DELETE", f"/volumes/{by_admin['volume']['id']}")

    await team.declare("tape", None)
    await team.delete(typed, untyped)
    await team.until_type("archive", lambda found: found is None)

    await api.detach("tape")
    assert await team.type_named("foreign") == foreign


@pytest.mark.acceptance
async def test_type_stays_while_it_is_the_configured_default(api):
    async def configure(name):
        settings = {"extraConfig": {"DEFAULT": {"default_volume_type": name}}}
        await api.client.patch(CINDER, api.key("cinder"), {"spec": settings})
        await api.until(CINDER, "cinder", holds("Ready"), limit=300)

    await api.attach("filer", "nfs", nfs("a"), volumeTypes=[{"name": "Fast SSD"}])
    await api.until(BACKEND, "filer", holds("Ready"), limit=120)
    await configure("Fast SSD")
    await api.up("filer")
    team = await Team.create(api, "mechanics")

    await api.client.patch(BACKEND, api.key("filer"), {"spec": {"volumeTypes": []}})
    await api.until(BACKEND, "filer", lambda obj: "default_volume_type" in condition(obj, "VolumeTypesReady")[2], 90)
    volume = await team.new_volume()
    assert (volume["status"], volume["volume_type"]) == ("available", "Fast SSD")

    await team.delete(volume)
    await configure(None)
    await api.until(BACKEND, "filer", holds("Ready"), limit=180)
    assert await (await Team.create(api, "statics")).type_named("Fast SSD") is None
    await api.detach("filer")


@pytest.mark.acceptance
async def test_audit_finds_an_open_private_backend_and_the_data_of_a_deleted_project(deployment, api):
    team = await Team.create(api, "departed")
    await api.attach("by-hand", "rbd", deployment.pool("backups", "backup"))
    deployment.openstack("volume", "type", "create", "--private", "--property", "volume_backend_name=by-hand", "own")
    await api.up("by-hand")

    volume = await team.new_volume()
    await team.member("POST", "/snapshots", {"snapshot": {"volume_id": volume["id"]}})
    await team.member("POST", "/backups", {"backup": {"volume_id": volume["id"]}})
    await team.settled(volume["id"])
    deployment.openstack("project", "delete", team.project)

    found = {(item["id"], item["object"]): item for item in deployment.openstack.moorage("audit")[1]["findings"]}
    assert ("private-backend-open", "type __DEFAULT__") in found
    assert found["project-deleted", f"project {team.project}"]["message"].endswith("1 volume, 1 snapshot, 1 backup")

    await api.detach("by-hand", stranding=["by-hand"])


@pytest.mark.acceptance
async def test_deleted_endpoints_are_registered_again(deployment, api):
    def endpoints():
        return [row for row in deployment.openstack.json("endpoint", "list") if row["Service Type"] != "identity"]

    before = endpoints()
    deployment.openstack("endpoint", "delete", *(row["ID"] for row in before))

    await api.client.patch(CINDER, api.key("cinder"), {"metadata": {"annotations": {PROBE_AT: "catalog"}}})
    await api.until(CINDER, "cinder", lambda obj: health_of(obj).reason == "CatalogEntryMissing", 60)
    await api.until(CINDER, "cinder", lambda obj: holds("Ready")(obj) and not health_of(obj).is_failing, 180)

    assert len(endpoints()) == len(before) == 4


@pytest.mark.acceptance
async def test_a_reimage_on_ceph_finishes_before_its_deleted_pod_is_replaced(deployment, api, tmp_path):
    deployment.ceph.create_pool("boot")
    await api.store_key("boot", deployment.ceph.create_user("boot", "boot"))
    await api.attach("boot", "rbd", deployment.pool("boot", "boot"))
    await api.up("boot")
    volume = create_volume(deployment, "root", "boot")["id"]
    url = await api.url()
    admin = await log_in_as_admin(url, {"system": {"all": True}})

    async def pods():
        labels = "cinder.openstack.c5c3.io/backend=boot,app.kubernetes.io/component=volume"
        return (await api.client.list(resources.PODS, api.namespace, labels=labels)).items

    async with stand_ins(url, admin.token) as others, AsyncExitStack() as cleanup:
        glance = await admin.create("service", type="image", name="glance")
        cleanup.push_async_callback(admin.call, "DELETE", f"/services/{glance}")  # `volume create` would contact it
        for interface in ("public", "internal"):
            endpoint = {"interface": interface, "region_id": "RegionOne", "url": f"{others.url}/glance"}
            await admin.create("endpoint", service_id=glance, **endpoint)
        call = await volume_api(api, (await log_in_as_admin(url)).token)
        await call("POST", f"/volumes/{volume}/action", {"os-reimage": {"image_id": IMAGE["id"]}})
        async with asyncio.timeout(60):
            await others.download_started.wait()

        [old] = map(key_of, await pods())
        await api.client.delete(resources.PODS, old)
        await api.until(BACKEND, "boot", lambda obj: old.name in condition(obj, "ServiceUp")[2])
        [new] = set(map(key_of, await pods())) - {old}
        await api.until(resources.PODS, new.name, lambda pod: old.name in str(pod["status"]))

        others.download_allowed.set()
        await reaches(call, volume, status="available")

    deployment.ceph.run("rbd", "export", f"boot/volume-{volume}", tmp_path / "volume")
    with (tmp_path / "volume").open("rb") as stored:
        assert stored.read(len(IMAGE_DATA)) == IMAGE_DATA
    await api.up("boot")
    await api.detach("boot", stranding=["boot"])


@pytest.mark.acceptance
async def test_nfs_backend_is_edited_and_reattached_without_affecting_another(deployment, api):
    await api.attach("nfs-a", "nfs", nfs("a"))
    await api.attach("nfs-b", "nfs", nfs("b"))
    await api.up("nfs-b")
    assert "not NFS" in condition(await api.up("nfs-a"), "ServiceUp")[2]
    other = await api.volume_pods("nfs-b")
    file = deployment.export("a") / f"volume-{create_volume(deployment, 'kept', 'nfs-a')['id']}"
    with file.open("r+b") as volume:
        volume.write(b"user data")

    await api.attach("nfs-a", "nfs", nfs("a"), extraOptions={"reserved_percentage": "1"})
    await api.up("nfs-a")
    assert await api.rollouts("cinder-volume-nfs-a") == 2
    await api.detach("nfs-a", stranding=["nfs-a"])
    assert {"cinder@nfs-a", "cinder@nfs-b"} & registered(deployment) == {"cinder@nfs-b"}

    await api.attach("nfs-a", "nfs", nfs("a"))
    await api.up("nfs-a")
    deployment.openstack("volume", "create", "--source", "kept", "copy")
    copy = deployment.export("a") / f"volume-{deployment.openstack.wait('volume', 'show', 'copy')['id']}"
    with copy.open("rb") as volume:
        assert volume.read(9) == b"user data"
    assert await api.volume_pods("nfs-b") == other
    await api.detach("nfs-a", "nfs-b", stranding=["nfs-a"])
    assert file.exists()


@pytest.mark.acceptance
async def test_each_fault_is_reported_and_recovers_without_deleting_a_pod(deployment, api):
    ceph = deployment.ceph
    ceph.create_pool("shared")
    await api.store_key("early", ceph.create_user("early", "late"))
    stale = ceph.create_user("stale", "shared")
    current = ceph.rotate_key("stale")
    await api.store_key("stale", stale)
    deployment.export("locked").chmod(0o555)
    await api.attach("wrong-key", "rbd", deployment.pool("shared", "stale"))
    await api.attach("no-pool", "rbd", deployment.pool("late", "early"))
    await api.attach("no-access", "rbd", deployment.pool("shared", "early"))
    await api.attach("locked", "nfs", nfs("locked"))
    await api.attach("unmounted", "nfs", nfs("unmounted", mountOptions="nfsvers=4.1,soft,port=1"))
    faults = {
        "wrong-key": "CephAuthenticationFailed",
        "no-pool": "CephPoolNotFound",
        "no-access": "CephAccessDenied",
        "locked": "ExportNotWritable",
        "unmounted": "MountRefused",
    }
    for name, reason in faults.items():
        await api.until(BACKEND, name, holds("ServiceUp", "False", reason), limit=120)
    cinder = await api.until(CINDER, "cinder", lambda obj: "wrong-key (Ceph rejects" in condition(obj, "Ready")[2])
    assert condition(cinder, "VolumeServicesReady")[1] == "VolumeServiceDown"
    assert not registered(deployment) & {f"cinder@{name}" for name in faults}, "Cinder would list these as up"
    await api.detach("no-access", "unmounted")

    pods = {name: await api.volume_pods(name) for name in ("no-pool", "locked")}
    ceph.create_pool("late")
    deployment.export("locked").chmod(0o777)
    await api.store_key("stale", current)
    for name in ("wrong-key", *pods):
        await api.up(name)

    ceph.stop_monitor()
    try:
        await api.until(BACKEND, "no-pool", holds("ServiceUp", "False", "CephMonitorsUnreachable"), limit=120)
    finally:
        ceph.start_monitor()
    await api.up("no-pool")
    create_volume(deployment, "healed", "no-pool")
    assert {name: await api.volume_pods(name) for name in pods} == pods

    published = [
        (await api.client.list(kind, api.namespace)).items
        for kind in (CINDER, BACKEND, resources.CORE_EVENTS, resources.PODS)
    ]
    assert not [secret for secret in (stale, current, PASSWORD[:8]) if secret in str(published)]
    await api.detach("wrong-key", *pods, stranding=["no-pool"])


@pytest.mark.acceptance
async def test_a_wrong_broker_password_is_named_and_not_rolled_out(api):
    original = (await api.client.get(resources.SECRETS, api.key("cinder-broker")))["data"]
    rollouts = await api.rollouts("cinder")
    await api.set_secret("cinder-broker", password="mistyped")
    await api.until(CINDER, "cinder", lambda obj: "refuses the login" in condition(obj, "Ready")[2], limit=120)
    await api.client.patch(resources.SECRETS, api.key("cinder-broker"), {"data": original})
    await api.until(CINDER, "cinder", holds("SecretsReady"))
    await api.until(CINDER, "cinder", holds("DeploymentReady"))
    assert await api.rollouts("cinder") == rollouts


@pytest.mark.acceptance
async def test_a_database_of_an_older_release_is_not_migrated_without_consent(api):
    login = secret_data(await api.client.get(resources.SECRETS, api.key("cinder-db")))
    address = (await api.client.get(resources.SERVICES, api.key("mariadb")))["spec"]["clusterIP"]
    argv = [CLIENT, "--no-defaults", f"--host={address}", f"--user={login['username'].decode()}", "-BN", "cinder"]

    def sql(text):
        env = {"MYSQL_PWD": login["password"].decode()}
        return subprocess.run(argv, input=text, env=env, check=True, capture_output=True, text=True).stdout.strip()

    head, initial = sql("SELECT version_num FROM alembic_version"), "921e1a36b076"
    first = await api.client.get(CINDER, api.key("cinder"))
    spec = {name: value for name, value in first["spec"].items() if name not in ("bootstrap", "backup")}
    sql(f"UPDATE alembic_version SET version_num = '{initial}'")
    try:
        await api.client.create(CINDER, {"metadata": api.key("second")._asdict(), "spec": spec})
        held = await api.until(CINDER, "second", holds("DatabaseReady", "False", "ExistingDatabase"), 120)
        assert "would be migrated" in condition(held, "DatabaseReady")[2]
        assert sql("SELECT version_num FROM alembic_version") == initial
        sql(f"UPDATE alembic_version SET version_num = '{head}'")
        await api.client.delete(resources.JOBS, api.key("second-db-check"), propagation="Background")
        if sql("SELECT id FROM volumes WHERE deleted = 0 AND host <> ''"):  # those of the first Cinder need consent
            held = await api.until(
                CINDER, "second", lambda obj: "because no backend" in condition(obj, "DatabaseReady")[2], 120
            )
            consent = {CONSENT: condition(held, "DatabaseReady")[2].split('"')[-2]}
            await api.client.patch(CINDER, api.key("second"), {"metadata": {"annotations": consent}})
        await api.until(resources.SECRETS, "second-db-connection", bool, 120)
    finally:
        await api.client.delete(CINDER, api.key("second"))
        sql(f"UPDATE alembic_version SET version_num = '{head}'")


async def outlast_first_checks(api, *tokens):
    """Retry on 503, as clients do. A first check takes eight requests to a Keystone that is slow on a busy host."""
    address = (await api.client.get(resources.SERVICES, api.key("cinder")))["spec"]["clusterIP"]
    url = f"http://{address}:8776/v3/volumes"

    async def every_worker_responds():
        return 503 not in await asyncio.gather(*(deadlines.status(url, token) for token in tokens * 10))

    await eventually(every_worker_responds)


@pytest.mark.acceptance
async def test_delegated_token_finds_barbican_in_its_catalog(api, tmp_path):
    admin = await log_in_as_admin(await api.url())
    as_admin = await volume_api(api, admin.token)
    volume_type = {"name": "luks", "extra_specs": {"volume_backend_name": "none"}}
    type_id = (await as_admin("POST", "/types", {"volume_type": volume_type}))["volume_type"]["id"]
    luks = {"provider": "luks", "cipher": "aes-xts-plain64", "key_size": 256, "control_location": "front-end"}
    await as_admin("POST", f"/types/{type_id}/encryption", {"encryption": luks})

    async with (
        delegation_service(api, tmp_path) as (service, alice, _),
        stand_ins(f"{service.public}/v3", admin.token) as others,
    ):
        barbican = await admin.create("service", type="key-manager", name="barbican")
        await admin.create("endpoint", service_id=barbican, interface="public", url=f"{others.url}/barbican")

        bundle = {"ca.crt": (tmp_path / "dev/ca.pem").read_text()}
        await api.client.create(resources.SECRETS, {"metadata": api.key("ca")._asdict(), "stringData": bundle})
        over_tls = {"endpoint": service.internal, "caBundleSecretRef": {"name": "ca"}}
        cinder = await roll_out(api, delegation={"publicEndpoint": service.public, **over_tls})
        assert condition(cinder, "ExtraConfigHealthy")[0] == "True"

        grant = await service.grant(SimpleNamespace(project_id=alice.details["project"]["id"], token=alice.token))
        token = (await service.redeem(grant)).token
        await outlast_first_checks(api, token)
        delegated = await volume_api(api, token)
        await delegated("POST", "/volumes", {"volume": {"size": 1, "volume_type": "luks"}})
        assert others.to("/barbican/v1/orders")[0][:2] == (alice.details["user"]["name"], 202)

    # The delegation service has stopped.
    as_alice = await volume_api(api, alice.token)
    assert len((await as_alice("GET", "/volumes"))["volumes"]) == 1

    await roll_out(api, delegation=None)
    await delegated("GET", "/volumes", status=(401,))


@pytest.mark.acceptance
async def test_a_deleted_grant_stops_working_within_five_seconds(api, tmp_path):
    address = (await api.client.get(resources.SERVICES, api.key("cinder")))["spec"]["clusterIP"]
    url = f"http://{address}:8776/v3/volumes"
    server = (await api.client.get(CINDER, api.key("cinder")))["spec"]["api"]["uwsgi"]

    async def statuses(token):
        """Concurrent requests, so that both workers get some."""
        return set(await asyncio.gather(*(deadlines.status(url, token) for _ in range(20))))

    async with delegation_service(api, tmp_path) as (service, alice, _):
        workers = {"uwsgi": {"processes": 2, "threads": 1}}
        await roll_out(api, delegation={"publicEndpoint": service.public}, api=workers)
        try:
            user = SimpleNamespace(project_id=alice.details["project"]["id"], token=alice.token)
            deleted, kept = [await service.grant(user) for _ in range(2)]
            revoked, unseen, valid = [(await service.redeem(grant)).token for grant in (deleted, deleted, kept)]
            await outlast_first_checks(api, valid, revoked)
            assert [await statuses(token) for token in (valid, revoked)] == [{200}, {200}]

            assert (await service.delete(deleted, token=alice.token)).status == 204
            deadline = monotonic() + SERVICE_BOUND
            await deadlines.keep_using(url, revoked=[revoked], valid=[valid], until=deadline)

            assert [await statuses(token) for token in (revoked, unseen, valid)] == [{401}, {401}, {200}]
        finally:
            await roll_out(api, delegation=None, api={"uwsgi": server})


@pytest.mark.acceptance
async def test_cinder_behind_the_facade_accepts_an_expired_token_from_a_service(api, tmp_path):
    address = (await api.client.get(resources.SERVICES, api.key("cinder")))["spec"]["clusterIP"]

    async def status(method, path, token, service_token=None, body=None):
        headers = {"X-Auth-Token": token, "OpenStack-API-Version": "volume 3.67"}
        headers |= {"X-Service-Token": service_token} if service_token else {}
        async with aiohttp.request(method, f"http://{address}:8776/v3{path}", headers=headers, json=body) as response:
            return response.status

    async with behind_facade(api, tmp_path, service_token_lifetime=1) as (service, alice, nova):
        project = alice.details["project"]["id"]
        grant = await service.grant(SimpleNamespace(project_id=project, token=alice.token))
        token = (await service.redeem(grant, audience="block-storage")).token
        async with asyncio.timeout(60):
            while await status("GET", "/volumes", token) != 401:  # noqa: ASYNC110  Cinder has its own clock
                await asyncio.sleep(TICK)
        assert await status("POST", "/volumes", token, nova.token, {"volume": {"size": 1}}) == 202
        assert await status("GET", "/volumes", token, alice.token) == 401
        await service.delete(grant, token=alice.token)
        assert await status("GET", "/volumes", token, nova.token) == 401

        # For this, Cinder reads the project from the Identity API at its auth_url.
        admin, default_type = await api.project_admin_login(), {"default_type": {"volume_type": "__DEFAULT__"}}
        assert await status("PUT", f"/default-types/{project}", admin.token, body=default_type) == 200
