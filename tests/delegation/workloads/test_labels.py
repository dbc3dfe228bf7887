"""Labels name the actor among a token's roles, and are never authority."""

import pytest
from tests.delegation.workloads.harness import grant, log_in, validate

from moorage.delegation.audit.reader import details
from moorage.delegation.ec2.credentials import Credential, storage_key
from moorage.delegation.tokens.claims import Actor

LABELS = {"ec2_credentials": True}
NO_LABELS = {"actor_labels": False}
SAME_ISSUER = {"public_endpoint": "https://delegation.test"}


@pytest.fixture
async def node(restart):
    node = await restart(delegation=LABELS)
    await node.register()
    return node


def role_names(response):
    return [role["name"] for role in response["token"]["roles"]]


def test_user_has_a_label_without_their_id():
    assert Actor(sub_type="user_id", sub="bob").labels == ("actor:user",)


@pytest.mark.parametrize("at_issue", [True, False])
@pytest.mark.parametrize("at_validation", [True, False])
async def test_either_nodes_setting_labels_a_token(restart, cluster, ada, at_issue, at_validation):
    node = await restart(delegation=LABELS if at_issue else NO_LABELS, oauth2=SAME_ISSUER)
    await grant(node, ada, cluster.grantee())
    login = await log_in(node, ada.project_id, cluster)

    node = await restart(delegation=LABELS if at_validation else NO_LABELS, oauth2=SAME_ISSUER)
    validated = await validate(node, login)

    expected = {True: ["member", "reader", "actor:workload"], False: ["member", "reader"]}
    assert role_names(login) == expected[at_issue]
    assert role_names(validated) == expected[at_issue or at_validation]


async def test_narrowed_and_renewed_tokens_keep_labels_out_of_scope_and_audit(node, ada):
    redeemed = await node.redeem(await node.grant(ada), scope="reader")
    exchanged = await node.exchange(ada.token, scope="reader")
    renewed = await node.renew(exchanged.token)

    for issued in (redeemed, exchanged, renewed):
        introspected = await node.introspect(issued.token)
        assert issued.claims["openstack_context"]["roles"] == ["reader", *node.labels()]
        assert introspected["openstack"]["roles"].split(",") == ["reader", *node.labels()]
        assert issued["scope"] == introspected["scope"] == "reader"

    assert [details(event)["roles"] for event in await node.events("service_grant.redeem")] == [["reader"]]
    assert (await node.renew(renewed.token, scope="actor:service")).error == (400, "invalid_scope")


async def test_labels_do_not_keep_a_token_alive(node, facts, ada):
    redeemed = await node.redeem(await node.grant(ada), scope="member")
    exchanged = await node.exchange(ada.token, scope="member")

    facts.live = {"reader"}

    assert not (await node.introspect(redeemed.token))["active"]
    assert not (await node.introspect(exchanged.token))["active"]
    assert (await node.renew(exchanged.token)).error == (400, "invalid_grant")


async def test_ec2_credential_stores_no_label(node, ada):
    token = (await node.redeem(await node.grant(ada))).token

    created = await node.request("POST", "/v3/users/ada/credentials/OS-EC2", json={"tenant_id": "ada"}, token=token)

    [entry] = await node.ctx.store.get(storage_key(created["credential"]["access"]))
    assert Credential.model_validate_json(entry.value).role_ids == ("member", "reader")


async def test_role_that_imitates_a_label_is_not_delegated(restart, facts, ada):
    imitation = "Actor:User"
    facts.live = {"reader", imitation}
    before = await restart(delegation=NO_LABELS, oauth2=SAME_ISSUER)
    await before.register()
    older = await before.grant(ada)
    older_token = await before.redeem(older)
    assert older_token["scope"] == f"{imitation} reader"

    node = await restart(delegation=LABELS, oauth2=SAME_ISSUER)
    node.client_ids = before.client_ids

    assert (await node.introspect(older_token.token))["scope"] == "reader"
    assert (await node.redeem(older))["scope"] == (await node.exchange(ada.token))["scope"] == "reader"
    assert (await node.redeem(older, scope=imitation)).error == (400, "invalid_scope")
    assert (await node.grant(ada))["role_ids"] == ["reader"]
    assert (await node.create_grant(ada, roles=[{"name": imitation}])).error == (403, "role_not_held")
