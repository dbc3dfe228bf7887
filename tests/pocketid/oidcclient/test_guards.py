"""A client never deletes, takes over or sends what belongs to another resource."""

import json

import pytest

from moorage.core.meta import Key
from moorage.kube.resources import SECRETS

from .features import JWK, identity
from .harness import KEY, KIND, NAMESPACE, SECRET, create_ready_client

VALUE = json.dumps(JWK)
"""Usable as a client secret, a token and a public key."""
HELD = "deleted-held-encryption-key"


async def test_deleting_the_loser_of_a_conflict_keeps_the_client(tenant_env):
    env = tenant_env
    await create_ready_client(env)
    owner = await env.status()
    copy = Key(NAMESPACE, "wiki-copy")
    await env.create(copy.name, name=KEY.name)
    restored = {"status": {"clientID": owner["clientID"], "instance": owner["instance"]}}
    await env.client.patch(KIND.resource, copy, restored, subresource="status")

    for key in (KEY, copy):
        await env.settle(key)
    # Either may lose if both were created within one second.
    [loser] = [key for key in (KEY, copy) if (await env.ready_status(key.name))[0] == "False/Conflict"]

    await env.client.delete(KIND.resource, loser)
    await env.settle(loser)

    assert await env.stored(loser.name) is None
    assert list(env.fake.store.clients) == [owner["clientID"]]


async def test_an_ownerless_secret_of_another_client_is_not_reclaimed(tenant_env):
    env = tenant_env
    await create_ready_client(env)
    await env.client.patch(SECRETS, Key(NAMESPACE, SECRET), {"metadata": {"ownerReferences": None}})
    foreign = await env.set_secret(SECRET, client_id="another")

    await env.settle()

    assert (await env.ready_status())[0] == "False/ForeignSecret"
    assert await env.get(SECRETS, SECRET) == foreign


@pytest.mark.parametrize(
    ("spec", "reason"),
    [
        ({"clientSecretRef": {"name": HELD, "key": "token"}}, "ClientSecretSyncError"),
        (
            {"scim": {"endpoint": "https://example.org", "tokenSecretRef": {"name": HELD, "key": "token"}}},
            "SCIMReconcileError",
        ),
        (
            {"federatedIdentities": identity({"valueFrom": {"secretKeyRef": {"name": HELD, "key": "token"}}})},
            "PublicKeyError",
        ),
    ],
)
async def test_a_client_cannot_read_a_kept_encryption_key(tenant_env, spec, reason):
    await tenant_env.set_secret(HELD, token=VALUE)
    await tenant_env.create(**spec)

    await tenant_env.settle()

    assert (await tenant_env.ready_status())[0] == f"False/{reason}"
