"""An attached directory on one machine, through password changes, outages and faulty siblings.

The tests share one machine and one backend, and each restores their state.
"""

import asyncio
import contextlib
import json
import sqlite3
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator

import aiohttp
import ldap3
import pytest
import yaml
from tests.e2e import example
from tests.e2e.cloud import BACKEND, KEYSTONE, Cloud, Login, cloud, condition, holds
from tests.e2e.databases.support import continuous_logins, login_clients
from tests.e2e.one_machine.leak_checks import (
    ArgumentRecorder,
    bundle,
    files,
    is_loopback,
    leaks,
    listening,
    metrics,
    objects,
    process_tree,
    secrets,
)  # fmt: skip
from tests.e2e.one_machine.machine import Machine
from tests.e2e.one_machine.single_requests import writer
from tests.real.kubectl import MACHINE, Kubectl
from tests.real.process import TICK

from moorage.kube import resources

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]
API = "app.kubernetes.io/component=api"


@pytest.fixture(scope="module")
def arguments(moorage_up: Machine) -> Iterator[ArgumentRecorder]:
    """The arguments of every process of the machine, from before anything is applied."""
    watcher = ArgumentRecorder(moorage_up)
    watcher.start()
    yield watcher
    watcher.end()


@pytest.fixture(scope="module")
def applied(arguments: ArgumentRecorder, moorage_up: Machine) -> Machine:
    """Apply the example, with kubectl if it is installed, and wait until it is Ready."""
    asyncio.run(_apply(moorage_up))
    return moorage_up


async def _apply(moorage_up: Machine) -> None:
    async with cloud(moorage_up.kubeconfig) as api:
        documents = example.manifests(moorage_up.directory)
        example.of_kind(documents, "Keystone")["spec"] |= example.NO_SCHEDULED_WORK | {
            "extraConfig": example.QUICK["extraConfig"]
        }
        if MACHINE.exists():
            kubectl = Kubectl(moorage_up.kubeconfig, moorage_up.folder, namespace=api.namespace)
            output = kubectl("apply", "--server-side", "-f", "-", given=yaml.safe_dump_all(documents))
            assert output.count("serverside-applied") == len(documents)
        else:
            await api.apply(documents)
        await api.ready(example.BACKEND)


@pytest.fixture
async def attached(applied: Machine, api: Cloud) -> Cloud:
    """The machine with the example, and Ready."""
    await api.until(KEYSTONE, "keystone", holds("Ready"))
    await api.ready(example.BACKEND)
    return api


async def test_directory_user_gets_the_role_of_their_group(attached: Cloud) -> None:
    """The role `member` implies `reader`."""
    await attached.grant("planetexpress", "ship_crew", "member")
    domain = await attached.domain("planetexpress")
    assert domain is not None
    found = await attached.login("fry", "fry", scope={"domain": {"id": domain["id"]}})
    assert (found.status, found.body["user"]["name"], found.roles) == (201, "fry", ["member", "reader"])
    assert found.body["user"]["domain"]["name"] == "planetexpress"
    assert (await attached.login("fry", "leela")).status == 401
    assert (await attached.login("professor", "professor", scope={"domain": {"id": domain["id"]}})).status == 401
    backend = await attached.client.get(BACKEND, attached.key(example.BACKEND))
    assert backend["status"]["domainID"] == domain["id"]
    assert condition(backend, "DirectoryReachable")[2].startswith("bind works and 3 users")


async def test_declared_roles_are_granted_or_adopted_and_then_revoked(attached: Cloud) -> None:
    await attached.grant("planetexpress", "ship_crew", "member")
    revision = await attached.revision()
    member = [{"role": "member", "domain": True}]

    async def declare(*names: str) -> None:
        groups = [{"name": name, "roleAssignments": member} for name in names]
        await attached.client.patch(BACKEND, attached.key(example.BACKEND), {"spec": {"groups": groups or None}})

    async def has_role(user: str) -> bool:
        return "member" in (await attached.login(user, user, scope={"domain": {"name": "planetexpress"}})).roles

    await declare("ship_crew", "ADMIN_STAFF", "*")
    backend = await attached.until(BACKEND, example.BACKEND, holds("RolesReady", "False", "GroupNotFound"))
    assert "group '*';" in condition(backend, "RolesReady")[2]
    assert await has_role("professor")

    await declare()
    await attached.ready(example.BACKEND)
    assert (await has_role("professor"), await has_role("fry")) == (False, False)

    await attached.grant("planetexpress", "ship_crew", "member")
    assert await attached.revision() == revision


async def test_a_write_waits_for_another_writer(moorage_up, attached):
    write = await writer(attached)
    (file,) = moorage_up.data.rglob("keystone.sqlite")
    with contextlib.closing(sqlite3.connect(file, isolation_level=None)) as other:
        other.execute("BEGIN IMMEDIATE")
        request = asyncio.create_task(write())
        await asyncio.wait([request], timeout=1.5)  # without the lock, it would have failed by now
        assert not request.done(), request.result()
    assert await request == ""


@pytest.mark.case("P1", "B09")
async def test_steady_reconcile_writes_nothing(moorage_up: Machine, attached: Cloud) -> None:
    """The only two writes are the test's own annotations."""
    await attached.rolled()
    logins = Counter(await attached.requests())
    before = await _revision(attached)
    for note in ("again", "and again"):
        reads = len(await _domain_reads(attached))
        await attached.request_probe(example.BACKEND, f"{note} {before}")
        await _more_reads(attached, reads)
    fresh = Counter(await attached.requests()) - logins
    writes = [line for line in fresh if '"GET ' not in line and '"POST /v3/auth/tokens' not in line]
    assert not writes, writes
    assert await _revision(attached) == before + 2


async def _revision(api: Cloud) -> int:
    """The store's resource version, which every write increments."""
    return int((await api.client.list(resources.CONFIG_MAPS, api.namespace)).resource_version)


async def _more_reads(api: Cloud, than: int) -> None:
    """Wait until Keystone's log has more than this many domain reads."""
    async with asyncio.timeout(300):
        while len(await _domain_reads(api)) <= than:  # noqa: ASYNC110  there is no event to wait for
            await asyncio.sleep(TICK)


async def _domain_reads(api: Cloud) -> list[str]:
    return [line for line in await api.requests() if '"GET /v3/domains/' in line]


@pytest.mark.case("B09", "C15")
async def test_new_bind_password_rolls_once_without_a_failed_request(moorage_up: Machine, attached: Cloud) -> None:
    """During the rollout, the directory accepts both passwords and both pods share the SQLite file."""
    before, jobs, fresh = await attached.revision(), await attached.jobs(), f"{moorage_up.bind_password}!"
    await asyncio.to_thread(_passwords, moorage_up, [moorage_up.bind_password, fresh])
    async with continuous_logins(login_clients(attached, leaver=lambda: _logs_out(attached))) as logins:
        await attached.set_secret("planetexpress-bind", password=fresh)
        await attached.until(BACKEND, example.BACKEND, holds("ConfigProjected", "False"))
        await attached.ready(example.BACKEND)
        moorage_up.bind_password = fresh
        await asyncio.to_thread(_passwords, moorage_up, [fresh])
    logins.assert_no_failures()
    assert await attached.revision() == before + 1
    assert await attached.jobs() == jobs
    assert (await attached.login("leela", "leela")).status == 201
    pods = await attached.client.list(resources.PODS, attached.namespace, labels=API)
    assert len([pod for pod in pods.items if not pod["metadata"].get("deletionTimestamp")]) == 1


def _passwords(moorage_up: Machine, values: list[str]) -> None:
    """Set all passwords with which the reader may bind."""
    with moorage_up.directory.connection() as connection:
        connection.modify(example.READER, {"userPassword": [(ldap3.MODIFY_REPLACE, values)]})


async def _logs_out(api: Cloud) -> Login:
    """Log in and revoke the token, which makes Keystone write. The status is 201 if every step worked."""
    found = await api.login("admin", example.ADMIN_PASSWORD, domain="Default")
    if found.status != 201:
        return found
    headers = {"X-Auth-Token": found.token, "X-Subject-Token": found.token}
    url = f"{await api.url()}/auth/tokens"
    try:
        async with aiohttp.ClientSession(headers=headers) as session:
            async with session.delete(url) as ended:
                pass
            async with session.get(url) as after:
                pass
    except aiohttp.ClientError as error:
        return Login(0, {"logout": repr(error)}, "")
    return Login(201 if (ended.status, after.status) == (204, 401) else after.status, {"logout": ended.status}, "")


@pytest.mark.case("K20", "P3")
async def test_directory_outage_or_wrong_password_is_reported_and_keeps_ready(
    moorage_up: Machine, attached: Cloud
) -> None:
    domain, projected = await attached.domain("planetexpress"), await attached.projected()
    moorage_up.directory.stop()
    await attached.request_probe(example.BACKEND, "died")
    dead = await attached.until(BACKEND, example.BACKEND, holds("DirectoryReachable", "False", "AddressUnreachable"))
    assert condition(dead, "Ready")[0] == "True"
    moorage_up.directory.start()
    await attached.request_probe(example.BACKEND, "back")
    await attached.ready(example.BACKEND)
    await asyncio.to_thread(_passwords, moorage_up, ["changed-behind-our-back"])
    await attached.request_probe(example.BACKEND, "wrong")
    wrong = await attached.until(BACKEND, example.BACKEND, holds("DirectoryReachable", "False", "BindFailed"))
    assert condition(wrong, "Ready")[0] == "True"
    assert "changed-behind-our-back" not in json.dumps(wrong)
    assert (await attached.domain("planetexpress"), await attached.projected()) == (domain, projected)
    await asyncio.to_thread(_passwords, moorage_up, [moorage_up.bind_password])
    await attached.request_probe(example.BACKEND, "right")
    await attached.ready(example.BACKEND)


@pytest.mark.case("P4")
async def test_faulty_backend_does_not_affect_its_sibling(moorage_up: Machine, attached: Cloud) -> None:
    before = await attached.revision()
    bad = example.backend(moorage_up.directory, "bad", {"ldap": {"bindCredentialsSecretRef": {"name": "nowhere"}}})
    await attached.apply([bad])
    stuck = await attached.until(BACKEND, "bad", holds("ConfigProjected", "False", "WaitingForProjection"))
    assert "nowhere" in condition(stuck, "ConfigProjected")[2]
    keystone = await attached.until(KEYSTONE, "keystone", holds("IdentityBackendsReady", "False"))
    assert "bad" in condition(keystone, "IdentityBackendsReady")[2]
    good = await attached.client.get(BACKEND, attached.key(example.BACKEND))
    assert condition(good, "Ready")[0] == "True"
    assert (await attached.login("leela", "leela")).status == 201
    await attached.client.delete(BACKEND, attached.key("bad"))
    await attached.gone(BACKEND, "bad")
    await attached.until(KEYSTONE, "keystone", holds("IdentityBackendsReady"))
    assert await attached.domain("bad") is None
    assert await attached.revision() == before


@pytest.mark.case("P2")
async def test_no_secret_leaks_to_logs_objects_metrics_or_bundles(
    moorage_up: Machine, attached: Cloud, arguments: ArgumentRecorder
) -> None:
    values = await secrets(attached)
    assert {name.partition("/")[0].rpartition("-")[0] for name in values} > {"keystone-fernet", "keystone-credential"}
    assert {moorage_up.bind_password, example.ADMIN_PASSWORD} <= set(values.values())
    archive = moorage_up.folder / "bundle.tar.gz"
    bundler = [sys.executable, "-m", "moorage.cli", "support-bundle", "-A", "--kubeconfig", str(moorage_up.kubeconfig)]
    await asyncio.to_thread(subprocess.run, [*bundler, "--out", str(archive)], check=True, capture_output=True)
    shown = [("API", json.dumps(await objects(attached))), ("arguments", "\n".join(arguments.command_lines))]
    places = [*files(moorage_up), *bundle(archive), *shown, ("metrics", await metrics(attached))]
    assert len(places) > 10
    assert {"uwsgi", "bootstrap"} <= set(shown[1][1].split())
    assert leaks(places, values) == []


async def test_keys_are_not_world_readable_and_no_pod_password_is_on_disk(moorage_up: Machine, attached: Cloud) -> None:
    texts = [path.read_text(errors="replace") for path in (moorage_up.data / "logs").rglob("*.log")]
    assert [text for text in texts if "world readable" in text] == []
    kept = [path for path in (moorage_up.data / "node").rglob("*") if path.is_file() and "volumes" not in path.parts]
    assert kept
    assert [path for path in kept if example.ADMIN_PASSWORD.encode() in path.read_bytes()] == []


async def test_nothing_listens_beyond_loopback(moorage_up: Machine, attached: Cloud) -> None:
    assert moorage_up.process is not None
    found = listening(process_tree([moorage_up.process.pid, *moorage_up.pods()]))
    assert len(found) > 2
    assert [address for address in sorted(found) if not is_loopback(address)] == []
