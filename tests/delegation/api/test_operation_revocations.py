"""Users end their on-behalf-of chains."""

import pytest
from tests.delegation.harness import running_service, spiffe_id
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone
from tests.waiting import until

from moorage.delegation.backup import create_backup, restore_backup
from moorage.delegation.maintenance import maintain

REFUSED = (400, "invalid_grant")
GLANCE = spiffe_id("glance")


def revoke(service, token, **fields):
    return service.request("POST", "/v4/operation-revocations", json={"operation_revocation": fields}, token=token)


def audit_id(response):
    return response.claims["delegation_context"]["root_jti"]


@pytest.mark.e2e
async def test_one_chain_ends_and_the_others_go_on(service, cloud):
    user = cloud.user("member")
    root = user.login(user.scope)
    ended, other = await service.exchange(root), await service.exchange(user.login(user.scope))
    assert (await revoke(service, cloud.bob.token, root_jti=audit_id(ended))).status == 204
    assert (await service.renew(ended.token)).token, "another user's request covers only their own chains"

    assert (await revoke(service, user.token, root_jti=audit_id(ended))).status == 204
    assert (await service.renew(ended.token)).error == REFUSED
    assert (await service.introspect(ended.token))["active"] is False
    for token in (root, cloud.login("token", {"id": root}, user.scope)):
        assert (await service.exchange(token)).error == REFUSED
    assert (await service.renew(other.token)).token
    events = await service.events("on_behalf_of.revoke")
    assert [event["outcome"] for event in events if event["target"]["id"] == user.id] == ["pending", "success"]


@pytest.mark.e2e
async def test_all_chains_with_one_service_end_until_the_next_login(service, cloud):
    await service.register("glance")
    user = cloud.user("member")
    chains = [await service.exchange(user.login(user.scope)) for _ in range(2)]
    elsewhere, grant = await service.exchange(user.token, svid=GLANCE), await service.grant(user)
    assert (await revoke(service, user.token, client_id=service.client_ids["heat"])).status == 204
    for chain in chains:
        assert (await service.renew(chain.token)).error == REFUSED
    assert (await service.exchange(user.token)).error == REFUSED
    assert (await service.renew(elsewhere.token, svid=GLANCE)).token
    assert (await service.redeem(grant)).token

    async def starts_again():
        return (await service.exchange(user.login(user.scope))).status == 200

    await until(starts_again)


@pytest.mark.e2e
async def test_only_the_user_or_a_system_administrator_revokes(service, cloud):
    user, heat = cloud.user("member"), service.client_ids["heat"]
    chain = await service.exchange(user.token)
    assert (await revoke(service, cloud.bob.token, client_id=heat, user_id=user.id)).error == (403, "forbidden")
    assert (await revoke(service, chain.token, client_id=heat)).status == 403
    assert (await revoke(service, user.token, client_id="unknown")).error == (404, "not_found")
    for fields in ({}, {"client_id": heat, "root_jti": "a"}, {"root_jti": "a/b"}):
        assert (await revoke(service, user.token, **fields)).error == (400, "invalid_request")
    assert (await revoke(service, cloud.system_token, root_jti=audit_id(chain))).error == (400, "invalid_request")
    assert (await revoke(service, cloud.system_token, client_id=heat, user_id=user.name)).error == (404, "not_found")
    assert (await service.renew(chain.token)).token
    assert (await revoke(service, cloud.system_token, client_id=heat, user_id=user.id)).status == 204
    assert (await service.renew(chain.token)).error == REFUSED


async def test_a_revocation_survives_a_restore_and_expires(tmp_path, advance):
    async with running_service(STATIC_CLOUD, tmp_path, facts=StaticKeystone()) as service:
        await service.register()
        config = service.ctx.config
        await create_backup(config, tmp_path / "backup")
        assert (await revoke(service, "alice", root_jti=audit_id(await service.exchange("alice")))).status == 204
    storage = config.storage.model_copy(update={"path": tmp_path / "restored.db"})
    directories = [config.delegation.audit_directory]
    await restore_backup(config.model_copy(update={"storage": storage}), tmp_path / "backup", directories)

    restored = {"storage": {"path": "restored.db"}}
    async with running_service(STATIC_CLOUD, tmp_path, facts=StaticKeystone(), **restored) as service:
        assert (await service.exchange("alice")).error == REFUSED
        assert (await service.exchange("bob")).token
        advance(2 * 86400)
        await maintain(service.ctx)
        assert await service.ctx.store.scan("revoked-chain/", limit=1) == []


@pytest.mark.e2e
async def test_a_project_administrator_must_name_the_user(service, cloud):
    user = cloud.user("member")
    admin = cloud.user("admin")
    chain = await service.exchange(user.token)

    for target in ({"root_jti": audit_id(chain)}, {"client_id": service.client_ids["heat"]}):
        assert (await revoke(service, admin.token, **target)).error == (400, "invalid_request")
        assert (await revoke(service, admin.token, user_id=user.id, **target)).error == (403, "forbidden")
        assert (await revoke(service, admin.token, user_id=admin.id, **target)).status == 204


@pytest.mark.e2e
async def test_a_token_rescoped_from_a_rescoped_one_is_covered(service, cloud):
    user = cloud.user("member")
    first = cloud.login("token", {"id": user.login(user.scope)}, user.scope)
    second = cloud.login("token", {"id": first}, user.scope)
    chains = [await service.exchange(token) for token in (first, second)]
    other_login = await service.exchange(user.token)

    assert (await revoke(service, user.token, root_jti=audit_id(chains[0]))).status == 204

    assert [(await service.renew(chain.token)).error for chain in chains] == [REFUSED, REFUSED]
    assert (await service.renew(other_login.token)).token


@pytest.mark.e2e
async def test_rescoping_does_not_restart_operations_with_a_service(service, cloud):
    user = cloud.user("member")
    assert (await revoke(service, user.token, client_id=service.client_ids["heat"])).status == 204

    async def exchange_rescoped(token):
        return await service.exchange(cloud.login("token", {"id": token}, user.scope))

    async def new_login_works():
        return (await exchange_rescoped(user.login(user.scope))).status == 200

    await until(new_login_works)
    assert (await exchange_rescoped(user.token)).error == REFUSED
