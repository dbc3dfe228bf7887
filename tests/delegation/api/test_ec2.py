"""EC2 credentials under a grant. The real Keystone checks the same signatures for its own credentials."""

import base64
import hmac
from datetime import UTC, datetime

import pytest
from keystoneclient.contrib.ec2.utils import Ec2Signer

from moorage.delegation.ec2.credentials import storage_key
from moorage.delegation.maintenance import maintain
from moorage.delegation.store.base import Transaction

pytestmark = [pytest.mark.e2e, pytest.mark.case("T88")]


@pytest.fixture
async def service(start):
    return await start(delegation={"ec2_credentials": True})


def ec2_v2(credential):
    params = {"SignatureVersion": "2", "Timestamp": datetime.now(UTC).isoformat()}
    request = {"access": credential["access"], "host": "ec2.test", "verb": "GET", "path": "/", "params": params}
    return "ec2tokens", request | {"signature": Ec2Signer(credential["secret"]).generate(request)}


def ec2_v4(credential):
    now = datetime.now(UTC).strftime("%Y%m%dT%H%M%SZ")
    header = f"AWS4-HMAC-SHA256 Credential={credential['access']}/{now[:8]}/one/ec2/aws4_request,SignedHeaders=host,"
    request = {"access": credential["access"], "host": "ec2.test", "verb": "GET", "path": "/", "params": {}}
    request |= {"headers": {"Host": "ec2.test", "X-Amz-Date": now, "Authorization": header}, "body_hash": "00"}
    return "ec2tokens", request | {"signature": Ec2Signer(credential["secret"]).generate(request)}


def s3(credential, message, signature):
    return "s3tokens", {
        "access": credential["access"],
        "token": base64.urlsafe_b64encode(message).decode(),
        "signature": signature,
    }


def s3_v2(credential):
    return s3(credential, b"GET", base64.b64encode(hmac.digest(credential["secret"].encode(), b"GET", "sha1")).decode())


def s3_v4(credential):
    message, key = b"AWS4-HMAC-SHA256\ntime\ndate/one/s3/aws4_request\n00", f"AWS4{credential['secret']}".encode()
    for part in (b"date", b"one", b"s3", b"aws4_request", message):
        key = hmac.digest(key, part, "sha256")
    return s3(credential, message, key.hex())


def use(service, signed, token=None):
    path, body = signed
    return service.request(
        "POST", f"/v3/{path}", json={"credentials": body}, token=token or service.cloud.account.token
    )


def create(service, user, token, **fields):
    body = {"tenant_id": user.project_id, **fields}
    return service.request("POST", f"/v3/users/{user.id}/credentials/OS-EC2", json=body, token=token)


def keystone_credential(user):
    path = f"/users/{user.id}/credentials/OS-EC2"
    return user.cloud.call("POST", path, {"tenant_id": user.project_id}, user.token)["credential"]


async def test_signatures_are_checked_as_keystone_checks_them(service, alice, advance):
    ours = (await create(service, alice, (await service.redeem(await service.grant(alice))).token))["credential"]
    for credential in (ours, keystone_credential(alice)):
        for sign in (ec2_v2, ec2_v4, s3_v2, s3_v4):
            response = await use(service, sign(credential))
            assert response["token"]["user"]["id"] == alice.id
            assert ("X-Subject-Token" in response.headers) == (sign in (ec2_v2, ec2_v4))
            assert (await use(service, sign(credential | {"secret": "wrong"}))).status == 401
    old = ec2_v2(ours)
    assert (await use(service, old, token=alice.token)).status == 403
    advance(1000)
    assert (await use(service, old)).status == 401


async def test_a_credential_follows_its_grant_and_its_token(service, cloud):
    user = cloud.user("member", "operator")
    grant, other = await service.grant(user), await service.grant(user)
    token = (await service.redeem(grant, scope="operator reader")).token
    credential = (await create(service, user, token, service_grant_id=other["id"]))["credential"]
    assert credential["service_grant_id"] == grant["id"]
    user.unassign("operator")
    issued = await service.introspect((await use(service, ec2_v2(credential))).headers["X-Subject-Token"])
    assert (issued["scope"], issued["act"]["client_id"]) == ("reader", service.client_ids["heat"])
    for allowed, status in ((False, 401), (True, 200)):
        await service.set_policy(service_grants=allowed)
        assert (await use(service, ec2_v2(credential))).status == status
    await service.delete(grant, token=user.token)
    assert (await use(service, ec2_v2(credential))).status == 401
    await maintain(service.ctx)
    assert await service.ctx.store.scan("ec2", limit=1) == []
    assert (await use(service, ec2_v2(credential))).status == 401


async def test_only_the_grants_own_token_manages_credentials(service, cloud, alice):
    grant, path = await service.grant(alice), f"/v3/users/{alice.id}/credentials/OS-EC2"
    token, foreign = (await service.redeem(grant)).token, (await service.redeem(await service.grant(alice))).token
    assert (await create(service, alice, (await service.exchange(alice.token)).token)).status == 403
    assert (await create(service, alice, (await service.redeem(grant, audience="image")).token)).status == 401
    assert (await create(service, alice, token, tenant_id=cloud.bob.project_id)).status == 403
    credential = (await create(service, alice, token))["credential"]
    (entry,) = await service.ctx.store.get(storage_key(credential["access"]))
    assert credential["secret"].encode() not in entry.value
    for wrong in (entry.value.replace(b'"ec2"', b'"totp"'), entry.value.replace(credential["access"].encode(), b"x")):
        await service.ctx.store.commit(Transaction(writes={entry.key: wrong}))
        assert (await use(service, ec2_v2(credential))).status == 401
    for caller, status, left in ((foreign, 404, 1), (token, 204, 0)):
        assert (await service.request("DELETE", f"{path}/{credential['access']}", token=caller)).status == status
        assert len((await service.request("GET", path, token=token))["credentials"]) == left


@pytest.mark.case("T26")
async def test_a_token_from_keystones_ec2_credential_cannot_delegate(service, alice):
    token = (await use(service, ec2_v2(keystone_credential(alice)))).headers["X-Subject-Token"]
    assert (await service.create_grant(alice, token=token)).error == (403, "delegated_chain")
    assert (await service.exchange(token)).error == (400, "invalid_grant")
