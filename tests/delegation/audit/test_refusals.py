"""Refused changes of authenticated callers are audited, within a limit."""

from tests.delegation.backups import ALICE, Backup, node
from tests.delegation.harness import spiffe_id

from moorage.delegation.api.refusals import EVENTS, LIMIT
from moorage.delegation.api.routes import API
from moorage.delegation.audit.reader import details
from moorage.delegation.backup import restore_backup
from moorage.delegation.context import open_context
from moorage.delegation.metrics import REGISTRY


async def refusals(service):
    return [event for event in await service.events() if event["outcome"] == "failure"]


def test_every_changing_route_has_an_event():
    logins = {"issue_token", "introspect", "log_in", "authenticate_ec2", "authenticate_s3"}
    reads = {"compare_token"}
    assert {route.handler.__name__ for route in API if route.method != "GET"} - logins - reads <= EVENTS.keys()


async def test_refusals_name_the_caller_and_the_reason(tmp_path):
    async with node(tmp_path) as service:
        await service.register()
        await service.register("other")
        grant = await service.grant(ALICE)
        delegated = (await service.redeem(grant)).token
        revocation = {"operation_revocation": {"client_id": service.client_ids["heat"]}}
        responses = [
            await service.create_grant(ALICE, roles=[{"name": "admin"}]),
            await service.create_grant(ALICE, token=delegated),
            await service.delete(grant, token=delegated),
            await service.register("mine", token=ALICE.token),
            await service.delete(grant, svid=spiffe_id("other")),
            await service.request("POST", "/v4/operation-revocations", json=revocation, token=delegated),
        ]
        events = await refusals(service)
    assert [(event["name"], event["initiator"]["id"], event["target"]["id"]) for event in events] == [
        ("service_grant.create", "alice", "unknown"),
        ("service_grant.create", "alice", "unknown"),
        ("service_grant.revoke", "alice", grant["id"]),
        ("oauth2_client.create", "alice", "default"),
        ("service_grant.revoke", service.client_ids["other"], grant["id"]),
        ("on_behalf_of.revoke", "alice", "unknown"),
    ]
    assert [(event["reason"]["reasonCode"], event["correlation_id"]) for event in events] == [
        (response.error[1], response.headers["X-OpenStack-Request-ID"]) for response in responses
    ]
    assert details(events[2])["auth_type"] == "service_grant"
    assert delegated[-40:] not in repr(events)


async def test_reads_and_anonymous_requests_are_not_audited(tmp_path):
    async with node(tmp_path) as service:
        await service.register()
        grant = await service.grant(ALICE)
        assert (await service.show(grant, token="bob")).status == 404
        assert (await service.delete(grant, headers={"X-Client-Assertion": "junk"})).status == 401
        assert await refusals(service) == []


async def test_each_caller_is_limited(tmp_path):
    metric = "moorage_delegation_refusals_not_audited_total"
    before = REGISTRY.get_sample_value(metric)
    async with node(tmp_path) as service:
        for user in ["bob"] * (LIMIT.burst + 2) + ["carol"]:
            assert (await service.delete({"id": "a" * 32}, token=user)).status == 404
        assert [event["initiator"]["id"] for event in await refusals(service)] == ["bob"] * LIMIT.burst + ["carol"]
    assert REGISTRY.get_sample_value(metric) == before + 2


async def test_a_restore_does_not_apply_refused_changes(tmp_path):
    async with node(tmp_path) as service:
        backup = await Backup.take(service)
        await service.delete(backup.grant, token="bob")
        await service.admin("DELETE", "clients/heat", token="bob")
        await service.admin("POST", "confirm-rotate-signing-key", {"rotation_id": "a" * 32}, token="bob")
        assert len(await refusals(service)) == 3
    await restore_backup(backup.target, backup.file, [backup.directory])
    async with open_context(backup.target) as ctx:
        assert (await ctx.grants.get(backup.grant["id"])).enabled
        assert (await ctx.clients.get(service.client_ids["heat"])).enabled
