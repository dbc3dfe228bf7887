"""A client's lists have a size limit, so that it fits the API server's store and the shared list cache."""

import json

import pytest
from tests.waiting import until

from moorage.core.meta import Key
from moorage.core.outcome import Stalled
from moorage.kube.resources import SECRETS
from moorage.pocketid.oidcclient.sizes import LIMIT, excess
from moorage.pocketid.types.oidcclient import KIND, Spec

from .features import config_map, identity
from .harness import CALLBACK, KEY, NAMESPACE, SECRET, Harness, add_server_client, resource

URLS = [f"https://a.example.com/{'x' * 1350}{number}" for number in range(256)]


def declared(**spec: object) -> Spec:
    """Parse a client spec."""
    return KIND.parse(resource(KIND, KEY.name, spec)).spec


def test_limit_applies_to_the_total_bytes_of_all_lists() -> None:
    half = {"callbackUrls": ["x" * (LIMIT // 2 - 4)], "logoutCallbackUrls": ["\u20ac" * 10 + "x" * (LIMIT // 2 - 34)]}
    assert excess(declared(**half)) is None
    found = excess(declared(**half | {"federatedIdentities": [{"issuer": "https://k.example.com"}]}))
    assert found is not None
    assert found.path == "spec.callbackUrls"
    assert f"limited to {LIMIT} in total" in found.why


@pytest.mark.parametrize("field", ["callbackUrls", "logoutCallbackUrls", "federatedIdentities"])
def test_error_names_the_largest_field_and_its_size(field: str) -> None:
    items = [{"issuer": url, "jwks": url} for url in URLS[:32]] if field == "federatedIdentities" else URLS
    found = excess(declared(**{"callbackUrls": [CALLBACK], field: items}))
    assert found is not None
    assert found.path == f"spec.{field}"
    assert f"has {len(json.dumps(items, separators=(',', ':')))} bytes" in found.why


async def test_oversized_client_that_bypassed_admission_is_stalled(env: Harness) -> None:
    await env.create(callbackUrls=URLS, logoutCallbackUrls=URLS)
    assert isinstance(await env.settle(), Stalled)
    ready, message = await env.ready_status()
    assert ready == "False/APIClientError"
    assert message.startswith("spec.callbackUrls has 35")
    assert "split the client" in message
    assert env.server_writes() == []
    await env.edit(callbackUrls=[CALLBACK], logoutCallbackUrls=None)
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"


async def test_client_that_becomes_oversized_keeps_working_and_can_be_deleted(env: Harness) -> None:
    await env.create(clientID="wiki")
    await env.settle()
    value = await env.verified_secret()
    await env.edit(callbackUrls=URLS)
    env.fake.journal.clear()
    await env.settle()
    assert (await env.ready_status())[0] == "False/APIClientError"
    assert await env.verified_secret() == value
    assert env.server_writes() == []
    await env.client.delete(KIND.resource, KEY)
    await env.settle()
    assert env.fake.store.clients == {}
    async with env.context() as ctx:
        await until(lambda: ctx.cache.peek(SECRETS, Key(NAMESPACE, SECRET)) is None)


async def test_undeclared_lists_of_an_adopted_client_do_not_count(env: Harness) -> None:
    add_server_client(env, "wiki", callbackURLs=URLS)
    await env.create(clientID="wiki", callbackUrls=None)
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"
    assert env.server_client().settings["callbackURLs"] == URLS


async def test_keys_from_a_config_map_count_towards_the_limit(env: Harness) -> None:
    env.fake.at_least("2.17.0")
    await env.reconcile_instance()
    keys = [{"kty": "RSA", "e": "AQAB", "n": "x" * 1000, "kid": str(number)} for number in range(80)]
    env.fake.journal.clear()
    await env.create(federatedIdentities=identity(await config_map(env, json.dumps({"keys": keys}))))
    await env.settle()
    ready, message = await env.ready_status()
    assert ready == "False/PublicKeyError"
    assert f"limit of {LIMIT}" in message
    assert env.server_writes() == []
