"""Cases that need running pods: shell syntax in fields, directory ports and SQLite's replica limit."""

import asyncio
import copy
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest
from tests.e2e import example
from tests.e2e.cloud import BACKEND, KEYSTONE, Cloud, cloud, holds
from tests.e2e.one_machine.machine import Machine, machine

from moorage.core.meta import JsonObject, Key
from moorage.kube import resources
from moorage.kube.errors import Invalid

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(300)]

MARK = "ran-by-a-shell"
SHELL_SNIPPETS = (
    f"x; touch /tmp/{MARK}",
    f"$(touch /tmp/{MARK})",
    f"`touch /var/lib/keystone/{MARK}`",
    f"a' | touch /tmp/{MARK} #",
    f'b" && touch /var/lib/keystone/{MARK} #',
)
VARIABLE_REFERENCE = "$(OS_DATABASE__CONNECTION)"


@pytest.fixture(scope="module")
def moorage_up(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machine]:
    """A Ready Keystone and backend with shell syntax in every free-text field."""
    with machine(tmp_path_factory.mktemp("field")) as running:
        asyncio.run(_apply(running))
        yield running


async def _apply(moorage_up: Machine) -> None:
    documents = example.manifests(moorage_up.directory)
    _prepare(example.of_kind(documents, "Keystone")["spec"])
    backend = example.of_kind(documents, "KeystoneIdentityBackend")["spec"]
    backend["domain"]["description"] = " ".join(SHELL_SNIPPETS)
    backend["ldap"]["users"]["filter"] = f"(!(description=$`;|& touch /tmp/{MARK}))"
    backend["extraOptions"] = {
        "user_attribute_ignore": SHELL_SNIPPETS[0],
        "group_attribute_ignore": SHELL_SNIPPETS[1],
    }
    async with cloud(moorage_up.kubeconfig) as api:
        await api.apply(documents)
        await api.ready(example.BACKEND)


def _prepare(keystone: JsonObject) -> None:
    """Put shell syntax into every field where admission allows it."""
    keystone["bootstrap"] |= {
        "region": SHELL_SNIPPETS[1],
        "publicEndpoint": f"http://keystone.openstack.svc.cluster.local:5000/$(touch${{IFS}}/tmp/{MARK})",
    }
    keystone["trustFlush"] = {"schedule": "0 0 1 1 *", "args": [*SHELL_SNIPPETS, VARIABLE_REFERENCE]}
    keystone["uwsgi"] = example.QUICK["uwsgi"]
    keystone["extraConfig"] = {
        **example.QUICK["extraConfig"],
        "oslo_messaging_notifications": {"topics": SHELL_SNIPPETS[2]},
        "resource": {"admin_project_name": SHELL_SNIPPETS[3]},
    }
    keystone["plugins"] = [{"name": SHELL_SNIPPETS[0], "configSection": "acme", "config": {"words": SHELL_SNIPPETS[4]}}]
    keystone["logging"] = {"perLoggerLevels": {SHELL_SNIPPETS[0]: "INFO"}}
    keystone["policyOverrides"] = {"rules": {"acme:words": "@"}}
    keystone["networkPolicy"] = {"ingress": [{"namespaceSelector": {"matchLabels": {"words": "no"}}}]}


@pytest.fixture
async def api(moorage_up: Machine) -> AsyncIterator[Cloud]:
    async with cloud(moorage_up.kubeconfig) as opened:
        yield opened


def _marks(moorage_up: Machine) -> list[Path]:
    places = (moorage_up.folder, Path("/tmp"), Path("/var/tmp"))
    return [found for place in places[:1] for found in place.rglob(MARK)] + [
        place / MARK for place in places[1:] if (place / MARK).exists()
    ]


@pytest.mark.case("B81")
async def test_shell_syntax_in_fields_is_never_executed(moorage_up: Machine, api: Cloud) -> None:
    flush = await _flushed(api)
    assert _marks(moorage_up) == []
    output = "\n".join([line async for line in api.client.logs(flush)])
    assert VARIABLE_REFERENCE in output
    assert SHELL_SNIPPETS[0] in output
    async with api.identity() as request:
        regions = {item["id"] for item in (await request("GET", "/regions"))[1]["regions"]}
        domain = (await request("GET", "/domains?name=planetexpress"))[1]["domains"][0]
    assert SHELL_SNIPPETS[1] in regions
    assert domain["description"] == " ".join(SHELL_SNIPPETS)
    assert (await api.login("fry", "fry")).status == 201


async def _flushed(api: Cloud) -> Key:
    """Run the trust flush CronJob now, and return the key of its finished pod."""
    cron = await api.client.get(resources.CRON_JOBS, api.key("keystone-trust-flush"))
    spec = copy.deepcopy(cron["spec"]["jobTemplate"]["spec"]) | {"backoffLimit": 0}
    await api.client.create(resources.JOBS, {"metadata": {"name": "now", "namespace": api.namespace}, "spec": spec})
    await api.until(resources.JOBS, "now", lambda o: (o.get("status") or {}).get("conditions"))
    pods = await api.client.list(resources.PODS, api.namespace, labels="batch.kubernetes.io/job-name=now")
    return api.key(pods.items[0]["metadata"]["name"])


@pytest.mark.case("K15", "C13")
async def test_network_policy_opens_a_directorys_port_only_while_attached(moorage_up: Machine, api: Cloud) -> None:
    assert moorage_up.directory.port in await _open_ports(api)
    other = example.backend(
        moorage_up.directory, "other", {"ldap": {"url": f"ldaps://127.0.0.1:{moorage_up.directory.tls_port}"}}
    )
    await api.apply([other])
    await api.until(resources.NETWORK_POLICIES, "keystone", lambda o: moorage_up.directory.tls_port in _ports(o))
    await api.client.delete(BACKEND, api.key("other"))
    await api.gone(BACKEND, "other")
    await api.until(resources.NETWORK_POLICIES, "keystone", lambda o: moorage_up.directory.tls_port not in _ports(o))
    await api.until(KEYSTONE, "keystone", holds("Ready"))


async def _open_ports(api: Cloud) -> set[int]:
    return _ports(await api.client.get(resources.NETWORK_POLICIES, api.key("keystone")))


def _ports(policy: JsonObject) -> set[int]:
    return {port["port"] for rule in policy["spec"]["egress"] for port in rule.get("ports", ())}


@pytest.mark.case("K19")
async def test_embedded_database_refuses_a_second_replica(api: Cloud) -> None:
    for change in ({"deployment": {"replicas": 2}}, {"autoscaling": {"maxReplicas": 3}}):
        with pytest.raises(Invalid) as refused:
            await api.client.patch(KEYSTONE, api.key("keystone"), {"spec": change})
        assert "embedded database" in str(refused.value)
    live = await api.client.get(resources.DEPLOYMENTS, api.key("keystone"))
    assert live["spec"]["replicas"] == 1
