"""A backend stored under a looser CRD keeps its mounted configuration, harms no other resource and can be repaired."""

from copy import deepcopy
from datetime import UTC, datetime

import pytest
from tests.keystone.backend.harness import KEY, conditions, harness
from tests.keystone.backend.waiting import reconcile_and_get, settle
from tests.keystone.service import given
from tests.keystone.service.federated_steps import THREE_REPLICAS, deployment, names, secret_contents, sidecar_files
from tests.keystone.service.harness import api_server, keystone_harness

from moorage.core.meta import Key
from moorage.keystone.backend.admission import ADMISSION
from moorage.keystone.service.admission import ADMISSION as KEYSTONE_ADMISSION
from moorage.keystone.service.state import mounted
from moorage.keystone.types.backend import KIND, ROLLOVER
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.kube.resources import CRDS
from moorage.openstack.kinds import DEPLOYMENT, NETWORK_POLICY, SECRET
from moorage.runtime.webhook.review import validate

TYPES = ["LDAP", "OIDC", "SAML"]
MALFORMED = [{"mappings": 7}, {"mappings": [{"local": [7]}, {}]}, {"oidc": {"issuer": 7}}, {"domain": 7}, {"type": 7}]


async def loosen_crd(client):
    versions = deepcopy(KIND.crd()["spec"]["versions"])
    schema = versions[0]["schema"]["openAPIV3Schema"]
    schema["properties"]["spec"] = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    await client.patch(CRDS, Key("", KIND.resource.group_resource), {"spec": {"versions": versions}})


@pytest.fixture
async def env(tmp_path):
    spec = THREE_REPLICAS | {"networkPolicy": {"ingress": [{"namespaceSelector": {"matchLabels": {"team": "a"}}}]}}
    async with api_server(tmp_path) as client:
        await loosen_crd(client)
        async with keystone_harness(client, "stored", spec=spec) as found:
            yield found


async def attach(env, name, type_, **short):
    await env.put(KIND.resource, given.backend({"name": name, "type": type_, **short}))


async def set_groups(env, value):
    await env.client.patch(KIND.resource, Key(env.namespace, "acme"), {"spec": {"groups": value}})


async def children(env):
    objects = [
        item for kind in (DEPLOYMENT, NETWORK_POLICY) for item in (await env.client.list(kind, env.namespace)).items
    ]
    return [item["spec"] for item in objects], await names(env)


@pytest.mark.slow
@pytest.mark.parametrize("type_", TYPES)
async def test_mounted_configuration_stays_and_the_keystone_is_reconciled(env, type_):
    await attach(env, "acme", type_, url="ldap://directory.acme.test:1389", annotations={ROLLOVER: "stage"})
    await env.drive()
    before, proxy = await children(env), await sidecar_files(env)
    await set_groups(env, 7)
    await env.drive()
    assert await children(env) == before
    assert (await env.conditions())["IdentityBackendsReady"] == ("False", "WaitingForBackends")
    assert "acme (spec.groups:" in str((await env.keystone())["status"])
    assert "acme" in (await env.keystone())["status"]["backendFault"]

    await attach(env, "sibling", "LDAP")
    await env.client.patch(KEYSTONE.resource, env.key, {"spec": {"deployment": {"replicas": 4}}})
    await env.drive()
    domains = await secret_contents(env, mounted(await deployment(env), "domains"))
    assert "keystone.sibling.conf" in domains
    assert ("keystone.acme.conf" in domains) == (type_ == "LDAP")
    assert ((await deployment(env))["spec"]["replicas"], await sidecar_files(env)) == (4, proxy)


@pytest.mark.slow
@pytest.mark.parametrize("in_use", [False, True])
async def test_a_federated_sibling_waits_only_if_the_shared_proxy_must_be_kept(env, in_use):
    await attach(env, "acme", "OIDC")
    if in_use:
        await env.drive()
    await set_groups(env, 7)
    await attach(env, "corp", "SAML")
    await env.drive()
    assert ("acme.digest" in await sidecar_files(env), "corp.digest" in await sidecar_files(env)) == (
        in_use,
        not in_use,
    )
    await set_groups(env, None)
    await env.drive()
    assert (await env.conditions())["IdentityBackendsReady"] == ("True", "AllBackendsProjected")


async def test_nothing_rolls_out_if_the_mounted_files_are_lost(env):
    await attach(env, "acme", "LDAP")
    await env.drive()
    before = await deployment(env)
    await set_groups(env, 7)
    await env.client.delete(SECRET, Key(env.namespace, mounted(before, "domains")))
    await env.drive()
    assert await deployment(env) == before
    assert "InvalidStoredObject" in [event.reason for event in env.events]


async def test_sibling_is_reconciled_beside_an_unparseable_conflicting_backend(tmp_path):
    async with harness(tmp_path) as env:
        await loosen_crd(env.client)
        await env.oidc()
        await env.oidc("second", mappings=7)
        await settle(env)
        stored, events = await reconcile_and_get(env, KEY)
    assert conditions(stored)["DomainReady"].startswith("True")
    assert "InvalidStoredObject" not in [event.reason for event in events]


def admit(admission, obj, old, siblings=()):
    def find(kind, _namespace, shared=None):
        return siblings if kind == KIND.resource and shared else ()

    request = {"operation": "UPDATE" if old else "CREATE", "object": admission.complete(obj, old), "oldObject": old}
    return validate(request, admission, find, datetime.now(UTC))["allowed"]


@pytest.mark.parametrize("damage", MALFORMED)
def test_admission_allows_the_repair_and_new_siblings(damage):
    good = given.backend({"name": "acme", "type": "OIDC"})
    bad = good | {"spec": good["spec"] | damage}
    assert admit(ADMISSION, good, bad)
    assert not admit(ADMISSION, good, bad, [given.backend({"name": "rival", "domain": "acme"})])
    for type_ in ("LDAP", "SAML"):
        assert admit(ADMISSION, given.backend({"name": "corp", "type": type_}), None, [bad])


def test_admission_allows_the_repair_of_a_keystone():
    good = KEYSTONE.to_wire(given.keystone(THREE_REPLICAS))
    assert admit(KEYSTONE_ADMISSION, good, good | {"spec": good["spec"] | {"federation": "yes"}})
