"""A delegation store, audit log and backup of each release. `record_delegation.py` records the archives."""

import gzip
import json
import time

import pytest
from click.testing import CliRunner
from tests.compatibility.archives import unpack
from tests.compatibility.releases import RELEASES
from tests.delegation.harness import configure, running_service, spiffe_id
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user

from moorage.cli.delegation import command
from moorage.core.errors import RefusedError
from moorage.delegation.backup import restore_backup
from moorage.delegation.config import load_config
from moorage.delegation.ec2.credentials import access_keys, redeem_credential
from moorage.delegation.grants.lifecycle import disable_client_grants
from moorage.delegation.maintenance import maintain
from moorage.delegation.protections import missing_protections
from moorage.delegation.store.base import closing_store
from moorage.delegation.store.opening import open_store


@pytest.fixture(params=RELEASES[1:])  # 0.1.0 had no delegation service
def directory(request, tmp_path):
    unpack(f"delegation-{request.param}.tar.xz", tmp_path)
    directory = tmp_path / "service"
    released = (directory / "delegation.conf").read_bytes()
    configure(directory, STATIC_CLOUD.url)  # issues certificates that are valid today
    (directory / "delegation.conf").write_bytes(released)
    return directory


@pytest.fixture
def config(directory):
    return load_config(directory / "delegation.conf")


@pytest.fixture
def expected(directory):
    return json.loads(directory.with_name("expected.json").read_text())


def start(directory):
    return running_service(STATIC_CLOUD, directory, facts=StaticKeystone(), delegation={"ec2_credentials": True})


def without(records, *fields):
    return [{name: value for name, value in record.items() if name not in fields} for record in records]


async def assert_serves(service, expected, *changed):
    """Compare every record with the one that the release served, apart from the `changed` fields of grants."""
    grants = (await service.request("GET", "/v4/service-grants", token="system"))["service_grants"]
    added = {"paused_reason", "grantee_name", "grantor_name", "project_name"} - expected["grants"][0].keys()
    assert without(grants, "links", *added, *changed) == without(expected["grants"], "links", *changed)
    clients = (await service.admin("GET", "clients"))["oauth2_clients"]
    assert without(clients, "unlimited_roles") == without(expected["clients"], "unlimited_roles")

    has_default_ceiling = "unlimited_roles" in expected["clients"][0]  # that began with 0.9.0
    unlimited = {client["provider_id"] for client in clients if client["unlimited_roles"]}
    assert unlimited == (set() if has_default_ceiling else {"suspended", "magnum"})

    grant_ids = dict(expected["grant_ids"])
    if limited := grant_ids.pop("limited", None):  # limits began with 0.6.0
        response = await service.redeem({"id": limited, "domain_id": "default"})
        assert response.claims["aud"] == ["openstack-apis:default:image"]

    results = {}
    for name, id in grant_ids.items():
        svid = spiffe_id(name if name in ("narrowed", "suspended", "removed") else "heat")
        response = await service.redeem({"id": id, "domain_id": "default"}, svid=svid)
        results[name] = response.body.get("scope") or response.body["error"]
    assert results == {
        "kept": "member reader",
        "expiring": "reader",
        "narrowed": "reader",
        "deleted": "invalid_grant",
        "demoted": "grant_disabled",
        "suspended": "invalid_client",
        "removed": "invalid_client",
    }
    access, secret = expected["ec2_keys"]["kept"]
    assert await access_keys(service.ctx, expected["grant_ids"]["kept"]) == [access]
    assert await redeem_credential(service.ctx, {"access": access}, lambda _request, stored, _now: stored == secret)


def test_the_configuration_is_accepted(config):
    assert config.delegation.ec2_credentials


@pytest.mark.parametrize("directory", ["0.2.0", "0.8.0"], indirect=True)
async def test_an_upgrade_deletes_no_audit_file(directory, time_machine):
    before = {path: path.read_bytes() for path in (directory / "audit").glob("*.jsonl")}
    time_machine.move_to(time.time() + 400 * 86400, tick=True)

    async with start(directory) as service:
        await maintain(service.ctx)
        warnings = [warning async for warning in missing_protections(service.ctx)]

    assert before
    assert {path: path.read_bytes() for path in before} == before
    assert "delegation.audit_retention_days" in [warning.partition(":")[0] for warning in warnings]


@pytest.mark.parametrize("directory", ["0.8.0"], indirect=True)
async def test_a_client_keeps_admin_until_its_ceiling_is_set(directory):
    admin = static_user("root")

    async def is_reported():
        return any([warning.startswith("client default/suspended:") async for warning in missing_protections(ctx)])

    async with start(directory) as service:
        ctx = service.ctx
        ctx.keystone.live = {"admin", "member"}
        service.client_ids["suspended"] = (await service.update("suspended", enabled=True))["oauth2_client"][
            "client_id"
        ]
        await service.set_policy("suspended", max_grants_per_project=5)
        grant = await service.grant(admin, "suspended")
        issued = await service.redeem(grant, svid=spiffe_id("suspended"))
        assert (issued["scope"], await is_reported()) == ("admin member", True)

        await service.set_policy("suspended", max_role_ids=[])

        assert (await service.redeem(grant, svid=spiffe_id("suspended")))["scope"] == "member"
        assert ((await service.introspect(issued.token))["scope"], await is_reported()) == ("member", False)


async def test_the_store_is_intact(directory, config, expected):
    async with closing_store(await open_store(config.storage)) as store:
        assert {entry.key: entry.value.decode("latin-1") async for entry in store.snapshot()} == expected["entries"]
    async with start(directory) as service:
        await assert_serves(service, expected)
        # The third key of the release was retiring, so it is published only for a time.
        assert (await service.admin("GET", "jwks"))["keys"][:2] == expected["jwks"]["keys"][:2]


async def test_the_audit_log_is_intact_and_can_be_continued(directory, expected):
    result = CliRunner().invoke(command, ["audit", f"--config={directory}/delegation.conf", "--limit=0", "-o", "json"])
    assert json.loads(result.stdout) == expected["events"]
    async with start(directory) as service:
        await service.register("later")
        events = await service.events()
    assert [event for event in events if event["target"]["id"] != service.client_ids["later"]] == expected["events"]


@pytest.mark.parametrize("compressed", [False, True])
async def test_the_backup_is_restored_with_later_revocations(directory, config, expected, compressed):
    for path in list((directory / "audit").glob("*.jsonl")) if compressed else ():
        path.with_suffix(".jsonl.gz").write_bytes(gzip.compress(path.read_bytes()))
        path.unlink()
    config.storage.path.unlink()
    await restore_backup(config, directory.with_name("backup"), [directory / "audit"])
    async with start(directory) as service:
        for client_id in await service.ctx.grants.pending_client_cleanups():
            await disable_client_grants(service.ctx, client_id)
        await assert_serves(service, expected, "disabled_at")
        assert not [key for key in (await service.admin("GET", "jwks"))["keys"] if key in expected["jwks"]["keys"]]


@pytest.mark.parametrize("directory", ["0.2.0", "0.3.0"], indirect=True)
async def test_putting_the_store_of_the_release_back_is_a_rollback(directory, config):
    """The stores of these releases have no change IDs, so the first start is itself a change."""
    released = config.storage.path.read_bytes()
    for status in (200, 503):
        config.storage.path.write_bytes(released)
        async with start(directory) as service:
            assert (await service.request("GET", "/readyz")).status == status


async def test_losing_a_change_to_the_store_of_the_release_is_a_rollback(directory, config):
    released = config.storage.path.read_bytes()
    async with start(directory) as service:
        assert (await service.register("later")).status == 201

    config.storage.path.write_bytes(released)
    async with start(directory) as service:
        assert (await service.request("GET", "/readyz")).status == 503


async def test_a_truncated_audit_file_is_refused(directory, config, expected):
    newest = directory / "audit" / f"{expected['events'][-1]['segment']}.jsonl"
    newest.write_bytes(newest.read_bytes()[:99])
    config.storage.path.unlink()
    with pytest.raises(RefusedError, match=f"{newest.name} is .*truncated"):
        await restore_backup(config, directory.with_name("backup"), [directory / "audit"])
