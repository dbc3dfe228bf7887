"""Users keep their IDs when backends are deleted and applied again, as by a prune and its revert."""

import pytest
from tests.e2e import example
from tests.e2e.cloud import BACKEND, holds
from tests.e2e.federation.federated_keystone import ACME, CORP
from tests.e2e.federation.machine import federated_machine

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(600)]
NAMES = (example.BACKEND, ACME, CORP)


@pytest.fixture
def machine(tmp_path_factory):
    with federated_machine(tmp_path_factory.mktemp("recreated")) as running:
        yield running


async def attach(machine, api):
    ldap = ("planetexpress-bind", example.BACKEND)
    documents = [item for item in example.manifests(machine.up.directory) if item["metadata"]["name"] in ldap]
    documents += [*machine.documents(ACME), *machine.documents(CORP)]
    for item in documents:
        if item["kind"] == BACKEND.kind:
            item["spec"]["domain"]["deletionPolicy"] = "Retain"

    await api.apply(documents)
    await machine.register(api)
    for name in NAMES:
        await api.until(BACKEND, name, holds("Ready"))
    await api.rolled()


async def user_ids(env, api):
    tokens = [(await api.login("fry", "fry")).token]
    for name in (ACME, CORP):
        tokens.append(await env.token_of(name))
        assert await env.scoped(tokens[-1], name) == ["member", "reader"]

    return [(await env.token_details(token))["user"]["id"] for token in tokens]


async def test_users_keep_their_ids(machine, api):
    env = await machine.serve(api, keystone={"uwsgi": example.QUICK["uwsgi"]})
    await attach(machine, api)
    before = await user_ids(env, api)

    await machine.detach(api, *NAMES)
    await attach(machine, api)

    assert await user_ids(env, api) == before
