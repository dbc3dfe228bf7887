"""The delegation service's commands and controller with 1,000 and with 10,000 grants, against the seeded truth."""

import json
import re
import time
from types import SimpleNamespace

import pytest
import requests
from tests.delegation.controller.harness import Cluster
from tests.real.embedded import embedded
from tests.real.large.cost import GROWTH_GOAL
from tests.real.large.delegation import WORKLOAD, large_delegation, member_of
from tests.real.process import poll

from moorage.delegation.clients.models import SERVICE_GRANT
from moorage.delegation.controller.types import KIND
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import CRDS

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1200)]

MOORAGE = "moorage delegation"
OPENSTACK = "openstack service"
PROJECT = "project-20"


@pytest.fixture(scope="module")
def clouds(tmp_path_factory):
    with (
        large_delegation(tmp_path_factory.mktemp("tenth"), 0.1) as tenth,
        large_delegation(tmp_path_factory.mktemp("full"), 1) as full,
    ):
        assert (len(tenth.stored()), len(full.stored())) == (1000, 10_000)
        yield tenth, full


@pytest.fixture
def kubeconfig(tmp_path):
    with embedded(tmp_path) as server:
        yield server.kubeconfig


@pytest.fixture
def run(clouds):
    """Run a command in both clouds, compare its CPU time, and return each cloud with its result."""

    def run(command):
        tenth, full = results = [cloud.measure(command(cloud) if callable(command) else command) for cloud in clouds]
        title = command(clouds[1]) if callable(command) else command
        print(f"{title}: {tenth.cpu:.1f} s, {tenth.rss:.0f} MiB; {full.cpu:.1f} s, {full.rss:.0f} MiB")

        assert full.cpu <= GROWTH_GOAL * tenth.cpu
        return list(zip(clouds, results, strict=True))

    return run


def ids_in(result):
    return sorted(re.findall(r"(?m)^(?:\| )?((?:wl-)?[0-9a-f]{32})\b", result.stdout))


def redeem(cloud, grant_id):
    """Return the status with which the service responds to Heat."""
    form = {"grant_type": SERVICE_GRANT, "grant_id": grant_id}
    url = f"https://127.0.0.1:{cloud.internal_port}/v4/oauth2/default/token"
    certificate = (cloud.svid["svid_cert"], cloud.svid["svid_key"])
    return requests.post(url, form, cert=certificate, verify=cloud.svid["bundle"]).status_code


@pytest.mark.parametrize("command", [f"{MOORAGE} grant list", f"{OPENSTACK} grant list"])
@pytest.mark.parametrize(
    ("options", "parties"),
    [
        ("", {}),
        ("--user robot", {"grantor": "robot"}),
        (f"--user {member_of(PROJECT)}", {"grantor": member_of(PROJECT)}),
        (f"--project {PROJECT}", {"project": PROJECT}),
        ("--service heat", {"grantee": "heat"}),
        (f"--workload {PROJECT}/{WORKLOAD}", {"project": PROJECT, "grantee": WORKLOAD}),
    ],
)
def test_a_list_has_exactly_the_matches(run, command, options, parties):
    for cloud, result in run(f"{command} {options}"):
        assert ids_in(result) == cloud.ids(**parties)


def test_json_has_every_grant_with_its_parties(run):
    for cloud, result in run(f"{MOORAGE} grant list -o json"):
        listed = json.loads(result.stdout)
        assert {
            item["id"]: (item["grantor_name"], item["grantee_name"], item["project_name"]) for item in listed
        } == cloud.seeded


def test_a_table_names_every_grantor_and_project(run):
    for cloud, result in run(f"{MOORAGE} grant list --names"):
        rows = [line.split() for line in result.stdout.replace("workload ", "").splitlines()[1:]]
        assert {row[0]: tuple(row[1:4]) for row in rows} == cloud.seeded


@pytest.mark.parametrize(("command", "form"), [(MOORAGE, "-o json"), (OPENSTACK, "-f json")])
def test_one_grant_is_created_shown_and_deleted(run, command, form):
    created = {
        cloud: json.loads(result.stdout)["id"]
        for cloud, result in run(f"{command} grant create heat --os-cloud alice {form}")
    }
    assert [redeem(cloud, id) for cloud, id in created.items()] == [200, 200]

    for cloud, result in run(lambda cloud: f"{command} grant show {created[cloud]} {form}"):
        assert json.loads(result.stdout)["grantor_user_id"] == cloud.alice.id

    for cloud, _ in run(lambda cloud: f"{command} grant delete {created[cloud]}"):
        assert cloud.stored() == cloud.ids()


def test_trusts_are_all_reported(run):
    for cloud, result in run(f"{MOORAGE} trusts --map robot=heat -o json"):
        replaceable = [row["trust_id"] for row in json.loads(result.stdout) if row["service_grant"]]
        assert sorted(replaceable) == sorted(cloud.trust_ids)


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        (f"{MOORAGE} check", "Keystone"),
        (f"{MOORAGE} client list", "heat"),
        (f"{MOORAGE} client show heat", "service/heat"),
        (f"{MOORAGE} client update heat --max-grants-per-project 77", "77"),
        (f"{MOORAGE} configure heat", "delegation"),
        (f"{MOORAGE} key ensure", ""),
        (f"{MOORAGE} key list", "ES256"),
        (f"{MOORAGE} master-key add", ""),
        (f"{MOORAGE} master-key rotate", ""),
        (f"{MOORAGE} master-key status", ""),
        (f"{MOORAGE} store status", "NODE"),
        (f"{OPENSTACK} operation revoke heat --user robot", ""),
        ("openstack delegatable service list", "heat"),
    ],
)
def test_administration_keeps_every_grant_working(run, command, expected):
    for cloud, result in run(command):
        assert expected.lower() in result.stdout.lower()
        assert cloud.stored() == cloud.ids()
        assert redeem(cloud, cloud.ids(grantor=member_of(PROJECT), grantee="heat")[0]) == 200


def test_bulk_revocations_leave_no_match_even_after_a_restore(run, clouds):
    run(f"{MOORAGE} backup store.backup")

    for command, grantor in ((MOORAGE, "leaver"), (OPENSTACK, "pipeline")):
        for cloud, _ in run(f"{command} grant delete --user {grantor} --yes"):
            revoked = cloud.ids(grantor=grantor)
            cloud.seeded = {id: grant for id, grant in cloud.seeded.items() if grant.grantor != grantor}

            assert len(revoked) == len(cloud.projects) // 10
            assert cloud.stored() == cloud.ids()
            assert redeem(cloud, revoked[0]) != 200

    for cloud in clouds:
        text = cloud.config.read_text().replace("[storage]\n", "[storage]\npath = restored.db\n")
        cloud.config.with_name("restored.conf").write_text(text)

    restore = f"{MOORAGE} restore store.backup --audit-directory delegation/audit --config delegation/restored.conf"
    for cloud, _ in run(restore):
        assert cloud.stored(cloud.config.with_name("restored.conf")) == cloud.ids()


def test_offboarding_finds_one_users_grants(run):
    user = member_of(PROJECT)
    for cloud, result in run(f"moorage keystone offboard {user} --domain default --dry-run"):
        assert [id for id in cloud.ids() if id in result.stdout] == cloud.ids(grantor=user)


async def test_the_controller_adopts_and_deletes_a_client_with_all_of_its_grants(clouds, kubeconfig):
    seconds = []
    async with Client(load_kubeconfig(kubeconfig)) as kube:
        await kube.apply(CRDS, KIND.crd())
        for cloud in clouds:
            cluster = Cluster(kube, SimpleNamespace(public=f"http://{cloud.public_address}", cloud=cloud.cloud))
            started = time.process_time()
            async with cluster.ctx.http:
                await cluster.secret()
                spiffe_ids = ["spiffe://dev.example/service/aodh"]
                await cluster.create(name="aodh", spiffeIDs=spiffe_ids, serviceGrants=True, deletionPolicy="Delete")
                await cluster.adopt(cloud.client_ids["aodh"])
                await cluster.reconcile()
                assert cluster.status["clientID"] == cloud.client_ids["aodh"]
                assert await cluster.delete() is None
            seconds.append(time.process_time() - started)

    print(f"controller: {seconds[0]:.2f} s; {seconds[1]:.2f} s")
    assert seconds[1] <= GROWTH_GOAL * seconds[0]

    for cloud in clouds:  # the service marks most grants in the background

        def disabled(cloud=cloud):
            return ids_in(cloud.measure(f"{MOORAGE} grant list --disabled"))

        poll(
            lambda cloud=cloud: disabled(cloud) == cloud.ids(grantee="aodh"),
            what="disabled grants",
            limit=180,
            interval=5,
        )
