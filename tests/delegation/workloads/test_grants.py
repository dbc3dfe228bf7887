"""Creating, seeing and deleting grants to workloads."""

from datetime import datetime, timedelta

import pytest
from joserfc.util import int_to_base64
from tests.delegation.harness import spiffe_id
from tests.delegation.workloads.harness import CEILING, Issuer, create_grant, grant, log_in
from tests.delegation.workloads.members import member

from moorage.delegation.grants.models import GrantCreate
from moorage.delegation.workloads import rules

BOB = member("bob")


def rsa_key(bits, exponent=65537):
    return {"kid": "rsa", "kty": "RSA", "n": int_to_base64(2**bits - 1), "e": int_to_base64(exponent)}


async def listed(node, user, **query):
    response = await node.request("GET", "/v4/service-grants", token=user.token, params=query)
    return {item["id"] for item in response["service_grants"]}


async def test_workloads_are_off_by_default(restart, ada, cluster):
    response = await create_grant(await restart(workloads={}), ada, cluster.grantee())

    assert response.error == (400, "invalid_request")
    assert "workloads.max_roles" in response.message


async def test_invalid_grantee_is_refused_with_its_field(node, ada, cluster):
    private = cluster.key.as_dict(private=True) | {"kid": "k"}
    svid = {"issuer": "spiffe", "subject": spiffe_id("builder"), "keys": []}
    cases = [
        ("name", {"name": "a.b"}),
        ("name", {"name": "csi\n"}),
        ("subject", {"subject": "system:serviceaccount:kube-system:*"}),
        ("subject", {"subject": "x" * 1025}),
        ("subject", {"subject": "a\nb"}),
        ("claims.ref", {"claims": {"ref": "refs/*"}}),
        ("claims.project_id", {"claims": {"project_id": 5}}),
        ("claims", {"claims": {"kubernetes.io.pod.name": "csi-0"}}),
        ("claims", {"claims": {"aud": "other"}}),
        ("claims", {"claims": {f"claim{number}": "x" for number in range(17)}}),
        ("issuer", {"keys": []}),
        ("issuer", {"issuer": "github", "keys": []}),
        ("keys", {"issuer": "https://GitLab.com/"}),
        ("keys", {"keys": [cluster.jwk, cluster.jwk]}),
        ("keys.0", {"keys": [private]}),
        ("keys.0", {"keys": [{"kid": "k", "kty": "oct", "k": "c2VjcmV0"}]}),
        ("keys.0", {"keys": [rsa_key(2047)]}),
        ("keys.0", {"keys": [rsa_key(4097)]}),
        ("keys.0", {"keys": [rsa_key(2048, exponent=1)]}),
        ("keys.0", {"keys": [rsa_key(2048) | {"n": "A"}]}),
        ("keys.0", {"keys": [cluster.jwk | {"y": cluster.jwk["x"]}]}),
        ("keys.0", {"keys": [cluster.jwk | {"alg": "RS256"}]}),
        ("keys.0.crv", {"keys": [cluster.jwk | {"crv": "P-384"}]}),
        ("keys.0.use", {"keys": [cluster.jwk | {"use": "enc"}]}),
        ("jwks_uri", {"jwks_uri": "https://127.0.0.1/keys"}),
        ("issuer", {"subject": spiffe_id("builder")}),
        ("claims", svid | {"claims": {"a": "b"}}),
        ("keys", svid | {"keys": [cluster.jwk]}),
        ("subject", svid | {"subject": "spiffe://other.test/builder"}),
        ("subject", svid | {"subject": spiffe_id("../builder")}),
    ]

    for field, change in cases:
        response = await create_grant(node, ada, cluster.grantee() | change)
        assert response.error == (400, "invalid_request"), change
        assert f"grantee_workload.{field}:" in response.message, change
        assert private["d"] not in response.message
    assert await listed(node, ada) == set()


async def test_oversized_key_set_is_refused_before_any_cryptography(node, ada, cluster, monkeypatch):
    monkeypatch.setattr(rules, "load_key", pytest.fail)

    for keys in ([Issuer().jwk for _ in range(6)], [rsa_key(16384)]):
        assert (await create_grant(node, ada, cluster.grantee(keys=keys))).error == (400, "invalid_request")


async def test_roles_stay_within_the_ceiling(node, facts, ada, cluster):
    facts.live |= {"admin", "operator"}

    assert (await grant(node, ada, cluster.grantee()))["role_ids"] == ["member", "reader"]
    refused = await create_grant(node, ada, cluster.grantee(), roles=[{"name": "admin"}])
    assert refused.error == (403, "role_above_ceiling")


async def test_ceiling_that_matches_no_role_allows_none(restart, ada, cluster):
    node = await restart(workloads={"max_roles": "membre"})

    assert (await create_grant(node, ada, cluster.grantee())).error == (403, "role_above_ceiling")


async def test_grantor_needs_a_stored_member_role(node, facts, cluster):
    facts.assigned["bob"] = {"reader"}
    facts.federated["bob"] = {"member"}

    assert (await create_grant(node, BOB, cluster.grantee())).error == (403, "forbidden")


async def test_policy_can_choose_other_grantors(restart, facts, ada, cluster, tmp_path):
    (tmp_path / "policy.yaml").write_text('"workload_grant:create": "role:operator"')
    node = await restart(policy={"file": tmp_path / "policy.yaml"})
    facts.assigned["bob"] = {"operator", "reader"}

    assert (await create_grant(node, ada, cluster.grantee())).error == (403, "forbidden")
    await grant(node, BOB, cluster.grantee())
    assert (await log_in(node, "ada", cluster)).status == 201


async def test_operator_caps_the_lifetime(restart, ada, cluster):
    node = await restart(workloads=CEILING | {"max_grant_lifetime": 3600})
    created = await grant(node, ada, cluster.grantee())
    expiry = datetime.fromisoformat(created["expires_at"])

    assert expiry - datetime.fromisoformat(created["created_at"]) == timedelta(hours=1)
    later = (expiry + timedelta(hours=1)).isoformat()
    assert (await create_grant(node, ada, cluster.grantee(), expires_at=later)).message.startswith("expires_at:")


async def test_a_name_has_five_enabled_grants(node, ada, cluster):
    first, *_ = [await grant(node, ada, cluster.grantee()) for _ in range(5)]

    assert (await create_grant(node, BOB, cluster.grantee())).error == (429, "quota_exceeded")
    assert (await create_grant(node, BOB, cluster.grantee("other"))).status == 201
    await node.delete(first, token=ada.token)
    assert (await create_grant(node, BOB, cluster.grantee())).status == 201


async def test_idempotency_key_covers_the_workload(node, ada, cluster):
    headers = {"Idempotency-Key": "once"}
    first = await grant(node, ada, cluster.grantee(), headers=headers)

    assert (await grant(node, ada, cluster.grantee(), headers=headers))["id"] == first["id"]
    assert (await create_grant(node, ada, Issuer().grantee(), headers=headers)).error == (409, "conflict")


def test_other_requests_keep_the_fingerprint_of_older_releases():
    released = (
        b'{"project_id":"p","grantee_client_id":"c","grantee_user_id":null,"roles":null,"expires_at":null,'
        b'"description":null}'
    )
    assert GrantCreate(project_id="p", grantee_client_id="c").fingerprint() == released


async def test_members_see_only_their_projects_workload_grants(node, facts, ada, cluster):
    await node.register()
    to_service = await node.grant(ada)
    csi = await grant(node, ada, cluster.grantee())
    deploy = await grant(node, ada, cluster.grantee("deploy"))
    facts.assigned["reader"] = {"reader"}

    assert await listed(node, ada) == {to_service["id"], csi["id"], deploy["id"]}
    assert await listed(node, ada, grantee_type="client") == {to_service["id"]}
    assert await listed(node, BOB) == {csi["id"], deploy["id"]}
    assert await listed(node, BOB, workload="csi") == await listed(node, BOB, grantee_name="CSI") == {csi["id"]}
    assert (await node.show(csi, token=BOB.token)).status == 200
    assert (await node.show(to_service, token=BOB.token)).status == 404

    for outsider in (member("reader"), member("bob", "other")):
        assert await listed(node, outsider) == set()
        assert (await node.show(csi, token=outsider.token)).status == 404


async def test_a_list_includes_grants_to_workloads(node, ada, cluster):
    await node.register()
    to_service = await node.grant(ada)
    csi = await grant(node, ada, cluster.grantee())

    assert await listed(node, ada) == {to_service["id"], csi["id"]}
    assert await listed(node, ada, grantee_name="csi") == {csi["id"]}
    assert await listed(node, ada, workload="csi") == {csi["id"]}
    assert await listed(node, ada, grantee_type="workload") == {csi["id"]}


async def test_pages_cover_both_kinds_of_grant(node, ada, cluster):
    await node.register()
    created = [await node.grant(ada) for _ in range(3)] + [await grant(node, ada, cluster.grantee()) for _ in range(3)]

    ids = []
    path = "/v4/service-grants?limit=2"
    while path:
        page = await node.request("GET", path.removeprefix(node.public), token=ada.token)
        ids += [item["id"] for item in page["service_grants"]]
        path = page["links"]["next"]

    assert ids == sorted(item["id"] for item in created)


async def test_manager_deletes_all_grants_of_a_name(node, facts, ada, cluster):
    grants = [await grant(node, user, cluster.grantee()) for user in (ada, BOB)]
    other = await grant(node, ada, cluster.grantee("csi-other"))
    facts.assigned["manager"] = {"manager", "member"}

    async def delete_as(user):
        return (await node.request("DELETE", "/v4/workloads/ada/csi", token=user.token)).status

    assert (await node.delete(grants[0], token=BOB.token)).status == 403
    assert [await delete_as(user) for user in (ada, BOB, member("manager", "other"))] == [403, 403, 404]
    assert len(await listed(node, ada, workload="csi")) == 2

    assert [await delete_as(member("manager")) for _ in range(2)] == [204, 404]
    assert await listed(node, ada) == {other["id"]}
    assert (await log_in(node, "ada", cluster)).status == 401
    revoked = [event for event in await node.events("service_grant.revoke") if event["outcome"] == "success"]
    assert {event["target"]["id"] for event in revoked} == {item["id"] for item in grants}


async def test_deletion_leaves_no_key_of_the_workload(node, ada, cluster):
    await node.delete(await grant(node, ada, cluster.grantee()), token=ada.token)

    assert [entry.key async for entry in node.ctx.store.snapshot() if "workload" in entry.key] == []
