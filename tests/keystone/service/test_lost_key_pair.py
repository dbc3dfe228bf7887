"""A SAML backend that is in use keeps its key pair while the generated Secret is missing."""

import pytest
from tests.keystone.clouds import open_cloud

from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.keystone.types.service import KIND
from moorage.kube.resources import SECRETS

pytestmark = pytest.mark.slow
PAIR = "keystone-saml-sp"


@pytest.fixture
async def env(tmp_path):
    """The backend starts with a pair of its own, and is then edited to use a generated one."""
    async with open_cloud(tmp_path, is_external=False) as env:
        await env.attach("corp", "SAML")
        await env.settle()
        await env.edit(saml={"sp": None})
        await env.settle()
        assert await env.reason("Ready") == "AllReady", await env.condition("Ready")
        yield env


async def served_key(env):
    return (await env.served_files())["sp-key.pem"]


@pytest.mark.parametrize("remedy", ["restore", "force"])
async def test_logins_keep_the_lost_pair_until_it_is_restored_or_replaced(env, remedy):
    before = await served_key(env)
    saved = await env.get(PAIR, SECRETS)

    await env.delete(PAIR, SECRETS)
    await env.settle()

    held = held_change_of(await env.get("keystone", KIND.resource))
    assert (held.cause, await served_key(env), await env.get(PAIR, SECRETS)) == ("SAMLKeyPairLost", before, None)

    if remedy == "restore":
        await env.create(SECRETS, PAIR, data=saved["data"])
    else:
        await env.edit("keystone", KIND.resource, annotations={FORCE_ROLLOUT: held.revision})
    await env.settle()

    assert await env.reason("Ready") == "AllReady", await env.condition("Ready")
    assert (await served_key(env) == before) == (remedy == "restore")
